"""Clusters of hivemind, Serf and Consul with their default timing and encrypted gossip. They need a network namespace of their own."""

import abc
import base64
import contextlib
import json
import os
import selectors
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from clusters import CLIENTS, PROGRAMS, run, send, until

VOTERS = 3
DNS_NODE = VOTERS
DNS_PORT = 5300
PEER_PORT, API_PORT, SERVER_PORT = 10_000, 12_000, 14_000
KEY = base64.b64encode(os.urandom(32)).decode()


def name(node: int) -> str:
    return f"n{node:04}"


class System(contextlib.ExitStack, abc.ABC):
    """The first three nodes are voters, and the next one answers DNS queries. Leaving the context ends all nodes."""

    zone = ""

    def __init__(self) -> None:
        super().__init__()
        self.folder = Path(tempfile.mkdtemp())
        self.callback(shutil.rmtree, self.folder)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.outputs = self.enter_context(selectors.DefaultSelector())

    @abc.abstractmethod
    def command(self, node: int) -> list[object]:
        """Prepares a node, and returns the command that starts it."""

    @abc.abstractmethod
    def send_event(self, number: int) -> None: ...

    @abc.abstractmethod
    def member_count(self) -> int: ...

    def texts(self, node: int) -> dict[str, str]:
        """What a node prints when it learns of a join, a crash, or the event with this number."""
        return {"join": f"EventMemberJoin: {name(node)}", "crash": f"EventMemberFailed: {name(node)}", "event": f"event-{node}-"}

    def follow(self) -> None:
        """From now on, `outputs` has what all nodes learn."""

    def start(self, node: int, command: Iterable[object]) -> None:
        process = subprocess.Popen([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.processes[node] = self.enter_context(process)
        self.callback(process.kill)
        assert process.stdout
        self.outputs.register(process.stdout, selectors.EVENT_READ, node)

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


class Hivemind(System):
    zone = "node.hive"
    token = ""
    site: tuple[str, ...] = ()

    def tool(self, node: int, *arguments: object) -> str:
        return run(PROGRAMS / "hivemind", "--config", self.folder / f"{node}/node.toml", *arguments).strip()

    def command(self, node: int) -> list[object]:
        folder = self.folder / str(node)
        (folder / "hosts.d").mkdir(parents=True)
        (folder / "hosts.d/host.toml").write_text(f'addresses = ["127.0.0.1"]\n[[service]]\nname = "{name(node)}"\nport = 80\n')
        options = ["--roles", "dns_processor" if node == DNS_NODE else "host"] + ["--voter"] * (0 < node < VOTERS)
        if 0 < node <= DNS_NODE + 1:
            self.token = until(lambda: self.tool(0, "token", "create", *options, *["--uses", 1_000] * (node > DNS_NODE)))
        options += ["--name", name(node), "--listen", f"127.0.0.1:{PEER_PORT + node}", "--http-listen", f"127.0.0.1:{API_PORT + node}"]
        options += ["--set", f"dns_processor.listen=127.0.0.1:{DNS_PORT}" if node == DNS_NODE else f"host.folder={folder}/hosts.d"]
        self.tool(node, *(["join", self.token] if node else ["init"]), *options, *self.site, "--data-dir", folder / "data")
        return [PROGRAMS / "hivemind-node", "--config", folder / "node.toml"]

    def follow(self) -> None:
        for node in self.processes:
            stream = self.enter_context(socket.create_connection(("127.0.0.1", API_PORT + node)))
            stream.sendall(b"GET /api/v1/events HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\n\r\n")
            self.outputs.register(stream, selectors.EVENT_READ, node)

    def texts(self, node: int) -> dict[str, str]:
        return {"join": '"joined"', "crash": '"left"', "event": '"type":"drain'}

    def send_event(self, number: int) -> None:
        self.tool(0, "drain", name(number))

    def member_count(self) -> int:
        return len(send(API_PORT, "GET", "/api/v1/members").json()["members"])


class HivemindInSite(Hivemind):
    site = ("--site", "oslo")


class Serf(System):
    def command(self, node: int) -> list[object]:
        addresses = [f"-bind=127.0.0.1:{PEER_PORT + node}", f"-rpc-addr=127.0.0.1:{API_PORT + node}"]
        return ["serf", "agent", f"-node={name(node)}", f"-encrypt={KEY}", *addresses, f"-retry-join=127.0.0.1:{PEER_PORT}"]

    def send_event(self, number: int) -> None:
        run("serf", "event", f"-rpc-addr=127.0.0.1:{API_PORT}", "-coalesce=false", f"event-{number}-")

    def member_count(self) -> int:
        return len(run("serf", "members", f"-rpc-addr=127.0.0.1:{API_PORT}", "-status=alive").splitlines())


class Consul(System):
    zone = "service.consul"  # The name of a failed node stays in DNS, so each has a service.

    def command(self, node: int) -> list[object]:
        ports = {"http": API_PORT + node, "serf_lan": PEER_PORT + node, "server": SERVER_PORT + node, "serf_wan": -1}
        settings = {
            "node_name": name(node),
            "data_dir": str(self.folder / str(node)),
            "bind_addr": "127.0.0.1",
            "disable_update_check": True,
            "server": node < VOTERS,
            "bootstrap_expect": VOTERS * (node < VOTERS),
            "retry_join": [f"127.0.0.1:{PEER_PORT}"],
            "retry_interval": "1s",
            "encrypt": KEY,
            "log_level": "debug",  # Only this level shows events.
            "limits": {"rpc_max_conns_per_client": 10_000},
            "ports": ports | {"dns": DNS_PORT if node == DNS_NODE else -1},
            "service": {"name": name(node)},
        }
        (self.folder / f"{node}.json").write_text(json.dumps(settings))
        return [CLIENTS / "consul", "agent", "-config-file", self.folder / f"{node}.json"]

    def send_event(self, number: int) -> None:
        send(API_PORT, "PUT", f"/v1/event/fire/event-{number}-").json()

    def member_count(self) -> int:
        return sum(member["Status"] == 1 for member in send(API_PORT, "GET", "/v1/agent/members").json())
