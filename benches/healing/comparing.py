"""What the comparison of copies costs."""

import contextlib
import statistics
import time
from collections.abc import Iterator
from pathlib import Path

from filling import MB, fill_megabytes
from harness import Cluster, Node, run, three_voters, wait_until
from harness.report import Figures
from writer import Writer

#: The voters compare their copies only with this feature.
FEATURE = "v0-1-3"
#: Voters compare by themselves soon after a start or a repair. After this many seconds without a comparison, none is due.
CALM = 15
TURN = "2s"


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
                first.hivemind("features", "enable", feature["name"], "--yes")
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
