"""Measures what waiters for a lock and workers of a consumer cost three voters, among which they are spread."""

import contextlib
import functools
import itertools
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from hivemind_client import Client

from harness import Node, send
from harness.cluster import Cluster, three_voters
from harness.report import Figures, report_rows

WAITERS = (20, 200)
WORKERS = (1, 100)
RECORDS = 50
MAX_PROPOSALS = 4
# In seconds. The idle time is longer than a poll of the client.
ARRIVAL_GAP = 0.03
IDLE_TIME = 6
TIMEOUT = 120

#: Waits at a node for the lock with a name, and holds it during a block.
Locking = Callable[[Node, str], contextlib.AbstractContextManager[None]]


@dataclass(frozen=True)
class Cost:
    proposals: float
    cpu_ms: float

    def since(self, earlier: "Cost", count: int = 1) -> "Cost":
        return Cost((self.proposals - earlier.proposals) / count, (self.cpu_ms - earlier.cpu_ms) / count)

    def __str__(self) -> str:
        return f"{self.proposals:.1f} proposals and {self.cpu_ms:.1f} ms of CPU"


def cost_of(cluster: Cluster) -> Cost:
    lines = [line for voter in cluster.voters for line in voter.request("GET", "/metrics").splitlines()]

    def total(prefix: str) -> float:
        samples = [float(line.split()[-1]) for line in lines if line.startswith(prefix)]
        assert samples, f"no metric {prefix}"
        return sum(samples)

    return Cost(total("hivemind_commit_duration_seconds_count"), total("process_cpu_seconds_total") * 1000)


def idle_cost(cluster: Cluster) -> Cost:
    """For one second."""
    start = cost_of(cluster)
    time.sleep(IDLE_TIME)
    return cost_of(cluster).since(start, IDLE_TIME)


@functools.cache
def client_of(node: Node) -> Client:
    return Client(os.fspath(node.socket))


@contextlib.contextmanager
def with_python(node: Node, name: str) -> Iterator[None]:
    with client_of(node).lock(name, ttl=600, wait=TIMEOUT):
        yield


@contextlib.contextmanager
def with_route(node: Node, name: str) -> Iterator[None]:
    path = f"/srv/{name}/leader"
    token = send(node.socket, "POST", f"{path}?ttl=10m&wait=1m", {"name": f"w{threading.get_ident()}"}).json()["token"]
    yield
    send(node.socket, "DELETE", path, headers={"If-Match": str(token)}).json()


def pass_lock_on(locking: Locking, cluster: Cluster, count: int) -> Figures:
    name = f"lock-{count}"
    order: list[int] = []

    def take_turn(number: int) -> None:
        with locking(cluster.voters[number % len(cluster.voters)], name):
            order.append(number)

    # A new client needs longer than the gap between two arrivals.
    for voter in cluster.voters:
        with locking(voter, name):
            pass

    with ThreadPoolExecutor(count) as pool:
        turns = []
        with locking(cluster.founder, name):
            start = cost_of(cluster)
            for number in range(count):
                turns.append(pool.submit(take_turn, number))
                time.sleep(ARRIVAL_GAP)
            arrival = cost_of(cluster).since(start, count)
            idle = idle_cost(cluster)
            start = cost_of(cluster)
        for turn in turns:
            turn.result()
    each = cost_of(cluster).since(start, count)
    passed = sum(former > later for former, later in itertools.pairwise(order))
    yield f"{count} waiters, an idle second: {idle}", idle.proposals == 0
    is_cheap = arrival.proposals + each.proposals <= MAX_PROPOSALS
    yield f"{count} waiters, a turn: {each}, and {arrival.proposals:.1f} proposals at its arrival", is_cheap
    yield f"{count} waiters, out of order: {passed}", passed == 0


def share_records(cluster: Cluster, count: int) -> Figures:
    stream = f"jobs-{count}"
    cluster.founder.hivemind("stream", "create", stream)
    cluster.founder.hivemind("consumer", "create", stream, "work")
    worked = threading.Semaphore(0)
    with ThreadPoolExecutor(count) as pool, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(os.fspath(voter.socket))) for voter in cluster.voters]
        for number in range(count):
            pool.submit(clients[number % len(clients)].consume, stream, "work", lambda _: worked.release())
            time.sleep(ARRIVAL_GAP)
        idle = idle_cost(cluster)
        start = cost_of(cluster)
        for _ in range(RECORDS):
            cluster.founder.write(stream, [("job", "")])
            assert worked.acquire(timeout=TIMEOUT), "no worker has got the record"
            time.sleep(ARRIVAL_GAP)
        each = cost_of(cluster).since(start, RECORDS)
    yield f"{count} workers, an idle second: {idle}", idle.proposals == 0
    yield f"{count} workers, a record: {each}", each.proposals <= MAX_PROPOSALS


LOADS: dict[str, Callable[[Cluster, int], Figures]] = {
    "route": functools.partial(pass_lock_on, with_route),
    "python": functools.partial(pass_lock_on, with_python),
    "consumer": share_records,
}


def measure(row: str) -> Figures:
    with three_voters() as cluster:
        for count in WORKERS if row == "consumer" else WAITERS:
            for line, holds in LOADS[row](cluster, count):
                yield f"{row}: {line}", holds


if __name__ == "__main__":
    sys.exit(report_rows(__doc__, {row: functools.partial(measure, row) for row in LOADS}))
