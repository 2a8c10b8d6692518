"""Measures hivemind and Consul in turns. Each has three voters and two plain hosts, and syncs its writes."""

import statistics
import time
from collections.abc import Callable
from pathlib import Path

from harness import run, until
from harness.consul import ConsulCluster, HivemindCluster

ROUNDS = 5


with HivemindCluster() as ours, ConsulCluster() as theirs:
    load = ours.folder / "load"
    run("go", "build", "-o", load, Path(__file__).with_name("load.go"))
    hosts = [cluster.add() for cluster in (ours, theirs) * 2]
    until(lambda: all(len(host.get("catalog/nodes")) == 5 for host in hosts))
    time.sleep(30)
    measures: dict[str, Callable[[HivemindCluster | ConsulCluster], float | str]] = {
        "idle host, MB": lambda cluster: cluster.nodes[3].program.megabytes("VmRSS"),
        "failed check to 1,000 queries on another host, ms": lambda cluster: run(
            load, "wake", cluster.nodes[3].port, cluster.nodes[4].port
        ),
        "writes per second at the leader": lambda cluster: run(load, "writes", until(cluster.leader).port),
        "writes per second at a host": lambda cluster: run(load, "writes", cluster.nodes[4].port),
    }
    for name, measure in measures.items():
        rounds = [[float(measure(cluster)) for cluster in (ours, theirs)] for _ in range(ROUNDS)]
        own, other = (statistics.median(values) for values in zip(*rounds, strict=True))
        print(f"{name}: hivemind {own:.1f}, Consul {other:.1f}, ratio {own / other:.2f}", flush=True)
