"""What the comparison of copies finds, and what it costs."""

import contextlib
import json
import re
import statistics
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from filling import MB, fill_megabytes
from harness import Cluster, CommandError, Node, paused, run, send, three_voters, until, wait_until
from harness.report import Figure, Figures
from writer import Writer

#: The voters compare their copies only with this feature.
FEATURE = "v0-1-3"
#: Voters compare by themselves soon after a start or a repair. After this many seconds without a comparison, none is due.
CALM = 15
TURN = "2s"


def replace_in_memory(voter: Node, right: str, wrong: str) -> None:
    """Stands for a bug: changes a text in the heap of the daemon, as a debugger can. So the program needs no code for it."""
    assert len(right) == len(wrong)
    process = Path(f"/proc/{voter.program.process.pid}")
    with paused(voter.program.process), (process / "mem").open("r+b", buffering=0) as memory:
        # The mappings that are writable, and have no file.
        for bounds in re.findall(r"^(\w+)-(\w+) rw-p \S+ \S+ 0 ", (process / "maps").read_text(), re.MULTILINE):
            start, end = (int(bound, 16) for bound in bounds)
            memory.seek(start)
            for found in re.finditer(re.escape(right.encode()), memory.read(end - start)):
                memory.seek(start + found.start())
                memory.write(wrong.encode())


def last_equal(cluster: Cluster) -> float:
    return cluster.founder.metric("copies_equal_timestamp_seconds", "global")


def await_calm(cluster: Cluster) -> None:
    def is_calm() -> bool:
        before = last_equal(cluster)
        time.sleep(CALM)
        return last_equal(cluster) == before

    until(cluster.has_equal_copies, 600)
    until(is_calm)


def read(voter: Node, key: str) -> str | None:
    answer = send(voter.ports.http, "GET", f"/api/v1/kv/{key}")
    assert answer.status in (200, 404), answer
    return answer.text if answer.status == 200 else None


def await_mending(cluster: Cluster, equal_before: float, key: str, text: str) -> float:
    """It asks for no further comparison. Returns the seconds."""
    seconds = wait_until("the copies are equal", lambda: last_equal(cluster) > equal_before and cluster.is_healthy())
    assert [read(voter, key) for voter in cluster.voters] == [text] * 3, "the copies count as equal, but a voter has a wrong value"
    return seconds


def other_effect(cluster: Cluster, victim: Node) -> Figure:
    """The victim loses a key. So it refuses a conditional write, which the others apply."""
    name = uuid.uuid4().hex
    key = f"{name}-a"
    cluster.founder.request("PUT", f"/api/v1/kv/{key}", b"first")
    await_calm(cluster)
    equal_before = last_equal(cluster)
    replace_in_memory(victim, key, f"{name}-b")
    assert read(victim, key) is None, "the bug has changed nothing"

    def is_reported() -> bool:
        messages = [problem["message"] for voter in cluster.voters for problem in voter.api("problems")["problems"]]
        return any("differ" in message for message in messages)

    assert not is_reported(), "a difference is reported before the command"
    send(cluster.founder.ports.http, "PUT", f"/api/v1/kv/{key}", b"second", {"If-Match": "*"})
    found = wait_until("a problem reports the difference", is_reported, 60)
    mended = await_mending(cluster, equal_before, key, "second")
    return f"a command with another effect is found after {found:.1f} s, and mended {mended:.1f} s later", found <= 10


def other_value(cluster: Cluster, victim: Node) -> Figure:
    """The victim has a wrong value, which no command reads."""
    right = uuid.uuid4().hex
    wrong = uuid.uuid4().hex
    cluster.founder.request("PUT", "/api/v1/kv/resting", right.encode())
    await_calm(cluster)
    equal_before = last_equal(cluster)
    replace_in_memory(victim, right, wrong)
    assert read(victim, "resting") == wrong, "the bug has changed nothing"
    try:
        cluster.verify()
    except CommandError as error:
        assert error.stdout, error
        differing = json.loads(error.stdout)["differing"]
    else:
        return "`region verify` misses a changed value", False
    mended = await_mending(cluster, equal_before, "resting", right)
    return f"`region verify` finds a changed value on {', '.join(differing)}; it is mended {mended:.1f} s later", differing == [victim.name]


def bugs() -> Figures:
    for bug in (other_effect, other_value):
        for part in ("follower", "leader"):
            with three_voters() as cluster, Writer(cluster.founder):
                victim = cluster.voters[-1]
                cluster.make_region_leader(victim if part == "leader" else cluster.founder)
                line, holds = bug(cluster, victim)
            yield f"a bug in a {part}: {line}", holds


@contextlib.contextmanager
def three_voters_that_do_not_compare(programs: Path) -> Iterator[Cluster]:
    """Today's programs still hash the effects while the feature is held. Those of 0.1.2 do not."""
    with Cluster() as cluster:
        first, *others = (Node(cluster, name, programs=programs) for name in ("v1", "v2", "v3"))
        first.own_options.append("--hold-features")
        cluster.bootstrap([first, *others])
        for feature in first.api("features")["features"]:
            if not feature["enabled"] and feature["name"] != FEATURE:
                first.hivemind("features", "release", feature["name"])
                first.hivemind("features", "enable", feature["name"])
        assert all(feature["enabled"] == (feature["name"] != FEATURE) for feature in first.api("features")["features"])
        yield cluster


class Puts:
    """The turns of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.rates: list[float] = []
        #: Of all voters, in seconds for each put.
        self.processor_times: list[float] = []

    def take_turn(self) -> None:
        url = f"http://127.0.0.1:{self._cluster.region_leader().ports.http}"
        script = Path(__file__).with_name("puts.lua")
        before = self._processor_seconds()
        output = run("wrk", "--threads=1", "--connections=64", f"--duration={TURN}", f"--script={script}", url)
        puts, failures, seconds = map(float, output.splitlines()[-1].split())
        assert puts and not failures, output
        self.rates.append(puts / seconds)
        self.processor_times.append((self._processor_seconds() - before) / puts)

    def _processor_seconds(self) -> float:
        return sum(voter.program.processor_seconds() for voter in self._cluster.voters)


def median_ratio(ours: list[float], theirs: list[float]) -> float:
    return statistics.median(our / their for our, their in zip(ours, theirs, strict=True))


def rate(turns: int, baseline: Path) -> Figures:
    """Both clusters get short turns, so other load affects both alike."""
    with three_voters() as enabled, three_voters_that_do_not_compare(baseline) as held:
        comparing = Puts(enabled)
        plain = Puts(held)
        for _ in range(turns):
            comparing.take_turn()
            plain.take_turn()
        enabled.verify()
    ratio = median_ratio(comparing.rates, plain.rates)
    processor = median_ratio(comparing.processor_times, plain.processor_times)
    line = f"{statistics.median(comparing.rates):.0f} puts a second: {ratio:.3f} times the rate without comparing"
    yield f"{line}, with {processor:.3f} times the CPU for each", ratio >= 0.95


def verify(megabytes: int) -> Figures:
    with three_voters() as cluster:
        voter = cluster.founder
        fill_megabytes(voter, megabytes)
        wait_until("all have caught up", cluster.is_healthy)
        with Writer(voter) as before:
            time.sleep(CALM)
        term = voter.metric("region_term")
        with Writer(voter) as writer:
            start = time.monotonic()
            cluster.verify()
            seconds = time.monotonic() - start
        elections = voter.metric("region_term") - term
        line = f"verifying {voter.metric('region_bytes') / MB:.0f} MB takes {seconds:.1f} s, with {elections:.0f} elections"
        waits = f"the longest write took {writer.longest:.2f} s, and {before.longest:.2f} s before"
        yield f"{line}; {waits}", writer.longest <= 0.3 and elections == 0
