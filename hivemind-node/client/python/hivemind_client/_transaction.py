"""Reads, checks and writes several keys at once."""

import base64
import builtins
from typing import Self

from ._calls import Calls
from ._connection import RESTART_WAIT, RETRY_DELAY, Request
from ._errors import Conflict, Error, LockLost
from ._http import Response
from ._lock import BaseLock, Lease
from ._records import Record, bytes_of, record_of


class BaseTransaction:
    """The steps of `Transaction` and `AsyncTransaction`."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._steps: builtins.list[dict[str, object]] = []
        self._leases: builtins.list[Lease] = []

    async def _commit(self) -> builtins.list[Record]:
        calls = self._calls
        request = Request("POST", "/api/v1/transactions", {"region": calls.region, "table": calls.table}, {"steps": self._steps.copy()})
        try:
            response = await self._send(request)
        except Conflict as error:
            locks = [step["key"] for step in self._steps if step["action"] == "check_lock"]
            if error.kind == "changed" or not locks:
                raise
            # Programs try again after a `Conflict`. That helps neither with a lost lock, nor with a cluster that cannot check one.
            kind = LockLost if error.key in locks else Error
            refusal = kind(str(error), error.kind, key=error.key, revision=error.revision)
            refusal.may_have_changed = False
            raise refusal from None
        return [record_of(fields) for fields in response.json()["records"]]

    async def _send(self, request: Request) -> Response:
        connection = self._calls.connection
        # A leader's loop expects only `LockLost`. So after an outage, the transaction either succeeds or finds its lock lost.
        wait = max([RESTART_WAIT, *(lease.remaining() + 2 * RETRY_DELAY for lease in self._leases)])
        try:
            async with connection.use():
                return await connection.outlast_restart(lambda: connection.change(request), wait, bool(self._leases))
        except Error as error:
            for lease in self._leases:
                if error.is_temporary and (loss := lease.loss()):
                    loss.may_have_changed = error.may_have_changed
                    raise loss from error
            raise

    def get(self, key: str) -> Self:
        """Reads a key. Fails if it does not exist."""
        return self._add("get", key)

    def list(self, prefix: str) -> Self:
        """Reads the keys with a prefix."""
        return self._add("list", prefix)

    def check(self, key: str, revision: int) -> Self:
        """Fails unless a key has this revision. 0: it must not exist."""
        return self._add("check", key, revision=revision)

    def check_lock(self, lock: BaseLock) -> Self:
        """Fails with `LockLost` unless this program still has the lock when the region applies the transaction.

        The same error replaces that of an outage during which the lock is lost.
        """
        contender = lock._lease.contender
        if contender.region != self._calls.region:
            raise Error(f"the lock {contender.name} is in another region; take it in the region of the transaction", "bad-request")
        self._leases.append(lock._lease)
        return self._add("check_lock", contender.name, revision=lock.token)

    def put(self, key: str, value: str | bytes) -> Self:
        """Sets a key."""
        return self._add("set", key, value={"base64": base64.b64encode(bytes_of(value)).decode()})

    def delete(self, key: str) -> Self:
        """Deletes a key, if it exists."""
        return self._add("delete", key)

    def delete_all(self, prefix: str) -> Self:
        """Deletes the keys with a prefix."""
        return self._add("delete_all", prefix)

    def _add(self, action: str, key: str, **fields: object) -> Self:
        self._steps.append({"action": action, "key": key, **fields})
        return self
