"""Starts the networks, machines and offices of a layout, with the commands and the narrow grants of the guides."""

import contextlib
import itertools
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from pathlib import Path

from harness import PROGRAMS, Cluster, Router, run, send, until
from harness.links import Internet, Shape, Uplink

from .application import Application
from .authority import Authority
from .bank.head_office import HeadOffice
from .bank.ledger import Ledger
from .layout import Host, Instance, Layout, Service, Site, Source
from .machine import Machine, route
from .office import Office
from .record import Problem
from .ship.crew import Crew
from .stock.host import StockHost
from .stock.warehouse import DELIVERIES, Warehouse
from .works import through_nginx

AT_SEA = Shape(round_trip=0.2, bits_per_second=2_000_000)
#: The label of the credential for rollouts.
DEPLOYER = "deployer"
#: The size of the disk of each voter.
DISK_BYTES = 4 << 30
#: In seconds. A daemon waits at most 8 s for the problems that the voters know.
PROBLEMS_TIMEOUT = 10


class Company(Cluster):
    #: It exists after `open_bank`.
    bank: HeadOffice
    #: A trial opens it, if the layout has hosts for it.
    warehouse: Warehouse
    #: A trial hires it, if the layout has a ship.
    crew: Crew

    def __init__(self, layout: Layout, release: Path | None = None, certificate_lifetime: int = 0) -> None:
        """`release` has the programs of the last release, if the company begins with them.

        With a `certificate_lifetime` in seconds, the company uses automatic certificates.
        """
        super().__init__()
        self.release = release
        self._certificate_lifetime = certificate_lifetime
        #: It exists after `set_up`, if the company uses automatic certificates.
        self.authority: Authority | None = None
        # Real machines do not share a disk. Here, one slow sync would stall all daemons at once.
        run("mount", "-t", "tmpfs", "company", self.folder)
        self.callback(run, "umount", "--lazy", self.folder)
        self.layout = layout
        self.signing_key = self.folder / "signing-key"
        self.routers: dict[Site, Router] = {}
        self.uplinks: dict[Site, Uplink] = {}
        self.machines: dict[Host, Machine] = {}
        self.stock_hosts: list[StockHost] = []
        self.offices: list[Office] = []

    def set_up(self) -> None:
        self._build_networks()
        public_key = run(PROGRAMS / "hivemind", "signing-key", "--signing-key-file", self.signing_key).strip()
        for host in self.layout.hosts.values():
            machine = Machine(self, self.layout, host, self.routers[host.site].add_machine())
            machine.settings["commands.allow"] = f"shellcommand={public_key}"
            if self.release:
                machine.programs = self.release
            if host.is_voter:
                machine.disk.mount(self, DISK_BYTES)
            self.machines[host] = machine

        self.bootstrap([self.machines[host] for host in self.layout.voters])
        self._create_credentials()
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(self.install, [machine for host, machine in self.machines.items() if not host.is_voter]))
        if self._certificate_lifetime:
            self._order_certificates()
        if self.layout.stock_hosts:
            self._start_stock_ledger()
        self.offices = [self._open_office(site, router) for site, router in self.routers.items()]
        until(self.is_whole, 60)
        if self.authority:
            self._wait_for_certificates()

    def _order_certificates(self) -> None:
        """Starts a CA beside the first voter, and publishes the routes that need it."""
        network = self.routers[self.layout.voters[0].site].add_machine()
        proxies = {host.name: self.machines[host].address for host in self.layout.proxies}
        names = [service.https_name for service in self.layout.services.values() if service.https_name]
        self.authority = Authority(self, network, proxies, names, self._certificate_lifetime)
        self.administer("acme", "enable", *names, *self.authority.pebble.enable_options())
        for machine in self.machines.values():
            self._publish_https_routes(machine)

    def _wait_for_certificates(self) -> None:
        """Afterwards, the offices can use HTTPS."""
        authority = self.authority
        assert authority
        until(lambda: authority.is_settled(authority.served()))
        for office in self.offices:
            office.trust = authority.trust

    def _publish_https_routes(self, machine: Machine) -> None:
        for instance in self.layout.instances_on(machine.host):
            service = instance.service
            if service.https_name:
                machine.publish(f"{service.name}-https", route(service.https_name, service.path, service.name) + 'certificate = "auto"\n')

    def _build_networks(self) -> None:
        for number, site in enumerate(self.layout.sites.values(), start=1):
            self.routers[site] = Router("192.168.1" if site.is_ship else f"10.{number}.0")
            self.uplinks[site] = Uplink(self.routers[site], f"10.{number}.0.1", AT_SEA if site.is_ship else Shape())
        Internet(list(self.uplinks.values())).start()
        # That internet is a thread. Between the data centres, each stall of this process would be a cut that no event has stated.
        ashore = [router for site, router in self.routers.items() if not site.is_ship]
        for first, second in itertools.combinations(ashore, 2):
            first.connect(second)

    def _create_credentials(self) -> None:
        grants = {DEPLOYER: "write global/runs"}
        for service in self.layout.services.values():
            if service.source is Source.CONSUL:
                grants[service.name] = f"register {service.name}"
            elif service.source is Source.REGISTRY:
                grants[service.name] = "write global/registry"
        for label, grant in grants.items():
            self.credential(label).touch(mode=0o600)
            self.credential(label).write_text(self.administer("credential", "create", label, "--grant", grant))

    def _start_stock_ledger(self) -> None:
        self.administer("region", "create", "ledger", "--state-machine")
        self.administer("stream", "create", DELIVERIES)
        self.administer("consumer", "create", DELIVERIES, "ledger")
        for host in self.layout.stock_hosts:
            node = StockHost(self, host.name, self.routers[host.site].add_machine())
            node.admission_options += ["--site", host.site.name]
            self.stock_hosts.append(node)
            self.admit(node)

    def _open_office(self, site: Site, router: Router) -> Office:
        office = Office(
            site,
            router.add_machine(),
            self.layout.services_for(site),
            host_names={machine.address: machine.name for machine in self.machines.values()},
            dns_servers=[self.machines[host].address for host in self.layout.dns_servers_for(site)],
        )
        if proxy := next((self.machines[host] for host in self.layout.proxies if host.site == site), None):
            office.proxy = proxy.address
            office.nginx = proxy.nginx
        office.start_resolver(self)
        return office

    def open_bank(self, ledger: Ledger, now: Callable[[], float]) -> None:
        """Each data centre gets a branch, whose programs use the plain hosts there."""
        plain = [machine for host, machine in self.machines.items() if not host.is_voter]
        nodes = {site: [machine for machine in plain if machine.host.site == site] for site in self.routers if not site.is_ship}
        self.bank = HeadOffice(self, nodes, ledger, now)
        self.bank.open()

    def install(self, machine: Machine) -> None:
        """Joins an empty machine, and starts and publishes its applications."""

        def register() -> bool:
            for instance in self.layout.instances_on(machine.host):
                machine.register(instance, self.credential(instance.service.name))
            return True

        for application in machine.applications:
            application.start()
        self.admit(machine)
        # A new member needs a moment to learn the credentials.
        until(register)
        if self.authority:
            self._publish_https_routes(machine)

    def save_logs(self, target: Path) -> None:
        for log in self.folder.glob("*.log"):
            shutil.copy(log, target)
        for host in self.layout.proxies:
            shutil.copy(self.machines[host].nginx.log, target / f"{host.name}-nginx.log")

    def credential(self, label: str) -> Path:
        return self.folder / f"{label}-credential"

    def administer(self, *command: object) -> str:
        return self.founder.hivemind(*command, *self.as_admin)

    def application(self, instance: Instance) -> Application:
        return next(application for application in self.machines[instance.host].applications if application.instance == instance)

    def reloads(self) -> dict[str, int]:
        """Of each proxy, since its start."""
        return {host.name: self.machines[host].nginx.reloads() for host in self.layout.proxies}

    def problems(self, site: Site) -> list[Problem]:
        """What an operator in this site learns from the first daemon that answers. A paused one does not."""
        machines = [self.machines[host] for host in self.layout.hosts_for(site)]
        for machine in machines:
            if machine.program.is_running():
                with machine.entered(), contextlib.suppress(TimeoutError):
                    answer = send(machine.ports.http, "GET", "/api/v1/problems", timeout=PROBLEMS_TIMEOUT)
                    if answer.status != HTTPStatus.OK:
                        raise ConnectionError(f"{machine.name} lists no problems: {answer}")
                    return [Problem(found["member"], found["kind"], found["message"]) for found in answer.json()["problems"]]
        raise ConnectionError(f"no daemon answers in {site.name}")

    def is_whole(self) -> bool:
        """Asserts that all hosts are members, and that all DNS servers and proxies serve all instances."""
        reachable = {member["name"] for member in self.founder.api("members")["members"] if member["state"] == "reachable"}
        names = {*self.layout.hosts, *(host.name for host in self.stock_hosts)}
        assert reachable == names, f"not reachable: {sorted(names - reachable)}"
        copies = [copy for group in self.founder.api("voters")["groups"] if group.get("region") == "ledger" for copy in group["copies"]]
        assert [copy["state"] for copy in copies] == ["current"] * len(self.stock_hosts), f"the stock ledger has the copies {copies}"
        assert self.is_healthy(), "a voter has no current copy"
        for office in self.offices:
            for service in office.services:
                self._assert_in_dns(office, service)
                if office.proxy and service.server_name:
                    self._assert_in_nginx(office, service)
        return True

    def _assert_in_dns(self, office: Office, service: Service) -> None:
        for server in self.layout.dns_servers_for(office.site):
            hosts = office.hosts_at(list(self.machines[server].addresses_of(office.dns_name(service))))
            assert hosts == set(service.hosts), f"{server.name} has {service.name} on {sorted(hosts)}"

    def _assert_in_nginx(self, office: Office, service: Service) -> None:
        missing = {instance.name for instance in self.layout.instances_of(service)}
        with office.network.entered():
            # nginx chooses at random.
            for _ in range(10 * len(missing)):
                missing.discard(through_nginx(office, service).answered_by)
                if not missing:
                    return
        raise AssertionError(f"the proxy in {office.site.name} sends nothing to {sorted(missing)}")
