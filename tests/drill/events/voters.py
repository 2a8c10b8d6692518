"""The disk or the clock of a voter fails. The others work, so these events may cost nothing."""

import contextlib
import itertools
import os
import random
import shutil
from collections.abc import Iterable, Sequence
from typing import ClassVar

from harness import Node, paused, until
from harness.clock import Clock
from harness.disk import Fault, Files, slow_syncs

from ..company import DISK_BYTES, Company
from ..costs import Costs
from ..layout import Layout
from .event import Event, Part

#: A snapshot is due after 8 to 48 MiB of entries, depending on the last one. This many archives exceed that.
MAX_ARCHIVES = 6
#: What another program writes to the disk, so that `LOW_BYTES` are less than the 5 % that a voter wants free.
FOREIGN_BYTES = 300 << 20
LOW_BYTES = 12 << 20
JUMP_DAYS = 30
SLOW_SYNC_SECONDS = 1.2


class VoterEvent(Event):
    """Its subject is the victim's part in the region `global`, and then a word from each of `choices`: `leader,zeroed,log`."""

    choices: ClassVar[Sequence[Iterable[str]]]

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [",".join(words) for words in itertools.product(("leader", "follower"), *cls.choices)]

    @property
    def words(self) -> list[str]:
        return self.subject.split(",")

    def victim(self, company: Company) -> Node:
        return company.region_leader() if "leader" in self.words else company.region_follower()

    def disturbs(self) -> Iterable[Part]:
        return self.layout.voters

    def needs(self) -> Iterable[Part]:
        return {voter.site for voter in self.layout.voters}


def await_repair(company: Company, voter: Node) -> None:
    """Reads all data through the voter, while it repairs itself."""
    company.bank.ledger.copies.append(company.bank.copy_on(voter))
    until(company.has_equal_copies)
    # A problem asks the operator to do this.
    shutil.rmtree(voter.data / "damaged", ignore_errors=True)


def await_problem(company: Company, voter: Node, kind: str) -> None:
    """Another voter must tell the operator which host has it."""
    other = next(other for other in company.voters if other is not voter)

    def is_reported() -> bool:
        problems = {(problem["member"], problem["kind"]) for problem in other.api("problems")["problems"]}
        assert (voter.name, kind) in problems, f"{voter.name} has no problem of the kind {kind}"
        return True

    until(is_reported)


class BlockDamaged(VoterEvent):
    kind = "block-damaged"
    choices = (Fault, Files)
    durations = (15,)

    def happen(self, company: Company, costs: Costs) -> None:
        fault = Fault(self.words[1])
        files = Files(self.words[2])
        voter = self.victim(company)
        generator = random.Random()
        with paused(voter.program.process):
            voter.disk.remember(files)
        self._write_to(files, company, voter)
        if files is Files.RECORDS:
            with paused(voter.program.process):
                voter.disk.damage(files, fault, generator)
        else:
            # The voter needs these files only at its start.
            with voter.stopped():
                voter.disk.damage(files, fault, generator)
        await_repair(company, voter)

    def _write_to(self, files: Files, company: Company, voter: Node) -> None:
        if files in (Files.LOG, Files.CONTROL_LOG):
            company.write_to_logs()
        else:
            former = set(voter.disk.paths(files))
            for _ in range(MAX_ARCHIVES):
                company.bank.archive_documents()
                with contextlib.suppress(TimeoutError):
                    voter.disk.await_new(files, former, seconds=3)
                    break
            voter.disk.await_new(files, former)
        voter.catch_up()


class LogEndLost(VoterEvent):
    kind = "log-end-lost"
    choices = (("stopped", "killed"),)
    is_brief = True
    durations = (10,)

    def happen(self, company: Company, costs: Costs) -> None:
        voter = self.victim(company)
        with voter.stopped(is_crash="killed" in self.words):
            voter.disk.lose_end_of_log()
        await_repair(company, voter)


class DiskFills(VoterEvent):
    kind = "disk-fills"
    choices = (("almost", "completely"),)
    # Longer than the patience of the clients.
    durations = (30,)

    def happen(self, company: Company, costs: Costs) -> None:
        voter = self.victim(company)
        free = LOW_BYTES if "almost" in self.words else 0
        foreign = voter.data / "another-program"
        with foreign.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, FOREIGN_BYTES)
        try:
            with paused(voter.program.process):
                voter.disk.leave_free(free)
            self.last()
            # On a disk that is completely full, the daemon may end.
            if free:
                await_problem(company, voter, "disk_full")
        finally:
            foreign.unlink()
            voter.disk.leave_free(DISK_BYTES)
            if not voter.program.is_running():
                voter.start()
        await_repair(company, voter)


class DisksSlow(VoterEvent):
    """Each sync takes long, on the victim or on all voters."""

    kind = "disks-slow"
    durations = (20,)

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return ["all", "leader", "follower"]

    def happen(self, company: Company, costs: Costs) -> None:
        voters = company.voters if self.subject == "all" else [self.victim(company)]
        with slow_syncs(company, [voter.program for voter in voters], SLOW_SYNC_SECONDS):
            self.last()
            for voter in voters:
                await_problem(company, voter, "storage")


class ClockJumps(VoterEvent):
    """The clock jumps by a month while the daemon runs. The daemon also restarts with it, before an operator sets it right."""

    kind = "clock-jumps"
    choices = (("ahead", "back"),)
    durations = (8, 20)

    def happen(self, company: Company, costs: Costs) -> None:
        voter = self.victim(company)
        clock = Clock()
        voter.clock = clock
        try:
            self._restart(company, voter)
            clock.set(days_ahead=JUMP_DAYS if "ahead" in self.words else -JUMP_DAYS)
            await_problem(company, voter, "clock")
            self._restart(company, voter)
            self.last()
        finally:
            clock.set(days_ahead=0)
            voter.clock = None

    def _restart(self, company: Company, voter: Node) -> None:
        voter.stop()
        voter.start()
        until(company.is_healthy)
        if "leader" in self.words:
            company.make_region_leader(voter)
