"""Knows the sockets that httpx has opened, to end a blocking read and to keep them from a forked child."""

import contextlib
import os
import socket
import weakref
from asyncio.trsock import TransportSocket
from typing import Any

_CONNECTED = {"connection.connect_tcp.complete", "connection.connect_unix_socket.complete", "connection.start_tls.complete"}


class Sockets:
    """The sockets of one pool."""

    def __init__(self) -> None:
        self._by_stream: dict[weakref.ref[object], socket.socket | TransportSocket] = {}
        _ALL.add(self)

    def trace(self, event: str, details: dict[str, Any]) -> None:
        """Handles an event of the extension `trace` of httpx."""
        if event not in _CONNECTED:
            return
        stream = details["return_value"]
        opened = stream.get_extra_info("socket")
        # The sockets of other event loops can still name a descriptor after they have closed it.
        if isinstance(opened, socket.socket | TransportSocket):
            self._by_stream[weakref.ref(stream, self._by_stream.pop)] = opened

    def shut_down(self) -> None:
        """Ends the reads that block. Closing a socket would not."""
        for opened in self._by_stream.copy().values():
            assert isinstance(opened, socket.socket), "only a blocking pool needs this"
            # The method of an `SSLSocket` would first switch off the encryption, while another thread may write.
            with contextlib.suppress(OSError):
                socket.socket.shutdown(opened, socket.SHUT_RDWR)

    def disown(self) -> None:
        """In a forked child: gives up the connections without sending anything.

        The descriptors stay in use, because inherited objects close them later.
        """
        for opened in self._by_stream.copy().values():
            if opened.fileno() >= 0:
                with open(os.devnull, "rb") as nothing:
                    os.dup2(nothing.fileno(), opened.fileno(), inheritable=False)
        # The child may close all descriptors and use their numbers again, before it forks too.
        self._by_stream.clear()


_ALL: weakref.WeakSet[Sockets] = weakref.WeakSet()


def _disown_all() -> None:
    for sockets in _ALL:
        sockets.disown()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_disown_all)
