"""Lets the rounds of a plan happen to a company while its users work, and records all that the judges need."""

import contextlib
import gc
import http.client
import math
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Generic, Protocol, TypeVar

from harness import until

from .authority import Authority
from .bank.judges import keys_and_locks_go_on
from .company import Company
from .costs import Costs
from .events.event import BaseEvent
from .events.upgrade import Upgrade
from .judges import REPORTED_WITHIN, long_outages_are_reported, reloads_are_bounded, requests_succeed, violations
from .layout import Layout, Site
from .office import Office
from .pager import Pager
from .plan import Round
from .record import Note, Occurrence, Problem, ProblemList, Record, Reloads
from .ship.crew import Crew
from .span import Span
from .stock.warehouse import Warehouse
from .users import Users
from .works import WORKS, Work

# All in seconds.
BETWEEN_REQUESTS = 0.7
BETWEEN_TASKS = 2
BETWEEN_DELIVERIES = 5
BETWEEN_HANDSHAKES = 0.5
#: A host shows a lost quorum after 15 s, and one list must follow before an outage has lasted for 20 s.
BETWEEN_PROBLEM_LISTS = 2
#: The next event of a round meets a cluster that is still reacting to the previous one.
BETWEEN_EVENTS = 2
#: Longer than `longest_delay` of nginx, so that each reload counts for the round that has caused it.
BETWEEN_ROUNDS = 2
BETWEEN_UPGRADES = 4
RECOVERY_LIMIT = 120
#: For a renewal that is due while the cluster is whole. It is enough for one failed validation, but not for two.
RENEWAL_LIMIT = 45


class Observable(Protocol):
    """What a trial needs from the cluster of each layout."""

    layout: Layout
    offices: list[Office]

    @property
    def authority(self) -> Authority | None: ...
    def is_whole(self) -> bool: ...
    def reloads(self) -> dict[str, int]: ...
    def problems(self, site: Site) -> list[Problem]: ...


ClusterT = TypeVar("ClusterT", bound=Observable)


class BaseTrial(Generic[ClusterT]):
    """Play the rounds within the context of `users`."""

    def __init__(self, cluster: ClusterT, works: list[Work], show: Callable[[Note], None], pause: float = BETWEEN_REQUESTS) -> None:
        self.record = Record(cluster.layout, epoch=time.time())
        self.users = Users(self.record, cluster.offices, pause, works)
        self._cluster = cluster
        self._show = show
        self._now = self.users.now

    def play(self, plan: list[list[BaseEvent[ClusterT]]], seconds: float = math.inf) -> None:
        """No round begins after `seconds`."""
        try:
            for events in plan:
                if self._now() > seconds:
                    break
                self._play(events)
        except TimeoutError as error:
            # The costs of further events would assume a whole cluster.
            self.record.errors.append(Note(self._now(), f"the cluster is not whole again: {error}"))

    def start_watching_problems(self) -> None:
        for office in self._cluster.offices:
            self.users.repeat(office, partial(self._watch_problems, office.site), BETWEEN_PROBLEM_LISTS)

    def wait_for_problems_to_end(self) -> None:
        def have_ended() -> bool:
            self.record.final_problem_lists = [self._list_problems(office.site) for office in self._cluster.offices]
            return not any(found.problems for found in self.record.final_problem_lists)

        # A judge reports those that are left.
        with contextlib.suppress(TimeoutError):
            until(have_ended, RECOVERY_LIMIT)

    def wait_for_reports(self) -> None:
        """The end of the last outage may still be on its way."""
        with contextlib.suppress(TimeoutError):
            until(lambda: not any(long_outages_are_reported(self.record)), REPORTED_WITHIN)

    def _play(self, events: list[BaseEvent[ClusterT]]) -> None:
        # The record only grows. A collection that visits all of it would stall the applications, which are threads of this process.
        gc.freeze()
        costs = Costs(self.record, self._now)
        reloads_before = self._reloads_after_renewals()
        certificates_before = len(self.record.certificates)
        start = self._now()
        with ThreadPoolExecutor(len(events)) as pool:
            running = [pool.submit(self._happen, event, costs, place * BETWEEN_EVENTS) for place, event in enumerate(events)]
        for event in running:
            event.result()
        until(self._cluster.is_whole, RECOVERY_LIMIT)
        costs.end_round()
        if all(event.is_planned for event in events):
            self.record.planned_rounds.append(Span(start, self._now()))
        self._note("all instances are served")
        time.sleep(BETWEEN_ROUNDS)
        reloads = self._reloads_after_renewals()
        # Each new certificate costs one reload.
        costs.reloads(len(self.record.certificates) - certificates_before)
        for proxy, count in reloads.items():
            self.record.reloads.append(Reloads(self._now(), proxy, count - reloads_before[proxy], costs.allowed_reloads()))
        # A long run shows the most frequent violations at once.
        for violation in violations(self.record, [requests_succeed, reloads_are_bounded, keys_and_locks_go_on]):
            if violation.time >= start:
                self._show(violation)

    def _reloads_after_renewals(self) -> dict[str, int]:
        """Waits until no renewal is due or under way, records the certificates, and counts the reloads of each proxy.

        So a certificate and its reloads count for the same round, and each round begins with a third of the lifetime left.
        """
        authority = self._cluster.authority
        if not authority:
            return self._cluster.reloads()
        deadline = self._now() + RENEWAL_LIMIT
        while True:
            served = authority.served()
            issued = authority.issued()
            reloads = self._cluster.reloads()
            # A judge reports what is still wrong at the deadline.
            if authority.is_settled(served) or self._now() > deadline:
                break
            time.sleep(BETWEEN_HANDSHAKES)
        for certificate in issued[len(self.record.certificates) :]:
            self._note(f"{certificate.name} got a certificate", certificate.not_before - self.record.epoch)
        self.record.certificates = issued
        self.record.served_certificates += served
        return reloads

    def _happen(self, event: BaseEvent[ClusterT], costs: Costs, delay: float) -> None:
        time.sleep(delay)
        self._note(f"{event} begins")
        start = self._now()
        if event.is_brief:
            self.users.wake()
        try:
            event.happen(self._cluster, costs)
        except (OSError, AssertionError, subprocess.SubprocessError) as error:
            failure = Note(self._now(), f"{event}: {error}".strip())
            self.record.errors.append(failure)
            self._show(failure)
        self.record.events.append(Occurrence(event.kind, Span(start, self._now())))
        self._note(f"{event} ends")

    def _watch_problems(self, site: Site) -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.record.problem_lists.append(self._list_problems(site))

    def _list_problems(self, site: Site) -> ProblemList:
        start = self._now()
        problems = self._cluster.problems(site)
        return ProblemList(Span(start, self._now()), site, problems)

    def _note(self, text: str, at: float | None = None) -> None:
        note = Note(self._now() if at is None else at, text)
        self.record.timeline.append(note)
        self._show(note)


class Trial(BaseTrial[Company]):
    """Adds the bank, the stock ledger and the ship of a company."""

    def __init__(self, company: Company, show: Callable[[Note], None] = lambda _: None, pause: float = BETWEEN_REQUESTS) -> None:
        super().__init__(company, WORKS, show, pause)
        self.pager = Pager(company, self.record, self._now)

    def run(self, plan: list[Round], seconds: float = math.inf) -> None:
        """No round begins after `seconds`. A company with the last release upgrades first."""
        with self.users:
            self._start_works()
            if self._cluster.release:
                self._play([Upgrade(self._cluster.layout, "all", BETWEEN_UPGRADES)])
                assert not self.record.errors, f"the upgrade has failed: {self.record.errors}"
            self.play(plan, seconds)

    def close_bank(self) -> None:
        """Reads the copies of all voters. Hivemind's own comparison must agree."""
        self._cluster.bank.close()
        try:
            until(self._cluster.has_equal_copies)
        except TimeoutError as error:
            self.record.errors.append(Note(self._now(), f"hivemind does not find the copies equal: {error}"))

    def close_warehouse(self) -> None:
        """The same for the hosts of the stock ledger."""
        self._cluster.warehouse.close()
        try:
            until(lambda: self._cluster.founder.hivemind("region", "verify", "ledger", "--json"))
        except TimeoutError as error:
            self.record.errors.append(Note(self._now(), f"hivemind does not find the results of the stock ledger equal: {error}"))

    def _start_works(self) -> None:
        if ship := self._cluster.layout.ship:
            self._hire_crew(ship)
        self.start_watching_problems()
        if self._cluster.layout.has_bank:
            self._cluster.open_bank(self.record.ledger, self._now)
            self._start_bank_works()
        if self._cluster.stock_hosts:
            self._open_warehouse()

    def _start_bank_works(self) -> None:
        for office in self._cluster.offices:
            for work in self._cluster.bank.works_in(office.site):
                self.users.repeat(office, work, BETWEEN_TASKS)

    def _open_warehouse(self) -> None:
        company = self._cluster
        company.warehouse = Warehouse(company, company.stock_hosts, self.record.stock, self._now)
        self.users.repeat(company.offices[0], company.warehouse.work, BETWEEN_TASKS)
        self.users.repeat(company.offices[0], company.warehouse.deliver, BETWEEN_DELIVERIES)

    def _hire_crew(self, ship: Site) -> None:
        company = self._cluster
        hosts = [company.machines[host] for host in company.layout.hosts_for(ship)]
        company.crew = Crew(company, ship, hosts, self.record.logbook, self._now)
        self.users.repeat(company.offices[0], company.crew.work, BETWEEN_TASKS)

    def _watch_problems(self, site: Site) -> None:
        # A host aboard would ask the shore.
        if site.is_ship and self._cluster.crew.is_resting:
            return
        super()._watch_problems(site)
