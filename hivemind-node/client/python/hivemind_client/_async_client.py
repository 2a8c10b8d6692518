"""The client for asyncio. It only forwards to the coroutines that it shares with `Client`; see `_runtime.py`."""

import contextlib
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import NoReturn, Self, overload

from ._base_client import BaseClient
from ._lock import BaseLock
from ._records import Listing, Record
from ._registration import BaseRegistration
from ._runtime import Runtime
from ._services import Instance
from ._transaction import BaseTransaction


class AsyncLock(BaseLock):
    """Like `Lock`. A task renews it, so a program that blocks its event loop loses it."""

    async def wait_until_lost(self, timeout: float = math.inf) -> bool:
        """Waits for at most `timeout` seconds. Returns whether the work must stop, because the lock is lost or the client is closing."""
        return await self._lease.wait_until_lost(timeout)


class AsyncRegistration(BaseRegistration):
    """Like `Registration`. A task renews it. Leaving an `async with` block ends it."""

    async def end(self) -> None:
        """Removes the instance, unless another process has registered it too. In a forked child, it does nothing."""
        await self._entry.end()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.end()


class AsyncTransaction(BaseTransaction):
    """Like `Transaction`. Only `commit` is awaited."""

    async def commit(self) -> list[Record]:
        """Runs the steps, and returns their keys. If a step fails, it raises `Conflict` with its key, or `LockLost` for `check_lock`."""
        return await self._commit()


class AsyncClient(BaseClient):
    """`Client` for asyncio, with the same arguments, calls and errors. The tasks of one event loop can share it.

    Each call can be cancelled. It first gives back a lock, record or instance that it has taken. A cancelled write may have been made.
    """

    def _runtime(self) -> Runtime:
        # A program with the blocking client does not pay for the import of asyncio.
        from ._asyncio_runtime import AsyncioRuntime

        return AsyncioRuntime()

    async def close(self, *, wait: float = 15) -> None:
        """Stops in order, like `Client.close`. Unlike a cancellation, it lets the work finish."""
        await self._calls.connection.lifecycle.close(wait)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def get(self, key: str, *, allow_stale: bool = False) -> Record | None:
        """The newest record of a key, or `None` if it does not exist."""
        return await self._calls.get(key, allow_stale)

    async def put(self, key: str, value: str | bytes, *, ttl: float | None = None) -> int:
        """Sets a key, and returns its revision. After `ttl`, the key is deleted."""
        return await self._calls.put(key, value, ttl)

    async def delete(self, key: str) -> bool:
        """Deletes a key. Returns whether it existed."""
        return await self._calls.delete(key)

    @overload
    async def list(self, prefix: str = "", *, allow_partial: bool = False) -> Sequence[Record]: ...

    @overload
    async def list(self, prefix: str = "", *, allow_stale: bool, allow_partial: bool = False) -> Listing: ...

    async def list(self, prefix: str = "", *, allow_stale: bool = False, allow_partial: bool = False) -> Sequence[Record]:
        """The keys with a prefix, sorted. If this client may not read all of them, it raises `Denied`, unless you pass `allow_partial`."""
        return await self._calls.list_keys(prefix, allow_stale, allow_partial)

    def watch(
        self, prefix: str = "", *, allow_stale: bool = False, allow_partial: bool = False, mark_listed: bool = False
    ) -> AsyncIterator[Record]:
        """For `async for`: the keys with a prefix, and then each change. It misses none, also if a timeout cancels `anext`."""
        return self._calls.watch(prefix, allow_stale, allow_partial, mark_listed)

    def transaction(self) -> AsyncTransaction:
        """Begins a transaction: `await client.transaction().check("a", 17).put("a", "2").commit()`."""
        return AsyncTransaction(self._calls)

    @contextlib.asynccontextmanager
    async def lock(self, name: str, *, ttl: float = 15, wait: float = math.inf, holder: str | None = None) -> AsyncIterator[AsyncLock]:
        """For an `async with` block, like `Client.lock`. The loss of the lock does not cancel the block."""
        lease = self._calls.lease(name, ttl, holder)
        try:
            await lease.acquire(wait)
            yield AsyncLock(lease)
            lease.raise_if_lost()
        finally:
            await lease.release()

    async def register(self, service: str, instance: str, endpoint: str) -> AsyncRegistration:
        """Registers an instance of a service, like `Client.register`. For a block, write `async with await client.register(...)`."""
        return AsyncRegistration(await self._calls.register(service, instance, endpoint))

    async def instances(self, service: str) -> Sequence[Instance]:
        """The instances of a service that DNS would return, sorted by address. A credential needs the `read` permission."""
        return await self._calls.instances(service)

    async def append(self, stream: str, subject: str, value: str | bytes) -> int:
        """Adds a record to a stream, and returns its revision."""
        return await self._calls.append(stream, subject, value)

    async def queue(self, stream: str, subject: str, value: str | bytes, *, idempotency_key: str | None = None) -> None:
        """Stores an event on the disk of the client's first node, like `Client.queue`. This needs no quorum."""
        await self._calls.queue(stream, subject, value, idempotency_key)

    async def consume(self, stream: str, consumer: str, work: Callable[[Record], Awaitable[object]]) -> NoReturn:
        """Awaits `work` for each record of a consumer, like `Client.consume`. Start several tasks to work on several records at a time.

        After `close`, it finishes its record and raises `Closed`. A cancellation also cancels `work`. Another worker then gets the record
        at once, with the same attempt.
        """
        await self._calls.consume(stream, consumer, work)
