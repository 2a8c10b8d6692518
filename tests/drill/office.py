"""The machine of the users in one site. It runs unbound, and no daemon."""

import ssl
from dataclasses import dataclass

from harness import Namespace, Ports, Sandbox, lookup, until
from harness.nginx import Nginx

from .layout import Service, Site

DNS_PORT = Ports().dns
RESOLVER_PORT = 53


@dataclass
class Office:
    site: Site
    network: Namespace
    services: list[Service]
    #: The name of the host for each address.
    host_names: dict[str, str]
    #: Their addresses, the nearest one first.
    dns_servers: list[str]
    #: The address of the site's proxy.
    proxy: str | None = None
    zone: str = "hive."
    #: That of the proxy.
    nginx: Nginx | None = None
    #: It verifies the automatic certificates. `None` until the proxies have them.
    trust: ssl.SSLContext | None = None

    def dns_name(self, service: Service) -> str:
        return f"{service.name}.service.{self.zone}"

    def hosts_at(self, addresses: list[str]) -> frozenset[str]:
        """An unknown address stays as it is."""
        return frozenset(self.host_names.get(address, address) for address in addresses)

    def start_resolver(self, sandbox: Sandbox) -> None:
        """With the stub zone of docs/guides/resolvers.md."""
        name = f"unbound-{self.network.address}"
        servers = " ".join(f"stub-addr: {address}@{DNS_PORT}" for address in self.dns_servers)
        config = sandbox.folder / f"{name}.conf"
        config.write_text(f"""
            server:
                interface: 127.0.0.1@{RESOLVER_PORT}
                username: ""
                chroot: ""
                pidfile: ""
                use-syslog: no
                log-servfail: yes
                domain-insecure: "{self.zone}"
            stub-zone:
                name: "{self.zone}"
                {servers}
        """)
        with self.network.entered():
            sandbox.spawn(name, "unbound", "-d", "-c", config)
            until(lambda: lookup(RESOLVER_PORT, "localhost"))
