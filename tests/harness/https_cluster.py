"""A voter, a host with an application, and proxies that do not vote, with Pebble as their CA. It needs `run --isolated`."""

import functools
import http.client
import json
import shutil
import socket
import ssl
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .acme import DEBIAN_PEBBLE, Pebble
from .clock import Clock
from .cluster import Cluster
from .network import Namespace
from .nginx import DEBIAN_NGINX, Nginx, start_nginx
from .node import Node
from .programs import run
from .waiting import until

DOMAIN = "example.org"
APPLICATION_PORT = 8080
#: Nothing listens at this address.
NOWHERE = "127.0.0.99"
CHALLENGES = "/.well-known/acme-challenge/"
#: Runs a daemon that resolves names only with the file `hosts` in the directory `$0`.
WITH_OWN_RESOLVER = 'mount -n --bind "$0/hosts" /etc/hosts; mount -n --bind "$0/nsswitch.conf" /etc/nsswitch.conf; exec "$@"'


def visit(address: str, name: str, trust: ssl.SSLContext) -> str:
    """Sends a request over HTTPS, which must succeed. Returns the serial number of the certificate."""
    with trust.wrap_socket(socket.create_connection((address, 443), 30), server_hostname=name) as connection:
        connection.sendall(f"GET / HTTP/1.0\r\nHost: {name}\r\n\r\n".encode())
        response = connection.recv(4096)
        assert response.startswith(b"HTTP/1.1 200"), response
        return str((connection.getpeercert() or {})["serialNumber"])


@contextmanager
def under_requests(send: Callable[[], set[str]]) -> Iterator[set[str]]:
    """Calls `send` all the time, and no call may fail. Yields the serial numbers that it has returned so far."""
    serials: set[str] = set()
    errors: list[Exception] = []
    has_ended = threading.Event()

    def send_requests() -> None:
        while not has_ended.wait(0.02):
            try:
                serials.update(send())
            except (OSError, AssertionError) as error:
                errors.append(error)

    thread = threading.Thread(target=send_requests)
    thread.start()
    try:
        yield serials
    finally:
        has_ended.set()
        thread.join()
    assert not errors, errors


@dataclass
class HttpsProxy:
    node: Node
    nginx: Nginx
    address: str

    def stop_nginx(self) -> None:
        if (self.nginx.folder / "nginx.pid").exists():
            self.nginx.stop()

    def plain(self, name: str, path: str = "/") -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.address, 80, timeout=30)
        connection.request("GET", path, headers={"Host": name, "Connection": "close"})
        return connection.getresponse()

    def serial(self, name: str, trust: ssl.SSLContext) -> str:
        return visit(self.address, name, trust)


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
        settings: dict[str, str] | None = None,
    ) -> None:
        super().__init__()
        self.proxies: list[HttpsProxy] = []
        self._nginx = nginx
        self._has_clocks = has_clocks
        self._proxy_settings = settings or {}
        self._addresses: dict[str, tuple[str, ...]] = {}
        (self.folder / "hosts").write_text("127.0.0.1 localhost\n")
        (self.folder / "nsswitch.conf").write_text("hosts: files\n")
        self.enter_context(Namespace("127.0.0.1").entered())
        self.ca = Pebble(self, default_address="127.0.0.1", lifetime=lifetime, program=pebble, environment=environment)
        self.trust = self.ca.trust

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
        self.callback(proxy.stop_nginx)
        node.settings |= {
            "nginx.listen": f"{proxy.address}:80",
            "nginx.listen_tls": f"{proxy.address}:443",
            "nginx.webroot": str(node.folder / "webroot"),
            **self._proxy_settings,
        }
        node.prefix = ["unshare", "--mount", "sh", "-ec", WITH_OWN_RESOLVER, str(self.folder)]
        if self._has_clocks:
            node.clock = Clock()
        self.admit(node)
        self.proxies.append(proxy)
        return proxy

    def enable(self, *options: str) -> str:
        return self.founder.hivemind("acme", "enable", DOMAIN, *(options or self.ca.enable_options()))

    def point(self, name: str, *addresses: str) -> None:
        """Changes DNS for the proxies, and for the CA, which uses the first address. After `ca.point`, no proxy resolves the name."""
        self.ca.point(name, addresses[0])
        self._addresses[name] = addresses
        lines = [f"{address} {name}\n" for name, addresses in self._addresses.items() for address in addresses]
        (self.folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(lines))

    def create_own_certificate(self, file: str, *names: str) -> ssl.SSLContext:
        """Gives it to all proxies. Returns a context that trusts only this one."""
        pem, key = (self.folder / f"{file}.{ending}" for ending in ("pem", "key"))
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=own"]
        run(*new, "-addext", f"subjectAltName={','.join(f'DNS:{name}' for name in names)}", "-out", pem, "-keyout", key)
        for proxy in self.proxies:
            (proxy.nginx.folder / "certificates").mkdir(exist_ok=True)
            for source in (pem, key):
                shutil.copy(source, proxy.nginx.folder / "certificates")
        return ssl.create_default_context(cafile=pem)

    def publish(self, *routes: str) -> None:
        draft = self.host.folder / "draft"
        draft.write_text(f'addresses = ["127.0.0.1"]\n[[service]]\nname = "web"\nport = {APPLICATION_PORT}\n{"".join(routes)}')
        draft.replace(self.host.host_files / "web.toml")

    def serials(self, name: str) -> set[str]:
        return {proxy.serial(name, self.trust) for proxy in self.proxies}

    def serial(self, name: str) -> str:
        """Asserts that all proxies serve a name with the same valid certificate."""
        serials = self.serials(name)
        assert len(serials) == 1, serials
        return serials.pop()

    def wait_for(self, *names: str, seconds: float = 90) -> list[str]:
        return [until(functools.partial(self.serial, name), seconds) for name in names]

    def state_of(self, name: str) -> dict[str, Any]:
        """Its entry in `hivemind acme`. Empty if it has none."""
        return next((entry for entry in self.founder.api("acme")["names"] if entry["name"] == name), {})

    def role_problems(self) -> dict[str, str]:
        """The severity of each problem of the role, by its id."""
        listed = json.loads(self.founder.hivemind("problems", "--json"))["causes"]
        return {one["id"].removeprefix("role/nginx/"): one["severity"] for one in listed if one["id"].startswith("role/nginx/")}


def route(name: str, certificate: str | None = "auto", path: str = "/") -> str:
    text = f'[[http]]\nnames = ["{name}"]\npath = "{path}"\nservice = "web"\n'
    return text + (f'certificate = "{certificate}"\n' if certificate else "")
