"""Each judge fails for a record with its kind of fault, and a cost excuses no more than it states."""

from collections.abc import Callable, Iterator

import pytest

from . import judges
from .costs import CACHED, NOTICED, Costs
from .layout import BERGEN, COMPANY, OSLO, Instance
from .record import Note, Outcome, Problem, ProblemList, Record, Reloads, Request, Span

DENIED = Outcome("no address (NXDOMAIN)")
FULL_DISK = Problem("dns1", "disk_full", "the disk is almost full")


def instances_on(host: str) -> list[Instance]:
    return COMPANY.instances_on(COMPANY.hosts[host])


def refused_by(*hosts: str) -> Outcome:
    return Outcome("status 502", frozenset(hosts), status=502)


class Story:
    """A record whose events happen at 100 s, and whose users are in Oslo."""

    def __init__(self) -> None:
        self.record = Record(COMPANY, final_problem_lists=[ProblemList(Span(200, 200), OSLO, [])])
        self.costs = Costs(self.record, lambda: 100)

    def request(self, service: str, outcome: Outcome, time: float = 101) -> None:
        self.record.requests.append(Request(Span(time, time), "requests", OSLO, COMPANY.services[service], outcome))

    def outage(self, problem: Problem, seen_at: float = 110) -> None:
        self.costs.failure_of(instances_on("app4"))
        for second in range(judges.LASTING + 1):
            self.request("pay", DENIED, 100 + second)
        self.record.problem_lists.append(ProblemList(Span(seen_at, seen_at), OSLO, [problem]))

    def accepts(self, service: str, outcome: Outcome, time: float = 101) -> bool:
        self.record.requests.clear()
        self.request(service, outcome, time)
        return not judges.violations(self.record)


FAULTS: dict[object, Callable[[Story], None]] = {
    judges.requests_succeed: lambda story: story.request("web", DENIED),
    judges.requests_reach_no_other_service: lambda story: story.request("pay", Outcome(answered_by="web@app4")),
    judges.lasting_outages_are_problems: lambda story: story.outage(FULL_DISK),
    judges.no_problem_is_left: lambda story: story.record.final_problem_lists[0].problems.append(FULL_DISK),
    judges.reloads_are_bounded: lambda story: story.record.reloads.append(Reloads(100, "proxy1", count=3, allowed=2)),
    judges.commands_and_repairs_work: lambda story: story.record.errors.append(Note(100, "status 1")),
}


@pytest.mark.parametrize("judge", judges.JUDGES)
def test_each_judge_finds_a_fault_that_no_other_one_finds(judge: Callable[[Record], Iterator[Note]]) -> None:
    story = Story()
    FAULTS[judge](story)
    assert [other for other in judges.JUDGES if list(other(story.record))] == [judge]


def test_a_crash_costs_only_the_requests_to_it_until_it_is_noticed() -> None:
    story = Story()
    story.costs.failure_of(instances_on("app1"))
    assert story.accepts("web", refused_by("app1"))
    assert not story.accepts("web", refused_by("app1"), time=99)
    assert not story.accepts("web", refused_by("app1"), time=101 + NOTICED)
    assert not story.accepts("web", refused_by("app1", "app2"))
    assert not story.accepts("web", DENIED)


def test_two_events_can_cost_a_service_until_their_round_ends() -> None:
    story = Story()
    story.costs.failure_of(instances_on("app2"))
    assert not story.accepts("search", DENIED)
    story.costs.silence_of(instances_on("app4"))
    assert story.accepts("search", DENIED)
    story.costs.end_round()
    assert not story.accepts("search", DENIED, time=101 + CACHED)


def test_silence_costs_only_services_of_consul_and_of_ephemeral_hosts() -> None:
    story = Story()
    story.costs.silence_of(COMPANY.instances)
    assert {name for name in COMPANY.services if story.accepts(name, DENIED)} == {"search", "blogs"}


def test_a_cost_for_one_site_excuses_nothing_in_another() -> None:
    story = Story()
    story.costs.failure_of(COMPANY.instances, BERGEN)
    assert not story.accepts("web", DENIED)


def test_no_cost_excuses_a_lost_route_or_a_foreign_address() -> None:
    story = Story()
    story.costs.failure_of(COMPANY.instances)
    assert story.accepts("pay", Outcome("status 503", status=503))
    assert not story.accepts("pay", Outcome("status 404", status=404))
    assert not story.accepts("pay", Outcome(led_to=frozenset(["app4", "spot1"])))


@pytest.mark.parametrize(("seen_at", "counts"), [(90, False), (110, True), (130, False)])
def test_a_problem_counts_only_during_the_outage(seen_at: float, counts: bool) -> None:
    story = Story()
    story.outage(Problem("voter1", "role", "the service `pay` has no healthy instance"), seen_at)
    assert (not judges.violations(story.record)) == counts
