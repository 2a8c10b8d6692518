"""Repeats the works in the background, and records their outcomes."""

import contextlib
import queue
import random
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import Self

from .layout import Service
from .office import Office
from .record import Note, Record, Request
from .span import Span
from .works import WORKS, Work

MAX_THREADS = 1000
#: A thread that wakes this many seconds late is in the timeline. That excuses nothing, but explains a timeout.
STALL = 2


class Users:
    """Within this context, each office does each work with each of its services, about every `pause` seconds."""

    def __init__(self, record: Record, offices: list[Office], pause: float, works: list[Work] = WORKS) -> None:
        self._works = works
        self._record = record
        self._offices = offices
        self._pause = pause
        self._start = time.monotonic()
        self._is_over = False
        #: A loop ends its pause when its queue gets an item.
        self._alarms: list[queue.SimpleQueue[None]] = []
        self._pool = ThreadPoolExecutor(MAX_THREADS)
        self._loops: list[Future[None]] = []

    def now(self) -> float:
        return time.monotonic() - self._start

    def __enter__(self) -> Self:
        for work in self._works:
            self.start(work)
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over = True
        self.wake()
        self._pool.shutdown()
        # A loop that has crashed sees no failures, so it must fail the trial.
        for loop in self._loops:
            loop.result()

    def start(self, work: Work) -> None:
        """Call it for a work that had no services when the context began."""
        for office in self._offices:
            for service in work.services(office):
                for user in range(work.users):
                    delay = work.seconds * user / work.users
                    self.repeat(office, partial(self._request, office, work, service), self._pause, delay)

    def wake(self) -> None:
        """Each user ends its pause now, or skips the next one."""
        for alarm in self._alarms:
            alarm.put(None)

    def repeat(self, office: Office, action: Callable[[], None], pause: float, delay: float = 0) -> None:
        alarm: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._alarms.append(alarm)

        def loop() -> None:
            if delay and self._ends_within(delay, alarm):
                return
            with office.network.entered():
                # With equal pauses, all loops would miss the same moments.
                while not self._ends_within(pause * random.uniform(0.5, 1.5), alarm):
                    action()

        assert len(self._loops) < MAX_THREADS
        self._loops.append(self._pool.submit(loop))

    def _ends_within(self, seconds: float, alarm: queue.SimpleQueue[None]) -> bool:
        due = self.now() + seconds
        with contextlib.suppress(queue.Empty):
            alarm.get(timeout=seconds)
        if (delay := self.now() - due) > STALL:
            self._record.timeline.append(Note(due, f"the drill itself stalls for {delay:.1f} s; this machine is too busy"))
        return self._is_over

    def _request(self, office: Office, work: Work, service: Service) -> None:
        start = self.now()
        outcome = work.do(office, service)
        self._record.requests.append(Request(Span(start, self.now()), work.name, office.site, service, outcome))
        if (rest := start + work.seconds - self.now()) > 0:
            time.sleep(rest)


def summary(requests: list[Request], works: list[Work] = WORKS) -> str:
    """Counts the failures of each work, also those that an event may cost."""
    parts = []
    for work in works:
        if errors := [request.outcome.error for request in requests if request.work == work.name]:
            parts.append(f"{sum(map(bool, errors))} of {len(errors)} {work.name}")
    return ", ".join(parts) + " have failed"
