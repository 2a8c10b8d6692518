"""Measures what damage, an absence, comparing and background work cost. The exit status is 1 if a figure is beyond its limit.

It takes about 25 minutes, 7 GB in the folder for temporary files, and 3 GB of memory. The row `churn` runs only if you name it.

In `large`, a voter may receive 64 MB after a flipped bit, and 400 MB to catch up.
In `history`, a put may take 1.3 times the CPU time of a young table's.
In `background` and `verify`, a write may wait 0.3 s, and there may be no election.
A voter may have 150 MB of memory in `memory`, `long-keys` and `churn`, and 300 MB in `bulk`.
In `churn`, its memory may grow by a twentieth in the last quarter.
"""

import argparse
import contextlib
import hashlib
import os
import random
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from comparing import verify
from drill.plan import parse_duration
from filling import BATCH, MB, create, fill, fill_megabytes
from harness import Cluster, CommandError, Node, three_voters, wait_until
from harness.disk import Files
from harness.report import Figure, Figures, caught, report
from memory import bulk_load, churn, large_region, long_keys
from writer import Writer


def nightly_backup(voter: Node) -> None:
    """Stands for the daily check, which finds the damage too."""
    with contextlib.suppress(CommandError):
        voter.hivemind("backup", "--force", voter.folder / "backup", timeout=600)
    for path in voter.folder.glob("backup*"):
        path.unlink()


def flip(path: Path) -> None:
    with open(path, "r+b") as file:
        offset = random.randrange(path.stat().st_size)
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1 << random.randrange(8)]), offset)


def is_damaged(path: Path) -> bool:
    """The name of a file of records begins with its hash."""
    try:
        return not path.name.startswith(hashlib.sha256(path.read_bytes()).hexdigest())
    except FileNotFoundError:
        return False


def large() -> Figures:
    with Cluster() as cluster:
        first, second, last = (Node(cluster, name) for name in ("v1", "v2", "v3"))
        last.disk.mount(cluster, 8_000 * MB)
        cluster.bootstrap([first, second, last])
        fill_megabytes(first, 2_000)
        time.sleep(3)
        wait_until("all have caught up", lambda: cluster.is_healthy())
        size = sum(path.stat().st_size for path in last.disk.paths(Files.RECORDS)) // MB
        with Writer(first) as writer:
            before = last.metric("transport_bytes_total", "received")
            path = max(last.disk.paths(Files.RECORDS), key=lambda path: path.stat().st_size)
            flip(path)
            nightly_backup(last)
            wait_until("the file is whole", lambda: not is_damaged(path) and cluster.is_healthy())
            received = (last.metric("transport_bytes_total", "received") - before) / MB
        yield f"one bit in {size} MB: {received:.2f} MB received, with the writes; the longest took {writer.longest:.2f} s", received <= 64

        last.kill()
        last.disk.leave_free(500 * MB)
        wait_until("the others write", lambda: first.request("PUT", "/api/v1/kv/alone", 1))
        fill(first, "kv", range(450_000, 550_000), 1_000)
        fill(first, "log", range(25_000), 4_000, keys=100)
        first.hivemind("kv", "delete", "--prefix", "k0", "--yes")
        revision = first.metric("region_revision")
        with Writer(first):
            last.start()
            seconds = wait_until("it has caught up", lambda: last.metric("region_revision") >= revision and cluster.is_healthy())
        received = last.metric("transport_bytes_total", "received") / MB
        yield f"a voter that missed 200 MB, with 500 MB free: {received:.0f} MB received in {seconds:.1f} s", received <= 400


def history() -> Figures:
    """Both clusters get the same writes in turns, so other load affects both alike."""

    def put_batch(voter: Node) -> None:
        voter.write("kv", [(f"bench/{key}", "x" * 256) for key in random.sample(range(10_000), BATCH)])

    def put_each(voter: Node) -> None:
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda key: voter.request("PUT", f"/api/v1/kv/bench/{key}", "x" * 254), random.sample(range(10_000), BATCH)))

    with three_voters() as young, three_voters() as full:
        for cluster in [young] * 20 + [full] * 300:
            put_batch(cluster.founder)
        for what, put, rounds in (("in batches", put_batch, 50), ("one by one", put_each, 15)):
            time.sleep(2)
            before = [sum(voter.program.processor_seconds() for voter in cluster.voters) for cluster in (young, full)]
            for cluster in [young, full] * rounds:
                put(cluster.founder)
            after = [sum(voter.program.processor_seconds() for voter in cluster.voters) for cluster in (young, full)]
            of_young, of_full = ((end - start) / rounds / BATCH * 1e6 for start, end in zip(before, after, strict=True))
            ratio = of_full / of_young
            yield f"CPU of a put {what}: {of_full:.0f} µs with a full history, {ratio:.2f} times a young table's", ratio <= 1.3


def during(voters: list[Node], what: str, stream: str, *command: str) -> Figure:
    """Runs a command, and waits until the stream has stopped shrinking."""

    def has_settled() -> bool:
        before = voters[0].metric("stream_records", stream)
        time.sleep(2)
        return voters[0].metric("stream_records", stream) == before

    wait_until("the table rests", has_settled)
    term = voters[0].metric("region_term")
    records = voters[0].metric("stream_records", stream)
    with Writer(voters[0]) as writer:
        voters[0].hivemind(*command, timeout=600)
        wait_until("the table rests again", has_settled)
    elections = voters[0].metric("region_term") - term
    removed = records - voters[0].metric("stream_records", stream)
    line = f"{what}: {removed:.0f} fewer records; the longest write took {writer.longest:.2f} s; {elections:.0f} elections"
    return line, writer.longest <= 0.3 and elections == 0 and removed > 0


def background() -> Figures:
    with three_voters() as cluster:
        voters = cluster.voters
        create(voters[0], "versions", True)
        fill(voters[0], "versions", range(440_000), 256, keys=40_000)
        yield during(voters, "fewer versions of 40,000 keys", "versions", "stream", "set", "versions", "--versions", "2", "--yes")
        create(voters[0], "million", True)
        fill(voters[0], "million", range(1_000_000), 256)
        yield during(voters, "deleting a million keys", "million", "kv", "delete", "--prefix", "k", "--table", "million", "--yes")


ROWS: dict[str, Callable[[argparse.Namespace], Figures]] = {
    "large": lambda _: large(),
    "history": lambda _: history(),
    "background": lambda _: background(),
    "verify": lambda options: verify(options.megabytes),
    "memory": lambda options: large_region(options.megabytes),
    "bulk": lambda options: bulk_load(options.megabytes),
    "long-keys": lambda options: long_keys(options.keys),
    "churn": lambda options: churn(options.duration),
}


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"`{text}` is not a whole number above 0")
    return int(text)


def main() -> int:
    parser = argparse.ArgumentParser("benches/healing/run", description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--only", choices=ROWS, nargs="+", default=[row for row in ROWS if row != "churn"], help="the rows to measure")
    parser.add_argument("--megabytes", type=positive, default=2_000, help="of the region in the rows `verify`, `memory` and `bulk`")
    parser.add_argument("--keys", type=positive, default=10_000, help="of the row `long-keys`")
    parser.add_argument("--duration", type=parse_duration, default="1h", help="of the row `churn`")
    options = parser.parse_args()
    return report(figure for row in options.only for figure in caught(row, ROWS[row](options)))


if __name__ == "__main__":
    sys.exit(main())
