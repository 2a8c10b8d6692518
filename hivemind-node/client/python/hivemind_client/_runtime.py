"""What differs between the blocking client and the one for asyncio.

Each rule of the package is written once, as a coroutine that awaits only other such coroutines and the methods of a `Runtime`:

    Client      -> run() -+                           +-> BlockingRuntime: threads, sockets
                          +-> Calls, Lease, Worker... +
    AsyncClient -> await -+                           +-> AsyncioRuntime: tasks, transports

The methods of the blocking runtime block and never suspend. So `run` completes a coroutine in the caller's thread, without an event loop.

An *interruption* is a KeyboardInterrupt, a SystemExit, or the cancellation of a task. It can arrive at each `await`.
"""

import contextlib
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    import ssl

Action = Callable[[], Coroutine[Any, Any, None]]


class Flag:
    """An event that is set once. Unlike `threading.Event`, it has no lock on which a signal handler or a forked child could deadlock."""

    def __init__(self) -> None:
        self._is_set = False
        self._wakers: list[Callable[[], object]] = []

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        self._is_set = True
        for wake in self._wakers.copy():
            wake()


@contextlib.contextmanager
def waking(wake: Callable[[], object], *flags: Flag) -> Iterator[None]:
    """During the block, calls `wake` at least once if one of the flags is set."""
    for flag in flags:
        flag._wakers.append(wake)
    try:
        if any(flag.is_set() for flag in flags):
            wake()
        yield
    finally:
        for flag in flags:
            flag._wakers.remove(wake)


@dataclass(frozen=True, eq=False)
class Address:
    """How to connect to a node."""

    host: str
    port: int
    socket_path: str | None
    tls: "ssl.SSLContext | None"


class Stream(Protocol):
    """A connection. Its errors are `OSError`, and `TimeoutError` after `timeout` seconds without progress."""

    async def write(self, data: bytes, timeout: float) -> None: ...

    async def read(self, timeout: float) -> bytes:
        """The next bytes. There are none at the end."""

    def idle_descriptor(self) -> int | None:
        """The descriptor of its socket. `None` if the stream is known to be of no more use."""

    def abort(self) -> None:
        """Ends a read or write that waits. Any thread can call it."""

    def close(self) -> None: ...


class Runtime(Protocol):
    #: Whether it can await a coroutine of the program.
    is_async: bool

    async def connect(self, address: Address, timeout: float, abort: Flag) -> Stream: ...

    async def wait(self, seconds: float, *flags: Flag) -> bool:
        """Waits until one of the flags is set, or the time is over. Returns whether one is set."""

    def start(self, name: str, action: Action, ended: Flag) -> None:
        """Runs an action in the background. If that is interrupted before `ended` is set, it begins again."""

    async def finish(self, action: Action) -> None:
        """Runs a clean-up to its end, and raises an interruption only then. The action must be bounded in time, and safe to repeat."""
