"""Each judge fails for a record with its kind of fault, and a cost excuses no more than it states."""

from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest

from . import judges
from .bank import judges as bank
from .bank.ledger import ACCOUNTS, ACK_TIMEOUT, KEYS, ORDERS, RECEIPTS, Copy, Delivery, Entry, Hold, Reading, Reply, Task, Write
from .costs import CACHED, NOTICED, Costs
from .layout import BERGEN, COMPANY, OSLO, Instance
from .record import Certificate, Loss, Note, Outage, Outcome, Problem, ProblemList, Record, Reloads, Report, Request, ServedCertificate
from .ship import judges as ship
from .ship.logbook import Measurement, Shipment, Sighting, Usage
from .span import Span
from .stock import judges as stock
from .stock.books import Failure, Inventory, Movement, Restart

DENIED = Outcome("no address (NXDOMAIN)")
FULL_DISK = Problem("dns1", "disk_full", "the disk is almost full")
DIFFERENCE = Problem("voter1", "storage", "the copies of the region global differ")
#: It is due for renewal at 100 s.
CERTIFICATE = Certificate("login.example.net", serial=1, not_before=0, not_after=150)

ORDER = Entry(ORDERS, "first", "oslo")
RECEIPT = Entry(KEYS, f"{RECEIPTS}first", f"{ACCOUNTS[0]} {ACCOUNTS[1]} 5")
#: The data of the bank in each story, by revisions.
DATA = {1: ORDER, 2: RECEIPT, 3: Entry(KEYS, ACCOUNTS[0], "-5"), 4: Entry(KEYS, ACCOUNTS[1], "5")}
FAILED_TRANSFER = Task(Span(101, 121), "transfers", OSLO, "no quorum")
#: The stock in each story. Version 1 has taken the chair.
STOCK = {"lamp": 1, "chair": -1}


def instances_on(host: str) -> list[Instance]:
    return COMPANY.instances_on(COMPANY.hosts[host])


def refused_by(*hosts: str) -> Outcome:
    return Outcome("status 502", frozenset(hosts), status=502)


class Story:
    """A record whose events happen at 100 s, and whose users are in Oslo."""

    def __init__(self) -> None:
        self.record = Record(COMPANY, final_problem_lists=[ProblemList(Span(200, 200), OSLO, [])])
        self.costs = Costs(self.record, lambda: 100)
        self.ledger = self.record.ledger
        self.ledger.writes = [Write(entry, Span(10, 11), Reply.ACKNOWLEDGED) for entry in (ORDER, RECEIPT)]
        self.ledger.readings = [Reading(Span(20, 21), total=0, revision=4)]
        self.ledger.holds = [Hold(Span(20, 21), token=7)]
        self.ledger.consul_holds = [Hold(Span(20, 21), token=1)]
        self.ledger.deliveries = [Delivery(ORDER.subject, Span(20, 21))]
        self.ledger.final_copies = [Copy(voter.name, 200, dict(DATA)) for voter in COMPANY.voters]
        self.books = self.record.stock
        self.books.movements = [Movement(item, {count}, Span(10, 11)) for item, count in (STOCK | {"refused": None}).items()]
        self.books.movements.append(Movement("unanswered", {None, 1}, Span(10)))
        self.books.restarts = [Restart(20, ["lamp"])]
        self.books.attempts = {"lamp": [1]}
        self.books.terms = {7: Span(0, 20), 9: Span(20.1)}
        self.end_with_stock(STOCK)
        self.logbook = self.record.logbook
        self.logbook.measurements = [Measurement(10, "ship1", digest, is_acknowledged=digest != "?") for digest in "a?b"]
        self.logbook.arrivals = ["a", "b"]
        self.logbook.trespasses = {"DELETE": 403}
        self.logbook.shipments = [Shipment(10, "f", ["ship1"], starts=["f"], outputs=["f"])]

    def end_with_stock(self, counts: dict[str, int]) -> None:
        self.books.final_inventories = [Inventory(host.name, 200, dict(counts)) for host in COMPANY.stock_hosts]

    def give_up_order(self) -> None:
        self.ledger.deliveries.clear()
        self.ledger.failed_attempts[ORDER.subject] = 10

    def renumber_order(self) -> None:
        entries = self.ledger.final_copies[0].entries
        entries[5] = entries.pop(1)

    def violated(self) -> list[object]:
        return [judge for judge in judges.JUDGES if list(judge(self.record))]

    def request(self, service: str, outcome: Outcome, time: float = 101) -> None:
        self.record.requests.append(Request(Span(time, time), "requests", OSLO, COMPANY.services[service], outcome))

    def outage(self, problem: Problem, seen_at: float = 110) -> None:
        self.costs.failure_of(instances_on("app4"))
        for second in range(judges.LASTING + 1):
            self.request("pay", DENIED, 100 + second)
        self.record.problem_lists.append(ProblemList(Span(seen_at, seen_at), OSLO, [problem]))

    def report(self, subject: str, time: float, is_end: bool = False) -> None:
        self.record.reports.append(Report(time, f"{subject}/lost", frozenset([subject]), since=100, is_end=is_end))

    def serve(self, certificate: Certificate | None, time: float) -> None:
        self.record.served_certificates.append(ServedCertificate(time, "proxy1", CERTIFICATE.name, certificate))

    def accepts(self, service: str, outcome: Outcome, time: float = 101) -> bool:
        self.record.requests.clear()
        self.request(service, outcome, time)
        return not judges.violations(self.record)


FAULTS: dict[object, Callable[[Story], None]] = {
    judges.requests_succeed: lambda story: story.request("web", DENIED),
    judges.requests_reach_no_other_service: lambda story: story.request("pay", Outcome(answered_by="web@app4")),
    judges.lasting_outages_are_problems: lambda story: story.outage(FULL_DISK),
    judges.long_outages_are_reported: lambda story: story.record.outages.append(Outage("cluster", Span(100, 161))),
    judges.planned_work_is_not_reported: lambda story: story.report("site/aurora", 130),
    judges.no_problem_is_left: lambda story: story.record.final_problem_lists[0].problems.append(FULL_DISK),
    judges.reloads_are_bounded: lambda story: story.record.reloads.append(Reloads(100, "proxy1", count=3, allowed=2)),
    judges.certificates_are_renewed: lambda story: story.serve(CERTIFICATE, time=100),
    judges.commands_and_repairs_work: lambda story: story.record.errors.append(Note(100, "status 1")),
    bank.keys_and_locks_go_on: lambda story: story.ledger.tasks.append(FAILED_TRANSFER),
    bank.reads_are_whole_and_current: lambda story: story.ledger.readings.append(Reading(Span(30, 31), total=5, revision=4)),
    bank.the_lock_has_one_holder: lambda story: story.ledger.holds.append(Hold(Span(20.5, 22), token=8)),
    bank.clients_of_consul_elect_one_leader: lambda story: story.ledger.consul_holds.append(Hold(Span(20.5, 22), token=2)),
    bank.the_consumer_gets_each_order: lambda story: story.ledger.deliveries.clear(),
    bank.jobs_outlast_their_database: Story.give_up_order,
    bank.acknowledged_data_is_there_once: lambda story: story.ledger.copies.append(Copy("voter1", 100, {})),
    bank.voters_have_equal_copies: Story.renumber_order,
    bank.no_difference_is_reported: lambda story: story.record.problem_lists.append(ProblemList(Span(50, 51), OSLO, [DIFFERENCE])),
    bank.each_backup_restores: lambda story: story.ledger.backups.append(Copy("restored", 0, {}, "status 1")),
    stock.the_stock_ledger_answers: lambda story: story.books.failures.append(Failure(Span(101, 121), "no answer")),
    stock.acknowledged_commands_are_there_once: lambda story: story.end_with_stock({}),
    stock.hosts_have_equal_stock: lambda story: story.books.final_inventories[0].counts.update(unanswered=1),
    stock.each_backup_restores_the_stock: lambda story: story.books.backups.append(Inventory("restored", 0, {}, "status 1")),
    stock.workers_stop_in_order: lambda story: story.books.attempts["lamp"].append(2),
    stock.leaders_stop_in_order: lambda story: story.books.terms.update({9: Span(30)}),
    ship.queued_events_arrive_once_and_in_order: lambda story: story.logbook.arrivals.clear(),
    ship.the_ship_only_appends: lambda story: story.logbook.trespasses.update(PUT=200),
    ship.dns_aboard_follows_announcements: lambda story: story.logbook.sightings.append(
        Sighting(9, "ship1", is_alive=True, is_served=False)
    ),
    ship.each_host_gets_its_file_once: lambda story: story.logbook.shipments[0].starts.append("f"),
    ship.each_contact_makes_progress: lambda story: story.logbook.contacts.append(Usage(100, "the cargo", taken=5, allowed=4)),
    ship.the_ship_pays_only_for_what_it_uses: lambda story: story.logbook.traffic.append(Usage(100, "the cargo", taken=5, allowed=4)),
}


@pytest.mark.parametrize("judge", judges.JUDGES)
def test_each_judge_finds_a_fault_that_no_other_one_finds(judge: Callable[[Record], Iterator[Note]]) -> None:
    story = Story()
    FAULTS[judge](story)
    assert story.violated() == [judge]


@pytest.mark.parametrize("arrivals", ["ab", "a?b", "ab?", "a", "ba", "abb", "a??b", "abx"])
def test_only_an_event_without_an_answer_may_be_missing_or_late(arrivals: str) -> None:
    story = Story()
    story.logbook.arrivals = list(arrivals)
    assert bool(story.violated()) == (arrivals not in ("ab", "a?b", "ab?"))


def test_a_proxy_that_goes_down_costs_only_its_own_open_connections() -> None:
    story = Story()
    story.costs.connections_of(COMPANY.hosts["proxy1"], seconds=2)
    cut = Outcome("no response", proxy="proxy1")
    assert story.accepts("web", cut, time=99)
    assert not story.accepts("web", cut, time=97)
    assert not story.accepts("web", cut, time=101)
    assert not story.accepts("web", Outcome("no response", proxy="proxy2"), time=99)
    assert not story.accepts("web", Outcome("status 502", status=502, proxy="proxy1"), time=99)


def test_a_stale_proxy_costs_only_its_requests_to_its_own_host() -> None:
    story = Story()
    with story.costs.stale_proxy(COMPANY.hosts["app1"]):
        own = replace(refused_by("app1"), proxy="app1")
    assert story.accepts("web", own, time=100)
    assert not story.accepts("web", own, time=101)
    assert not story.accepts("web", replace(own, proxy="app2"), time=100)
    assert not story.accepts("web", replace(refused_by("app2"), proxy="app1"), time=100)


def test_a_temporary_loss_ends_before_its_round() -> None:
    story = Story()
    with story.costs.meanwhile(Loss.REQUESTS, instances_on("app1")):
        assert story.accepts("web", refused_by("app1"), time=101 + CACHED)
    assert not story.accepts("web", refused_by("app1"), time=101 + CACHED)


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


def test_no_cost_excuses_a_bad_certificate() -> None:
    story = Story()
    story.costs.failure_of(COMPANY.instances)
    story.costs.connections_of(COMPANY.hosts["proxy1"], seconds=2)
    assert story.accepts("web", Outcome("SSLEOFError", proxy="proxy1"), time=100)
    assert not story.accepts("web", Outcome("certificate has expired", proxy="proxy1", has_bad_certificate=True), time=100)


def test_a_proxy_must_have_a_certificate_between_rounds() -> None:
    story = Story()
    story.serve(CERTIFICATE, time=99)
    assert not story.violated()
    story.serve(None, time=99)
    assert story.violated() == [judges.certificates_are_renewed]


@pytest.mark.parametrize(("times", "is_loop"), [([0, 100, 200], False), ([0, 10, 110], False), ([0, 10, 99], True)])
def test_an_order_may_cost_only_one_further_certificate(times: list[int], is_loop: bool) -> None:
    story = Story()
    story.record.certificates = [replace(CERTIFICATE, not_before=time, not_after=time + 150) for time in times]
    assert bool(story.violated()) == is_loop


@pytest.mark.parametrize(("seen_at", "counts"), [(90, False), (110, True), (130, False)])
def test_a_problem_counts_only_during_the_outage(seen_at: float, counts: bool) -> None:
    story = Story()
    story.outage(Problem("voter1", "role", "the service `pay` has no healthy instance"), seen_at)
    assert (not judges.violations(story.record)) == counts


@pytest.mark.parametrize("subject", ["service/pay", "service/web"])
@pytest.mark.parametrize(("began", "ended"), [(190, 251), (191, 251), (190, 252), (130, 160), (10, 50)])
def test_both_ends_of_an_outage_that_users_see_must_be_reported_in_time(subject: str, began: float, ended: float) -> None:
    story = Story()
    story.outage(Problem("voter1", "role", "pay"))
    story.request("pay", DENIED, 161)
    story.report(subject, began)
    story.report(subject, ended, is_end=True)
    assert (not story.violated()) == ((subject, began, ended) == ("service/pay", 190, 251))


def test_a_problem_that_begins_during_planned_work_must_not_be_reported() -> None:
    story = Story()
    story.report("host/app1", 130)
    story.record.planned_rounds = [Span(50, 99), Span(120, 150)]
    assert not story.violated()
    story.record.planned_rounds.append(Span(99, 110))
    assert story.violated() == [judges.planned_work_is_not_reported]


def test_keys_may_fail_only_while_their_site_lacks_a_majority() -> None:
    story = Story()
    story.ledger.tasks.append(FAILED_TRANSFER)
    story.costs.votes_of(COMPANY.voters, BERGEN)
    story.costs.votes_of([COMPANY.voters[0], COMPANY.voters[0], COMPANY.hosts["app1"]])
    assert story.violated() == [bank.keys_and_locks_go_on]
    story.costs.votes_of([COMPANY.voters[1]])
    story.costs.end_round()
    assert not story.violated()
    story.ledger.tasks.append(Task(Span(101 + CACHED, 130), "locks", OSLO, "no quorum"))
    assert story.violated() == [bank.keys_and_locks_go_on]


WRONG_DATA = {
    "a lost transfer": {1: ORDER},
    "half a transfer": {1: ORDER, 2: RECEIPT, 3: DATA[3]},
    "a repeated transfer": DATA | {3: Entry(KEYS, ACCOUNTS[0], "-10"), 4: Entry(KEYS, ACCOUNTS[1], "10")},
    "a repeated order": DATA | {5: ORDER},
    "a changed value": DATA | {2: Entry(KEYS, RECEIPT.subject, "noise")},
    "an invented order": DATA | {5: Entry(ORDERS, "second", "oslo")},
}


@pytest.mark.parametrize("fault", WRONG_DATA)
def test_wrong_data_is_found_although_all_copies_agree(fault: str) -> None:
    story = Story()
    story.ledger.final_copies = [Copy(voter.name, 200, WRONG_DATA[fault]) for voter in COMPANY.voters]
    story.ledger.backups = [Copy("restored", 100, WRONG_DATA[fault])]
    assert story.violated() == [bank.acknowledged_data_is_there_once, bank.each_backup_restores]


@pytest.mark.parametrize("reply", Reply)
@pytest.mark.parametrize("is_stored", [False, True])
def test_only_a_write_without_a_reply_may_have_either_outcome(reply: Reply, is_stored: bool) -> None:
    story = Story()
    story.ledger.writes[1].reply = reply
    story.ledger.final_copies = [Copy(voter.name, 200, DATA if is_stored else {1: ORDER}) for voter in COMPANY.voters]
    assert bool(story.violated()) == (reply is (Reply.REFUSED if is_stored else Reply.ACKNOWLEDGED))


def test_a_backup_need_not_have_later_writes() -> None:
    story = Story()
    story.ledger.backups.append(Copy("restored", 10.5, {}))
    assert not story.violated()


def test_a_read_may_be_older_only_than_a_concurrent_one() -> None:
    story = Story()
    story.ledger.readings.append(Reading(Span(20.5, 30), total=0, revision=0))
    assert not story.violated()
    story.ledger.readings.append(Reading(Span(22, 30), total=0, revision=0))
    assert story.violated() == [bank.reads_are_whole_and_current]


def test_each_holder_needs_a_higher_token() -> None:
    story = Story()
    story.ledger.holds.append(Hold(Span(30, 31), token=8))
    assert not story.violated()
    story.ledger.holds.append(Hold(Span(40, 41), token=8))
    assert story.violated() == [bank.the_lock_has_one_holder]


def test_an_order_may_come_again_unless_it_was_done_in_time() -> None:
    story = Story()
    story.ledger.deliveries.append(Delivery(ORDER.subject, Span(50, 51)))
    assert story.violated() == [bank.the_consumer_gets_each_order]
    story.ledger.deliveries[0].span.end += ACK_TIMEOUT
    assert not story.violated()


WRONG_STOCK = {
    "an old command under the new rule": {"lamp": 1},
    "a new command under the old rule": STOCK | {"refused": -1},
    "a repeated command": STOCK | {"lamp": 2},
    "a repeated command without an answer": STOCK | {"unanswered": 2},
    "an invented command": STOCK | {"table": 1},
}


@pytest.mark.parametrize("fault", WRONG_STOCK)
def test_wrong_stock_is_found_although_all_hosts_agree(fault: str) -> None:
    story = Story()
    story.end_with_stock(WRONG_STOCK[fault])
    story.books.backups = [Inventory("restored", 100, WRONG_STOCK[fault])]
    assert story.violated() == [stock.acknowledged_commands_are_there_once, stock.each_backup_restores_the_stock]


@pytest.mark.parametrize("terms", [{7: Span(0, 20), 9: Span(19.9)}, {7: Span(0, 20)}, {7: Span(0), 9: Span(20)}])
def test_a_leader_must_finish_its_work_before_another_one_follows(terms: dict[int, Span]) -> None:
    story = Story()
    story.books.terms = terms
    assert story.violated() == [stock.leaders_stop_in_order]
