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

from harness import until

from .bank.judges import keys_and_locks_go_on
from .company import Company
from .costs import Costs
from .events.event import Event
from .events.upgrade import Upgrade
from .judges import REPORTED_WITHIN, long_outages_are_reported, reloads_are_bounded, requests_succeed, violations
from .layout import Site
from .pager import Pager
from .plan import Round
from .record import Note, Occurrence, ProblemList, Record, Reloads
from .ship.crew import Crew
from .span import Span
from .stock.warehouse import Warehouse
from .users import Users

# All in seconds.
BETWEEN_REQUESTS = 0.7
BETWEEN_TASKS = 2
BETWEEN_DELIVERIES = 5
#: A host shows a lost quorum after 15 s, and one list must follow before an outage has lasted for 20 s.
BETWEEN_PROBLEM_LISTS = 2
#: The next event of a round meets a cluster that is still reacting to the previous one.
BETWEEN_EVENTS = 2
#: Longer than `longest_delay` of nginx, so that each reload counts for the round that has caused it.
BETWEEN_ROUNDS = 2
BETWEEN_UPGRADES = 4
RECOVERY_LIMIT = 120


class Trial:
    def __init__(self, company: Company, show: Callable[[Note], None] = lambda _: None, pause: float = BETWEEN_REQUESTS) -> None:
        self.record = Record(company.layout)
        self._company = company
        self._show = show
        self._users = Users(self.record, company.offices, pause)
        self._now = self._users.now
        self.pager = Pager(company, self.record, self._now)

    def run(self, plan: list[Round], seconds: float = math.inf) -> None:
        """No round begins after `seconds`. A company with the last release upgrades first."""
        with self._users:
            self._start_works()
            if self._company.release:
                self._play([Upgrade(self._company.layout, "all", BETWEEN_UPGRADES)])
                assert not self.record.errors, f"the upgrade has failed: {self.record.errors}"
            try:
                for events in plan:
                    if self._now() > seconds:
                        break
                    self._play(events)
            except TimeoutError as error:
                # The costs of further events would assume a whole company.
                self.record.errors.append(Note(self._now(), f"the company is not whole again: {error}"))

    def close_bank(self) -> None:
        """Reads the copies of all voters. Hivemind's own comparison must agree."""
        self._company.bank.close()
        try:
            until(self._company.has_equal_copies)
        except TimeoutError as error:
            self.record.errors.append(Note(self._now(), f"hivemind does not find the copies equal: {error}"))

    def close_warehouse(self) -> None:
        """The same for the hosts of the stock ledger."""
        self._company.warehouse.close()
        try:
            until(lambda: self._company.founder.hivemind("region", "verify", "ledger", "--json"))
        except TimeoutError as error:
            self.record.errors.append(Note(self._now(), f"hivemind does not find the results of the stock ledger equal: {error}"))

    def wait_for_problems_to_end(self) -> None:
        def have_ended() -> bool:
            self.record.final_problem_lists = [self._list_problems(office.site) for office in self._company.offices]
            return not any(found.problems for found in self.record.final_problem_lists)

        # A judge reports those that are left.
        with contextlib.suppress(TimeoutError):
            until(have_ended, RECOVERY_LIMIT)

    def wait_for_reports(self) -> None:
        """The end of the last outage may still be on its way."""
        with contextlib.suppress(TimeoutError):
            until(lambda: not any(long_outages_are_reported(self.record)), REPORTED_WITHIN)

    def _start_works(self) -> None:
        if ship := self._company.layout.ship:
            self._hire_crew(ship)
        for office in self._company.offices:
            self._users.repeat(office, partial(self._watch_problems, office.site), BETWEEN_PROBLEM_LISTS)
        if self._company.layout.has_bank:
            self._company.open_bank(self.record.ledger, self._now)
            self._start_bank_works()
        if self._company.stock_hosts:
            self._open_warehouse()

    def _start_bank_works(self) -> None:
        for office in self._company.offices:
            for work in self._company.bank.works_in(office.site):
                self._users.repeat(office, work, BETWEEN_TASKS)

    def _open_warehouse(self) -> None:
        company = self._company
        company.warehouse = Warehouse(company, company.stock_hosts, self.record.stock, self._now)
        self._users.repeat(company.offices[0], company.warehouse.work, BETWEEN_TASKS)
        self._users.repeat(company.offices[0], company.warehouse.deliver, BETWEEN_DELIVERIES)

    def _hire_crew(self, ship: Site) -> None:
        company = self._company
        hosts = [company.machines[host] for host in company.layout.hosts_for(ship)]
        company.crew = Crew(company, ship, hosts, self.record.logbook, self._now)
        self._users.repeat(company.offices[0], company.crew.work, BETWEEN_TASKS)

    def _play(self, events: Round) -> None:
        # The record only grows. A collection that visits all of it would stall the applications, which are threads of this process.
        gc.freeze()
        costs = Costs(self.record, self._now)
        start = self._now()
        reloads_before = self._company.reloads()
        with ThreadPoolExecutor(len(events)) as pool:
            running = [pool.submit(self._happen, event, costs, place * BETWEEN_EVENTS) for place, event in enumerate(events)]
        for event in running:
            event.result()
        until(self._company.is_whole, RECOVERY_LIMIT)
        costs.end_round()
        if all(event.is_planned for event in events):
            self.record.planned_rounds.append(Span(start, self._now()))
        self._note("all instances are served")
        time.sleep(BETWEEN_ROUNDS)
        for proxy, count in self._company.reloads().items():
            self.record.reloads.append(Reloads(self._now(), proxy, count - reloads_before[proxy], costs.allowed_reloads()))
        # A long run shows the most frequent violations at once.
        for violation in violations(self.record, [requests_succeed, reloads_are_bounded, keys_and_locks_go_on]):
            if violation.time >= start:
                self._show(violation)

    def _happen(self, event: Event, costs: Costs, delay: float) -> None:
        time.sleep(delay)
        self._note(f"{event} begins")
        start = self._now()
        if event.is_brief:
            self._users.wake()
        try:
            event.happen(self._company, costs)
        except (OSError, AssertionError, subprocess.SubprocessError) as error:
            failure = Note(self._now(), f"{event}: {error}".strip())
            self.record.errors.append(failure)
            self._show(failure)
        self.record.events.append(Occurrence(event.kind, Span(start, self._now())))
        self._note(f"{event} ends")

    def _watch_problems(self, site: Site) -> None:
        # A host aboard would ask the shore.
        if site.is_ship and self._company.crew.is_resting:
            return
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.record.problem_lists.append(self._list_problems(site))

    def _list_problems(self, site: Site) -> ProblemList:
        start = self._now()
        problems = self._company.problems(site)
        return ProblemList(Span(start, self._now()), site, problems)

    def _note(self, text: str) -> None:
        note = Note(self._now(), text)
        self.record.timeline.append(note)
        self._show(note)
