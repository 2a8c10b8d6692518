"""Which hosts and services a company has. This is plain data, so plans and judges need no daemon."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto

CONSUL_PORT = 8500


@dataclass(frozen=True)
class Site:
    #: The daemons get no setting `site` if this is empty.
    name: str
    is_ship: bool = False


@dataclass(frozen=True)
class Host:
    name: str
    site: Site
    is_voter: bool = False
    is_proxy: bool = False
    is_dns_server: bool = False
    is_ephemeral: bool = False


class Source(Enum):
    HOST_FILE = auto()
    COMMAND = auto()
    CONSUL = auto()
    REGISTRY = auto()


@dataclass(frozen=True)
class Service:
    name: str
    port: int
    hosts: tuple[str, ...]
    #: The name of its route. Empty if it has none.
    server_name: str = ""
    path: str = "/"
    source: Source = Source.HOST_FILE
    #: The further instances of a host have the next ports.
    per_host: int = 1
    #: The name of a further route, with an automatic certificate. Empty if it has none.
    https_name: str = ""

    @property
    def has_check(self) -> bool:
        return self.source is not Source.REGISTRY


@dataclass(frozen=True)
class Instance:
    service: Service
    host: Host
    port: int

    @property
    def name(self) -> str:
        return f"{self.service.name}@{self.host.name}"

    @property
    def id(self) -> str:
        """What hivemind calls it on its host."""
        return f"{self.service.name}:{self.port}"

    @property
    def outlives_restart(self) -> bool:
        """Whether it stays served after SIGTERM. That needs a port that readers try, and `when_all_fail = "all"`."""
        is_port_tried = self.service.has_check or bool(self.service.server_name)
        return is_port_tried and self.service.source is not Source.CONSUL

    @property
    def outlives_silence(self) -> bool:
        """Whether it can be served while its daemon is silent."""
        return self.outlives_restart and not self.host.is_ephemeral


class Layout:
    def __init__(self, hosts: list[Host], services: list[Service], has_bank: bool = False, stock_hosts: Sequence[Host] = ()) -> None:
        self.has_bank = has_bank
        #: These run the stock ledger, and no daemon.
        self.stock_hosts = stock_hosts
        self.hosts = {host.name: host for host in hosts}
        self.services = {service.name: service for service in services}
        self.sites = {host.site.name: host.site for host in hosts}
        self.ship = next((site for site in self.sites.values() if site.is_ship), None)
        self.voters = [host for host in hosts if host.is_voter]
        self.proxies = [host for host in hosts if host.is_proxy]
        self.instances = [
            Instance(service, self.hosts[host], service.port + offset)
            for service in services
            for host in service.hosts
            for offset in range(service.per_host)
        ]

    def instances_of(self, service: Service) -> list[Instance]:
        return [instance for instance in self.instances if instance.service == service]

    def instances_on(self, *hosts: Host) -> list[Instance]:
        return [instance for instance in self.instances if instance.host in hosts]

    def hosts_of(self, service: Service) -> list[Host]:
        return [self.hosts[name] for name in service.hosts]

    def hosts_for(self, site: Site) -> list[Host]:
        """The hosts that the users in a site use, their own ones first. Those ashore share all hosts ashore."""
        own = [host for host in self.hosts.values() if host.site == site]
        if site.is_ship:
            return own
        return own + [host for host in self.hosts.values() if host.site != site and not host.site.is_ship]

    def dns_servers_for(self, site: Site) -> list[Host]:
        return [host for host in self.hosts_for(site) if host.is_dns_server]

    def services_for(self, site: Site) -> list[Service]:
        return [service for service in self.services.values() if self.hosts_of(service)[0] in self.hosts_for(site)]


OSLO = Site("oslo")
BERGEN = Site("bergen")
AURORA = Site("aurora", is_ship=True)

COMPANY = Layout(
    [
        Host("voter1", OSLO, is_voter=True),
        Host("voter2", OSLO, is_voter=True),
        Host("voter3", BERGEN, is_voter=True),
        Host("ship1", AURORA, is_dns_server=True),
        Host("ship2", AURORA, is_dns_server=True),
        Host("app1", OSLO),
        Host("app2", OSLO),
        Host("app3", BERGEN),
        Host("app4", BERGEN),
        Host("spot1", OSLO, is_ephemeral=True),
        Host("spot2", BERGEN, is_ephemeral=True),
        Host("dns1", OSLO, is_dns_server=True),
        Host("dns2", BERGEN, is_dns_server=True),
        Host("proxy1", OSLO, is_proxy=True),
        Host("proxy2", BERGEN, is_proxy=True),
    ],
    [
        Service("web", 8080, ("app1", "app2", "app3", "app4"), "www.example.net", https_name="login.example.net"),
        Service("cart", 8081, ("app1", "app3"), "www.example.net", path="/cart/", source=Source.COMMAND),
        Service("search", 8082, ("app2", "app4"), "search.example.org", source=Source.CONSUL),
        Service("mail", 8083, ("app2", "app3"), "mail.example.org", source=Source.REGISTRY),
        Service("pay", 8084, ("app4",), "pay.example.org"),
        # It would get the requests of each route that disappears.
        Service("blogs", 8085, ("spot1", "spot2"), "*.example.org"),
        Service("engine", 8086, ("ship1", "ship2")),
    ],
    has_bank=True,
    stock_hosts=[Host("stock1", OSLO), Host("stock2", OSLO), Host("stock3", BERGEN)],
)
