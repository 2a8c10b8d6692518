"""The systems that take turns. Each has three servers on loopback that sync their writes, and its clients talk to the leader."""

import functools
import importlib.util
import json
import shutil
import subprocess
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from connections import Http, Nats, Request, exchange
from harness import PROGRAMS, Cluster, Program, free_port, send, until
from harness.consul import CLIENTS, ConsulAgent, ConsulCluster, HivemindAgent
from measuring import TIMEOUT, System

#: Connections that load the data for a row.
LOADERS = 16


def require(program: str, remedy: str) -> None:
    if not shutil.which(program):
        raise SystemExit(f"{program} is not on PATH; {remedy}")


def soon(condition: Callable[[], object]) -> None:
    """Polls often enough for a timed block."""
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (ConnectionError, FileNotFoundError):
            pass
        time.sleep(0.005)
    raise TimeoutError(f"a condition does not hold after {TIMEOUT} s")


class HttpSystem(System):
    #: That of the leader's HTTP API.
    port: int

    def follower(self) -> tuple[Program, int]:
        """A server that does not lead, with the port of its HTTP API."""
        raise NotImplementedError

    def requests(self, requests: Iterable[Request], in_flight: int = 1, target: int | Path = 0) -> list[bytes]:
        """Times the requests, and returns the bodies of the responses."""
        connections = [Http(target or self.port) for _ in range(in_flight)]
        with self.timed():
            return exchange(connections, requests)

    def load(self, requests: Iterable[Request], target: int | Path = 0) -> list[bytes]:
        """The same without timing."""
        return exchange([Http(target or self.port) for _ in range(LOADERS)], requests)


class Hivemind(HttpSystem):
    def __init__(self, programs: Path = PROGRAMS) -> None:
        super().__init__()
        self.programs = programs

    def set_up(self) -> None:
        self.cluster = self.enter_context(Cluster())
        self.environment["HIVEMIND_SIGNING_KEY_FILE"] = str(self.folder / "signing-key")
        self.cli = [self.programs / "hivemind"]
        self._public_key = self.prepare("signing-key").strip()
        self.nodes = [self.new_node(f"v{number}") for number in (1, 2, 3)]
        self.leader = self.nodes[0]
        for node in self.nodes:
            node.roles.append("observer")
        self.leader.roles.append("dns_processor")
        self.syslog_socket = self.leader.folder / "syslog"
        self.leader.settings["syslog.listen"] = f"app={self.syslog_socket}"
        self.cluster.bootstrap(self.nodes)
        self.cluster.make_region_leader(self.leader)
        self.port = self.leader.ports.http
        self.cli += ["--config", self.leader.config]

    def new_node(self, name: str) -> HivemindAgent:
        node = HivemindAgent(self.cluster, name)
        node.programs = self.programs
        node.grants = ["read */*", "write global/kv"]
        node.settings["commands.allow"] = f"shellcommand={self._public_key}"
        # By default, a host publishes no loopback address.
        node.publish("own", 'addresses = ["127.0.0.1"]\n')
        return node

    def admit(self, node: HivemindAgent) -> HivemindAgent:
        self.cluster.admit(node)
        self.nodes.append(node)
        return node

    def dismiss(self, node: HivemindAgent) -> None:
        self.prepare("member", "delete", "--yes", node.name)
        node.kill()

    @functools.cached_property
    def non_voter(self) -> HivemindAgent:
        return self.admit(self.new_node("host1"))

    def follower(self) -> tuple[Program, int]:
        return self.nodes[2].program, self.nodes[2].ports.http

    def servers(self) -> list[Program]:
        return [node.program for node in self.nodes]


class Consul(HttpSystem):
    @staticmethod
    def check_installed() -> None:
        require(str(CLIENTS / "consul"), "run tests/harness/run --install consul-clients")
        if not importlib.util.find_spec("consul"):
            raise SystemExit("the Python package py-consul is missing; run tests/harness/run --install consul-clients")

    def set_up(self) -> None:
        settings: dict[str, object] = {"disable_remote_exec": False, "telemetry": {"prometheus_retention_time": "1m"}}
        self.cluster = self.enter_context(ConsulCluster(settings=settings))
        self.nodes = self.cluster.nodes
        self.leader = until(self.cluster.leader)
        self.port = self.leader.port
        self.environment["CONSUL_HTTP_ADDR"] = f"127.0.0.1:{self.port}"
        self.cli = [CLIENTS / "consul"]

    @functools.cached_property
    def non_voter(self) -> ConsulAgent:
        agent = self.cluster.add()
        until(lambda: agent.get("status/leader"))
        return agent

    def follower(self) -> tuple[Program, int]:
        return next((node.program, node.port) for node in self.nodes if node is not self.leader)

    def servers(self) -> list[Program]:
        return [node.program for node in self.nodes]


class Etcd(HttpSystem):
    @staticmethod
    def check_installed() -> None:
        for program in ("etcd", "etcdctl", "etcdutl"):
            require(program, "install the Debian packages etcd-server and etcd-client, or pass --peers without etcd")

    def set_up(self) -> None:
        self.ports = [free_port() for _ in range(3)]
        peers = [f"http://127.0.0.1:{free_port()}" for _ in self.ports]
        members = ",".join(f"e{number}={url}" for number, url in enumerate(peers))
        self._servers = []
        for number, (port, peer) in enumerate(zip(self.ports, peers, strict=True)):
            name, client = f"e{number}", f"http://127.0.0.1:{port}"
            urls = {"listen-peer": peer, "initial-advertise-peer": peer, "listen-client": client, "advertise-client": client}
            options = [f"--name={name}", f"--data-dir={self.folder / name}", f"--initial-cluster={members}"]
            self._servers.append(self.spawn(name, "etcd", *options, *(f"--{kind}-urls={url}" for kind, url in urls.items())))
        self.port = until(lambda: next(filter(self._leads, self.ports), None))
        self.cli = [shutil.which("etcdctl"), f"--endpoints=127.0.0.1:{self.port}", f"--command-timeout={TIMEOUT}s"]

    @staticmethod
    def _leads(port: int) -> bool:
        status = send(port, "POST", "/v3/maintenance/status", {}).json()
        return bool(status.get("leader") == status["header"]["member_id"])

    def follower(self) -> tuple[Program, int]:
        return next((server, port) for server, port in zip(self._servers, self.ports, strict=True) if port != self.port)

    def servers(self) -> list[Program]:
        return self._servers


class JetStream(System):
    @staticmethod
    def check_installed() -> None:
        require("nats-server", "install the Debian package nats-server, or pass --peers without jetstream")

    def set_up(self) -> None:
        self._ports = {f"j{number}": free_port() for number in range(3)}
        routes = [f"127.0.0.1:{free_port()}" for _ in self._ports]
        self._servers = []
        for (name, port), route in zip(self._ports.items(), routes, strict=True):
            settings = {
                "server_name": name,
                "listen": f"127.0.0.1:{port}",
                "jetstream": {"store_dir": str(self.folder / name), "sync_interval": "always"},
                "cluster": {"name": "everyday", "listen": route, "routes": [f"nats://{other}" for other in routes]},
            }
            self._servers.append(self.spawn(name, "nats-server", "-c", self.new_file(json.dumps(settings, indent=1))))
        until(lambda: self.create_stream("ready", timeout=1))

    def create_stream(self, name: str, timeout: float = TIMEOUT) -> Nats:
        """Creates it if it is missing, and connects to its leader."""
        any_server = Nats(self._ports["j0"])
        any_server.socket.settimeout(timeout)
        stream = any_server.api(f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], "num_replicas": 3})
        return Nats(self._ports[stream["cluster"]["leader"]])

    def servers(self) -> list[Program]:
        return self._servers


def printing(system: System, *command: object) -> Program:
    """Starts a command whose standard input and output are pipes with text. It ends with the system."""
    pipe = subprocess.PIPE
    return system.spawn(system.new_name(), *command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL, text=True, env=system.environment)
