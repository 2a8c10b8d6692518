"""Clusters of real hivemind daemons and of real Consul agents, on loopback."""

import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
PROGRAMS = Path(os.environ["HIVEMIND_PROGRAMS"])
CLIENTS = Path(os.environ["CONSUL_CLIENTS"]) / "bin"
RESERVATIONS: list[socket.socket] = []


def free_port() -> int:
    """A port below the automatic range. A socket 10,000 above it reserves it, as in the Rust tests."""
    for offset in range(10_000):
        port = 12_000 + (os.getpid() + offset) % 10_000
        with contextlib.suppress(OSError), socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            reservation = socket.socket(type=socket.SOCK_DGRAM)
            reservation.bind(("127.0.0.1", port + 10_000))
            RESERVATIONS.append(reservation)
            tcp.bind(("127.0.0.1", port))
            udp.bind(("127.0.0.1", port))
            return port
    raise OSError("no port is free")


def until(check: Callable[[], T], seconds: float = 90) -> T:
    """Waits for a result that is true."""
    end = time.monotonic() + seconds
    last: object = None
    while time.monotonic() < end:
        try:
            if result := check():
                return result
        except (OSError, http.client.HTTPException, AssertionError) as error:
            last = error
        time.sleep(0.1)
    raise TimeoutError(last)


def run(*command: object, **options: Any) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=180, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return str(done.stdout)


@dataclass
class Answer:
    status: int
    text: str
    index: int

    def json(self) -> Any:
        assert self.status == 200, self
        return json.loads(self.text or "null")


def send(port: int, method: str, path: str, body: object = b"", headers: dict[str, str] | None = None) -> Answer:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=90)) as connection:
        connection.request(method, path, body if isinstance(body, bytes) else json.dumps(body), headers or {})
        response = connection.getresponse()
        return Answer(response.status, response.read().decode(), int(response.getheader("X-Consul-Index", "0")))


class Program:
    """A process in the background, with its output in a file."""

    def __init__(self, log: Path, *command: object, **options: Any) -> None:
        self.log, self.command, self.options = log, [str(word) for word in command], options
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, **self.options
            )

    def kill(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


@dataclass
class Node:
    name: str
    folder: Path
    port: int
    program: Program = field(init=False)
    http_port: int = field(default_factory=free_port)
    dns_port: int = 0

    def send(self, method: str, path: str, body: object = b"", headers: dict[str, str] | None = None) -> Answer:
        return send(self.port, method, "/v1/" + path, body, headers)

    def get(self, path: str) -> Any:
        return self.send("GET", path).json()

    def put(self, path: str, body: object = b"") -> Any:
        return self.send("PUT", path, body).json()

    def resolve(self, question: str) -> tuple[str, list[str]]:
        """The status and the sorted data of an answer. SRV records have the addresses of their targets, if the answer includes these."""
        output = run("dig", "@127.0.0.1", "-p", self.dns_port, "+tcp", "+noall", "+comments", "+answer", "+additional", *question.split())
        records = [line.split() for line in output.splitlines() if line and not line.startswith(";")]
        addresses = {record[0]: record[4] for record in records if record[3] in ("A", "AAAA")}
        kinds = (question.split()[1], "CNAME")
        data = [" ".join(addresses.get(word, word) for word in record[4:]) for record in records if record[3] in kinds]
        return output.split("status: ")[1].split(",")[0], sorted(data)

    def hivemind(self, *arguments: object, **options: Any) -> str:
        return run(PROGRAMS / "hivemind", "--config", self.folder / "node.toml", *arguments, **options).strip()

    def metrics(self) -> set[str]:
        return set(run("curl", "-sf", "--unix-socket", self.folder / "data/hivemind.sock", "http://localhost/metrics").splitlines())

    def environment(self) -> dict[str, str]:
        return {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "CHECKPOINT_DISABLE": "1",
            "CONSUL_HTTP_ADDR": f"127.0.0.1:{self.port}",
        }

    def consul(self, *arguments: object, **options: Any) -> str:
        return run(CLIENTS / "consul", *arguments, env=self.environment(), **options).strip()


class Cluster(contextlib.ExitStack):
    """`kind` is "hivemind" or "consul". Leaving the context ends all its programs."""

    def __init__(self, kind: str, voters: int = 3, first_port: int = 0) -> None:
        super().__init__()
        self.kind, self.voters, self.folder, self.seed = kind, voters, Path(tempfile.mkdtemp()), free_port()
        self.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self.nodes: list[Node] = []
        try:
            for number in range(voters):
                self.add(port=0 if number else first_port)
            until(lambda: all(len(node.get("catalog/service/consul")) == voters and node.get("status/leader") for node in self.nodes))
            until(lambda: self.nodes[0].send("DELETE", "kv/none").json() and self.leader())
        except BaseException:
            self.close()
            raise

    def spawn(self, name: str, *command: object, **options: Any) -> Program:
        program = Program(self.folder / f"{name}.log", *command, **options)
        self.callback(program.kill)
        return program

    def add(
        self,
        anonymous: str = "write",
        port: int = 0,
        *,
        name: str = "",
        dns: bool = False,
        meta: dict[str, str] | None = None,
        own_settings: Sequence[str] = (),
    ) -> Node:
        """The first nodes are voters, and further ones are plain hosts. `meta` are its labels. Only hivemind gets `own_settings`."""
        name, is_voter = name or f"n{len(self.nodes) + 1}", len(self.nodes) < self.voters
        node, peer_port = Node(name, self.folder / name, port or free_port()), free_port() if self.nodes else self.seed
        node.folder.mkdir()
        node.dns_port = free_port() if dns else 0
        if self.kind == "hivemind":
            roles = ["--roles", "host,consul_api" + ",dns_processor" * dns] + ["--voter"] * (is_voter and bool(self.nodes))
            grants = [] if is_voter else ["--grant", "read */*", "--grant", "write global/kv", "--grant", "write global/registry"]
            start = ["join", until(lambda: self.nodes[0].hivemind("token", "create", *roles, *grants))] if self.nodes else ["init"]
            addresses = [
                "--listen",
                f"127.0.0.1:{peer_port}",
                "--http-listen",
                f"127.0.0.1:{node.http_port}",
                "--set",
                f"consul_api.listen=127.0.0.1:{node.port}",
            ]
            assignments = [f"http.anonymous={anonymous}", *own_settings]
            if dns:
                # By itself, a host publishes no loopback address.
                (node.folder / "hosts").mkdir()
                (node.folder / "hosts/own.toml").write_text('addresses = ["127.0.0.1"]\n')
                assignments.append(f"roles.host.folder={node.folder / 'hosts'}")
                assignments += [f"dns_processor.listen=127.0.0.1:{node.dns_port}", "dns_processor.zones=hive.,consul.,dc1.consul."]
            if meta:
                assignments.append("labels=" + ",".join(f"{key}={value}" for key, value in meta.items()))
            options = [word for assignment in assignments for word in ("--set", assignment)]
            node.hivemind(*start, *roles, *addresses, "--name", name, "--data-dir", node.folder / "data", *options)
            node.program = self.spawn(name, PROGRAMS / "hivemind-node", "--config", node.folder / "node.toml")
        else:
            settings = {
                "node_name": name,
                "node_meta": meta or {},
                "data_dir": str(node.folder),
                "bind_addr": "127.0.0.1",
                "disable_update_check": True,
                "server": is_voter,
                "bootstrap_expect": self.voters * is_voter,
                "retry_join": [f"127.0.0.1:{self.seed}"],
                "retry_interval": "1s",
                "ports": {
                    "http": node.port,
                    "dns": node.dns_port or -1,
                    "serf_lan": peer_port,
                    "serf_wan": free_port(),
                    "server": free_port(),
                },
                "check_update_interval": "0s",
                "performance": {"raft_multiplier": 1},
                "limits": {"http_max_conns_per_client": 20_000},
            }
            (node.folder / "agent.json").write_text(json.dumps(settings))
            node.program = self.spawn(name, CLIENTS / "consul", "agent", "-config-file", node.folder / "agent.json")
        self.nodes.append(node)
        return node

    def leader(self) -> Node | None:
        """The node that orders the writes of keys, if all voters take part."""
        for node in self.nodes[: self.voters]:
            if self.kind == "consul":
                if node.get("agent/self")["Stats"]["consul"]["leader"] == "true":
                    return node
            elif {
                'hivemind_region_leader{region="global"} 1',
                f'hivemind_region_voters{{region="global"}} {self.voters}',
            } <= node.metrics():
                return node
        return None
