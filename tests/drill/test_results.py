"""The sum of several runs passes only if all are clean, and each pair has occurred."""

from pathlib import Path

from .bank.ledger import Task
from .costs import Costs
from .events import EVENTS
from .judges import Cause
from .layout import COMPANY, OSLO
from .record import Occurrence, Outcome, Record, Request
from .results import WORKS, Result, failures_by_cause, load, missing_pairs, result_of, sum_up, unfinished
from .span import Span


def one_run_for_each_event() -> list[Result]:
    return [Result(event.kind, [], pairs={event.kind: dict.fromkeys(WORKS, 1)}) for event in EVENTS]


def test_only_a_work_that_began_during_an_event_makes_a_pair() -> None:
    record = Record(COMPANY, events=[Occurrence("backup", Span(10, 20))])
    record.ledger.tasks = [Task(Span(8, 9), "locks", OSLO), Task(Span(15, 25), "orders", OSLO), Task(Span(21, 22), "orders", OSLO, "lost")]
    result = result_of("", record)
    assert result.pairs == {"backup": {"orders": 1}}
    assert result.done == {"locks": 1, "orders": 2}
    assert result.failed == {"orders": 1}


def test_one_missing_pair_fails_the_sum() -> None:
    results = one_run_for_each_event()
    assert sum_up(results) == 0
    del results[0].pairs[EVENTS[0].kind]["locks"]
    assert missing_pairs(results) == [(EVENTS[0].kind, "locks")]
    assert sum_up(results) == 1


def test_a_run_that_has_crashed_fails_the_sum(tmp_path: Path) -> None:
    unfinished("--seed 1").save(tmp_path)
    [crashed] = load([tmp_path, tmp_path])
    assert sum_up([*one_run_for_each_event(), crashed]) == 1


def test_failed_requests_are_counted_by_cause_and_by_their_last_event() -> None:
    web = COMPANY.services["web"]
    record = Record(COMPANY, events=[Occurrence("backup", Span(0, 5)), Occurrence("machine-dies", Span(10, 20))])
    Costs(record, lambda: 10).failure_of(COMPANY.instances_on(COMPANY.hosts["app1"]))
    for error, host in [("", "app1"), ("timeout", "app1"), ("timeout", "app1"), ("reset", "app2")]:
        record.requests.append(Request(Span(4, 11), "requests", OSLO, web, Outcome(error, frozenset([host]))))
    assert {line.strip() for line in failures_by_cause(record)} == {
        f"2  {Cause.FAILED_INSTANCE.value}, during machine-dies: requests (2 x timeout)",
        f"1  {Cause.UNSTATED.value}, during machine-dies: requests (1 x reset)",
    }
