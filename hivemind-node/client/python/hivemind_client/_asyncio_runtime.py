"""The runtime of `AsyncClient`.

A program can cancel all tasks, as `asyncio.run` does at its end. That includes the tasks of this module, so `asyncio.shield` is not enough.
"""

import asyncio
import contextlib
import math
import ssl
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

import httpx

from ._runtime import POOL_LIMITS, Action, Flag, waking
from ._sockets import Sockets

T = TypeVar("T")

#: An event loop has only weak references to its tasks.
_TASKS: set[asyncio.Task[Any]] = set()


def _spawn(name: str, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    task = asyncio.create_task(coroutine, name=name)
    _TASKS.add(task)
    task.add_done_callback(_TASKS.discard)
    return task


def _ignore_result(task: asyncio.Task[Any]) -> None:
    if not task.cancelled():
        task.exception()


def _waker(event: asyncio.Event) -> Callable[[], None]:
    """Another thread can set a flag too, for example in `is_held`."""
    loop = asyncio.get_running_loop()

    def wake() -> None:
        if not loop.is_closed():
            loop.call_soon_threadsafe(event.set)

    return wake


class AsyncioPool:
    def __init__(self, tls: ssl.SSLContext, socket_path: str | None, abort: Flag) -> None:
        self._tls = tls
        self._socket_path = socket_path
        self._sockets = Sockets()
        self._abort = abort
        self._connect_loop()

    def _connect_loop(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._transport = httpx.AsyncHTTPTransport(verify=self._tls, uds=self._socket_path, limits=POOL_LIMITS)
        # A proxy of the environment must not get the credential.
        self._http = httpx.AsyncClient(transport=self._transport, trust_env=False)

    async def send(self, method: str, url: str, **options: Any) -> httpx.Response:
        # The connections of an earlier `asyncio.run` have ended with their loop.
        if self._loop is not asyncio.get_running_loop():
            self._connect_loop()

        # The timeouts of httpx cancel their task. In the caller's task, they could swallow a cancellation that arrives at the same time.
        exchange = _spawn("hivemind request", self._http.request(method, url, extensions={"trace": self._trace}, **options))
        exchange.add_done_callback(_ignore_result)
        over = asyncio.Event()
        exchange.add_done_callback(lambda _: over.set())
        try:
            with waking(_waker(over), self._abort):
                await over.wait()
        finally:
            exchange.cancel()
        if not exchange.done() or exchange.cancelled():
            raise httpx.ReadError("the request was cancelled")
        return exchange.result()

    async def close(self) -> None:
        if self._loop is asyncio.get_running_loop():
            await self._transport.aclose()

    async def _trace(self, event: str, details: dict[str, Any]) -> None:
        self._sockets.trace(event, details)


class AsyncioRuntime:
    is_async = True

    def pool(self, tls: ssl.SSLContext, socket_path: str | None, abort: Flag) -> AsyncioPool:
        return AsyncioPool(tls, socket_path, abort)

    async def wait(self, seconds: float, *flags: Flag) -> bool:
        woken = asyncio.Event()
        with waking(_waker(woken), *flags), contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if seconds == math.inf else seconds):
                await woken.wait()
        return any(flag.is_set() for flag in flags)

    def start(self, name: str, action: Action, ended: Flag) -> None:
        def restart(task: asyncio.Task[None]) -> None:
            if task.cancelled() and not ended.is_set():
                self.start(name, action, ended)

        _spawn(name, action()).add_done_callback(restart)

    async def finish(self, action: Action) -> None:
        cancellation = None
        task = _spawn("hivemind clean-up", action())
        while not task.done():
            try:
                await asyncio.wait([task])
            except asyncio.CancelledError as error:
                cancellation = error
            if task.cancelled():
                task = _spawn("hivemind clean-up", action())
        if cancellation is not None:
            _ignore_result(task)
            raise cancellation
        task.result()
