"""Clusters of hivemind, Serf and Consul with their default timing and encrypted gossip. They need a network namespace of their own."""

import abc
import base64
import os
import selectors
import socket
import subprocess
import time
from collections.abc import Callable, Iterable

from harness import Node, Ports, Program, Sandbox, run, send, until
from harness.consul import agent_command

VOTERS = 3
DNS_NODE = VOTERS
DNS_PORT = 5300
PEER_PORT, API_PORT, SERVER_PORT = 10_000, 12_000, 14_000
KEY = base64.b64encode(os.urandom(32)).decode()


def name(node: int) -> str:
    return f"n{node:04}"


class System(Sandbox, abc.ABC):
    """The first three nodes are voters, and the next one answers DNS queries. Leaving the context ends all nodes."""

    zone = ""

    def __init__(self) -> None:
        super().__init__()
        self.programs: dict[int, Program] = {}
        self.outputs = self.enter_context(selectors.DefaultSelector())

    @abc.abstractmethod
    def command(self, node: int) -> list[object]:
        """Prepares a node, and returns the command that starts it."""

    def start(self, node: int, command: Iterable[object]) -> None:
        program = self.spawn(name(node), *command, stdout=subprocess.PIPE)
        self.programs[node] = program
        assert program.process.stdout
        self.outputs.register(self.enter_context(program.process.stdout), selectors.EVENT_READ, node)

    def read(self, seconds: float) -> Iterable[tuple[int, str]]:
        for key, _ in self.outputs.select(seconds):
            if data := os.read(key.fd, 1 << 16):
                yield key.data, data.decode(errors="replace")
            else:
                self.outputs.unregister(key.fileobj)

    def wait(self, seconds: float, is_done: Callable[[], bool] = lambda: False) -> None:
        """Discards the output meanwhile, because a full pipe would stop its node."""
        end = time.monotonic() + seconds
        while time.monotonic() < end and not is_done():
            list(self.read(0))
            time.sleep(0.05)


class Agents(System):
    """Daemons that list their members, and send events."""

    @abc.abstractmethod
    def send_event(self, number: int) -> None: ...

    @abc.abstractmethod
    def member_count(self) -> int: ...

    def texts(self, node: int) -> dict[str, str]:
        """What a node prints when it learns of a join, a crash, or the event with this number."""
        return {"join": f"EventMemberJoin: {name(node)}", "crash": f"EventMemberFailed: {name(node)}", "event": f"event-{node}-"}

    def follow(self) -> None:
        """From now on, `outputs` has what all nodes learn."""


class Hivemind(Agents):
    zone = "node.hive"
    token: str | None = None
    site: tuple[str, ...] = ()

    def __init__(self) -> None:
        super().__init__()
        self.nodes: dict[int, Node] = {}

    def command(self, node: int) -> list[object]:
        daemon = Node(self, name(node), ports=Ports(PEER_PORT + node, API_PORT + node, DNS_PORT))
        self.nodes[node] = daemon
        daemon.publish("host", f'addresses = ["127.0.0.1"]\n[[service]]\nname = "{name(node)}"\nport = 80\n')
        daemon.roles = ["dns_processor" if node == DNS_NODE else "host"]
        daemon.is_voter = node < VOTERS
        daemon.own_options = list(self.site)
        # All plain hosts share one token.
        if 0 < node <= DNS_NODE + 1:
            uses = 1_000 if node > DNS_NODE else 1
            self.token = until(lambda: self.nodes[0].hivemind("token", "create", *daemon.token_options(), "--uses", uses))
        daemon.create(self.token)
        return daemon.command()

    def follow(self) -> None:
        for node in self.programs:
            stream = self.enter_context(socket.create_connection(("127.0.0.1", API_PORT + node)))
            stream.sendall(b"GET /api/v1/events HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\n\r\n")
            self.outputs.register(stream, selectors.EVENT_READ, node)

    def texts(self, node: int) -> dict[str, str]:
        return {"join": '"joined"', "crash": '"left"', "event": '"type":"drain'}

    def send_event(self, number: int) -> None:
        self.nodes[0].hivemind("drain", name(number), "--allow-outage")

    def member_count(self) -> int:
        return len(self.nodes[0].api("members")["members"])


class HivemindInSite(Hivemind):
    site = ("--site", "oslo")


class Serf(Agents):
    def command(self, node: int) -> list[object]:
        addresses = [f"-bind=127.0.0.1:{PEER_PORT + node}", f"-rpc-addr=127.0.0.1:{API_PORT + node}"]
        return ["serf", "agent", f"-node={name(node)}", f"-encrypt={KEY}", *addresses, f"-retry-join=127.0.0.1:{PEER_PORT}"]

    def send_event(self, number: int) -> None:
        run("serf", "event", f"-rpc-addr=127.0.0.1:{API_PORT}", "-coalesce=false", f"event-{number}-")

    def member_count(self) -> int:
        return len(run("serf", "members", f"-rpc-addr=127.0.0.1:{API_PORT}", "-status=alive").splitlines())


class Consul(Agents):
    zone = "service.consul"  # The name of a failed node stays in DNS, so each has a service.

    def command(self, node: int) -> list[object]:
        ports = {"http": API_PORT + node, "serf_lan": PEER_PORT + node, "server": SERVER_PORT + node, "serf_wan": -1}
        settings = {
            "server": node < VOTERS,
            "bootstrap_expect": VOTERS * (node < VOTERS),
            "encrypt": KEY,
            "log_level": "debug",  # Only this level shows events.
            "limits": {"rpc_max_conns_per_client": 10_000},
            "ports": ports | {"dns": DNS_PORT if node == DNS_NODE else -1},
            "service": {"name": name(node)},
        }
        return agent_command(self.folder / name(node), name(node), PEER_PORT, **settings)

    def send_event(self, number: int) -> None:
        send(API_PORT, "PUT", f"/v1/event/fire/event-{number}-").json()

    def member_count(self) -> int:
        return sum(member["Status"] == 1 for member in send(API_PORT, "GET", "/v1/agent/members").json())
