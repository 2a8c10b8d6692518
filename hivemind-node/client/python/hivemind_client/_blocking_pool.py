"""The connections of the blocking client to one node.

They use `http.client`, which has no locks. In the pool of httpx, a KeyboardInterrupt or SystemExit can leave a lock taken. The program
would then hang in its clean-up. That pool also cannot end a read that blocks.
"""

import contextlib
import http.client
import socket
import ssl
import time
from collections import deque

import httpx

from ._fork import keep_from_children
from ._runtime import CONNECT_TIMEOUT, IDLE_CONNECTIONS, IDLE_SECONDS, Address, Flag, waking

PIECE_BYTES = 64 << 10


class _Link(http.client.HTTPConnection):
    """A connection, which one request uses at a time."""

    def __init__(self, address: Address, timeout: float) -> None:
        is_tls = address.url.scheme == "https"
        super().__init__(address.url.raw_host.decode(), address.url.port or (443 if is_tls else 80), timeout)
        self.idle_since = 0.0
        try:
            if address.socket_path is None:
                self.connect()
            else:
                self.sock = socket.socket(socket.AF_UNIX)
                self.sock.settimeout(timeout)
                self.sock.connect(address.socket_path)
            if is_tls:
                self.sock = address.tls.wrap_socket(self.sock, server_hostname=self.host)
        except (OSError, UnicodeError) as error:
            self.close()
            raise httpx.ConnectError(str(error)) from error
        # The base class must not connect again by itself, because it would use no TLS.
        self.auto_open = False
        self._socket: socket.socket = self.sock
        keep_from_children(self, self._socket)

    def is_usable(self) -> bool:
        """An idle connection has something to read only if the node has closed it."""
        if self.sock is None or time.monotonic() - self.idle_since > IDLE_SECONDS:
            return False
        self._socket.setblocking(False)
        try:
            socket.socket.recv(self._socket, 1, socket.MSG_PEEK)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    def exchange(self, request: httpx.Request, timeout: float) -> httpx.Response:
        self._socket.settimeout(timeout)
        # The timeout applies to each piece, so a large body also crosses a slow link.
        pieces = [request.content[start : start + PIECE_BYTES] for start in range(0, len(request.content), PIECE_BYTES)]
        try:
            # A node can refuse a request before it has read the body.
            with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                self.request(request.method, request.url.raw_path.decode(), pieces or None, request.headers)
            with self.getresponse() as response:
                headers = httpx.Headers(response.getheaders(), encoding="latin-1")
                return httpx.Response(response.status, headers=headers, content=response.read())
        except (OSError, http.client.HTTPException) as error:
            raise httpx.ReadError(str(error)) from error

    def abort(self) -> None:
        """Ends a read that blocks. Closing the socket would not."""
        # The method of an `SSLSocket` would first switch off the encryption, while another thread may write.
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)


class BlockingPool:
    def __init__(self, address: Address) -> None:
        self._address = address
        self._idle: deque[_Link] = deque()

    async def send(self, request: httpx.Request, timeout: float, wait: float, abort: Flag) -> httpx.Response:
        link = self._take_idle() or _Link(self._address, min(timeout, CONNECT_TIMEOUT))
        try:
            with waking(link.abort, abort):
                response = link.exchange(request, timeout + wait)
        except BaseException:
            # The next request would get the answer to this one.
            link.close()
            raise
        if abort.is_set() or len(self._idle) >= IDLE_CONNECTIONS:
            link.close()
        else:
            link.idle_since = time.monotonic()
            self._idle.append(link)
        return response

    async def close(self) -> None:
        while link := self._take_idle():
            link.close()

    def _take_idle(self) -> _Link | None:
        while True:
            try:
                link = self._idle.popleft()
            except IndexError:
                return None
            if link.is_usable():
                return link
            link.close()
