"""Measures transfers and membership on slow links, in about 15 minutes. The exit status is 1 if a figure is beyond its limit."""

import os
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from harness import CommandError, wait_until
from harness.links import Direction, Shape
from harness.report import Figure, Figures, report_rows
from linked_hosts import SYSLOG_PORT, Host, cluster

SLOW = Shape(round_trip=0.6, bits_per_second=512_000, loss=0.02)
# Seconds for the traffic of a join to end, and for repeated bodies to show.
SETTLING = 8


def text(size: int) -> str:
    return os.urandom(size // 2).hex()


def transfer(what: str, size: int, direction: Direction, action: Callable[[], object], settling: float = SETTLING) -> Figure:
    """Counts all bytes in one direction, also those of probes and headers."""
    time.sleep(settling)
    before = direction.sent_bytes
    start = time.monotonic()
    action()
    seconds = time.monotonic() - start
    time.sleep(settling)
    factor = (direction.sent_bytes - before) / size
    return f"{what}: {factor:.2f} times its size, in {seconds:.1f} s", factor <= 1.5


def print_output(asker: Host, ship: Host, size: int) -> None:
    printed = asker.hivemind("run", "--on", ship.name, "--domain", "large", "--", "sh", "-c", f"head -c {size} /dev/zero | tr '\\0' '#'")
    assert printed.count("#") == size, f"{printed.count('#')} of {size} bytes have arrived"


def time_echo(voter: Host, ship: Host) -> float:
    start = time.monotonic()
    assert "| hi" in voter.hivemind("run", "--on", ship.name, "--", "echo", "hi")
    return time.monotonic() - start


def stays(what: str, voter: Host, ship: Host) -> Figure:
    removals = voter.request("GET", f"/api/v1/members/{ship.name}/history").count('"left"')
    return f"{what}: the host was removed {removals} times", removals == 0


def write() -> Figures:
    with cluster(SLOW) as (voters, ship):
        value = text(100_000)
        yield transfer("a write of 100 kB", len(value), ship.link.up, lambda: ship.request("PUT", "/api/v1/kv/large", value))
        assert voters[0].api("kv/large") == value


def table(keys: int) -> Figures:
    with cluster(SLOW) as (voters, ship):
        values = {f"kv/k{number}": text(400_000 // keys) for number in range(keys)}
        for path, value in {**values, "kv/small": "1"}.items():
            voters[0].request("PUT", f"/api/v1/{path}", value)

        def copy() -> None:
            # The first read starts the copy.
            ship.api("kv/small")
            wait_until("the host has its copy", lambda: any(copy["keys"] > keys for copy in ship.api("status")["table_copies"]), 120)

        yield transfer(f"a table of 400 kB in {keys} keys", 400_000, ship.link.down, copy)


def logs() -> Figures:
    with cluster(SLOW) as (voters, ship), socket.socket(type=socket.SOCK_DGRAM) as sender:
        lines = [f"<14>1 2026-01-01T00:00:00Z {ship.name} app - - - marker {text(150)}".encode() for _ in range(2_000)]

        def send() -> None:
            for line in lines:
                sender.sendto(line, ("127.0.0.1", SYSLOG_PORT))
                time.sleep(0.001)
            wait_until("all lines have arrived", lambda: voters[0].metric("stream_records", "events") >= len(lines), 120)

        yield transfer("2,000 log lines of 200 bytes", sum(map(len, lines)), ship.link.up, send)


def output() -> Figures:
    with cluster(SLOW) as (voters, ship):
        yield transfer("300 kB of output", 300_000, ship.link.up, lambda: print_output(voters[0], ship, 300_000))


def echo() -> Figures:
    with cluster(SLOW, is_behind_nat=False) as (voters, ship), ThreadPoolExecutor() as pool:
        for number in range(4):
            voters[0].request("PUT", f"/api/v1/kv/k{number}", text(200_000))
        voters[0].request("PUT", "/api/v1/kv/small", 1)
        time.sleep(SETTLING)
        # The copy of the table fills one direction, and the output the other.
        ship.api("kv/small")
        large = pool.submit(print_output, voters[0], ship, 600_000)
        time.sleep(4)
        seconds = max(time_echo(voters[0], ship) for _ in range(3))
        yield f"echo during transfers in both directions: {seconds:.1f} s", seconds <= 10
        large.result()
        yield stays("a saturated link", voters[0], ship)


def writers(are_voters_apart: bool) -> Figures:
    with cluster(is_behind_nat=False) as (voters, ship), ThreadPoolExecutor(16) as pool:
        if are_voters_apart:
            # Each packet passes two links.
            for voter in voters:
                voter.link.set(Shape(round_trip=0.04, loss=0.0025))
        else:
            ship.link.set(Shape(round_trip=0.08, loss=0.005))
        time.sleep(SETTLING)
        hosts = voters if are_voters_apart else [ship]
        start = time.monotonic()
        writes = [pool.submit(hosts[number % len(hosts)].request, "PUT", f"/api/v1/kv/k{number}", text(100_000)) for number in range(80)]
        failed = sum(write.exception() is not None for write in writes)
        place = "with the voters apart" if are_voters_apart else "on a remote host"
        yield f"16 writers of 100 kB {place}: {failed} of {len(writes)} failed, in {time.monotonic() - start:.0f} s", failed == 0


def far(is_behind_nat: bool) -> Figures:
    what = "a round trip of 3 s" + (" behind NAT" if is_behind_nat else "")
    with cluster(Shape(round_trip=3, bits_per_second=512_000, loss=0.02), is_behind_nat) as (voters, ship):
        time.sleep(60)
        seconds = time_echo(voters[0], ship)
        yield stays(f"{what}, where echo takes {seconds:.0f} s", voters[0], ship)


def blocked() -> Figures:
    with cluster() as (voters, ship):
        ship.link.set(Shape(loss=1))
        time.sleep(90)
        before = ship.link.up.sent_bytes
        time.sleep(120)
        megabytes = (ship.link.up.sent_bytes - before) * 720 / 1e6
        yield f"attempts to connect, in the third and fourth minute without UDP: {megabytes:.0f} MB a day", megabytes <= 100
        ship.link.set(Shape())
        seconds = wait_until("the host is back", lambda: voters[0].api(f"members/{ship.name}"))
        yield f"the return after that: {seconds:.1f} s", seconds <= 5


def stall() -> Figures:
    with cluster() as (voters, ship), ThreadPoolExecutor() as pool:
        ship.request("PUT", "/api/v1/kv/small", 1)
        # Probes still pass, but full packets do not.
        ship.link.set(Shape(mtu=1100))
        pool.submit(ship.request, "PUT", "/api/v1/kv/large", text(100_000))

        def stalls() -> list[str]:
            return [str(problem["message"]) for problem in ship.api("problems")["problems"] if "progress" in problem["message"]]

        wait_until("the stall is a problem", stalls, 60)
        message = stalls()[0]
        yield f"a stalled transfer: {message}", any(voter.name in message for voter in voters)


def short() -> Figures:
    """For the system tests: no limit is a time."""
    with cluster(voter_count=1) as (voters, ship):
        ship.link.set(Shape(round_trip=0.1, bits_per_second=256_000, loss=0.02))
        yield transfer("120 kB of output at 256 kbit/s", 120_000, ship.link.up, lambda: print_output(voters[0], ship, 120_000), 0)
        ship.link.set(Shape(mtu=1100))
        try:
            with ship.owning_new_ports():
                report = ship.hivemind("doctor", "--json")
        except CommandError as error:
            report = error.stdout
        yield "doctor names an MTU of 1100", '"mtu"' in report


ROWS: dict[str, Callable[[], Figures]] = {
    "write": write,
    "table": partial(table, 400),
    "large-keys": partial(table, 2),
    "logs": logs,
    "output": output,
    "echo": echo,
    "remote-writers": partial(writers, are_voters_apart=False),
    "voters-apart": partial(writers, are_voters_apart=True),
    "far": partial(far, is_behind_nat=False),
    "far-nat": partial(far, is_behind_nat=True),
    "blocked": blocked,
    "stall": stall,
    "short": short,
}


if __name__ == "__main__":
    sys.exit(report_rows(__doc__, ROWS))
