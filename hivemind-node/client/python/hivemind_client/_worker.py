"""A worker: it calls a function for each record of a consumer, and settles the record by the result."""

import contextlib
import functools
import inspect
import logging
import threading
import uuid
from collections.abc import Callable
from dataclasses import replace
from typing import NoReturn

from ._connection import RETRY_DELAY, WAIT, Connection, Request, segment
from ._errors import Error, NotFound
from ._records import Record, record_of

MAX_RETRY_SECONDS = 60
NOT_PLAIN = "work must be a plain function that has done its work when it returns; async functions and generators have not"


class Worker:
    def __init__(self, connection: Connection, region: str | None, stream: str, consumer: str) -> None:
        self._connection = connection
        self._region = region
        self._path = f"/api/v1/streams/{segment(stream)}/consumers/{segment(consumer)}"
        self._reader = uuid.uuid4().hex
        #: The revision of the record in work.
        self._current: int | None = None
        #: The result that the region does not know yet.
        self._settled: dict[str, object] = {}
        self._stopped = threading.Event()

    def run(self, work: Callable[[Record], object]) -> NoReturn:
        ack_timeout = self._connection.patiently(self._find_or_create)
        threading.Thread(target=self._keep, args=[ack_timeout], name="hivemind worker", daemon=True).start()
        try:
            while True:
                self._process(self._next(), work)
        finally:
            self._stopped.set()
            if self._settled:
                # Otherwise the record comes again after the timeout.
                with contextlib.suppress(Error):
                    self._connection.send(self._post("fetch", self._settled | {"max": 0}))

    def _post(self, action: str, body: dict[str, object], wait: float = 0) -> Request:
        return Request("POST", f"{self._path}/{action}", {"region": self._region}, body | {"reader": self._reader}, wait=wait)

    def _find_or_create(self) -> float:
        try:
            response = self._connection.send(Request("GET", self._path, {"region": self._region}))
        except NotFound:
            response = self._connection.send(Request("PUT", self._path, {"region": self._region}))
        return max(1.0, float(response.json()["ack_timeout_s"]))

    def _next(self) -> Record:
        has_gap = False
        while True:
            # A record in a lost answer would use up an attempt, and delay its subject until the timeout.
            fetch = functools.partial(self._connection.change, self._post("fetch", self._settled, WAIT))
            fetched = self._connection.patiently(fetch).json()
            self._settled = {}
            has_gap |= fetched["gap"]
            if fetched["records"]:
                return record_of(fetched["records"][0], follows_gap=has_gap)

    def _process(self, record: Record, work: Callable[[Record], object]) -> None:
        self._current = record.revision
        # That stays if the program ends, for example with Ctrl-C.
        self._settled = {"returned": [record.revision]}
        try:
            result = work(record)
        except Exception:
            logging.getLogger("hivemind").exception("record %d (%s) failed in attempt %d", record.revision, record.subject, record.attempt)
            self._settled = {"failed": [record.revision], "retry_after_s": min(MAX_RETRY_SECONDS, 2 ** (record.attempt - 1))}
        else:
            if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
                raise TypeError(NOT_PLAIN)
            self._settled = {"done": [record.revision]}
        self._current = None

    def _keep(self, ack_timeout: float) -> None:
        # A node that is paused or cut off must not use up the time.
        timeout = ack_timeout / 5 if self._connection.has_others else None
        pause = ack_timeout / 4
        while not self._stopped.wait(pause):
            pause = ack_timeout / 4
            if revision := self._current:
                try:
                    self._connection.send(replace(self._post("extend", {"revisions": [revision]}), timeout=timeout))
                except Error as error:
                    # At worst, the record is delivered again. The next fetch reports an error that lasts.
                    if error.is_temporary:
                        pause = min(pause, RETRY_DELAY)
