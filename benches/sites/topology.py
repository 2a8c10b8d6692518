"""The hosts of all sites, set up as in docs/guides/sites.md and ships.md."""

import contextlib
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from harness import Cluster, CommandError, Namespace, Node, Router, Sandbox, run, wait_until
from harness.links import Internet, Shape, Uplink

Item = TypeVar("Item")
Result = TypeVar("Result")
# The region with a voter in each site ashore.
REGION = "eu"
SETUP_RETRIES = 10
# Each packet passes two links. So the data centres are 80 ms apart, and 600 ms from a ship.
ASHORE = Shape(round_trip=0.04)
AT_SEA = Shape(round_trip=0.56, bits_per_second=512_000, loss=0.02)


def in_parallel(action: Callable[[Item], Result], items: Iterable[Item]) -> list[Result]:
    with ThreadPoolExecutor(6) as pool:
        return list(pool.map(action, items))


def insist(command: Callable[[], str]) -> str:
    """Repeats a command of the setup, because a busy machine can cost the cluster its leader."""
    for _ in range(SETUP_RETRIES):
        try:
            return command()
        except CommandError as error:
            if "exists already" in error.stderr:
                return ""
            time.sleep(1)
    return command()


class Host(Node):
    """Each one has an instance of the service `web`."""

    def __init__(self, sandbox: Sandbox, site: str, number: int, network: Namespace) -> None:
        super().__init__(sandbox, f"{site}{number}", network)
        self.site = site
        self.roles = ["host"]
        self.admission_options = ["--site", site]
        self.publish("web", '[[service]]\nname = "web"\nport = 80\n')

    def create(self, token: str | None = None) -> str:
        return insist(partial(super().create, token))

    def start(self) -> None:
        super().start()
        wait_until(f"{self.name} is a member", lambda: self.api("status")["phase"] == "member")


def addresses(hosts: Iterable[Host]) -> set[str]:
    return {host.address for host in hosts}


class Site:
    """Its first hosts may vote, and its last one is the DNS server."""

    def __init__(self, sandbox: Sandbox, number: int, name: str, size: int, is_ship: bool = False) -> None:
        self.name = name
        self.is_ship = is_ship
        # Site N has the public network 10.N.0.0/24. All ships have the same private one behind it.
        self.router = Router("192.168.1" if is_ship else f"10.{number}.0")
        self.link = Uplink(self.router, f"10.{number}.0.1", AT_SEA if is_ship else ASHORE)
        self.hosts = [Host(sandbox, name, host + 1, self.router.add_machine()) for host in range(size)]
        self.dns = self.hosts[-1]
        self.dns.roles.append("dns_processor")
        if is_ship:
            for host in self.hosts:
                host.admission_options += ["--regions", name]
                host.grants += ["read */*", f"write {name}/*", "write global/readings"]
                host.own_options.append("--behind-nat")
        else:
            for host in self.hosts[: 2 if size > 3 else 1]:
                host.is_voter = True
                host.admission_options += ["--regions", REGION]
                host.roles.append("observer")

    @contextlib.contextmanager
    def cut_off(self) -> Iterator[None]:
        """The hosts of a ship also lose their default route."""
        self.set_link(is_cut=True)
        try:
            yield
        finally:
            self.set_link(is_cut=False)

    def set_link(self, is_cut: bool) -> None:
        self.link.is_cut = is_cut
        if self.is_ship:
            for host in self.hosts:
                with host.entered():
                    run("ip", "route", "delete" if is_cut else "add", "default", "via", self.router.address)


class Company(Cluster):
    def __init__(self, folder: Path | None, hosts: int, ship_hosts: int) -> None:
        super().__init__(folder)
        self.oslo = Site(self, 1, "oslo", hosts // 2)
        self.bergen = Site(self, 2, "bergen", hosts - hosts // 2)
        self.ashore = [self.oslo, self.bergen, Site(self, 3, "tromso", 1)]
        self.ships = [Site(self, 4, "aurora", ship_hosts, is_ship=True), Site(self, 5, "borealis", ship_hosts, is_ship=True)]
        self.sites = self.ashore + self.ships
        self.hosts = {host.name: host for site in self.sites for host in site.hosts}

    def start(self) -> None:
        Internet([site.link for site in self.sites]).start()
        self.bootstrap(self.oslo.hosts[:1])
        # The ships begin, because they take the longest.
        in_parallel(self.admit, [host for host in reversed(self.hosts.values()) if host is not self.founder])
        self.change("stream", "create", "readings")
        self.change("region", "create", REGION)
        for ship in self.ships:
            self.change("region", "create", ship.name, "--voters", "3" if len(ship.hosts) >= 3 else "1")
        wait_until("the votes are spread", self.are_votes_spread)

    def change(self, *command: str) -> None:
        insist(lambda: self.founder.hivemind(*command, *self.as_admin))

    def members(self, site: Site) -> list[Any]:
        """As the first host sees them."""
        return [member for member in self.founder.api("members")["members"] if member["site"] == site.name]

    def is_connected(self, site: Site) -> bool:
        is_listed = [member["state"] for member in self.members(site)] == ["reachable"] * len(site.hosts)
        expected = addresses(host for other in [site, *self.ashore] for host in other.hosts)
        return is_listed and site.dns.addresses_of("web.service.hive") == expected and not site.dns.api("status").get("cut_off")

    def wait_until_connected(self) -> None:
        wait_until("all hosts are reachable and in DNS", lambda: all(map(self.is_connected, self.sites)))

    def groups(self) -> list[list[Host]]:
        """The voters with current copies: of the control plane, and of both regions ashore."""
        groups = [group for group in self.founder.api("voters")["groups"] if group.get("region") in (None, "global", REGION)]
        return [[self.hosts[copy["member"]["name"]] for copy in group["copies"] if copy["state"] == "current"] for group in groups]

    def are_votes_spread(self) -> bool:
        """A group has three or five votes, by the number of hosts that may vote."""
        votes = [sorted(sum(host.site == site.name for host in group) for site in self.ashore) for group in self.groups()]
        return len(votes) == 3 and all(by_site in ([1, 1, 1], [1, 2, 2]) for by_site in votes)


class Fleet(Company):
    """A voter in each site ashore, and two ships. Each host of the first one is a DNS server, and has only the grants of the recipe."""

    def __init__(self, folder: Path | None) -> None:
        super().__init__(folder, hosts=4, ship_hosts=3)
        self.ship = self.ships[0]
        for host in self.ship.hosts:
            host.roles = ["host", "dns_processor"]
            host.grants = ["read global/registry/srv", f"write {host.site}/*", f"append global/readings/{host.site}"]

    def start(self) -> None:
        super().start()
        self.voters = [site.hosts[0] for site in self.ashore]
        # This creates the table of the registry, which the DNS servers then follow.
        insist(lambda: self.founder.hivemind("lock", "report", "--", "true"))
        self.wait_until_connected()

    def queue(self, host: Host, text: str) -> None:
        host.request("POST", "/api/v1/host/queue/readings", {"records": [{"subject": f"{host.site}.{host.name}", "text": text}]})
