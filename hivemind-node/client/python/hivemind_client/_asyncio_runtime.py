"""The runtime of `AsyncClient`.

A program can cancel all tasks, as `asyncio.run` does at its end. That includes the tasks of this module, so `asyncio.shield` is not enough.
"""

import asyncio
import contextlib
import math
import socket
from asyncio.trsock import TransportSocket
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar, cast

from ._fork import keep_from_children
from ._runtime import Action, Address, Flag, waking

T = TypeVar("T")

#: If an address of a name is silent for this long, the next one is tried too (RFC 8305). In seconds.
NEXT_ADDRESS_DELAY = 0.25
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


class AsyncioStream(asyncio.Protocol):
    """Its timeouts cancel no task, so they cannot swallow a cancellation that arrives at the same time."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._transport: asyncio.Transport | None = None
        self._received: list[bytes] = []
        self._is_paused = False
        self._error: Exception | None = None
        self._progress = asyncio.Event()

    async def connect(self, address: Address) -> None:
        if address.socket_path:
            await self._loop.create_unix_connection(lambda: self, address.socket_path)
        else:
            # Other event loops, such as uvloop, lack this option.
            is_standard = isinstance(self._loop, asyncio.BaseEventLoop)
            options: dict[str, Any] = {"happy_eyeballs_delay": NEXT_ADDRESS_DELAY} if is_standard else {}
            await self._loop.create_connection(lambda: self, address.host, address.port, ssl=address.tls, **options)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        # The sockets of other event loops can still name a descriptor after they have closed it.
        if isinstance(opened := transport.get_extra_info("socket"), TransportSocket):
            keep_from_children(self, cast(socket.socket, opened))

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        self._error = error
        self._progress.set()

    def data_received(self, data: bytes) -> None:
        self._received.append(data)
        self._progress.set()

    def pause_writing(self) -> None:
        self._is_paused = True

    def resume_writing(self) -> None:
        self._is_paused = False
        self._progress.set()

    async def write(self, data: bytes, timeout: float) -> None:
        if not self._transport or self._transport.is_closing():
            raise ConnectionResetError
        self._transport.write(data)
        while self._transport and self._is_paused:
            await self._wait(timeout)

    async def read(self, timeout: float) -> bytes:
        while self._transport and not self._received:
            await self._wait(timeout)
        if self._error and not self._received:
            raise OSError(str(self._error)) from self._error
        data = b"".join(self._received)
        self._received.clear()
        return data

    def idle_descriptor(self) -> int | None:
        # The connections of an earlier `asyncio.run` have ended with their loop.
        if not self._transport or self._transport.is_closing() or self._received or self._loop is not asyncio.get_running_loop():
            return None
        opened = self._transport.get_extra_info("socket")
        return int(opened.fileno()) if opened else None

    def abort(self) -> None:
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._abort_now)

    close = abort

    def _abort_now(self) -> None:
        if self._transport:
            self._transport.abort()

    async def _wait(self, timeout: float) -> None:
        def expire() -> None:
            # If the event loop was blocked, data and the timer arrive together.
            if not self._progress.is_set():
                expired.set()
                self._progress.set()

        expired = Flag()
        self._progress.clear()
        timer = self._loop.call_later(timeout, expire)
        try:
            await self._progress.wait()
        finally:
            timer.cancel()
        if expired.is_set():
            raise TimeoutError("timed out")


class AsyncioRuntime:
    is_async = True

    async def connect(self, address: Address, timeout: float, abort: Flag) -> AsyncioStream:
        stream = AsyncioStream()
        ended = Flag()
        connecting = _spawn("hivemind connection", stream.connect(address))
        connecting.add_done_callback(_ignore_result)
        connecting.add_done_callback(lambda _: ended.set())
        try:
            await self.wait(timeout, ended, abort)
            if not connecting.done() or connecting.cancelled():
                raise TimeoutError("timed out")
            connecting.result()
        except BaseException:
            connecting.cancel()
            stream.close()
            raise
        return stream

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
