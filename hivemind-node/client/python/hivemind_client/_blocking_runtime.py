"""The runtime of `Client`. Its coroutines block their thread, and never suspend."""

import contextlib
import queue
import socket
import sys
import threading
from collections.abc import Coroutine
from typing import Any, TypeVar, cast

from ._fork import keep_from_children
from ._runtime import Action, Address, Flag, waking

T = TypeVar("T")

READ_BYTES = 64 << 10


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """The result of a coroutine that awaits only the blocking runtime."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("the blocking runtime never suspends")


class BlockingStream:
    def __init__(self, opened: socket.socket) -> None:
        self._socket = opened
        keep_from_children(self, opened)

    async def write(self, data: bytes, timeout: float) -> None:
        self._limit(timeout)
        self._socket.sendall(data)

    async def read(self, timeout: float) -> bytes:
        self._limit(timeout)
        return self._socket.recv(READ_BYTES)

    def idle_descriptor(self) -> int:
        return self._socket.fileno()

    def abort(self) -> None:
        # Closing the socket would not end a read. The method of an `SSLSocket` would first switch off the encryption, while another
        # thread may write.
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()

    def _limit(self, timeout: float) -> None:
        # Each change is a system call.
        if self._socket.gettimeout() != timeout:
            self._socket.settimeout(timeout)


class BlockingRuntime:
    is_async = False

    async def connect(self, address: Address, timeout: float, abort: Flag) -> BlockingStream:
        opened = socket.socket(socket.AF_UNIX) if address.socket_path else socket.create_connection((address.host, address.port), timeout)
        try:
            if address.socket_path:
                opened.settimeout(timeout)
                opened.connect(address.socket_path)
            else:
                opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
            return BlockingStream(address.tls.wrap_socket(opened, server_hostname=address.host) if address.tls else opened)
        except BaseException:
            opened.close()
            raise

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
