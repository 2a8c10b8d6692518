"""The time until DNS changes. Each machine also runs an agent of Consul, so both systems see the same faults at the same moment."""

import json
import math
import random
import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from statistics import median

from data_center import DataCenter, seconds_until, service_table
from harness import Node, Program, lookup, run, send, until
from harness.consul import agent_command
from harness.report import Figure, Figures

SYSTEMS = ("hivemind", "Consul")
SAMPLES = 20
CONSUL_GOSSIP = 8301
CONSUL_HTTP = 8500
CONSUL_DNS = 8600


class BothSystems(DataCenter):
    """The voters are also the servers of Consul. Both systems have their default timing, and only hivemind encrypts."""

    def __init__(self, hosts: int = 8, **consul_settings: object) -> None:
        super().__init__()
        self._host_count = hosts
        self._consul_settings = consul_settings
        self.agents: dict[Node, Program] = {}

    def set_up(self) -> None:
        super().set_up()
        self.hosts = self.add_hosts(self._host_count)
        for machine in self.machines:
            (machine.folder / "consul.d").mkdir()
            for system in SYSTEMS:
                self.publish(system, machine, "node")
            self.start_agent(machine)
        until(self.is_whole)

    def start_agent(self, machine: Node) -> None:
        settings = {"bind_addr": machine.address, "retry_join": [self.founder.address], **self._consul_settings}
        if machine in self.voters:
            settings |= {"server": True, "bootstrap_expect": len(self.voters)}
        command = agent_command(machine.folder / "consul", machine.name, CONSUL_GOSSIP, **settings)
        with machine.entered():
            self.agents[machine] = self.spawn(f"consul-{machine.name}", *command, "-config-dir", machine.folder / "consul.d")

    def publish(self, system: str, host: Node, name: str) -> None:
        """Adds a service in a file. Consul needs a signal for that."""
        if system == "hivemind":
            host.publish(name, service_table(name, 80))
            return
        (host.folder / f"consul.d/{name}.json").write_text(json.dumps({"service": {"name": name, "port": 80}}))
        if host in self.agents:
            self.agents[host].process.send_signal(signal.SIGHUP)

    def register(self, system: str, host: Node, name: str, **fields: object) -> None:
        body = {"name": name, "port": 80, **fields}
        if system == "hivemind":
            host.request("POST", f"/api/v1/host/instances/{name}/register", body)
            return
        with host.entered():
            send(CONSUL_HTTP, "PUT", "/v1/agent/service/register", body).json()

    def resolve(self, system: str, service: str, agent: Node | None = None) -> set[str]:
        if system == "hivemind":
            return self.served(service)
        with (agent or self.dns).entered():
            reply = lookup(CONSUL_DNS, f"{service}.service.consul")
        assert reply.status in ("NOERROR", "NXDOMAIN"), reply
        return {record.data for record in reply.answers}

    def consul_leader(self) -> Node:
        with self.founder.entered():
            address = send(CONSUL_HTTP, "GET", "/v1/status/leader").json()
        return next(voter for voter in self.voters if address.startswith(f"{voter.address}:"))

    def lacks(self, system: str, service: str, address: str) -> bool:
        return address not in self.resolve(system, service)

    def is_whole(self) -> bool:
        return all(len(self.resolve(system, "node")) == len(self.machines) for system in SYSTEMS)


def compared(what: str, samples: list[dict[str, float]], limit: float = math.inf) -> Figure:
    ours, theirs = (median(sample[system] for sample in samples) for system in SYSTEMS)
    return f"{what}: {ours:.3f} s, Consul {theirs:.3f} s, ratio {ours / theirs:.3f} ({len(samples)} samples)", ours <= limit * theirs


def change() -> Figures:
    """Each agent of Consul reads from one random server, and a follower learns of a commit late. So this asks all servers equally often."""

    def sample(add: Callable[[str, Node, str], None], name: str, server: Node) -> dict[str, float]:
        times: dict[str, float] = {}
        host = random.choice(both.hosts)
        for system in SYSTEMS:
            time.sleep(0.2)
            start = time.monotonic()
            add(system, host, name)
            times |= seconds_until({system: partial(both.resolve, system, name, server)}, start, pause=0.002)
        return times

    with BothSystems() as both:
        for what, add, limit_with_leader in (("a registration", both.register, 1.2), ("a new file", both.publish, math.inf)):
            samples = {
                server: [sample(add, f"{add.__name__}-{server.name}-{number}", server) for number in range(SAMPLES)]
                for server in both.voters
            }
            yield compared(what, [times for of_server in samples.values() for times in of_server], 0.6)
            yield compared(f"{what}, with only the leader of Consul", samples[both.consul_leader()], limit_with_leader)


def crash() -> Figures:
    with BothSystems() as both:
        yield compared("an application is killed", crashes(both, "local", 9000, 5, is_local=True), 0.05)
        for interval in (5, 1):
            samples = crashes(both, f"remote{interval}", 9000 + 100 * interval, interval, is_local=False)
            yield compared(f"an application on another machine crashes, checked each {interval} s", samples)


def crashes(both: BothSystems, name: str, first_port: int, interval: int, is_local: bool) -> list[dict[str, float]]:
    """In both systems, the second failure of a check counts. One instance keeps running."""
    listeners = {}
    for number in range(SAMPLES + 1):
        host = both.hosts[number % len(both.hosts)]
        port = first_port + number
        address = f"10.99.{int(is_local)}.{number + 1}"
        if is_local:
            with host.entered():
                run("ip", "address", "add", address, "dev", "lo")
        listeners[address] = both.start_application(host, port)
        target = f"127.0.0.1:{port}"
        host.publish(str(port), service_table(name, port, id=str(port), address=address, check=f"tcp://{target}", check_interval=interval))
        check = {"TCP": target, "Interval": f"{interval}s", "FailuresBeforeCritical": 2}
        both.register("Consul", host, name, id=str(port), address=address, check=check)
    until(lambda: all(both.resolve(system, name) == listeners.keys() for system in SYSTEMS))
    # The first interval of a check is shorter.
    time.sleep(interval)

    def sample(address: str) -> dict[str, float]:
        time.sleep(random.uniform(0, 10))
        start = time.monotonic()
        both.stop_application(listeners[address])
        conditions = {system: partial(both.lacks, system, name, address) for system in SYSTEMS}
        # Such short pauses for all the seconds of a check would load the machine.
        times = seconds_until({"hivemind": conditions.pop("hivemind")}, start, 0.005) if is_local else {}
        return times | seconds_until(conditions, start, interval / 20)

    with ThreadPoolExecutor(SAMPLES) as pool:
        return list(pool.map(sample, list(listeners)[:SAMPLES]))


def death() -> Figures:
    samples = []
    with BothSystems() as both:
        for number in range(SAMPLES):
            victim = both.hosts[number % len(both.hosts)]
            time.sleep(random.uniform(1, 2))
            with both.dead([victim], [both.agents[victim]]) as start:
                samples.append(seconds_until({system: partial(both.lacks, system, "node", victim.address) for system in SYSTEMS}, start))
            both.start_agent(victim)
            until(both.is_whole)
    yield compared("a machine dies", samples, 0.7)
