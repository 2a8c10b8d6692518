"""Measures many large reads at once. The exit status is 1 if a read fails, or if a node needs 200 MB."""

import argparse
import asyncio
import re
import resource
import statistics
import sys
import time
from collections import Counter
from collections.abc import Awaitable
from pathlib import Path

from harness.consul import HivemindAgent, HivemindCluster

MAX_MEGABYTES = 200
TIME_LIMIT = 300
LIST_BYTES = 800_000
TREE_BYTES = 3_000_000
# Each beginning of these names is another prefix with the same keys.
LIST = "l" * 200
TREE = "t" * 200
WATCHER_LOADS = ["watchers", "different-watchers", "slow-watchers"]
LOADS = ["lists", "different-lists", "slow-lists", "values", "slow-values", "streams", *WATCHER_LOADS]


async def get(port: int, path: str, size: int, pause: float = 0, headers: str = "") -> str:
    """Returns "ok" if the response has at least this size. It pauses after each 64 KiB."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        writer.write(f"GET {path} HTTP/1.0\r\nHost: localhost\r\n{headers}\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        if head.split()[1] != "200":
            return head.splitlines()[0]
        left = max([size, *map(int, re.findall(r"content-length: (\d+)", head, re.IGNORECASE))])
        while left > 0:
            left -= len(await reader.readexactly(min(left, 1 << 16)))
            await asyncio.sleep(pause)
        return "ok"
    except (OSError, EOFError) as error:
        return type(error).__name__
    finally:
        writer.close()


def read(load: str, node: HivemindAgent, number: int, index: int) -> Awaitable[str]:
    port = node.ports.http
    cut = number % len(LIST) if load.startswith("different") else 0
    pause = 0.1 if load.startswith("slow") else 0
    if load.endswith("watchers"):
        return get(node.port, f"/v1/kv/{TREE[cut:]}?recurse&index={index}", TREE_BYTES, pause)
    if load.endswith("values"):
        return get(port, f"/api/v1/kv/{TREE}/{number % 6}", TREE_BYTES // 6)
    headers = "Accept: text/event-stream\r\n" if load == "streams" else ""
    return get(port, f"/api/v1/kv?prefix={LIST[cut:]}", LIST_BYTES, pause, headers)


async def run(load: str, node: HivemindAgent, writer: HivemindAgent, share: float) -> tuple[Counter[str], list[float]]:
    """Returns the outcomes of all reads, and the times of the small reads beside them."""
    are_watchers = load.endswith("watchers")
    index = node.api("kv?prefix=small")["revision"] + 1
    count = int((300 if are_watchers else 1_000) * share)
    reads = asyncio.gather(*(read(load, node, number, index) for number in range(count)))
    if are_watchers:
        await asyncio.sleep(3)
        await asyncio.to_thread(writer.write, "kv", [(f"{TREE}/changed", str(index))])
    outcomes: Counter[str] = Counter()
    times: list[float] = []
    while not times or not reads.done():
        for path in ("/api/v1/kv/small", "/api/v1/kv?prefix=small"):
            start = time.monotonic()
            outcomes[await get(node.ports.http, path, 1)] += 1
            times.append(time.monotonic() - start)
        await asyncio.sleep(0.05)
    outcomes.update(await reads)
    return outcomes, times


def measure(load: str, place: str, node: HivemindAgent, nodes: list[HivemindAgent], share: float) -> bool:
    for one in nodes:
        # This resets the peak.
        Path(f"/proc/{one.program.process.pid}/clear_refs").write_text("5")
    start = time.monotonic()
    outcomes, times = asyncio.run(asyncio.wait_for(run(load, node, nodes[0], share), TIME_LIMIT))
    del outcomes["ok"]
    peaks = [int(one.program.megabytes("VmHWM")) for one in nodes]
    print(
        f"{load} on a {place}: {time.monotonic() - start:.1f} s; failures: {dict(outcomes) or 'none'};",
        f"peak of a voter {max(peaks[:-1])} MB, of the host {peaks[-1]} MB;",
        f"small reads {statistics.median(times) * 1000:.0f} ms at the median, {max(times) * 1000:.0f} ms at most",
        flush=True,
    )
    return not outcomes and max(peaks) < MAX_MEGABYTES


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS)
    parser.add_argument("--on", nargs="+", choices=["host", "voter"], default=["host", "voter"])
    parser.add_argument("--share", type=float, default=1, help="a factor for the 1,000 readers and the 300 watchers")
    arguments = parser.parse_args()
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    with HivemindCluster() as cluster:
        voter = cluster.nodes[0]
        places = {"voter": voter, "host": cluster.add()}
        voter.write("kv", [("small", "1")])
        for first in (0, 500):
            voter.write("kv", [(f"{LIST}/{number}", "x" * 600) for number in range(first, first + 500)])
        for number in range(6):
            voter.write("kv", [(f"{TREE}/{number}", "x" * (TREE_BYTES // 6))])
        results = [
            measure(load, place, places[place], cluster.nodes, arguments.share) for place in arguments.on for load in arguments.loads
        ]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
