"""A lock that renews itself, and decides by the own clock when it is lost."""

import contextlib
import math
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass

from ._connection import RETRY_DELAY, WAIT, Connection, Request, duration, segment
from ._errors import Conflict, Error, LockHeld, LockLost, OutcomeUnknown, Unavailable

#: A wait looks at the clock this often, in seconds, because timers do not run while the machine sleeps.
CLOCK_INTERVAL = 0.1


def _now() -> float:
    """A clock that also runs while the machine sleeps, if the system has one."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


@dataclass(frozen=True)
class Contender:
    """The requests of a program that wants a lock, or has it."""

    connection: Connection
    region: str | None
    name: str
    holder: str
    ttl: float

    def _request(self, token: int | None, *, wait: float = 0, timeout: float | None = None) -> Request:
        body = {"name": self.holder} | ({"token": token} if token else {})
        return Request("POST", self._path(), {"region": self.region, "ttl": duration(self.ttl)}, body, wait=wait, timeout=timeout)

    def _path(self) -> str:
        return f"/srv/{segment(self.name)}/leader"

    def acquire(self, until: float) -> "Lock":
        while True:
            asked_at = _now()
            try:
                token = self.connection.change(self._request(None, wait=max(0, min(WAIT, until - time.monotonic())))).json()["token"]
                # After a wait, it is unknown when the lifetime has begun.
                if _now() - asked_at >= self.ttl / 3:
                    asked_at = _now()
                    self.renew(token, self.ttl / 3)
            except Conflict as error:
                if error.revision is None:
                    raise
                if time.monotonic() >= until:
                    raise LockHeld(f"another program has the lock {self.name}", "conflict") from error
                continue
            lock = Lock(self, token, asked_at)
            if not lock.is_held():
                raise Unavailable("the cluster answers too slowly for this lock; choose a longer ttl", "unavailable")
            return lock

    def renew(self, token: int, timeout: float) -> None:
        self.connection.send(self._request(token, timeout=timeout))

    def release(self, token: int) -> None:
        request = Request("DELETE", self._path(), {"region": self.region}, headers={"If-Match": str(token)}, timeout=min(WAIT, self.ttl))
        # Otherwise it ends after its lifetime.
        with contextlib.suppress(Error):
            self.connection.send_repeatable(request)


class Lock:
    """A lock that this program has.

    It counts as lost when three quarters of its lifetime have passed since the last confirmed renewal was sent. A program can be paused
    right after it has checked that. Only fencing protects then: the storage must refuse all tokens below the highest one that it has seen.
    """

    def __init__(self, contender: Contender, token: int, asked_at: float) -> None:
        #: The fencing token. Each later holder has a higher one.
        self.token = token
        self._contender = contender
        self._asked_at = asked_at
        self._refusal: Error | None = None
        self._ended = threading.Event()

    def is_held(self) -> bool:
        """Whether it is neither lost nor released. A lost lock never returns."""
        if self._remaining() <= 0:
            self._ended.set()
        return not self._ended.is_set()

    def wait_until_lost(self, timeout: float = float("inf")) -> bool:
        """Waits for at most `timeout` seconds. Returns whether the lock is lost."""
        until = _now() + timeout
        while self.is_held() and _now() < until:
            self._ended.wait(min(CLOCK_INTERVAL, until - _now()))
        return not self.is_held()

    def _remaining(self) -> float:
        return self._asked_at + self._contender.ttl * 3 / 4 - _now()

    def _keep(self) -> None:
        ttl = self._contender.ttl
        while not self.wait_until_lost(self._asked_at + ttl / 3 - _now()):
            asked_at = _now()
            # A node that is paused or cut off must not use up the time.
            share = 3 if self._contender.connection.has_others else 1
            try:
                self._contender.renew(self.token, max(self._remaining() / share, ttl / 10))
                self._asked_at = asked_at
            except Error as error:
                if not error.is_temporary:
                    self._refusal = error
                    self._ended.set()
                self._ended.wait(min(RETRY_DELAY, ttl / 50))


def _wait_for(contender: Contender, until: float) -> Lock:
    doubt_ends = -math.inf

    def attempt() -> Lock:
        nonlocal doubt_ends
        try:
            return contender.acquire(until)
        except OutcomeUnknown:
            doubt_ends = _now() + contender.ttl
            raise

    try:
        return contender.connection.patiently(attempt, until)
    except Error as error:
        # Each attempt is a new request, so even a lock that is held may be the work of an earlier one, until its lifetime ends.
        if not error.may_have_changed and _now() < doubt_ends:
            raise OutcomeUnknown(f"an attempt without an answer may have taken the lock {contender.name}", "outcome-unknown") from error
        raise


@contextlib.contextmanager
def hold(contender: Contender, wait: float) -> Iterator[Lock]:
    lock = _wait_for(contender, time.monotonic() + wait)
    try:
        threading.Thread(target=lock._keep, name=f"hivemind lock {contender.name}", daemon=True).start()
        yield lock
        if not lock.is_held():
            raise LockLost(f"lost the lock {contender.name}: {lock._refusal or 'it could not be renewed in time'}", "changed")
    finally:
        lock._ended.set()
        contender.release(lock.token)
