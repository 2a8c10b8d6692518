"""A lock that renews itself, and decides by the own clock when it is lost.

No request both waits for the lock and takes it. So a contender that stops can abandon its wait. If it is interrupted while it takes the
lock, it sends that request again to learn the token, and releases the lock.
"""

import contextlib
import math
import time
from dataclasses import dataclass, replace

from ._connection import RETRY_DELAY, WAIT, Connection, Request, duration, random_id, segment
from ._errors import Conflict, Error, LockHeld, LockLost, NotFound, OutcomeUnknown, Unavailable, closed_error
from ._lifecycle import Purpose
from ._runtime import Flag

#: A wait looks at the clock this often, in seconds, because timers do not run while the machine sleeps.
CLOCK_INTERVAL = 0.1


def _now() -> float:
    """A clock that also runs while the machine sleeps, if the system has one."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


@dataclass(frozen=True)
class Contender:
    """The requests of a program that wants a lock, or has it."""

    region: str | None
    name: str
    holder: str
    ttl: float

    def take(self) -> Request:
        return self._post({"name": self.holder}).with_key()

    def renew(self, token: int, timeout: float) -> Request:
        return replace(self._post({"name": self.holder, "token": token}), timeout=timeout)

    def wait_for_turn(self, waiter: str, ticket: int | None, wait: float) -> Request:
        return Request("GET", f"{self._path()}/turn", {"region": self.region, "waiter": waiter, "ticket": ticket}, wait=wait)

    def wait_for_end(self, token: int, wait: float) -> Request:
        return Request("GET", self._path(), {"region": self.region, "after": token}, wait=wait)

    def release(self, token: int) -> Request:
        return Request("DELETE", self._path(), {"region": self.region}, headers={"If-Match": str(token)}, timeout=min(WAIT, self.ttl))

    def _post(self, body: dict[str, object]) -> Request:
        return Request("POST", self._path(), {"region": self.region, "ttl": duration(self.ttl)}, body)

    def _path(self) -> str:
        return f"/srv/{segment(self.name)}/leader"


class Lease:
    """A lock for one block of the program. Call `release` even if `acquire` has failed."""

    def __init__(self, connection: Connection, contender: Contender) -> None:
        self.contender = contender
        #: 0 until the lock is taken.
        self.token = 0
        self._connection = connection
        self._runtime = connection.runtime
        self._use = connection.use(Purpose.WORK)
        self._stop = connection.lifecycle.stop_flag()
        #: The id and the place in the line for the lock.
        self._waiter = random_id()
        self._ticket: int | None = None
        #: The request on its way that may take the lock.
        self._taking: Request | None = None
        #: Until then, an attempt without an answer may have the lock.
        self._doubt_ends = -math.inf
        #: When the last confirmed renewal was sent.
        self._asked_at = -math.inf
        self._refusal: Error | None = None
        self._ended = Flag()

    async def acquire(self, wait: float) -> None:
        self._use.begin()
        until = time.monotonic() + wait
        try:
            await self._connection.patiently(lambda: self._contend(until), until)
        except Error as error:
            # Each attempt is a new request, so even a lock that is held may be the work of an earlier one, until its lifetime ends.
            if not error.may_have_changed and _now() < self._doubt_ends:
                detail = f"an attempt without an answer may have taken the lock {self.contender.name}"
                raise OutcomeUnknown(detail, "outcome-unknown") from error
            raise
        if self._stop.is_set():
            raise closed_error()
        self._runtime.start(f"hivemind lock {self.contender.name}", self._keep, self._ended)

    def is_held(self) -> bool:
        """A client that is closing tells its work to stop in this way. It renews the lock until the work has done so."""
        return self._is_valid() and not self._stop.is_set()

    async def wait_until_lost(self, timeout: float) -> bool:
        await self._wait(timeout, self._stop)
        return not self.is_held()

    def raise_if_lost(self) -> None:
        if loss := self.loss():
            raise loss

    def loss(self) -> LockLost | None:
        if self._is_valid():
            return None
        return LockLost(f"lost the lock {self.contender.name}: {self._refusal or 'it could not be renewed in time'}", "changed")

    async def release(self) -> None:
        try:
            self._ended.set()
            if not self._use.lifecycle.is_inherited():
                await self._runtime.finish(self._give_back)
        finally:
            await self._use.end()

    async def _contend(self, until: float) -> None:
        while not self._stop.is_set():
            is_in_line = await self._wait_for_turn(until)
            if self._stop.is_set():
                break
            try:
                return await self._take()
            except OutcomeUnknown:
                self._doubt_ends = _now() + self.contender.ttl
                raise
            except Conflict as error:
                if error.revision is None:
                    raise
                remaining = until - time.monotonic()
                if remaining <= 0:
                    raise LockHeld(f"another program has the lock {self.contender.name}", "conflict") from error
                other_token = error.revision
            # With the token 0, the own lease has just ended, and the request would wait for the next one.
            if other_token and not is_in_line:
                with contextlib.suppress(NotFound):
                    await self._connection.send(self.contender.wait_for_end(other_token, min(WAIT, remaining)))
        raise closed_error()

    async def _wait_for_turn(self, until: float) -> bool:
        """Returns false if the time is over, or the node offers no line."""
        while (remaining := until - time.monotonic()) > 0:
            # The first request only gets a ticket, with which the place outlasts a node.
            wait = 0 if self._ticket is None else min(WAIT, remaining)
            try:
                turn = (await self._connection.send(self.contender.wait_for_turn(self._waiter, self._ticket, wait))).json()
            except Error as error:
                if error.is_temporary:
                    raise
                # If the refusal also concerns the lock, the attempt to take it reports that.
                return False
            self._ticket = turn["ticket"]
            if turn["has_come"]:
                return True
        return False

    async def _take(self) -> None:
        self._asked_at = _now()
        self._taking = self.contender.take()
        try:
            self.token = (await self._connection.change(self._taking)).json()["token"]
        except Error:
            self._taking = None
            raise
        self._taking = None

        # After a slow answer, it is unknown when the lifetime has begun.
        if _now() - self._asked_at >= self.contender.ttl / 3:
            await self._renew(self.contender.ttl / 3)
        if self.remaining() <= 0:
            raise Unavailable("the cluster answers too slowly for this lock; choose a longer ttl", "unavailable")

    async def _renew(self, timeout: float) -> None:
        asked_at = _now()
        await self._connection.send(self.contender.renew(self.token, timeout))
        self._asked_at = asked_at

    async def _give_back(self) -> None:
        # Otherwise the lock ends after its lifetime.
        with contextlib.suppress(Error):
            if self._taking is not None:
                self.token = (await self._connection.send_repeatable(replace(self._taking, timeout=WAIT))).json()["token"]
                self._taking = None
            if self.token:
                request = self.contender.release(self.token)
                # That outlasts an election, or the restart of the node.
                until = time.monotonic() + min(WAIT, self.remaining())
                await self._connection.patiently(lambda: self._connection.send_repeatable(request), until, stop=self._use.lifecycle.closed)

    def remaining(self) -> float:
        """The time until the lock is lost, unless a renewal is confirmed."""
        return self._asked_at + self.contender.ttl * 3 / 4 - _now()

    def _is_valid(self) -> bool:
        if self.remaining() <= 0:
            self._ended.set()
        return not self._ended.is_set()

    async def _wait(self, timeout: float, *flags: Flag) -> None:
        """Waits until the lock has ended, one of the flags is set, or the time is over."""
        until = _now() + timeout
        while self._is_valid() and _now() < until:
            if await self._runtime.wait(min(CLOCK_INTERVAL, until - _now()), self._ended, *flags):
                return

    async def _keep(self) -> None:
        ttl = self.contender.ttl
        # A node that is paused or cut off must not use up the time.
        share = 3 if self._connection.has_others else 1
        while True:
            await self._wait(self._asked_at + ttl / 3 - _now())
            if not self._is_valid():
                return
            try:
                await self._renew(max(self.remaining() / share, ttl / 10))
            except Error as error:
                if not error.is_temporary:
                    self._refusal = error
                    self._ended.set()
                await self._runtime.wait(min(RETRY_DELAY, ttl / 50), self._ended)


class BaseLock:
    """The part of `Lock` and `AsyncLock` that does not wait."""

    def __init__(self, lease: Lease) -> None:
        #: The fencing token. Each later holder has a higher one.
        self.token = lease.token
        self._lease = lease

    def is_held(self) -> bool:
        """Whether the work may go on: the lock is neither lost nor released, and the client is not closing. It never becomes true again."""
        return self._lease.is_held()
