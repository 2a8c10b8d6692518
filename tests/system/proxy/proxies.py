"""Three hosts, each with instances and a proxy: Debian's nginx, the oldest that can be installed, and the newest.

All proxies have `resolver`, and trust 127.0.0.1. Run the tests with `tests/harness/run --isolated pytest tests/system/proxy`.
"""

import os
import signal
from dataclasses import dataclass
from pathlib import Path

import pytest

from harness import Answer, Cluster, Node, run, send, until
from harness.nginx import DEBIAN_NGINX, Nginx, start_nginx
from harness.programs import CommandError

REPOSITORY = Path(__file__).parents[3]
PROGRAMS = [DEBIAN_NGINX, *(REPOSITORY / f"target/conda/envs/nginx-{age}/sbin/nginx" for age in ("oldest", "newest"))]
#: The application listens here, at all IPv4 addresses.
PORTS = range(8001, 8005)


@dataclass
class Proxy:
    node: Node
    nginx: Nginx
    port: int
    tls_port: int

    def request(self, name: str, client: int = 1, method: str = "GET") -> Answer:
        return send(self.port, method, "/", headers={"Host": name, "X-Forwarded-For": f"192.0.2.{client}"})

    def instance(self, name: str, client: int = 1, method: str = "GET") -> str:
        """The address and port that answer a request."""
        answer = self.request(name, client, method)
        assert answer.status == 200, self.node.name
        return answer.text

    def wait_for(self, names: list[str]) -> None:
        """Waits until only workers with these server names accept connections."""
        until(lambda: all(self.request(name).status != 404 for name in names) and len(until(self.nginx.workers)) == 1)

    def reload(self) -> None:
        former = until(self.nginx.workers)
        os.kill(self.nginx.pid, signal.SIGHUP)
        until(lambda: former.isdisjoint(self.nginx.workers()))


class Proxies(Cluster):
    def set_up(self) -> None:
        listen = "".join(f"listen {port};" for port in PORTS)
        answer = "add_header Request $connection_requests; return 200 $server_addr:$server_port;"
        start_nginx(self.folder / "application", f"server {{ {listen} {answer} }}")
        self.all: list[Proxy] = []
        self._publications = 0
        for number, program in enumerate(PROGRAMS, 1):
            node = Node(self, f"h{number}")
            proxy = Proxy(node, Nginx(node, program), 80 + number, 443 + number)
            self.all.append(proxy)
            node.roles += ["host", "dns_processor"]
            node.settings |= {
                "nginx.listen": f"127.0.0.1:{proxy.port}",
                "nginx.listen_tls": f"127.0.0.1:{proxy.tls_port}",
                "nginx.resolver": f"127.0.0.1:{node.ports.dns}",
                "nginx.trusted_proxies": "127.0.0.1",
                "nginx.max_upload": "1",
            }
            node.publish("addresses", f'addresses = ["127.0.1.{number}", "::1"]')
        self.bootstrap([self.all[0].node])
        for proxy in self.all[1:]:
            self.admit(proxy.node)

    def publish(self, first: str, second: str = "", third: str = "") -> None:
        """Replaces the file of each host, and waits until all proxies use them."""
        self._publications += 1
        marks = [f"{proxy.node.name}.mark{self._publications}" for proxy in self.all]
        for proxy, text, mark in zip(self.all, [first, second, third], marks, strict=True):
            proxy.node.publish("web", text + route(mark, service="none"))
        for proxy in self.all:
            proxy.wait_for(marks)


def refusal(node: Node, *arguments: str) -> str:
    """The output of a command that must fail."""
    with pytest.raises(CommandError) as failure:
        node.hivemind(*arguments)
    return failure.value.stdout + failure.value.stderr


def instances(*ports: int, more: str = "") -> str:
    return "".join(f'[[service]]\nname = "web"\nport = {port}\n{more}\n' for port in ports)


def route(name: str, *options: str, service: str = "web") -> str:
    return f'[[http]]\nnames = ["{name}"]\nservice = "{service}"\n' + "".join(f"{option} = true\n" for option in options)


def issue_certificate(folder: Path, *names: str) -> Path:
    """Writes the files as Certbot does, and returns that of the certificate."""
    folder.mkdir(parents=True, exist_ok=True)
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", folder / "privkey.pem"]
    subject = ["-subj", "/CN=test", "-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in names)]
    run("openssl", "req", "-x509", *key, *subject, "-out", folder / "fullchain.pem")
    return folder / "fullchain.pem"
