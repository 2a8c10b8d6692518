"""The CPU time of a lookup, a change of health, and a health check."""

import resource
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median

from data_center import DataCenter, processor_rates, route_table, service_table
from fleet_size import FIRST_PORT, service_names
from harness import Node, run, until
from harness.nginx import Nginx
from harness.report import Figure, Figures

DENSE_HOSTS = 30
#: A voter looks at its catalog twice a second, so faster changes would share that cost.
BETWEEN_CHANGES = 0.6
CLOCK_TICKS = 100


@dataclass
class Costs:
    """In CPU seconds, and in MB."""

    lookup: float
    change_on_voter: float
    change_on_dns_server: float
    memory: list[float]


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def lookup_cost(voter: Node) -> float:
    before = voter.program.processor_seconds() + children_seconds()
    assert len(voter.hivemind("services", "api-1").splitlines()) == 4
    return voter.program.processor_seconds() + children_seconds() - before


def publish_dense(host: Node, index: int, instances: int) -> None:
    """The host stands for a tenth as many hosts as it has instances."""
    count = instances // 10
    text = ""
    for number in range(index * count, (index + 1) * count):
        address = f"10.99.{number // 250}.{number % 250 + 1}"
        for port, name in enumerate(service_names(number), FIRST_PORT):
            text += service_table(name, port, id=f"{name}-{number}", address=address)
    host.publish("services", text)


def change_costs(host: Node, services: list[str], readers: list[Node]) -> list[float]:
    """Each instance fails once, so none flaps. Idle periods alternate with the changes, and their cost is subtracted."""
    programs = [reader.program for reader in readers]
    samples = []
    for service in services:
        for status in ("failing", "passing"):
            idle = processor_rates(programs, BETWEEN_CHANGES)
            before = [program.processor_seconds() + rate * BETWEEN_CHANGES for program, rate in zip(programs, idle, strict=True)]
            host.request("POST", f"/api/v1/host/services/{service}/report", {"status": status})
            time.sleep(BETWEEN_CHANGES)
            samples.append([program.processor_seconds() - used for program, used in zip(programs, before, strict=True)])
    return [median(costs) for costs in zip(*samples, strict=True)]


def growth(what: str, small: float, large: float, limit: float) -> Figure:
    line = f"{what}: {small * 1000:.1f} CPU ms beside 300 instances, {large * 1000:.1f} beside 30,000, ratio {large / small:.1f}"
    return line, large <= limit * small


def large_catalog() -> Figures:
    def measure(instances: int) -> Costs:
        for index, host in enumerate(dense):
            publish_dense(host, index, instances // DENSE_HOSTS)
        until(lambda: all(voter.api("services?limit=1")["total"] == instances + 10 for voter in center.voters), 300)
        until(lambda: len(center.served("web")) == instances // 10 + 1, 300)
        for service in reported:
            changing.request("POST", f"/api/v1/host/services/{service}/report", {"status": "passing"})
        time.sleep(10)
        on_voter, on_dns_server = change_costs(changing, reported, [voter, center.dns])
        memory = [node.program.megabytes("RssAnon") for node in (voter, center.dns, proxy)]
        return Costs(median(lookup_cost(voter) for _ in range(11)), on_voter, on_dns_server, memory)

    with DataCenter() as center:
        voter = center.voters[-1]
        proxy = center.machine("proxy1")
        center.callback(Nginx(proxy).stop)
        center.admit(proxy)
        changing, *dense = center.add_hosts(1 + DENSE_HOSTS)
        everywhere, *reported = service_names(0)
        tables = [service_table(name, port, check_ttl="1 h") for port, name in enumerate(reported, FIRST_PORT + 1)]
        changing.publish("services", service_table(everywhere, FIRST_PORT) + "".join(tables))
        small = measure(300)
        large = measure(30_000)
    yield growth("hivemind services NAME", small.lookup, large.lookup, 2)
    yield growth("a change of health on a voter", small.change_on_voter, large.change_on_voter, 3)
    yield growth("a change of health on a DNS server", small.change_on_dns_server, large.change_on_dns_server, 3)
    sizes = [f"{(after - before) / 29.7:.1f}" for before, after in zip(small.memory, large.memory, strict=True)]
    yield f"memory for an instance on a voter; a DNS server; a proxy: {'; '.join(sizes)} kB", True


def fast_checks() -> Figures:
    def all_pass(host: Node) -> bool:
        instances = center.founder.api("services")["services"]
        return sum(one["host"] == host.name and one["status"] == "passing" for one in instances) == len(ports)

    ports = range(FIRST_PORT, FIRST_PORT + 100)
    with DataCenter() as center:
        idle, *hosts = center.add_hosts(3)
        for host, scheme in zip(hosts, ("http", "tcp"), strict=True):
            text = ""
            for port in ports:
                center.start_application(host, port)
                text += service_table(f"app{port}", port, check=f"{scheme}://127.0.0.1:{port}", check_interval="1 s")
            host.publish("services", text)
            until(partial(all_pass, host))
        time.sleep(3)
        base, http, tcp = processor_rates([host.program for host in (idle, *hosts)], 15)
    yield f"100 checks a second: {http - base:.1%} of a core with HTTP, {tcp - base:.1%} with TCP", http - base <= 0.05


def seconds_with_children(*pids: int) -> float:
    """The CPU time of processes, and of their children that have ended."""
    fields = [Path(f"/proc/{pid}/stat").read_text().rsplit(")")[-1].split() for pid in pids]
    return sum(int(ticks) for one in fields for ticks in one[11:15]) / CLOCK_TICKS


def https_names() -> Figures:
    def used() -> list[float]:
        return [seconds_with_children(node.program.process.pid, nginx.pid) for node, nginx in proxies.items()]

    with DataCenter() as center:
        reloading = center.machine("proxy1")
        resolving = center.machine("proxy2")
        resolving.settings["nginx.resolver"] = f"{center.dns.address}:{center.dns.ports.dns}"
        proxies = {node: Nginx(node) for node in (reloading, resolving)}
        for node, nginx in proxies.items():
            center.callback(nginx.stop)
            folder = nginx.folder / "certificates"
            folder.mkdir()
            files = ["-out", folder / "all.pem", "-keyout", folder / "all.key"]
            run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=*.example.org", *files)
            center.admit(node)
        changing, *owners = center.add_hosts(3)
        changing.publish("web", service_table("web", 80))
        for host in owners:
            routes = (route_table("web", f"site-{host.name}-{number}") + 'certificate = "all"\n' for number in range(100))
            host.publish("web", service_table("web", 80) + "".join(routes))
        until(lambda: all(nginx.config.read_text().count('server_name "site') >= 400 for nginx in proxies.values()))
        time.sleep(5)
        before = used()
        verbs = [["drain", "--allow-outage"], ["resume"]] * 2
        for verb in verbs:
            changing.hivemind("service", *verb, "web")
            time.sleep(4)
        plain, resolver = ((after - start) / len(verbs) for start, after in zip(before, used(), strict=True))
    yield f"a change beside 200 HTTPS names: {plain:.2f} CPU s on a proxy, {resolver:.2f} with resolver", resolver < plain
