"""Measures hivemind and Consul in turns. Each has three voters and two plain hosts, and syncs its writes."""

import statistics
import time
from collections.abc import Callable
from pathlib import Path

from clusters import Cluster, Node, run, until

ROUNDS = 5


def resident_megabytes(node: Node) -> float:
    return int(Path(f"/proc/{node.program.process.pid}/status").read_text().split("VmRSS:")[1].split()[0]) / 1_000


def leader_port(cluster: Cluster) -> int:
    leader = until(cluster.leader)
    assert leader
    return leader.port


with Cluster("hivemind") as ours, Cluster("consul") as theirs:
    load = ours.folder / "load"
    run("go", "build", "-o", load, Path(__file__).with_name("load.go"))
    hosts = [cluster.add() for cluster in (ours, theirs) * 2]
    until(lambda: all(len(host.get("catalog/nodes")) == 5 for host in hosts))
    time.sleep(30)
    measures: dict[str, Callable[[Cluster], float | str]] = {
        "idle host, MB": lambda cluster: resident_megabytes(cluster.nodes[3]),
        "failed check to 1,000 queries on another host, ms": lambda cluster: run(
            load, "wake", cluster.nodes[3].port, cluster.nodes[4].port
        ),
        "writes per second at the leader": lambda cluster: run(load, "writes", leader_port(cluster)),
        "writes per second at a host": lambda cluster: run(load, "writes", cluster.nodes[4].port),
    }
    for name, measure in measures.items():
        rounds = [[float(measure(cluster)) for cluster in (ours, theirs)] for _ in range(ROUNDS)]
        own, other = (statistics.median(values) for values in zip(*rounds, strict=True))
        print(f"{name}: hivemind {own:.1f}, Consul {other:.1f}, ratio {own / other:.2f}", flush=True)
