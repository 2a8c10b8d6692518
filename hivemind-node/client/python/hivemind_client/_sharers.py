"""Tells whether other processes have registered the same instance, such as the workers of a web server.

The registry has one entry for all of them, so only the last one may remove it. Processes that serve one endpoint share a network
namespace. Each binds a numbered *slot* there: an abstract Unix socket, which needs no file, and which the kernel frees after a kill.

A process joins or leaves while it has bound the name `turn`. So no removal overtakes a registration, and all processes get the same
revision, which the removal needs.

`sharers.rs` of the Rust client uses the same names. Without abstract sockets, each process counts as the last one.
"""

import contextlib
import errno
import hashlib
import socket
import sys
import time
from collections.abc import AsyncIterator

from ._fork import keep_from_children
from ._runtime import Action, Runtime

SLOTS = 1024
#: A process that is paused during its turn holds up the others for this long. In seconds.
MAX_WAIT = 10.0
POLL_INTERVAL = 0.01


class _BoundName:
    def __init__(self, name: str) -> None:
        self.name = name
        self.socket = _open()
        keep_from_children(self, self.socket)
        try:
            self.socket.bind(name)
        except OSError:
            self.socket.close()
            raise


class Share:
    """The part of this process in an instance."""

    def __init__(self, runtime: Runtime, service: str, instance: str, endpoint: str) -> None:
        self._runtime = runtime
        digest = hashlib.sha256(f"{service}/{instance}/{endpoint}".encode(errors="replace")).hexdigest()
        self._prefix = f"\0hivemind/instance/{digest}/"
        self._slot: _BoundName | None = None

    async def join(self, register: Action) -> None:
        """Calls `register`. If that fails, call `leave` or `abandon`."""
        async with self._turn():
            self._slot = next(filter(None, map(self._bind, range(SLOTS))), None)
            await register()

    async def leave(self, remove: Action) -> None:
        """Calls `remove` unless another process has the instance."""
        async with self._turn():
            # A child that has just been forked can still have the own slot.
            own = self._slot and self._slot.name
            self.abandon()
            names = (f"{self._prefix}{slot}" for slot in range(SLOTS))
            if not any(_is_bound(name) for name in names if name != own):
                await remove()

    def abandon(self) -> None:
        """Leaves without a removal."""
        if self._slot:
            self._slot.socket.close()
        self._slot = None

    def _bind(self, slot: int) -> _BoundName | None:
        with contextlib.suppress(OSError):
            return _BoundName(f"{self._prefix}{slot}")
        return None

    @contextlib.asynccontextmanager
    async def _turn(self) -> AsyncIterator[None]:
        until = time.monotonic() + MAX_WAIT
        turn = None
        while turn is None and time.monotonic() < until:
            try:
                turn = _BoundName(f"{self._prefix}turn")
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    break
                await self._runtime.wait(POLL_INTERVAL)
        try:
            yield
        finally:
            if turn:
                turn.socket.close()


def _is_bound(name: str) -> bool:
    with contextlib.suppress(OSError), _open() as probe:
        probe.connect(name)
        return True
    return False


def _open() -> socket.socket:
    if sys.platform != "linux":
        raise OSError("only Linux has abstract sockets")
    return socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
