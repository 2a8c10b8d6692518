"""A voter, a host with an application, and proxies that do not vote, with Pebble as their CA. It needs `run --isolated`."""

import functools
import http.client
import socket
import ssl
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .acme import DEBIAN_PEBBLE, Pebble
from .clock import Clock
from .cluster import Cluster
from .network import Namespace
from .nginx import DEBIAN_NGINX, Nginx, start_nginx
from .node import Node
from .waiting import until

DOMAIN = "example.org"
APPLICATION_PORT = 8080
#: Nothing listens at this address.
NOWHERE = "127.0.0.99"


@dataclass
class HttpsProxy:
    node: Node
    nginx: Nginx
    address: str

    def plain(self, name: str, path: str = "/") -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.address, 80, timeout=30)
        connection.request("GET", path, headers={"Host": name, "Connection": "close"})
        return connection.getresponse()

    def serial(self, name: str, trust: ssl.SSLContext) -> str:
        """Sends a request over HTTPS, which must succeed. Returns the serial number of the certificate."""
        with trust.wrap_socket(socket.create_connection((self.address, 443), 30), server_hostname=name) as connection:
            connection.sendall(f"GET / HTTP/1.0\r\nHost: {name}\r\n\r\n".encode())
            response = connection.recv(4096)
            assert response.startswith(b"HTTP/1.1 200"), response
            return str((connection.getpeercert() or {})["serialNumber"])


class HttpsCluster(Cluster):
    """While it is entered, this thread and its new threads have a network of their own."""

    def __init__(
        self,
        nginx: Sequence[Path] = (DEBIAN_NGINX,) * 3,
        *,
        lifetime: int = 90 * 86_400,
        pebble: Path = DEBIAN_PEBBLE,
        environment: dict[str, str] | None = None,
        has_clocks: bool = False,
    ) -> None:
        super().__init__()
        self.proxies: list[HttpsProxy] = []
        self._nginx = nginx
        self._has_clocks = has_clocks
        self.enter_context(Namespace("127.0.0.1").entered())
        self.ca = Pebble(self, default_address="127.0.0.1", lifetime=lifetime, program=pebble, environment=environment)
        self.trust = ssl.create_default_context(cadata=self.ca.root)

    def set_up(self) -> None:
        start_nginx(self.folder / "application", f"server {{ listen {APPLICATION_PORT}; return 200 hello; }}")
        self.bootstrap([Node(self, "eu1")])
        self.host = Node(self, "web1")
        self.host.roles.append("host")
        self.admit(self.host)
        for program in self._nginx:
            self.add_proxy(program)

    def add_proxy(self, program: Path = DEBIAN_NGINX) -> HttpsProxy:
        number = len(self.proxies) + 1
        node = Node(self, f"proxy{number}")
        proxy = HttpsProxy(node, Nginx(node, program), f"127.0.0.{number}")
        self.callback(proxy.nginx.stop)
        node.settings |= {
            "nginx.listen": f"{proxy.address}:80",
            "nginx.listen_tls": f"{proxy.address}:443",
            "nginx.webroot": str(node.folder / "webroot"),
        }
        if self._has_clocks:
            node.clock = Clock()
        self.admit(node)
        self.proxies.append(proxy)
        return proxy

    def enable(self, *options: str) -> str:
        return self.founder.hivemind("acme", "enable", DOMAIN, *(options or self.ca.enable_options()))

    def publish(self, *routes: str) -> None:
        draft = self.host.folder / "draft"
        draft.write_text(f'addresses = ["127.0.0.1"]\n[[service]]\nname = "web"\nport = {APPLICATION_PORT}\n{"".join(routes)}')
        draft.replace(self.host.host_files / "web.toml")

    def serial(self, name: str) -> str:
        """Asserts that all proxies serve a name with the same valid certificate."""
        serials = {proxy.serial(name, self.trust) for proxy in self.proxies}
        assert len(serials) == 1, serials
        return serials.pop()

    def wait_for(self, *names: str, seconds: float = 90) -> list[str]:
        return [until(functools.partial(self.serial, name), seconds) for name in names]

    def state_of(self, name: str) -> dict[str, Any]:
        """Its entry in `hivemind acme`. Empty if it has none."""
        return next((entry for entry in self.founder.api("acme")["names"] if entry["name"] == name), {})


def route(name: str, certificate: str | None = "auto", path: str = "/") -> str:
    text = f'[[http]]\nnames = ["{name}"]\npath = "{path}"\nservice = "web"\n'
    return text + (f'certificate = "{certificate}"\n' if certificate else "")
