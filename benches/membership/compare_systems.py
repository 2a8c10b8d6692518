"""Measures membership in turns: hivemind, Serf and Consul. Prints medians, and the worst sample in brackets.

It fails unless an idle host has less anonymous memory than with Serf.
Resident memory also counts pages of the binary, which Linux can drop.
"""

import argparse
import json
import os
import select
import socket
import statistics
import sys
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

from harness import lookup, run, until
from systems import DNS_NODE, DNS_PORT, PEER_PORT, VOTERS, Agents, Consul, Hivemind, HivemindInSite, Serf, name

Samples = dict[str, list[float]]
SYSTEMS: dict[str, type[Agents]] = {"hivemind": Hivemind, "site": HivemindInSite, "Serf": Serf, "Consul": Consul}
TIMEOUT = 150
BYTES = "idle: IP bytes a second, mean of all nodes"
ANONYMOUS = "idle host: anonymous memory, MB"
ETHER_TYPE_IP = 0x0800
# The first word of a row is its scenario.
SIMULATED = {
    "join known to all, s": "visible_to_all",
    "event known to all, s": "event_applied",
    "crash to gone from DNS, s": "removed_from_dns",
}


def idle_seconds() -> float:
    """The sum of all cores."""
    return float(Path("/proc/uptime").read_text().split()[1])


def sent_bytes() -> int:
    names, values = (line.split() for line in Path("/proc/net/netstat").read_text().splitlines() if line.startswith("IpExt:"))
    return int(values[names.index("OutOctets")])


def bytes_of_servers(system: Agents, seconds: int) -> int:
    """Waits, and counts the IP bytes from the peer ports of the voters and the DNS server."""
    count = 0
    end = time.monotonic() + seconds
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETHER_TYPE_IP)) as capture:
        while time.monotonic() < end:
            system.wait(0.01)
            while select.select([capture], [], [], 0)[0]:
                packet = capture.recv(1 << 16)
                if PEER_PORT <= int.from_bytes(packet[20:22], "big") <= PEER_PORT + DNS_NODE:
                    count += len(packet)
    return count


def resolves(system: Agents, node: int) -> bool:
    return bool(lookup(DNS_PORT, f"{name(node)}.{system.zone}").answers)


def measure_idle(system: Agents, seconds: int) -> Samples:
    hosts = [program for node, program in system.programs.items() if node > DNS_NODE]
    used, sent = [host.processor_seconds() for host in hosts], sent_bytes()
    of_servers = bytes_of_servers(system, seconds)
    of_all = sent_bytes() - sent
    return {
        "idle host: CPU, % of a core": [(host.processor_seconds() - old) * 100 / seconds for host, old in zip(hosts, used, strict=True)],
        ANONYMOUS: [host.megabytes("Anonymous", "smaps_rollup") for host in hosts],
        "idle host: resident memory, MB": [host.megabytes("Rss", "smaps_rollup") for host in hosts],
        "idle host: proportional memory, MB": [host.megabytes("Pss", "smaps_rollup") for host in hosts],
        BYTES: [of_all / seconds / len(system.programs)],
        "idle: IP bytes a second, mean of the plain hosts": [(of_all - of_servers) / seconds / len(hosts)],
    }


def measure_change(system: Agents, change: str, node: int, size: int) -> dict[str, float]:
    """The seconds until the first `size` nodes know of a change."""
    command = system.command(node) if change == "join" else []
    is_in_dns = change == "crash" and bool(system.zone) and until(lambda: resolves(system, node))
    text, waiting, times = system.texts(node)[change], dict.fromkeys(range(size), ""), {}
    start = asked = time.monotonic()
    if change == "join":
        system.start(node, command)
    elif change == "crash":
        system.programs[node].kill()
    else:
        system.send_event(node)
    while (waiting or is_in_dns) and time.monotonic() < start + TIMEOUT:
        for other, output in system.read(0.01):
            if other in waiting:
                waiting[other] += output
                if text in waiting[other]:
                    del waiting[other]
                    times[f"{change} known to all, s"] = time.monotonic() - start
        if is_in_dns and time.monotonic() > asked + 0.02:
            is_in_dns, asked = resolves(system, node), time.monotonic()
            times["crash to gone from DNS, s"] = asked - start
    return times | ({f"{change} known to all, s": float("inf")} if waiting else {})


def add_node(system: Agents, node: int) -> None:
    idle = idle_seconds()
    system.start(node, system.command(node))
    system.wait(1 if node < VOTERS else 0.3)  # Three voters of hivemind enroll 180 hosts a minute from one address.
    system.wait(5, lambda: idle_seconds() > idle + 0.3)  # Consul does not recover if its joins overload the machine.
    ended = [name(node) for node, program in system.programs.items() if not program.is_running()]
    assert not ended, f"{ended} have ended; try fewer --nodes"


def measure(system: Agents, options: argparse.Namespace) -> Samples:
    for node in range(options.nodes):
        add_node(system, node)
    system.wait(options.settle)
    samples = defaultdict(list, measure_idle(system, options.idle))
    assert system.member_count() == options.nodes
    system.follow()
    for change in ("join", "event", "crash"):
        for node in range(options.nodes, options.nodes + options.samples):
            system.wait(2)
            for row, seconds in measure_change(system, change, node, options.nodes).items():
                samples[row].append(seconds)
    assert system.member_count() == options.nodes
    return samples


def simulate(nodes: int) -> Samples:
    """The same cluster in virtual time. Each latency has its median twice, and its maximum."""

    def result(scenario: str) -> Any:
        return json.loads(run(os.environ["HIVEMIND_SIM"], "--json", "--nodes", nodes, "--duration", 120, "--scenario", scenario))

    samples = defaultdict(list, {BYTES: [result("idle")["per_node_second"]["all"]["wire"]]})
    for row, metric in SIMULATED.items():
        latency = result(row.split()[0])["latencies"][metric]
        samples[row] = [latency[key] / 1_000 for key in ("median_ms", "median_ms", "max_ms")]
    return samples


def cell(values: list[float]) -> str:
    return f"{statistics.median(values):.3g}" + f" ({max(values):.3g})" * (len(values) > 1) if values else ""


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
parser.add_argument("--nodes", type=int, default=200, help="size of each cluster")
parser.add_argument("--samples", type=int, default=9, help="joins, events and crashes; 0 also leaves out the simulator")
parser.add_argument("--settle", type=int, default=90, help="seconds before a cluster counts as idle")
parser.add_argument("--idle", type=int, default=120, help="seconds for which its cost is measured")
parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=["hivemind", "Serf", "Consul"], help="`site` is hivemind in a site")
arguments = parser.parse_args()
if [interface for _, interface in socket.if_nameindex()] != ["lo"]:
    sys.exit("start this with benches/membership/run, which creates a network namespace")
columns: dict[str, Samples] = {}
for title in arguments.systems:
    with SYSTEMS[title]() as cluster:
        columns[title] = measure(cluster, arguments)
    print(title, {row: cell(values) for row, values in columns[title].items()}, file=sys.stderr)
if arguments.samples:
    columns["hivemind, simulated"] = simulate(arguments.nodes)
print("| what |", " | ".join(columns), "|\n" + "|---" * (1 + len(columns)) + "|")
for title in sorted({row for column in columns.values() for row in column}):
    print(f"| {title} |", " | ".join(cell(column[title]) for column in columns.values()), "|")
anonymous = {title: statistics.median(columns[title][ANONYMOUS]) for title in arguments.systems}
if {"hivemind", "Serf"} <= anonymous.keys() and anonymous["hivemind"] >= anonymous["Serf"]:
    sys.exit("an idle host has no less anonymous memory than with Serf")
