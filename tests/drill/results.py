"""The result of a run as a file, and the sum of several ones."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path

from . import works
from .bank import branch
from .events import EVENTS
from .judges import Judge, cause_of, violations
from .record import Note, Record

FILE = "result.json"
COMMANDS = "stock commands"
DELIVERIES = "deliveries"
QUEUED = "queued events"
REQUESTS = [work.name for work in works.WORKS]
OPERATIONS = [*(work.name for work in branch.WORKS), COMMANDS, DELIVERIES, QUEUED]
WORKS = REQUESTS + OPERATIONS


@dataclass
class Result:
    #: The options that repeat the run.
    selection: str
    violations: list[str]
    #: How often each work was done.
    done: dict[str, int] = field(default_factory=dict)
    #: How often it has failed, also as the stated cost of an event.
    failed: dict[str, int] = field(default_factory=dict)
    #: How often each kind of event has happened.
    events: dict[str, int] = field(default_factory=dict)
    #: For each kind of event, how often each work began while such an event lasted.
    pairs: dict[str, dict[str, int]] = field(default_factory=dict)

    def save(self, folder: Path) -> None:
        (folder / FILE).write_text(json.dumps(asdict(self), indent=1))


def unfinished(selection: str) -> Result:
    """A run saves this first, so that its crash is a failure in the sum."""
    return Result(selection, ["the run has not come to its end"])


def result_of(selection: str, record: Record) -> Result:
    attempts = list(_attempts(record))
    pairs: dict[str, Counter[str]] = defaultdict(Counter)
    for event in record.events:
        pairs[event.kind].update(work for work, start, _ in attempts if event.span.start <= start <= event.span.end)
    return Result(
        selection,
        [str(note) for note in violations(record)],
        done=dict(Counter(work for work, _, _ in attempts)),
        failed=dict(Counter(work for work, _, has_failed in attempts if has_failed)),
        events=dict(Counter(event.kind for event in record.events)),
        pairs={kind: dict(counts) for kind, counts in pairs.items()},
    )


def _attempts(record: Record) -> Iterator[tuple[str, float, bool]]:
    """The work of each, its start, and whether it has failed."""
    for request in record.requests:
        yield request.work, request.span.start, bool(request.outcome.error)
    for task in record.ledger.tasks:
        yield task.work, task.span.start, bool(task.error)
    for movement in record.stock.movements:
        yield DELIVERIES if movement.is_delivery else COMMANDS, movement.span.start, len(movement.counts) > 1
    for measurement in record.logbook.measurements:
        yield QUEUED, measurement.time, not measurement.is_acknowledged


def failures_by_cause(record: Record) -> list[str]:
    """One line for each cause, work and set of events, with the errors that the users have seen."""
    groups: dict[str, Counter[str]] = defaultdict(Counter)
    for request in record.requests:
        if request.outcome.error:
            events = "+".join(sorted(record.events_during(request)))
            group = f"{cause_of(record, request).value}, during {events or 'no event'}: {request.work}"
            groups[group][request.outcome.error] += 1
    lines = []
    for group, errors in sorted(groups.items()):
        details = ", ".join(f"{count} x {error}" for error, count in errors.most_common())
        lines.append(f"{errors.total():6}  {group} ({details})")
    return lines


def conclude(record: Record, judges: list[Judge], logs: Path, command: str) -> int:
    """Prints the notifications, the failed requests and the violations of a run. Returns the exit status."""
    for report in record.reports:
        print(Note(report.time, str(report)))
    print("failed requests by cause:", *(failures_by_cause(record) or ["  none"]), sep="\n")
    found = violations(record, judges)
    if not found:
        print("passed: the events have cost no more than they state")
        return 0
    print("\ntimeline:", *sorted(record.timeline + found), sep="\n")
    print(f"\nFAILED with {len(found)} violations. The logs are in {logs}. To repeat it:\n{command}")
    return 1


def load(folders: list[Path]) -> list[Result]:
    """All results in and below these folders."""
    files = {file.resolve() for folder in folders for file in folder.rglob(FILE)}
    return [Result(**json.loads(file.read_text())) for file in sorted(files)]


def missing_pairs(results: list[Result]) -> list[tuple[str, str]]:
    return [(event.kind, work) for event in EVENTS for work in WORKS if not _overlaps(results, event.kind, work)]


def sum_up(results: list[Result]) -> int:
    """Prints the runs and the pairs. Returns the exit status."""
    runs: list[list[object]] = [["run", "requests", "failed", "operations", "failed", "events", "violations"]]
    runs += [[result.selection, *_totals([result])] for result in results]
    _print_table([*runs, [f"all {len(results)} runs", *_totals(results)]])

    print("How often each work began during an event:")
    pairs: list[list[object]] = [["event", "times", *(work.removeprefix("requests through ").split()[0] for work in WORKS)]]
    for kind in sorted({event.kind for event in EVENTS}.union(*(result.events for result in results))):
        times = sum(result.events.get(kind, 0) for result in results)
        pairs.append([kind, times, *(_overlaps(results, kind, work) for work in WORKS)])
    _print_table(pairs)

    found = [f"{result.selection}: {violation}" for result in results for violation in result.violations]
    missing = missing_pairs(results)
    if found or missing:
        print(*found, f"FAILED with {len(found)} violations; {len(missing)} pairs of a work and an event are missing", sep="\n")
        return 1
    print(f"passed: all {len(EVENTS) * len(WORKS)} pairs of a work and an event have occurred, without a violation")
    return 0


def _overlaps(results: list[Result], kind: str, work: str) -> int:
    return sum(result.pairs.get(kind, {}).get(work, 0) for result in results)


def _totals(results: list[Result]) -> list[int]:
    totals = []
    for names in (REQUESTS, OPERATIONS):
        totals.append(sum(result.done.get(name, 0) for result in results for name in names))
        totals.append(sum(result.failed.get(name, 0) for result in results for name in names))
    totals.append(sum(sum(result.events.values()) for result in results))
    totals.append(sum(len(result.violations) for result in results))
    return totals


def _print_table(rows: list[list[object]]) -> None:
    widths = [max(len(str(cell)) for cell in column) for column in zip(*rows, strict=True)]
    for name, *cells in rows:
        print(str(name).ljust(widths[0]), *(str(cell).rjust(width) for cell, width in zip(cells, widths[1:], strict=True)), sep="  ")
    print()
