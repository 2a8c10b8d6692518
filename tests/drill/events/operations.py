"""What operators do, with the commands of the guides."""

from collections.abc import Iterable

from harness import CommandError, Node, until

from ..application import BROKEN, GOOD, Application, deploy_command
from ..company import DEPLOYER, Company
from ..costs import Costs
from ..layout import Layout, Service, Source
from ..machine import route
from ..works import PAGE
from .applications import dead
from .event import Event, HostEvent, Part


def infrastructure(layout: Layout) -> list[Part]:
    """A change needs the voters and the networks, and must reach the DNS servers and proxies."""
    hosts = [host for host in layout.hosts.values() if host.is_voter or host.is_dns_server or host.is_proxy]
    return [*hosts, *layout.sites.values()]


class ConflictingRoute(HostEvent):
    """By mistake, a host publishes the server names of other hosts, with the wildcard, and a path below each."""

    kind = "conflicting-route"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return sorted({instance.host.name for instance in layout.instances if instance.service.server_name})

    def happen(self, company: Company, costs: Costs) -> None:
        own = [instance.service for instance in self.layout.instances_on(self.host)]
        names = {service.server_name for service in self.layout.services.values() if service.server_name}
        names -= {service.server_name for service in own}
        machine = company.machines[self.host]
        machine.publish("mistake", "".join(route(name, path, own[0].name) for name in sorted(names) for path in ("/", f"/{PAGE}")))
        self.last()
        (machine.host_files / "mistake.toml").unlink()


class Rollout(Event):
    kind = "rollout"
    is_planned = True
    durations = (45,)

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        # A rollout skips the registry, and does not take the last instance.
        return [name for name, service in layout.services.items() if service.source is not Source.REGISTRY and len(service.hosts) > 1]

    @property
    def service(self) -> Service:
        return self.layout.services[self.subject]

    def disturbs(self) -> Iterable[Part]:
        return self.layout.hosts_of(self.service)

    def needs(self) -> Iterable[Part]:
        return infrastructure(self.layout)

    def happen(self, company: Company, costs: Costs) -> None:
        costs.reloads_for(self.layout.instances_of(self.service))
        expected = [application.deployments + 1 for application in self.applications(company)]
        self.roll_out(company, GOOD)
        assert [application.deployments for application in self.applications(company)] == expected, "not each host got the release once"

    def applications(self, company: Company) -> list[Application]:
        return [company.application(instance) for instance in self.layout.instances_of(self.service)]

    def roll_out(self, company: Company, release: str) -> None:
        voter = company.machines[self.layout.voters[0]]
        options = ["--signing-key-file", company.signing_key, *voter.with_credential(company.credential(DEPLOYER))]
        if release == BROKEN:
            # By default, it would wait for a minute.
            options += ["--healthy-timeout", "10s"]
        voter.hivemind("run", "--rollout", self.subject, *options, "--", *deploy_command(self.service, release), input="", timeout=600)


class BrokenRollout(Rollout):
    """A release that fails each request, and then the repaired one."""

    kind = "broken-rollout"
    is_planned = False
    durations = (75,)

    def happen(self, company: Company, costs: Costs) -> None:
        try:
            self.roll_out(company, BROKEN)
        except CommandError as error:
            touched = [application.instance.name for application in self.applications(company) if application.release == BROKEN]
            assert len(touched) == 1, f"the broken release has reached {touched}: {error}"
        else:
            raise AssertionError("the rollout of a broken release has reported success")
        super().happen(company, costs)


class HostReplaced(HostEvent):
    """A machine is lost for good, and a new one joins with its name and address."""

    kind = "host-replaced"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        # A route ends if its only host is deleted, and the wildcard then rightly gets its requests.
        only_hosts = {service.hosts[0] for service in layout.services.values() if len(service.hosts) == 1}
        return [name for name, host in layout.hosts.items() if not (host.is_voter or host.is_proxy or name in only_hosts)]

    def needs(self) -> Iterable[Part]:
        return infrastructure(self.layout)

    def happen(self, company: Company, costs: Costs) -> None:
        machine = company.machines[self.host]
        costs.failure_of(self.layout.instances_on(self.host))
        with dead(machine):
            self.last()
            company.administer("member", "delete", machine.name, "--yes")
            if self.host.site.is_ship:
                company.crew.give_up_queue(machine.name)
            machine.erase()
        company.install(machine)


class Rotation(Event):
    """Replaces the certificate authority and the secret for rollouts, as after a theft."""

    kind = "rotation"
    is_brief = True
    durations = (5,)

    def disturbs(self) -> Iterable[Part]:
        return self.layout.voters

    def needs(self) -> Iterable[Part]:
        return self.layout.sites.values()

    def happen(self, company: Company, costs: Costs) -> None:
        def has_renewed(machine: Node) -> bool:
            authority = machine.api("ca")
            return "former" in authority and authority["issued_own_certificate"]

        company.administer("ca", "rotate", "--yes")
        until(lambda: all(map(has_renewed, [*company.machines.values(), *company.stock_hosts])))
        company.administer("ca", "retire", "--now", "--yes")
        company.credential(DEPLOYER).write_text(company.administer("credential", "rotate", DEPLOYER, "--overlap", "0s"))
