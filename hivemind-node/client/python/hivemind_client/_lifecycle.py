"""Closes a client in order.

    open --close()--> closing --the last use ends--> registrations are removed --> closed

While the client is closing, each wait ends with `Closed`. Work that has begun continues, and can still send requests.

`close` can run in a signal handler, between any two steps of its own thread. So this module waits for no lock, and `close` does nothing but
set a flag if its thread is in the middle of a use. The end of the last use does the rest.
"""

import enum
import os
import threading
from contextvars import ContextVar

from ._errors import closed_error
from ._http import Pool
from ._runtime import Action, Address, Flag, Runtime


class Purpose(enum.Enum):
    #: A single call, such as `put`.
    CALL = enum.auto()
    #: A worker, or a lock from the wait to the end of its block.
    WORK = enum.auto()
    #: The function of a worker, for one record. It does not notice that the client is closing.
    JOB = enum.auto()


#: The uses that surround the present thread or task. Some may have ended.
_SURROUNDING: ContextVar[frozenset["Use"]] = ContextVar("hivemind uses", default=frozenset())


class Use:
    """The client stays usable for the time of an `async with` block."""

    def __init__(self, lifecycle: "Lifecycle", purpose: Purpose) -> None:
        self.lifecycle = lifecycle
        self.purpose = purpose

    def begin(self) -> None:
        ongoing = {use for use in _SURROUNDING.get() if use in use.lifecycle.uses}
        _SURROUNDING.set(frozenset({self, *ongoing}))
        self.lifecycle.uses.add(self)

    async def end(self) -> None:
        self.lifecycle.uses.discard(self)
        await self.lifecycle.close_if_unused()

    async def __aenter__(self) -> None:
        # In this order, either `close` sees this use, or this use sees the flag.
        self.begin()
        if not self.lifecycle.admits(self.purpose):
            await self.end()
            raise closed_error()

    async def __aexit__(self, *_: object) -> None:
        await self.end()


class Lifecycle:
    """What a client has in one process. A forked child gets a new one, and leaves that of its parent alone."""

    def __init__(self, runtime: Runtime) -> None:
        self.closing = Flag()
        self.closed = Flag()
        self.uses: set[Use] = set()
        #: These run after the last use.
        self.clean_ups: set[Action] = set()
        self._runtime = runtime
        self._process = os.getpid()
        self._pools: dict[Address, Pool] = {}
        self._only_once = threading.Lock()

    def is_inherited(self) -> bool:
        return self._process != os.getpid()

    def stop_flag(self) -> Flag:
        """The flag that ends the waits of the caller."""
        is_in_job = any(use.purpose is Purpose.JOB for use in self._own_uses())
        return self.closed if is_in_job else self.closing

    def admits(self, purpose: Purpose) -> bool:
        if not self.stop_flag().is_set():
            return True
        # Work may leave its requests to other threads.
        return purpose is Purpose.CALL and any(use.purpose is Purpose.WORK for use in self.uses.copy())

    def pool(self, address: Address) -> Pool:
        return self._pools.get(address) or self._pools.setdefault(address, Pool(self._runtime, address))

    async def close(self, wait: float) -> None:
        self.closing.set()
        await self.close_if_unused()
        # The caller's own use continues only after this call.
        if not self.closed.is_set() and not self._own_uses():
            await self._runtime.wait(wait, self.closed)

    async def close_if_unused(self) -> None:
        if not self.closing.is_set() or self.uses or self.is_inherited() or not self._only_once.acquire(blocking=False):
            return
        # A second signal must not wait for its own thread either.
        last = Use(self, Purpose.CALL)
        last.begin()
        try:
            # A forked child that has sent nothing may not even have an event loop.
            if self._pools:
                await self._runtime.finish(self._clean_up)
        finally:
            self.closed.set()
            self.uses.discard(last)

    async def _clean_up(self) -> None:
        for clean_up in self.clean_ups.copy():
            await clean_up()
        for pool in self._pools.copy().values():
            pool.close()

    def _own_uses(self) -> frozenset[Use]:
        return _SURROUNDING.get() & self.uses
