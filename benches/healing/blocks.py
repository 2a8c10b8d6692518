"""Damages one live block of a voter after the other, and checks each answer of that voter."""

import http.client
import itertools
import random
import shutil
import statistics
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from filling import create, fill, subject, value
from harness import Cluster, Node, paused, three_voters, until, wait_until
from harness.disk import Damage, Fault, Files
from harness.report import Figures
from writer import Writer

RECORDS = 4_000
#: In bytes. The values of the keys are inside the blocks of a file, and those of the log are between them.
SIZES = {"kv": 900, "log": 4_000}
#: Records are most of a disk, so they get half of the faults.
TARGETS = [Files.RECORDS, Files.RECORDS, *Files]


@dataclass(frozen=True)
class Case:
    files: Files
    fault: Fault
    #: Its state while the disk fails.
    daemon: str


class Reader:
    """Compares the answers of a voter with what was written. An error is not a wrong answer, but a missing record is."""

    def __init__(self, voter: Node) -> None:
        self._voter = voter
        self._written = {stream: {(subject(number), value(number, size)) for number in range(RECORDS)} for stream, size in SIZES.items()}
        self.answers = 0
        self.wrong = 0

    def read_all(self) -> bool:
        """Returns false if an error has ended it early."""
        for stream, records in (("kv", self._voter.keys("k")), ("log", self._voter.records("log"))):
            unseen = set(self._written[stream])
            try:
                for record in records:
                    answer = (record["subject"], record.get("text", ""))
                    self.answers += 1
                    self.wrong += answer not in unseen
                    unseen.discard(answer)
            except (OSError, http.client.HTTPException):
                return False
            self.wrong += len(unseen)
        return True


def write_until_new(cluster: Cluster, victim: Node, files: Files, former: set[Path]) -> None:
    """Repeats some keys. The writes that it takes depend on the size of the last snapshot."""

    def has_new() -> bool:
        fill(cluster.founder, "kv", range(100), SIZES["kv"])
        return not former.issuperset(victim.disk.paths(files))

    wait_until(f"{victim.name} has a new file of the kind {files}", has_new)


def prepare(cluster: Cluster, victim: Node) -> None:
    """Fills the region in two halves. Outdated blocks come from the files of the first half."""
    create(cluster.founder, "log", False)
    for is_first, numbers in ((True, range(RECORDS // 2)), (False, range(RECORDS // 2, RECORDS))):
        former = {files: set(victim.disk.paths(files)) for files in (Files.RECORDS, Files.SNAPSHOT)}
        for stream, size in SIZES.items():
            fill(cluster.founder, stream, numbers, size)
        for files, paths in former.items():
            write_until_new(cluster, victim, files, paths)
            if is_first:
                with paused(victim.program.process):
                    victim.disk.remember(files)


def cases(generator: random.Random) -> Iterator[Case]:
    """Each combination comes before any comes again."""
    combinations = list(itertools.starmap(Case, itertools.product(TARGETS, Fault, ("running", "stopped", "killed"))))
    while True:
        yield from generator.sample(combinations, len(combinations))


def cause(cluster: Cluster, victim: Node, case: Case, generator: random.Random) -> Damage:
    # A repair leaves a log that is almost empty.
    if case.files in (Files.LOG, Files.CONTROL_LOG):
        with paused(victim.program.process):
            victim.disk.remember(case.files)
        cluster.write_to_logs()
        victim.catch_up()
    with paused(victim.program.process) if case.daemon == "running" else victim.stopped(is_crash=case.daemon == "killed"):
        return victim.disk.damage(case.files, case.fault, generator)


def await_repair(cluster: Cluster, case: Case, damage: Damage, what: str) -> None:
    """`region verify` also checks all files, in place of the daily check."""

    def is_repaired() -> bool:
        are_equal = cluster.has_equal_copies()
        # A log that was cut at a start can rightly have zeros in the same place.
        if case.files is Files.RECORDS or case.daemon == "running":
            assert not damage.is_on_disk(), f"{damage.path} still has the block"
        return are_equal

    wait_until(f"the copies are equal after {what}", is_repaired, 90)


def blocks(count: int, seed: int) -> Figures:
    generator = random.Random(seed)
    with three_voters() as cluster:
        victim = cluster.voters[-1]
        prepare(cluster, victim)
        reader = Reader(victim)
        repairs = []
        with Writer(cluster.founder) as writer:
            for number, case in enumerate(itertools.islice(cases(generator), count), start=1):
                # The victim leads during every fourth fault.
                cluster.make_region_leader(victim if number % 4 == 0 else cluster.founder)
                damage = cause(cluster, victim, case, generator)
                start = time.monotonic()
                what = f"block {number} of seed {seed} ({case.files}, {case.fault}, {case.daemon}, at byte {damage.offset})"
                until(reader.read_all)
                await_repair(cluster, case, damage, what)
                repairs.append(time.monotonic() - start)
                print(f"{what}: equal after {repairs[-1]:.1f} s; {reader.wrong} wrong answers so far", flush=True)
                # This only saves room: the repair has ended.
                shutil.rmtree(victim.data / "damaged", ignore_errors=True)
        until(reader.read_all)
        yield f"{count} damaged blocks: {reader.wrong} of {reader.answers} answers were wrong", reader.wrong == 0
        times = f"{statistics.median(repairs):.1f} s at the median, and {max(repairs):.1f} s at most"
        yield f"equal copies after {times}; the longest write took {writer.longest:.2f} s", read_alike(cluster.voters)


def read_alike(voters: list[Node]) -> bool:
    """It does not rely on hivemind's own comparison."""
    first, *others = ([*voter.keys(""), *voter.records("log")] for voter in voters)
    return all(other == first for other in others)
