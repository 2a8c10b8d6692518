"""A worker: it calls a function for each record of a consumer, and settles the record by the result.

No request both waits for a record and takes it. So a worker that stops can abandon its wait. If it is interrupted while it takes a record,
it sends that request again to learn which one it has got, and returns the record. That uses up no attempt.
"""

import contextlib
import inspect
import logging
import time
from collections.abc import Callable
from dataclasses import replace
from typing import NoReturn

from ._connection import REPETITION, RETRY_DELAY, WAIT, Connection, Request, random_id, segment
from ._errors import Closed, Error, NotFound, closed_error
from ._http import Response
from ._lifecycle import Purpose
from ._records import Record, record_of
from ._runtime import Flag

MAX_RETRY_SECONDS = 60
NOT_PLAIN = "work must have done its work when it returns, which a generator has not; for an async function, use AsyncClient"


class Worker:
    def __init__(self, connection: Connection, region: str | None, stream: str, consumer: str) -> None:
        self._connection = connection
        self._runtime = connection.runtime
        self._lifecycle = connection.lifecycle
        self._region = region
        self._stream = f"/api/v1/streams/{segment(stream)}"
        self._path = f"{self._stream}/consumers/{segment(consumer)}"
        self._reader = random_id()
        #: The request on its way that may take a record.
        self._taking: Request | None = None
        #: The revision of the record in work.
        self._current: int | None = None
        #: The result that the region does not know yet.
        self._settled: dict[str, object] = {}
        self._has_gap = False
        self._stopped = Flag()

    async def run(self, work: Callable[[Record], object]) -> NoReturn:
        async with self._connection.use(Purpose.WORK):
            ack_timeout = await self._connection.patiently(self._find_or_create)
            try:
                self._runtime.start("hivemind worker", lambda: self._keep(ack_timeout), self._stopped)
                await self._work_until_closing(work)
            except BaseException:
                # The cause of the end matters more to the caller.
                with contextlib.suppress(Error):
                    await self._stop()
                raise
            await self._stop()
        raise closed_error()

    async def _work_until_closing(self, work: Callable[[Record], object]) -> None:
        with contextlib.suppress(Closed):
            # A child that `work` has forked can get here too.
            while not self._lifecycle.closing.is_set() and not self._lifecycle.is_inherited():
                record = await self._connection.patiently(self._take_or_wait)
                # The region reports a gap only once, so the next worker would not learn of it.
                if record is not None and (record.follows_gap or not self._lifecycle.closing.is_set()):
                    await self._process(record, work)

    def _post(self, action: str, body: dict[str, object], wait: float = 0) -> Request:
        return Request("POST", f"{self._path}/{action}", {"region": self._region}, body | {"reader": self._reader}, wait=wait)

    async def _find_or_create(self) -> float:
        try:
            response = await self._connection.send(Request("GET", self._path, {"region": self._region}))
        except NotFound:
            response = await self._connection.send(Request("PUT", self._path, {"region": self._region}))
        return max(1.0, float(response.json()["ack_timeout_s"]))

    async def _take_or_wait(self) -> Record | None:
        # A record in a lost answer would use up an attempt, and delay its subject until the timeout.
        self._taking = self._post("fetch", self._settled).with_key()
        try:
            record = self._accept(await self._connection.change(self._taking))
        except Error:
            self._taking = None
            raise
        if record is None:
            await self._wait()
        return record

    async def _wait(self) -> None:
        """Waits until there may be a record. Taking is a write of the region, so an idle worker does not try it after each request."""
        while not self._lifecycle.closing.is_set():
            start = time.monotonic()
            self._accept(await self._connection.send(self._post("fetch", {"max": 0}, WAIT)))
            if time.monotonic() - start < WAIT:
                return
            # A node that is cut off has no news either. There, this empty read fails, and the client goes to the next node.
            await self._connection.send(Request("GET", f"{self._stream}/records", {"region": self._region, "from": "new"}))

    def _accept(self, response: Response) -> Record | None:
        """Notes the answer to a fetch."""
        fetched = response.json()
        self._has_gap |= fetched["gap"]
        record = record_of(fetched["records"][0], follows_gap=self._has_gap) if fetched["records"] else None
        # That stays unless the work runs to its end.
        self._settled = {"returned": [record.revision]} if record else {}
        self._taking = None
        return record

    async def _process(self, record: Record, work: Callable[[Record], object]) -> None:
        self._current = record.revision
        self._has_gap = False
        unfinished = self._settled
        async with self._connection.use(Purpose.JOB):
            try:
                result = work(record)
                if self._runtime.is_async and inspect.isawaitable(result):
                    result = await result
                # No call comes before this, because each is a chance for a KeyboardInterrupt.
                self._settled = {"done": [record.revision]}
            except Exception:
                if self._lifecycle.is_inherited():
                    raise
                self._settled = {"failed": [record.revision], "retry_after_s": min(MAX_RETRY_SECONDS, 2 ** (record.attempt - 1))}
                logger = logging.getLogger("hivemind")
                logger.exception("record %d (%s) failed in attempt %d", record.revision, record.subject, record.attempt)
            else:
                if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
                    self._settled = unfinished
                    raise TypeError(NOT_PLAIN)
        self._current = None

    async def _stop(self) -> None:
        self._stopped.set()
        if not self._lifecycle.is_inherited():
            await self._runtime.finish(self._settle_last)

    async def _settle_last(self) -> None:
        async def attempt() -> None:
            if self._taking is not None:
                self._accept(await self._connection.send(replace(self._taking, timeout=WAIT)))
            if self._settled:
                self._accept(await self._connection.send(replace(self._post("fetch", self._settled | {"max": 0}), timeout=WAIT)))

        try:
            await self._connection.patiently(attempt, time.monotonic() + REPETITION, stop=self._lifecycle.closed)
        except Error as error:
            logging.getLogger("hivemind").warning("cannot settle the last record of %s, so it may come again: %s", self._path, error)
            raise

    async def _keep(self, ack_timeout: float) -> None:
        # A node that is paused or cut off must not use up the time.
        timeout = ack_timeout / 5 if self._connection.has_others else None
        pause = ack_timeout / 4
        while not await self._runtime.wait(pause, self._stopped):
            pause = ack_timeout / 4
            if revision := self._current:
                try:
                    await self._connection.send(replace(self._post("extend", {"revisions": [revision]}), timeout=timeout))
                except Error as error:
                    # At worst, the record is delivered again. The next fetch reports an error that lasts.
                    if error.is_temporary:
                        pause = min(pause, RETRY_DELAY)
