"""Applications fail, by themselves or with their machine.

These events need the DNS servers. One that was away first answers with what it knew, however long ago the application has failed.
"""

import contextlib
import time
from collections.abc import Iterable, Iterator

from ..application import WARM_UP
from ..company import Company
from ..costs import Costs
from ..firewall import unplugged
from ..layout import Instance, Layout
from ..machine import Machine
from .event import Event, HostEvent, Part

#: The seconds for which a flapping application is down, and then up. Its check needs two of them to notice.
FLAP = 3


class ApplicationEvent(Event):
    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        # Without a check, nothing notices a crash.
        return [instance.name for instance in layout.instances if instance.service.has_check]

    @property
    def instance(self) -> Instance:
        return next(instance for instance in self.layout.instances if instance.name == self.subject)

    def disturbs(self) -> Iterable[Part]:
        return [self.instance.host]

    def needs(self) -> Iterable[Part]:
        return self.layout.dns_servers_for(self.instance.host.site)


class ApplicationCrashes(ApplicationEvent):
    kind = "application-crashes"

    def happen(self, company: Company, costs: Costs) -> None:
        costs.failure_of([self.instance])
        company.application(self.instance).crash()
        self.last()
        company.application(self.instance).start()


class ApplicationFlaps(ApplicationEvent):
    kind = "application-flaps"
    durations = (18, 30)

    def happen(self, company: Company, costs: Costs) -> None:
        for _ in range(self.seconds // (2 * FLAP)):
            ApplicationCrashes(self.layout, self.subject, FLAP).happen(company, costs)
            time.sleep(FLAP)
        # Otherwise, the repaired instance stays out for minutes.
        costs.absence_of([self.instance])
        machine = company.machines[self.instance.host]
        machine.hivemind("service", "drain", self.instance.service.name, "--allow-outage")
        machine.hivemind("service", "resume", self.instance.service.name)


@contextlib.contextmanager
def dead(machine: Machine) -> Iterator[None]:
    """Afterwards, the machine has its network again, but nothing runs on it."""
    with unplugged(machine.network):
        machine.kill()
        for application in machine.applications:
            application.crash()
        yield


def boot(machine: Machine) -> None:
    """Applications with a check start after the daemon, so their results from before the crash are wrong for a while."""
    for application in machine.applications:
        if not application.instance.service.has_check:
            application.start()
    machine.start()
    time.sleep(WARM_UP)
    for application in machine.applications:
        if application.instance.service.has_check:
            application.start()


class MachineDies(HostEvent):
    kind = "machine-dies"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        # Users know only the proxy of their site.
        return [name for name, host in layout.hosts.items() if not host.is_proxy]

    def needs(self) -> Iterable[Part]:
        return self.layout.dns_servers_for(self.host.site)

    def happen(self, company: Company, costs: Costs) -> None:
        costs.failure_of(self.layout.instances_on(self.host))
        costs.votes_of([self.host])
        with dead(company.machines[self.host]):
            self.last()
        boot(company.machines[self.host])
