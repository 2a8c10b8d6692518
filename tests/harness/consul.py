"""Clusters that serve Consul's API on loopback: one of hivemind, and one of real Consul agents. Tests treat both alike."""

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from .cluster import Cluster
from .dns_client import lookup
from .http_client import Answer, send
from .network import free_port
from .node import Node
from .programs import Program, Sandbox, run
from .waiting import until

#: Consul, and the tools that were made for it.
CLIENTS = Path(os.environ["CONSUL_CLIENTS"]) / "bin"


class Agent:
    """The client side of anything that has Consul's HTTP API and DNS names."""

    name: str
    folder: Path
    program: Program
    port: int
    dns_port: int

    def send(self, method: str, path: str, body: object = b"", headers: dict[str, str] | None = None) -> Answer:
        return send(self.port, method, "/v1/" + path, body, headers)

    def get(self, path: str) -> Any:
        return self.send("GET", path).json()

    def put(self, path: str, body: object = b"") -> Any:
        return self.send("PUT", path, body).json()

    def resolve(self, question: str) -> tuple[str, list[str]]:
        """The status and the sorted data of an answer. SRV records have the addresses of their targets, if the answer includes these."""
        name, record_type = question.split()
        # With recursion, the server would look up the invented host names of a test.
        reply = lookup(self.dns_port, name, record_type, flags=0)
        records = reply.answers + reply.additional
        addresses = {record.name: record.data for record in records if record.type in ("A", "AAAA")}
        found = [record.data.split() for record in records if record.type in (record_type, "CNAME")]
        return reply.status, sorted(" ".join(addresses.get(word, word) for word in words) for words in found)

    def environment(self) -> dict[str, str]:
        return {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "CHECKPOINT_DISABLE": "1",
            "CONSUL_HTTP_ADDR": f"127.0.0.1:{self.port}",
        }

    def consul(self, *arguments: object, **options: Any) -> str:
        return run(CLIENTS / "consul", *arguments, env=self.environment(), **options).strip()


class HivemindAgent(Node, Agent):
    def __init__(self, sandbox: Sandbox, name: str, port: int = 0) -> None:
        super().__init__(sandbox, name)
        self.port = port or free_port()
        self.dns_port = self.ports.dns
        self.roles = ["host", "consul_api"]
        self.settings["consul_api.listen"] = f"127.0.0.1:{self.port}"


class ConsulAgent(Agent):
    def __init__(self, sandbox: Sandbox, name: str, port: int = 0) -> None:
        self._sandbox = sandbox
        self.name = name
        self.folder = sandbox.folder / f"consul-{name}"
        self.folder.mkdir()
        self.port = port or free_port()
        self.dns_port = free_port()
        self.gossip_port = free_port()

    def start(self, seed: "ConsulAgent", **settings: object) -> None:
        ports = {"http": self.port, "dns": self.dns_port, "serf_lan": self.gossip_port, "serf_wan": free_port(), "server": free_port()}
        command = agent_command(self.folder, self.name, seed.gossip_port, ports=ports, **settings)
        self.program = self._sandbox.spawn(self.folder.name, *command)


def agent_command(folder: Path, name: str, seed_port: int, **settings: object) -> list[object]:
    """Writes the file `agent.json`, and returns the command that starts a real agent with it."""
    common = {
        "node_name": name,
        "data_dir": str(folder / "data"),
        "bind_addr": "127.0.0.1",
        "disable_update_check": True,
        "retry_join": [f"127.0.0.1:{seed_port}"],
        "retry_interval": "1s",
    }
    folder.mkdir(exist_ok=True)
    (folder / "agent.json").write_text(json.dumps(common | settings))
    return [CLIENTS / "consul", "agent", "-config-file", folder / "agent.json"]


def _until_serving(voters: Sequence[Agent]) -> None:
    until(lambda: all(len(voter.get("catalog/service/consul")) == len(voters) and voter.get("status/leader") for voter in voters))
    until(lambda: voters[0].send("DELETE", "kv/none").json())


class HivemindCluster(Cluster):
    def __init__(self, voters: int = 3, first_port: int = 0) -> None:
        super().__init__()
        #: The voters come first.
        self.nodes = [HivemindAgent(self, f"n{number + 1}", 0 if number else first_port) for number in range(voters)]

    def set_up(self) -> None:
        self.bootstrap(self.nodes)
        _until_serving(self.nodes)
        until(self.leader)

    def add(self, name: str = "", *, port: int = 0, dns: bool = False, settings: dict[str, str] | None = None) -> HivemindAgent:
        """Adds a plain host."""
        node = HivemindAgent(self, name or f"n{len(self.nodes) + 1}", port)
        node.grants = ["read */*", "write global/kv", "write global/registry"]
        if dns:
            node.roles.append("dns_processor")
            node.settings["dns_processor.zones"] = "hive.,consul.,dc1.consul."
            # By itself, a host publishes no loopback address.
            node.publish("own", 'addresses = ["127.0.0.1"]\n')
        node.settings |= settings or {}
        self.admit(node)
        self.nodes.append(node)
        return node

    def leader(self) -> HivemindAgent | None:
        """The node that orders the writes of keys, if all voters take part."""
        for node in self.nodes[: len(self.voters)]:
            if node.metric("region_leader", "global") and node.metric("region_voters", "global") == len(self.voters):
                return node
        return None


class ConsulCluster(Sandbox):
    def __init__(self, voters: int = 3, first_port: int = 0, settings: dict[str, object] | None = None) -> None:
        """The settings are those of the voters."""
        super().__init__()
        self._settings = settings or {}
        self.voters = [ConsulAgent(self, f"n{number + 1}", 0 if number else first_port) for number in range(voters)]
        #: The voters come first.
        self.nodes = list(self.voters)

    def set_up(self) -> None:
        for voter in self.voters:
            self._start(voter, server=True, bootstrap_expect=len(self.voters), **self._settings)
        _until_serving(self.voters)
        until(self.leader)

    def add(self, name: str = "", **settings: object) -> ConsulAgent:
        """Adds a client agent."""
        agent = ConsulAgent(self, name or f"n{len(self.nodes) + 1}")
        self._start(agent, **settings)
        self.nodes.append(agent)
        return agent

    def _start(self, agent: ConsulAgent, **settings: object) -> None:
        limits = {"http_max_conns_per_client": 20_000}
        agent.start(self.voters[0], check_update_interval="0s", performance={"raft_multiplier": 1}, limits=limits, **settings)

    def leader(self) -> ConsulAgent | None:
        return next((voter for voter in self.voters if voter.get("agent/self")["Stats"]["consul"]["leader"] == "true"), None)
