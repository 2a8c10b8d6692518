"""Real daemons for the system tests and benchmarks. It needs only Python's standard library, and `tests/harness/run` starts its users.

A `Sandbox` owns a folder and programs. A `Node` is one daemon in it, on loopback or in a `Namespace`. A `Cluster` admits nodes.
`harness.consul` adds Consul's port and real agents, `harness.nginx` a proxy, `harness.acme` a CA, and `harness.links` slow links.
`harness.disk`, `harness.clock` and `harness.relay` cause faults. `harness.report` prints the figures of a benchmark.
`harness.release` has the programs of the last release.
"""

from .cluster import Cluster, three_voters
from .dns_client import lookup
from .http_client import Answer, send
from .network import Namespace, Router, free_port
from .node import PROGRAMS, Node, Ports
from .programs import CommandError, Program, Sandbox, paused, run
from .waiting import until, wait_until

__all__ = [
    "PROGRAMS",
    "Answer",
    "Cluster",
    "CommandError",
    "Namespace",
    "Node",
    "Ports",
    "Program",
    "Router",
    "Sandbox",
    "free_port",
    "lookup",
    "paused",
    "run",
    "send",
    "three_voters",
    "until",
    "wait_until",
]
