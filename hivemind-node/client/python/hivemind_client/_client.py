"""The blocking client. It only forwards to the coroutines that it shares with `AsyncClient`; see `_runtime.py`."""

import contextlib
import inspect
import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from typing import NoReturn, Self, overload

from ._base_client import BaseClient
from ._blocking_runtime import BlockingRuntime, run
from ._lock import BaseLock
from ._records import Listing, Record
from ._registration import BaseRegistration
from ._runtime import Runtime
from ._services import Instance
from ._transaction import BaseTransaction
from ._worker import NOT_PLAIN


class Lock(BaseLock):
    """A lock that this program has.

    It counts as lost when three quarters of its TTL have passed since the last confirmed renewal was sent. A program can be paused
    right after it has checked that. Only fencing protects then: use `check_lock` in each transaction. Other storage must refuse all tokens
    below the highest one that it has seen.
    """

    def wait_until_lost(self, timeout: float = math.inf) -> bool:
        """Waits for at most `timeout` seconds. Returns whether the work must stop, because the lock is lost or the client is closing."""
        return run(self._lease.wait_until_lost(timeout))


class Registration(BaseRegistration):
    """A registered instance. A thread renews it, and registers it again after an outage. Leaving a `with` block ends it."""

    def end(self) -> None:
        """Removes the instance, unless another process has registered it too. In a forked child, it does nothing."""
        run(self._entry.end())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()


class Transaction(BaseTransaction):
    """Up to 128 steps on the keys of one table. Each sees the earlier ones. If one fails, nothing is written."""

    def commit(self) -> list[Record]:
        """Runs the steps, and returns their keys, except deleted and missing ones. Only `get` and `list` return values.

        If a step fails, it raises `Conflict` with its key, or `LockLost` for `check_lock`.
        """
        return run(self._commit())


class Client(BaseClient):
    """A client of one region. Threads and forked processes can share it. All times are in seconds.

    `endpoints` are URLs of nodes, or the path of the daemon's socket. If one does not answer within `timeout`, the client uses the next.
    It retries a write whose response is lost; the write takes effect at most once. `ca_file` has what `hivemind ca` prints.

    Without `endpoints`, it uses `HIVEMIND_ADDR` if that is set, together with `HIVEMIND_CA_FILE` and `HIVEMIND_CREDENTIAL_FILE`.
    After its first response, each call waits for a daemon that restarts: for 10 s, or for `timeout` if that is shorter.
    """

    def _runtime(self) -> Runtime:
        return BlockingRuntime()

    def close(self, *, wait: float = 15) -> None:
        """Stops in order. Any thread can call it, and so can a signal handler.

        Workers finish and settle their record. Each lock tells its block to stop, and is released when that has ended. Whatever waits
        raises `Closed`. After all work, the client removes its instances and closes its connections.

        It waits for the work of other threads for at most `wait`. It returns at once if its own thread is in the middle of such work.
        """
        run(self._calls.connection.lifecycle.close(wait))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def get(self, key: str, *, allow_stale: bool = False) -> Record | None:
        """The newest record of a key, or `None` if it does not exist.

        It needs a quorum. If there is none, `allow_stale` lets it read the node's cache, set `stale` in the record, and log a warning.
        """
        return run(self._calls.get(key, allow_stale))

    def put(self, key: str, value: str | bytes, *, ttl: float | None = None) -> int:
        """Sets a key, and returns its revision. After `ttl`, the key is deleted."""
        return run(self._calls.put(key, value, ttl))

    def delete(self, key: str) -> bool:
        """Deletes a key. Returns whether it existed."""
        return run(self._calls.delete(key))

    @overload
    def list(self, prefix: str = "", *, allow_partial: bool = False) -> Sequence[Record]: ...

    @overload
    def list(self, prefix: str = "", *, allow_stale: bool, allow_partial: bool = False) -> Listing: ...

    def list(self, prefix: str = "", *, allow_stale: bool = False, allow_partial: bool = False) -> Sequence[Record]:
        """The keys with a prefix, sorted. `allow_stale` is as for `get`, and the result has `stale` too.

        It raises `Denied` if the grants do not cover the whole prefix, or a protected path in it. `allow_partial` omits such keys instead.
        """
        return run(self._calls.list_keys(prefix, allow_stale, allow_partial))

    def watch(
        self, prefix: str = "", *, allow_stale: bool = False, allow_partial: bool = False, mark_listed: bool = False
    ) -> Iterator[Record]:
        """The keys with a prefix, and then each change. It continues after a failure, and misses no change.

        If the table has dropped changes meanwhile, the differences follow instead, and the first has `follows_gap`.
        Like `list`, it raises `Denied` without `allow_partial`, also if it loses a grant later, or a key becomes protected.

        With `allow_stale`, the first listing can be from the node's cache, as for `get`. The changes since then follow when there is a
        quorum. With `mark_listed`, a record with `ends_listing` and an empty subject follows that listing, even if there are no keys.
        """
        watch = self._calls.watch(prefix, allow_stale, allow_partial, mark_listed)
        while True:
            yield run(watch.next())

    def transaction(self) -> Transaction:
        """Begins a transaction: `client.transaction().check("a", 17).put("a", "2").commit()`."""
        return Transaction(self._calls)

    def lock(self, name: str, *, ttl: float = 15, wait: float = math.inf, holder: str | None = None) -> AbstractContextManager[Lock]:
        """For a `with` block: waits until this program has the lock, renews it, and releases it at the end.

        It raises `LockHeld` after `wait`, and `LockLost` at the end of a block that has lost the lock. If this program fails, another
        one gets the lock after `ttl`. `holder` is the name under which others see it; the default is that of the machine.
        """
        return self._hold(name, ttl, wait, holder)

    @contextlib.contextmanager
    def _hold(self, name: str, ttl: float, wait: float, holder: str | None) -> Iterator[Lock]:
        lease = self._calls.lease(name, ttl, holder)
        try:
            run(lease.acquire(wait))
            yield Lock(lease)
            lease.raise_if_lost()
        finally:
            run(lease.release())

    def register(self, service: str, instance: str, endpoint: str) -> Registration:
        """Registers an instance of a service, with a URL or an address with a port. It disappears 15 s after this program has failed.

        An endpoint on `localhost` is registered only at the client's first node, which must run on this machine.

        On Linux, the processes of a machine or container can register the same instance and endpoint. The last one to end removes it.
        """
        return Registration(run(self._calls.register(service, instance, endpoint)))

    def instances(self, service: str) -> Sequence[Instance]:
        """The instances of a service that DNS would return, sorted by address. A credential needs the `read` permission."""
        return run(self._calls.instances(service))

    def append(self, stream: str, subject: str, value: str | bytes) -> int:
        """Adds a record to a stream, and returns its revision."""
        return run(self._calls.append(stream, subject, value))

    def queue(self, stream: str, subject: str, value: str | bytes, *, idempotency_key: str | None = None) -> None:
        """Stores an event on the disk of the client's first node, which adds it to the stream exactly once. This needs no quorum.

        A second call with the same event and `idempotency_key` adds nothing, also after a crash of this program.
        """
        run(self._calls.queue(stream, subject, value, idempotency_key))

    def consume(self, stream: str, consumer: str, work: Callable[[Record], object]) -> NoReturn:
        """Calls `work` for each record of a consumer, which is created if it is missing. It outlasts failures of the cluster.

        Each record reaches one of the consumer's workers at least once. If `work` raises an exception, the record comes again after
        1 s, then after twice as long, and so on up to a minute, until the consumer lists it as failed.

        After `close`, it finishes its record and raises `Closed`. If KeyboardInterrupt or SystemExit ends `work`, another worker gets the
        record at once, with the same attempt.
        """
        if inspect.iscoroutinefunction(work):
            raise TypeError(NOT_PLAIN)
        run(self._calls.consume(stream, consumer, work))
