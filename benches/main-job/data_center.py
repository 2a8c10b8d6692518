"""Machines with a network namespace each, and the applications on them."""

import contextlib
import json
import selectors
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeVar

from harness import Cluster, Node, Program, Router, run, until

Key = TypeVar("Key")
MACHINES_PER_ROUTER = 250


def service_table(name: str, port: int, **options: object) -> str:
    """An instance in a host file."""
    fields = {"name": name, "port": port, **options}
    return "[[service]]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in fields.items())


def route_table(service: str, name: str = "www") -> str:
    return f'[[http]]\nnames = ["{name}.example.org"]\nservice = "{service}"\n'


def seconds_until(conditions: Mapping[Key, Callable[[], object]], start: float, pause: float = 0.05) -> dict[Key, float]:
    """The time from `start` until each condition first holds."""
    times: dict[Key, float] = {}
    while len(times) < len(conditions):
        assert time.monotonic() < start + 120, f"{conditions.keys() - times.keys()} did not follow in time"
        time.sleep(pause)
        times |= {key: time.monotonic() - start for key, holds in conditions.items() if key not in times and holds()}
    return times


def processor_rates(programs: Sequence[Program], seconds: float) -> list[float]:
    """The share of a core that each program uses from now on."""
    before = [program.processor_seconds() for program in programs]
    time.sleep(seconds)
    return [(program.processor_seconds() - used) / seconds for program, used in zip(programs, before, strict=True)]


class DataCenter(Cluster):
    """Three voters and a DNS server, with default settings."""

    dns: Node

    def __init__(self, *, admits_last_release: bool = False) -> None:
        super().__init__()
        self._admits_last_release = admits_last_release
        # Real machines do not share a disk.
        run("mount", "-t", "tmpfs", "machines", self.folder)
        self.callback(run, "umount", "--lazy", self.folder)
        self.machines: list[Node] = []
        self._routers: list[Router] = []
        self._sockets = selectors.DefaultSelector()

    def set_up(self) -> None:
        threading.Thread(target=self._answer_checks, daemon=True).start()
        voters = [self.machine(name, "observer") for name in ("v1", "v2", "v3")]
        if self._admits_last_release:
            voters[0].own_options.append("--hold-features")
        self.bootstrap(voters)
        self.dns = self.machine("dns1", "dns_processor")
        self.admit(self.dns)

    def machine(self, name: str, *roles: str) -> Node:
        """A machine that has not joined yet."""
        if len(self.machines) % MACHINES_PER_ROUTER == 0:
            router = Router(f"10.{len(self._routers) + 1}.0")
            for other in self._routers:
                router.connect(other)
            self._routers.append(router)
        node = Node(self, name, self._routers[-1].add_machine())
        node.roles = ["host", *roles]
        if "dns_processor" in roles:
            node.settings["dns_processor.listen"] = f"0.0.0.0:{node.ports.dns}"
        self.machines.append(node)
        return node

    def add_hosts(self, count: int, prefix: str = "h") -> list[Node]:
        hosts = [self.machine(f"{prefix}{number}") for number in range(count)]
        token = until(lambda: self.founder.hivemind("token", "create", "--roles", "host", "--uses", count))
        for host in hosts:
            host.create(token)
            host.start()
        return hosts

    def served(self, service: str) -> set[str]:
        return self.dns.addresses_of(f"{service}.service.hive")

    def start_application(self, host: Node, port: int) -> socket.socket:
        """It answers each request with status 200."""
        with host.entered():
            listener = socket.create_server(("", port))
        listener.setblocking(False)
        self._sockets.register(listener, selectors.EVENT_READ, self._accept)
        return listener

    def stop_application(self, listener: socket.socket) -> None:
        self._sockets.unregister(listener)
        listener.close()

    def _answer_checks(self) -> None:
        while True:
            for key, _ in self._sockets.select():
                # The client may be gone, or the application may just have stopped.
                with contextlib.suppress(OSError):
                    key.data(key.fileobj)

    def _accept(self, listener: socket.socket) -> None:
        self._sockets.register(listener.accept()[0], selectors.EVENT_READ, self._respond)

    def _respond(self, connection: socket.socket) -> None:
        self._sockets.unregister(connection)
        with connection:
            if connection.recv(4096):
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    @contextlib.contextmanager
    def dead(self, machines: Sequence[Node], others: Iterable[Program] = ()) -> Iterator[float]:
        """Drops all packets of the machines, and kills their daemons and `others`. Yields the time of that."""
        addresses = "{" + ",".join(machine.address for machine in machines) + "}"
        rules = f"type filter hook forward priority 0; ip daddr {addresses} drop; ip saddr {addresses} drop;"
        for router in self._routers:
            router.sh(f"nft 'table ip dead {{ chain unplug {{ {rules} }}; }}'")
        start = time.monotonic()
        programs = [*others, *(machine.program for machine in machines)]
        for program in programs:
            program.kill()
        yield start
        for router in self._routers:
            router.sh("nft delete table ip dead")
        for machine in machines:
            machine.start()
