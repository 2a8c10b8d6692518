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

from ._fork import keep_from_children
from ._runtime import CONNECT_TIMEOUT, IDLE_CONNECTIONS, IDLE_SECONDS, Action, Address, Flag, waking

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
    def __init__(self, address: Address) -> None:
        self._address = address
        self._connect_loop()

    def _connect_loop(self) -> None:
        self._loop = asyncio.get_running_loop()
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=IDLE_CONNECTIONS, keepalive_expiry=IDLE_SECONDS)
        self._transport = httpx.AsyncHTTPTransport(verify=self._address.tls, uds=self._address.socket_path, limits=limits)
        self._http = httpx.AsyncClient(transport=self._transport, trust_env=False)

    async def send(self, request: httpx.Request, timeout: float, wait: float, abort: Flag) -> httpx.Response:
        # The connections of an earlier `asyncio.run` have ended with their loop.
        if self._loop is not asyncio.get_running_loop():
            self._connect_loop()
        timeouts = httpx.Timeout(timeout + wait, connect=min(timeout, CONNECT_TIMEOUT))
        request.extensions = {"timeout": timeouts.as_dict(), "trace": self._trace}

        # The timeouts of httpx cancel their task. In the caller's task, they could swallow a cancellation that arrives at the same time.
        exchange = _spawn("hivemind request", self._http.send(request))
        exchange.add_done_callback(_ignore_result)
        over = asyncio.Event()
        exchange.add_done_callback(lambda _: over.set())
        try:
            with waking(_waker(over), abort):
                await over.wait()
        finally:
            exchange.cancel()
        if not exchange.done() or exchange.cancelled():
            raise httpx.ReadError("the request was cancelled")
        # httpx lets some errors of TLS through, which would end the renewals of a lock.
        try:
            return exchange.result()
        except ssl.SSLCertVerificationError as error:
            raise httpx.ConnectError(str(error)) from error
        except OSError as error:
            raise httpx.ReadError(str(error)) from error

    async def close(self) -> None:
        if self._loop is asyncio.get_running_loop():
            # Old versions of httpx close the connections, and then complain about the requests that were abandoned.
            with contextlib.suppress(RuntimeError):
                await self._transport.aclose()

    async def _trace(self, event: str, details: dict[str, Any]) -> None:
        if event in ("connection.connect_tcp.complete", "connection.connect_unix_socket.complete", "connection.start_tls.complete"):
            stream = details["return_value"]
            keep_from_children(stream, stream.get_extra_info("socket"))


class AsyncioRuntime:
    is_async = True

    def pool(self, address: Address) -> AsyncioPool:
        return AsyncioPool(address)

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
