"""Judges the samples, and prints them with the largest gap first."""

import statistics
from collections import defaultdict
from dataclasses import dataclass, field

from measuring import Sample
from rows import Row

OURS, OLD = "hivemind", "old"
PEERS = ("consul", "etcd", "jetstream")
SCALE = 10


@dataclass(frozen=True)
class Limits:
    #: The highest factor by which a cost may grow at ten times the size.
    growth: float
    #: Whether that includes the real time, which needs a quiet machine.
    judges_time: bool


@dataclass
class Result:
    """One row at one size."""

    row: Row
    size: int
    #: The same row at the usual size, if this is the larger one.
    usual: "Result | None"
    samples: dict[str, list[Sample]] = field(default_factory=lambda: defaultdict(list))
    errors: dict[str, str] = field(default_factory=dict)

    def median(self, system: str) -> Sample | None:
        """Its memory is the maximum."""
        if not (samples := self.samples[system]):
            return None
        return Sample(
            statistics.median(sample.seconds for sample in samples),
            statistics.median(sample.client_cpu for sample in samples),
            statistics.median(sample.server_cpu for sample in samples),
            max(sample.client_megabytes for sample in samples),
            max(sample.server_megabytes for sample in samples),
        )

    def ratio(self, *systems: str) -> float | None:
        """Our time, divided by that of the fastest of these systems."""
        own = self.median(OURS)
        others = [median.seconds for system in systems if (median := self.median(system))]
        return own.seconds / min(others) if own and others else None

    def growth(self) -> dict[str, float]:
        large, usual = self.median(OURS), self.usual and self.usual.median(OURS)
        if not large or not usual:
            return {}
        client_memory = large.client_megabytes / usual.client_megabytes if usual.client_megabytes else 0
        return {
            "time": large.seconds / usual.seconds,
            "CPU": (large.client_cpu + large.server_cpu) / (usual.client_cpu + usual.server_cpu),
            "memory": max(client_memory, large.server_megabytes / usual.server_megabytes),
        }

    def gaps(self, limits: Limits) -> dict[str, float]:
        """Each judged figure, divided by its limit."""
        gaps = {name: factor / limits.growth for name, factor in self.growth().items() if name != "time" or limits.judges_time}
        if ratio := self.ratio(*PEERS):
            gaps["peer"] = ratio / self.row.limit
        if self.usual and self.row.old_limit and (ratio := self.ratio(OLD)):
            gaps[OLD] = ratio / self.row.old_limit
        return gaps

    def failures(self, limits: Limits) -> list[str]:
        # The other version may lack a feature.
        errors = [f"error of {system}" for system in self.errors if system != OLD]
        return errors + [name for name, gap in self.gaps(limits).items() if gap > 1]

    def cells(self, limits: Limits) -> dict[str, str]:
        cells = {"row": self.row.name, "size": f"{self.size:,}" if self.size > 1 else "", "rounds": str(len(self.samples[OURS]))}
        for system in (OURS, *PEERS, OLD):
            median = self.median(system)
            cells[f"{system}, ms"] = milliseconds(median.seconds) if median else "error" if system in self.errors else ""
        for name, ratio in (("times peer", self.ratio(*PEERS)), ("times old", self.ratio(OLD))):
            cells[name] = f"{ratio:.2f}" if ratio else ""
        own = self.median(OURS)
        cells["CPU ms: client; servers"] = f"{milliseconds(own.client_cpu)}; {milliseconds(own.server_cpu)}" if own else ""
        cells["MB: client; server"] = f"{round(own.client_megabytes) or '-'}; {own.server_megabytes:.0f}" if own else ""
        cells["growth: time; CPU; memory"] = "; ".join(f"{factor:.1f}" for factor in self.growth().values())
        cells["FAILED"] = ", ".join(self.failures(limits))
        return cells


def milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:,.{1 if seconds < 0.1 else 0}f}"


def print_table(results: list[Result], limits: Limits) -> None:
    """In Markdown, without empty columns."""
    ordered = sorted(results, key=lambda result: -max(result.gaps(limits).values(), default=0))
    lines = [result.cells(limits) for result in ordered]
    widths = {name: max(len(name), *(len(line[name]) for line in lines)) for name in lines[0] if any(line[name] for line in lines)}
    for line in ({name: name for name in widths}, {name: "-" * width for name, width in widths.items()}, *lines):
        cells = (line[name].ljust(width) if name == "row" else line[name].rjust(width) for name, width in widths.items())
        print("|", " | ".join(cells), "|")
