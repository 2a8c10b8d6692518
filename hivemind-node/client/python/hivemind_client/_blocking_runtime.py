"""The runtime of `Client`. Its coroutines block their thread, and never suspend."""

import contextlib
import queue
import ssl
import sys
import threading
from collections.abc import Coroutine
from typing import Any, TypeVar, cast

import httpx

from ._runtime import POOL_LIMITS, Action, Flag, waking
from ._sockets import Sockets

T = TypeVar("T")


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """The result of a coroutine that awaits only the blocking runtime."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("the blocking runtime never suspends")


class BlockingPool:
    def __init__(self, tls: ssl.SSLContext, socket_path: str | None, abort: Flag) -> None:
        self._transport = httpx.HTTPTransport(verify=tls, uds=socket_path, limits=POOL_LIMITS)
        # A proxy of the environment must not get the credential.
        self._http = httpx.Client(transport=self._transport, trust_env=False)
        self._sockets = Sockets()
        self._abort = abort

    async def send(self, method: str, url: str, **options: Any) -> httpx.Response:
        with waking(self._sockets.shut_down, self._abort):
            return self._http.request(method, url, extensions={"trace": self._trace}, **options)

    async def close(self) -> None:
        self._transport.close()

    def _trace(self, event: str, details: dict[str, Any]) -> None:
        self._sockets.trace(event, details)
        # The socket may have been opened after the others were shut down.
        if self._abort.is_set():
            self._sockets.shut_down()


class BlockingRuntime:
    is_async = False

    def pool(self, tls: ssl.SSLContext, socket_path: str | None, abort: Flag) -> BlockingPool:
        return BlockingPool(tls, socket_path, abort)

    async def wait(self, seconds: float, *flags: Flag) -> bool:
        # A signal handler may put into this kind of queue while its own thread waits for it.
        woken: queue.SimpleQueue[None] = queue.SimpleQueue()
        with waking(lambda: woken.put(None), *flags), contextlib.suppress(queue.Empty):
            woken.get(timeout=max(0, seconds) if seconds < threading.TIMEOUT_MAX else None)
        return any(flag.is_set() for flag in flags)

    def start(self, name: str, action: Action, ended: Flag) -> None:
        # Python interrupts only the main thread.
        threading.Thread(target=lambda: run(action()), name=name, daemon=True).start()

    async def finish(self, action: Action) -> None:
        was_interrupted = isinstance(sys.exception(), KeyboardInterrupt)
        try:
            await action()
        except (KeyboardInterrupt, SystemExit):
            # A second Ctrl-C ends the program at once.
            if not was_interrupted:
                with contextlib.suppress(Exception):
                    await action()
            raise
