"""The client of one region."""

import codecs
import inspect
import math
import os
import re
import socket
import ssl
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import NoReturn, Self

from ._connection import Connection, Request, duration, segment
from ._errors import NotFound
from ._lock import Contender, Lock, hold
from ._records import Record, bytes_of, record_of
from ._registration import Registration
from ._transaction import Transaction
from ._watch import Keys
from ._worker import NOT_PLAIN, Worker


class Client:
    """A client of one region. Threads and forked processes can share it. All times are in seconds.

    `endpoints` are URLs of nodes, or the path of the daemon's socket. If one does not answer within `timeout`, the client uses the next.
    It repeats a change whose answer is lost, and that has its effect at most once. `ca_file` has what `hivemind ca` prints.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] = "http://127.0.0.1:6553",
        *,
        credential: str | None = None,
        credential_file: str | os.PathLike[str] | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        region: str = "global",
        table: str = "kv",
        timeout: float = 15,
    ) -> None:
        if credential is None and credential_file is not None:
            credential = _read_text(credential_file)
        secret = None if credential is None else _secret_in(credential)
        tls = ssl.create_default_context(cadata=None if ca_file is None else _read_text(ca_file))
        self._connection = Connection([endpoints] if isinstance(endpoints, str) else endpoints, secret, tls, timeout)
        self._region = None if region == "global" else region
        self._table = table

    def close(self) -> None:
        """Closes the connections. Locks and registrations are not renewed any more."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def get(self, key: str) -> Record | None:
        """The newest record of a key, or `None` if it does not exist."""
        # Unlike the route of one key, this tells a missing key from a missing table.
        request = Request("GET", "/api/v1/kv", {"region": self._region, "table": self._table, "filter": key, "limit": 1})
        found = self._connection.send(request).json()["records"]
        return record_of(found[0]) if found and found[0]["subject"] == key else None

    def put(self, key: str, value: str | bytes, *, ttl: float | None = None) -> int:
        """Sets a key, and returns its revision. After `ttl`, the key is deleted."""
        lifetime = None if ttl is None else duration(ttl)
        request = Request(
            "PUT", f"/api/v1/kv/{segment(key)}", {"region": self._region, "table": self._table, "ttl": lifetime}, bytes_of(value)
        )
        return int(self._connection.change(request).json()["revision"])

    def delete(self, key: str) -> bool:
        """Deletes a key. Returns whether it existed."""
        body = {"records": [{"subject": key, "deleted": True}]}
        try:
            self._connection.change(Request("POST", f"/api/v1/streams/{segment(self._table)}/records", {"region": self._region}, body))
        except NotFound as error:
            if error.revision is None:
                raise
            return False
        return True

    def list(self, prefix: str = "") -> Sequence[Record]:
        """The keys with a prefix that this client may read, sorted."""
        return Keys(self._connection, self._region, self._table, prefix).read()[0]

    def watch(self, prefix: str = "") -> Iterator[Record]:
        """The keys with a prefix, and then each change. It continues after a failure, and misses no change.

        If the table has dropped changes meanwhile, the differences follow instead, and the first has `follows_gap`.
        """
        return Keys(self._connection, self._region, self._table, prefix).watch()

    def transaction(self) -> Transaction:
        """Begins a transaction: `client.transaction().check("a", 17).put("a", "2").commit()`."""
        return Transaction(self._connection, Request("POST", "/api/v1/transactions", {"region": self._region, "table": self._table}))

    def lock(self, name: str, *, ttl: float = 15, wait: float = math.inf, holder: str | None = None) -> AbstractContextManager[Lock]:
        """For a `with` block: waits until this program has the lock, renews it, and releases it at the end.

        It raises `LockHeld` after `wait`, and `LockLost` at the end of a block that has lost the lock. If this program fails, another
        one gets the lock after `ttl`. `holder` is the name under which others see it; the default is that of the machine.
        """
        return hold(Contender(self._connection, self._region, name, holder or socket.gethostname(), ttl), wait)

    def register(self, service: str, instance: str, endpoint: str) -> Registration:
        """Registers an instance of a service, with a URL or an address with a port. It disappears 15 s after this program has failed.

        An endpoint on `localhost` is registered only at the client's first node, which must run on this machine.
        """
        return Registration(self._connection, service, instance, endpoint)

    def append(self, stream: str, subject: str, value: str | bytes) -> int:
        """Adds a record to a stream, and returns its revision."""
        request = Request(
            "POST", f"/api/v1/streams/{segment(stream)}/records/{segment(subject)}", {"region": self._region}, bytes_of(value)
        )
        return int(self._connection.change(request).json()["revision"])

    def consume(self, stream: str, consumer: str, work: Callable[[Record], object]) -> NoReturn:
        """Calls `work` for each record of a consumer, which is created if it is missing. It outlasts failures of the cluster.

        Each record reaches one of the consumer's workers at least once. If `work` raises an exception, the record comes again after
        1 s, then after twice as long, and so on up to a minute, until the consumer lists it as failed.
        """
        if inspect.iscoroutinefunction(work):
            raise TypeError(NOT_PLAIN)
        Worker(self._connection, self._region, stream, consumer).run(work)


def _read_text(path: str | os.PathLike[str]) -> str:
    content = Path(path).read_bytes()
    # PowerShell saves the output of a command as UTF-16.
    return content.decode("utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig")


def _secret_in(text: str) -> str:
    # `hivemind init` prints the recovery key on a second line.
    lines = text.removeprefix("\ufeff").strip().splitlines()
    if not lines or not re.fullmatch(r"[!-~]+", lines[0].strip()):
        raise ValueError("the credential is not valid; use the line that `hivemind credential create` prints")
    return lines[0].strip()
