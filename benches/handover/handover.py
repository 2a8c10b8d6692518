"""Stops a leader in order, and measures the time from the end of its work to the start of its successor in another process.

The row `http` is the Rust client. It needs `cargo build --release --example story_driver`.

It fails if a handover takes more than 1 s, or if the successor begins too early.
"""

import functools
import statistics
import sys
import time

sys.path.append("tests/system/libraries")

from drivers import COMMANDS, Driver, Site
from harness.report import Figures, report_rows

ROUNDS = 30
LIMIT_MS = 1000


def hand_over(client: str) -> Figures:
    with Site() as site:
        programs = [Driver(site, client, *COMMANDS[client], endpoint) for endpoint in site.endpoints]
        leader = programs[-1].begin("lead_until", "scheduler")
        leader.next()
        times = []
        for number in range(ROUNDS):
            successor = programs[number % len(programs)].begin("lead_until", "scheduler")
            assert leader.stop().next() == "stopping"
            # The leader finishes its work, while the successor begins to wait.
            time.sleep(0.3)
            assert successor.lines.empty(), "the successor has begun too early"
            start = time.monotonic()
            leader.reply(True)
            successor.next()
            times.append((time.monotonic() - start) * 1000)
            leader = successor
    yield f"{client}: median {statistics.median(times):.0f} ms, longest {max(times):.0f} ms", max(times) <= LIMIT_MS


if __name__ == "__main__":
    sys.exit(report_rows(__doc__, {client: functools.partial(hand_over, client) for client in ["http", "python", "asyncio"]}))
