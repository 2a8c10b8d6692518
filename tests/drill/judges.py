"""Each judge is a claim about a record, and yields its violations."""

import itertools
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from enum import Enum
from http import HTTPStatus

from .bank import judges as bank
from .layout import Service
from .record import Loss, Note, Outage, Problem, Record, Request
from .ship import judges as ship
from .span import Span
from .stock import judges as stock

#: An outage of this many seconds must be a problem.
LASTING = 20
#: An outage of more seconds must be reported to the receiver of the web-hook.
LONG = 60
#: The seconds from its beginning to that report, and from its end to the next one.
REPORTED_WITHIN = 90
#: Violations of one user are reported together, unless this many seconds lie between them.
SAME_INCIDENT = 10


class Cause(Enum):
    """Why a request has failed. All but the last are costs that an event has stated."""

    NO_INSTANCE = "no instance was left"
    FAILED_INSTANCE = "its instance had failed"
    LOST_PROXY = "its proxy went down"
    UNSTATED = "NO STATED COST"


def requests_succeed(record: Record) -> Iterator[Note]:
    failed = [request for request in record.requests if request.outcome.error and cause_of(record, request) is Cause.UNSTATED]
    return _incidents(failed)


def requests_reach_no_other_service(record: Record) -> Iterator[Note]:
    return _incidents([request for request in record.requests if is_astray(request)])


def lasting_outages_are_problems(record: Record) -> Iterator[Note]:
    for outage, series in _failed_series(record):
        if outage.end - outage.start < LASTING:
            continue
        lists = [found for found in record.problem_lists if found.site == series[0].site and found.span.overlaps(outage)]
        if not any(_explains(problem, series[0].service) for found in lists for problem in found.problems):
            yield _describe(series)


def long_outages_are_reported(record: Record) -> Iterator[Note]:
    seen = [Outage(f"service/{series[0].service.name}", span) for span, series in _failed_series(record)]
    for outage in record.outages + seen:
        span = outage.span
        if span.end - span.start <= LONG:
            continue
        # A voter without a quorum can only report that.
        subjects = {outage.subject, "cluster"} if outage in seen else {outage.subject}
        reports = [report for report in record.reports if report.subjects & subjects]
        # The receiver may still know the problem from the round before.
        latest = {report.problem: report for report in reports if report.time < span.start}
        timely = [report for report in reports if span.start <= report.time <= span.start + REPORTED_WITHIN]
        begun = {report.problem for report in [*latest.values(), *timely] if not report.is_end}
        ends = [report for report in reports if report.is_end and report.problem in begun]
        if not begun:
            yield Note(span.start, f"the outage of {outage.subject} was not reported in time")
        elif not any(span.end <= end.time <= span.end + REPORTED_WITHIN for end in ends):
            yield Note(span.end, f"the end of the outage of {outage.subject} was not reported in time")


def planned_work_is_not_reported(record: Record) -> Iterator[Note]:
    ships = {f"site/{site.name}" for site in record.layout.sites.values() if site.is_ship}
    for report in record.reports:
        problem = Span(report.since, report.time)
        if report.is_end or any(outage.subject in report.subjects and outage.span.overlaps(problem) for outage in record.outages):
            continue
        if report.subjects & ships or any(span.start <= report.since <= span.end for span in record.planned_rounds):
            yield Note(report.time, str(report))


def no_problem_is_left(record: Record) -> Iterator[Note]:
    if not record.final_problem_lists:
        yield Note(0, "the problems could not be listed at the end")
    left = {problem: found.span.end for found in record.final_problem_lists for problem in found.problems}
    for problem, time in left.items():
        yield Note(time, f"{problem.member}: {problem.kind}: {problem.message}")


def reloads_are_bounded(record: Record) -> Iterator[Note]:
    for reloads in record.reloads:
        if reloads.count > reloads.allowed:
            yield Note(reloads.time, f"{reloads.proxy} had {reloads.count} reloads in a round that may cost {reloads.allowed}")


def certificates_are_renewed(record: Record) -> Iterator[Note]:
    for served in record.served_certificates:
        if not served.is_fresh:
            fault = "a certificate that is due for renewal" if served.certificate else "no valid certificate"
            yield Note(served.time - record.epoch, f"{served.proxy} has {fault} for {served.name}")
    # Each certificate excuses a reload, so a loop of orders must fail here. An interrupted order may cost one further certificate.
    for name in sorted({certificate.name for certificate in record.certificates}):
        issued = [certificate for certificate in record.certificates if certificate.name == name]
        for first, third in zip(issued, issued[2:], strict=False):
            if third.not_before < first.renewal:
                yield Note(third.not_before - record.epoch, f"{name} got two further certificates before a renewal was due")


def commands_and_repairs_work(record: Record) -> Iterator[Note]:
    return iter(record.errors)


Judge = Callable[[Record], Iterator[Note]]
#: These apply to each layout.
COMMON_JUDGES: list[Judge] = [
    requests_succeed,
    requests_reach_no_other_service,
    lasting_outages_are_problems,
    long_outages_are_reported,
    planned_work_is_not_reported,
    no_problem_is_left,
    reloads_are_bounded,
    certificates_are_renewed,
    commands_and_repairs_work,
]
JUDGES: list[Judge] = [
    *COMMON_JUDGES,
    bank.keys_and_locks_go_on,
    bank.reads_are_whole_and_current,
    bank.the_lock_has_one_holder,
    bank.clients_of_consul_elect_one_leader,
    bank.the_consumer_gets_each_order,
    bank.jobs_outlast_their_database,
    bank.acknowledged_data_is_there_once,
    bank.voters_have_equal_copies,
    bank.no_difference_is_reported,
    bank.each_backup_restores,
    stock.the_stock_ledger_answers,
    stock.acknowledged_commands_are_there_once,
    stock.hosts_have_equal_stock,
    stock.each_backup_restores_the_stock,
    stock.workers_stop_in_order,
    stock.leaders_stop_in_order,
    ship.queued_events_arrive_once_and_in_order,
    ship.the_ship_only_appends,
    ship.dns_aboard_follows_announcements,
    ship.each_host_gets_its_file_once,
    ship.each_contact_makes_progress,
    ship.the_ship_pays_only_for_what_it_uses,
]


def violations(record: Record, judges: list[Judge] = JUDGES) -> list[Note]:
    return [Note(note.time, f"VIOLATED {judge.__name__}: {note.text}") for judge in judges for note in judge(record)]


def is_astray(request: Request) -> bool:
    answering_service = request.outcome.answered_by.partition("@")[0]
    return answering_service not in ("", request.service.name) or not request.outcome.led_to.issubset(request.service.hosts)


def cause_of(record: Record, request: Request) -> Cause:
    costs = [cost for cost in record.costs if cost.span.overlaps(request.span) and cost.site in (None, request.site)]
    costs = [cost for cost in costs if cost.proxy in (None, request.outcome.proxy)]

    def hosts_with(loss: Loss) -> set[str]:
        instances = [instance for cost in costs if cost.loss is loss for instance in cost.instances]
        return {instance.host.name for instance in instances if instance.service == request.service}

    # A route outlives its instances, so no event may cost this status.
    if request.outcome.status == HTTPStatus.NOT_FOUND:
        return Cause.UNSTATED
    # The certificates outlast each fault.
    if request.outcome.has_bad_certificate:
        return Cause.UNSTATED
    if hosts_with(Loss.INSTANCE) == set(request.service.hosts):
        return Cause.NO_INSTANCE
    if request.outcome.led_to and request.outcome.led_to <= hosts_with(Loss.REQUESTS):
        return Cause.FAILED_INSTANCE
    lost_proxies = {proxy.name for proxy in record.lost_proxies if proxy.span.overlaps(request.span)}
    if request.outcome.status is None and request.outcome.proxy in lost_proxies:
        return Cause.LOST_PROXY
    return Cause.UNSTATED


def _explains(problem: Problem, service: Service) -> bool:
    """Whether it names the service or one of its hosts. A node that is cut off from the voters can only report that."""
    names = {problem.member, *re.findall(r"\w+", problem.message)}
    return problem.kind == "no_quorum" or not names.isdisjoint([service.name, *service.hosts])


def _failed_series(record: Record) -> Iterator[tuple[Span, list[Request]]]:
    """The requests of one user that have failed in a row."""
    for requests in _by_user(record.requests):
        for has_failed, group in itertools.groupby(requests, lambda request: bool(request.outcome.error)):
            series = list(group)
            if has_failed:
                yield Span(series[0].span.start, series[-1].span.start), series


def _by_user(requests: list[Request]) -> list[list[Request]]:
    """A user does one work with one service. Its requests are in the order of their starts."""
    users = defaultdict(list)
    for request in sorted(requests, key=lambda request: request.span.start):
        users[request.site, request.work, request.service].append(request)
    return list(users.values())


def _incidents(requests: list[Request]) -> Iterator[Note]:
    for first, *others in _by_user(requests):
        series = [first]
        for request in others:
            if request.span.start - series[-1].span.end > SAME_INCIDENT:
                yield _describe(series)
                series = []
            series.append(request)
        yield _describe(series)


def _describe(series: list[Request]) -> Note:
    first = series[0]
    counts = Counter(str(request.outcome) for request in series)
    outcomes = "; ".join(f"{count} x {outcome}" for outcome, count in counts.most_common(3))
    return Note(
        first.span.start, f"{first.work} for {first.service.name} in {first.site.name}, until {series[-1].span.end:.1f} s: {outcomes}"
    )
