"""HTTP/1.1 (RFC 9112) for both clients: the connections to one node, each with one request at a time.

A general library costs more time than the node does, both for its import and for each request. Its pool also has locks, which a
KeyboardInterrupt can leave taken, so that the program hangs in its clean-up. This pool has none. It uses no proxy of the environment,
which would get the credential.
"""

import json
import re
import select
import time
import zlib
from collections import deque
from typing import Any

from ._runtime import Address, Flag, Runtime, Stream, waking

#: In seconds.
CONNECT_TIMEOUT = 5.0
#: A pool keeps this many connections, for this time. Those in use have no limit, so requests that wait cannot hold up a renewal.
IDLE_CONNECTIONS = 20
IDLE_SECONDS = 5.0
#: The timeout applies to each piece of a request, so a large body also crosses a slow link.
PIECE_BYTES = 64 << 10
MAX_LINE_BYTES = 64 << 10
MAX_HEADERS = 100


class ConnectError(Exception):
    """No connection was made, so nothing was sent."""


class Response:
    def __init__(self, status: int, headers: dict[str, str], content: bytes) -> None:
        self.status = status
        #: The names are in lower case.
        self.headers = headers
        self.content = content

    def json(self) -> Any:
        return json.loads(self.content)


class _Link:
    """A connection, which one request uses at a time. A response that is malformed or incomplete is an `OSError`."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        #: When its last response ended. `None` if it cannot carry another request.
        self._idle_since: float | None = None
        self._received = bytearray()
        self._timeout = 0.0

    def is_usable(self) -> bool:
        if self._idle_since is None or time.monotonic() - self._idle_since > IDLE_SECONDS:
            return False
        # An idle connection has something to read only if the node has closed it.
        descriptor = self.stream.idle_descriptor()
        return descriptor is not None and not _is_readable(descriptor)

    async def exchange(self, message: bytes, timeout: float) -> Response:
        self._idle_since = None
        self._timeout = timeout
        is_reusable = await self._send(message)
        status = 100
        while status < 200:
            start = re.match(r"HTTP/1\.([01]) (\d{3})\b", await self._line())
            if not start:
                raise OSError("the response is not HTTP")
            status = int(start[2])
            headers = await self._headers()
            is_reusable &= start[1] == "1" and "close" not in headers.get("connection", "").lower()

        if status in (204, 304):
            content = b""
        elif headers.get("transfer-encoding", "").lower() == "chunked":
            content = await self._chunks()
        elif "content-length" in headers:
            content = await self._take(_length(headers["content-length"], 10))
        else:
            is_reusable = False
            content = await self._rest()
        if is_reusable and not self._received:
            self._idle_since = time.monotonic()
        return Response(status, headers, _decoded(content, headers))

    async def _send(self, message: bytes) -> bool:
        """Returns whether all was sent. A node can refuse a request before it has read the body."""
        try:
            for start in range(0, len(message), PIECE_BYTES):
                await self.stream.write(message[start : start + PIECE_BYTES], self._timeout)
        except TimeoutError:
            raise
        except OSError:
            return False
        return True

    async def _headers(self) -> dict[str, str]:
        headers: dict[str, str] = {}
        for _ in range(MAX_HEADERS):
            line = await self._line()
            if not line:
                return headers
            name, _colon, value = line.partition(":")
            headers[name.lower()] = value.strip()
        raise OSError("the response has too many headers")

    async def _chunks(self) -> bytes:
        chunks = []
        while length := _length((await self._line()).partition(";")[0], 16):
            chunks.append(await self._take(length))
            if await self._line():
                raise OSError("a chunk of the response is longer than it says")
        await self._headers()
        return b"".join(chunks)

    async def _line(self) -> str:
        while (end := self._received.find(b"\n")) < 0:
            if len(self._received) > MAX_LINE_BYTES:
                raise OSError("a line of the response is too long")
            await self._receive()
        line = self._received[:end].decode("latin-1")
        del self._received[: end + 1]
        return line.removesuffix("\r")

    async def _take(self, length: int) -> bytes:
        while len(self._received) < length:
            await self._receive()
        taken = bytes(self._received[:length])
        del self._received[:length]
        return taken

    async def _rest(self) -> bytes:
        while piece := await self.stream.read(self._timeout):
            self._received += piece
        return bytes(self._received)

    async def _receive(self) -> None:
        piece = await self.stream.read(self._timeout)
        if not piece:
            raise OSError("the connection was closed before the end of the response")
        self._received += piece


def _length(text: str, base: int) -> int:
    if not re.fullmatch("[0-9]{1,16}" if base == 10 else "[0-9A-Fa-f]{1,16} *", text):
        raise OSError("the response has an invalid length")
    return int(text, base)


def _decoded(content: bytes, headers: dict[str, str]) -> bytes:
    if not content or headers.get("content-encoding", "").lower() != "gzip":
        return content
    try:
        return zlib.decompress(content, wbits=16 + zlib.MAX_WBITS)
    except zlib.error as error:
        raise OSError(f"cannot decompress the response: {error}") from error


def _is_readable(descriptor: int) -> bool:
    # Windows has only `select`, which other systems limit to low descriptors.
    if not hasattr(select, "poll"):
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))


class Pool:
    """The connections of one process to one node."""

    def __init__(self, runtime: Runtime, address: Address) -> None:
        self._runtime = runtime
        self._address = address
        self._idle: deque[_Link] = deque()

    async def send(self, message: bytes, timeout: float, wait: float, abort: Flag) -> Response:
        """Raises `ConnectError` or `OSError`. The response may take `wait` longer than `timeout`. When `abort` is set, it fails at once."""
        link = self._take_idle() or await self._connect(min(timeout, CONNECT_TIMEOUT), abort)
        try:
            with waking(link.stream.abort, abort):
                response = await link.exchange(message, timeout + wait)
        except BaseException:
            # The next request would get the response to this one.
            link.stream.close()
            raise
        if abort.is_set() or len(self._idle) >= IDLE_CONNECTIONS:
            link.stream.close()
        else:
            self._idle.append(link)
        return response

    def close(self) -> None:
        while link := self._take_idle():
            link.stream.close()

    async def _connect(self, timeout: float, abort: Flag) -> _Link:
        try:
            return _Link(await self._runtime.connect(self._address, timeout, abort))
        except (OSError, UnicodeError) as error:
            raise ConnectError(str(error)) from error

    def _take_idle(self) -> _Link | None:
        while True:
            try:
                link = self._idle.popleft()
            except IndexError:
                return None
            if link.is_usable():
                return link
            link.stream.close()
