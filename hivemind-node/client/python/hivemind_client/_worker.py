"""A worker: it calls a function for each record of a consumer, and settles the record by the result."""

import contextlib
import functools
import logging
import threading
import uuid
from collections.abc import Callable
from typing import NoReturn

from ._connection import WAIT, Connection, Request, segment
from ._errors import Error, NotFound
from ._records import Record, record_of

MAX_RETRY_SECONDS = 60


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
            fetched = self._connection.patiently(functools.partial(self._connection.send, self._post("fetch", self._settled, WAIT))).json()
            self._settled = {}
            has_gap |= fetched["gap"]
            if fetched["records"]:
                return record_of(fetched["records"][0], follows_gap=has_gap)

    def _process(self, record: Record, work: Callable[[Record], object]) -> None:
        self._current = record.revision
        # That stays if the program ends, for example with Ctrl-C.
        self._settled = {"returned": [record.revision]}
        try:
            work(record)
            self._settled = {"done": [record.revision]}
        except Exception:
            logging.getLogger("hivemind").exception("record %d (%s) failed in attempt %d", record.revision, record.subject, record.attempt)
            self._settled = {"failed": [record.revision], "retry_after_s": min(MAX_RETRY_SECONDS, 2 ** (record.attempt - 1))}
        self._current = None

    def _keep(self, ack_timeout: float) -> None:
        while not self._stopped.wait(ack_timeout / 4):
            if revision := self._current:
                # At worst, the record is delivered again. The next fetch reports an error that lasts.
                with contextlib.suppress(Error):
                    self._connection.send(self._post("extend", {"revisions": [revision]}))
