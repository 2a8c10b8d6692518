"""DNS answers per CPU second, beside Knot and beside Consul with its cache."""

import re
from dataclasses import dataclass, field
from statistics import median

from beside_consul import CONSUL_DNS, SYSTEMS, BothSystems
from data_center import service_table
from harness import Program, lookup, run, until
from harness.report import Figures

KNOT_PORT = 5301
ADDRESSES = {"10.99.0.1", "10.99.0.2", "10.99.0.3"}
TURNS = 7


@dataclass
class Server:
    program: Program
    port: int
    zone: str = "hive"
    rates: list[float] = field(default_factory=list)


def start_knot(both: BothSystems) -> Program:
    """Like hivemind, it listens on all addresses and rotates the records."""
    folder = both.folder
    records = "".join(f"web.service A {address}\n" for address in ADDRESSES)
    (folder / "hive.zone").write_text(f"$TTL 5\n@ SOA ns admin 1 60 60 60 5\n@ NS ns\nns A {both.dns.address}\n{records}")
    (folder / "knot.conf").write_text(
        f"server:\n  rundir: {folder}\n  listen: 0.0.0.0@{KNOT_PORT}\n  udp-workers: 1\n  answer-rotation: on\n"
        f"database:\n  storage: {folder}\n"
        f"zone:\n  - domain: hive\n    file: {folder}/hive.zone\n"
    )
    knot = both.spawn("knot", "knotd", "-c", folder / "knot.conf")
    until(lambda: lookup(KNOT_PORT, "web.service.hive").answers)
    return knot


def measure(both: BothSystems, server: Server) -> float:
    queries = both.folder / "queries"
    queries.write_text(f"web.service.{server.zone} A\n" * 1000)
    before = server.program.processor_seconds()
    output = run("dnsperf", "-s", "127.0.0.1", "-p", server.port, "-d", queries, "-e", "-l", 1.5, "-c", 8, "-q", 48, "-b", 1024)
    return int(re.findall(r"NOERROR (\d+)", output)[0]) / (server.program.processor_seconds() - before)


def rates() -> Figures:
    with BothSystems(hosts=1, dns_config={"use_cache": True}) as both, both.dns.entered():
        host = both.hosts[0]
        for address in ADDRESSES:
            host.publish(address, service_table("web", 80, id=address, address=address))
            both.register("Consul", host, "web", id=address, address=address)
        until(lambda: all(both.resolve(system, "web") == ADDRESSES for system in SYSTEMS))
        servers = [
            Server(both.dns.program, both.dns.ports.dns),
            Server(start_knot(both), KNOT_PORT),
            Server(both.agents[both.dns], CONSUL_DNS, "consul"),
        ]
        for server in servers * TURNS:
            server.rates.append(measure(both, server))
    ours, knot, consul = (median(server.rates) for server in servers)
    yield f"DNS answers per CPU second: {ours:,.0f}, Knot {knot:,.0f}, ratio {ours / knot:.2f}; Consul {consul:,.0f}", ours >= knot
