"""The runtime of `Client`. Its coroutines block their thread, and never suspend."""

import contextlib
import queue
import sys
import threading
from collections.abc import Coroutine
from typing import Any, TypeVar, cast

from ._blocking_pool import BlockingPool
from ._runtime import Action, Address, Flag, waking

T = TypeVar("T")


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """The result of a coroutine that awaits only the blocking runtime."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("the blocking runtime never suspends")


class BlockingRuntime:
    is_async = False

    def pool(self, address: Address) -> BlockingPool:
        return BlockingPool(address)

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
