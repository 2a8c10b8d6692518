"""Measures how fast all members of a cluster learn of a change: embedded nodes of hivemind, Serf and chitchat, in turns.

Each node is a process, and watches all members. A time counts from the start of a process, or from a signal or command for it.
It fails unless each median of hivemind is at most half of that of the faster peer.
"""

import argparse
import signal
import socket
import statistics
import sys
import time
from collections import defaultdict
from pathlib import Path

from systems import API_PORT, PEER_PORT, VOTERS, Serf, System, name

CHANGES = ["join", "section", "leave", "crash"]
TIMEOUT = 90
LIMIT = 0.5


class Watchers(System):
    """Processes that print `up NAME`, `load NAME VALUE`, `down NAME` and `left NAME`."""

    start_interval = 0.1

    def texts(self, node: int) -> dict[str, str]:
        host = name(node)
        return {"join": f"up {host}", "section": f"load {host} 1", "leave": f"left {host}", "crash": f"down {host}"}

    def change_section(self, node: int) -> None:
        self.programs[node].process.send_signal(signal.SIGUSR1)


class Embedded(Watchers):
    #: Three voters enroll 180 hosts a minute from one address.
    start_interval = 0.4

    def command(self, node: int) -> list[object]:
        return [arguments.hivemind, name(node), PEER_PORT + node, self.folder]


class Chitchat(Watchers):
    def command(self, node: int) -> list[object]:
        return [arguments.chitchat, name(node), PEER_PORT + node, f"127.0.0.1:{PEER_PORT}"]

    def texts(self, node: int) -> dict[str, str]:
        return super().texts(node) | {"leave": f"down {name(node)}"}


class SerfWatchers(Serf, Watchers):
    def texts(self, node: int) -> dict[str, str]:
        kinds = ["Join", "Update", "Leave", "Failed"]
        return {change: f"EventMember{kind}: {name(node)}" for change, kind in zip(CHANGES, kinds, strict=True)}

    def change_section(self, node: int) -> None:
        # The command returns only when the change has been sent often enough.
        self.spawn(f"tags-{node}", "serf", "tags", f"-rpc-addr=127.0.0.1:{API_PORT + node}", "-set", "load=1")


SYSTEMS: dict[str, type[Watchers]] = {"hivemind": Embedded, "Serf": SerfWatchers, "chitchat": Chitchat}


def seconds_until_known(system: Watchers, change: str, node: int) -> float:
    system.wait(2)
    text, waiting = system.texts(node)[change], dict.fromkeys(range(arguments.nodes), "")
    start = time.monotonic()
    if change == "join":
        system.start(node, system.command(node))
    elif change == "section":
        system.change_section(node)
    else:
        system.programs[node].process.send_signal(signal.SIGINT if change == "leave" else signal.SIGKILL)
    while waiting and time.monotonic() < start + TIMEOUT:
        for other, output in system.read(0.01):
            if other in waiting:
                waiting[other] += output
                if text in waiting[other]:
                    del waiting[other]
    return float("inf") if waiting else time.monotonic() - start


def measure(system: Watchers) -> dict[str, list[float]]:
    for node in range(arguments.nodes):
        system.start(node, system.command(node))
        system.wait(4 if node < VOTERS else system.start_interval)
    system.wait(arguments.settle)
    ended = [name(node) for node, program in system.programs.items() if not program.is_running()]
    assert not ended, f"{ended} have ended; try fewer --nodes"
    added = range(arguments.nodes, arguments.nodes + 2 * arguments.samples)
    samples = defaultdict(list)
    for change, nodes in zip(CHANGES, [added, added, added[::2], added[1::2]], strict=True):
        for node in nodes:
            samples[change].append(seconds_until_known(system, change, node))
    return samples


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
parser.add_argument("--nodes", type=int, default=200, help="size of each cluster")
parser.add_argument("--samples", type=int, default=3, help="leaves and crashes; there are twice as many joins and changed sections")
parser.add_argument("--settle", type=int, default=20, help="seconds before the first change")
parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS), help="the systems to measure")
parser.add_argument("--hivemind", type=Path, default="target/release/member_watcher", help="its binary")
parser.add_argument("--chitchat", type=Path, default="target/release/chitchat-watcher", help="its binary")
arguments = parser.parse_args()
if [interface for _, interface in socket.if_nameindex()] != ["lo"]:
    sys.exit("start this with benches/membership/run watchers, which creates a network namespace")
medians: dict[str, dict[str, float]] = {}
print("| system |", " | ".join(CHANGES), "|\n" + "|---" * (1 + len(CHANGES)) + "|")
for title in arguments.systems:
    with SYSTEMS[title]() as cluster:
        times = measure(cluster)
    medians[title] = {change: statistics.median(times[change]) for change in CHANGES}
    print(f"| {title} |", " | ".join(f"{medians[title][one]:.3g} s ({max(times[one]):.3g})" for one in CHANGES), "|", flush=True)
if (own := medians.pop("hivemind", None)) and medians:
    ratios = [own[change] / min(peer[change] for peer in medians.values()) for change in CHANGES]
    print("| ratio to the faster peer |", " | ".join(f"{ratio:.2f}" for ratio in ratios), "|")
    sys.exit(max(ratios) > LIMIT)
