"""Minimal clients of HTTP and NATS. They are cheap, because they share the processors with the servers."""

import json
import selectors
import socket
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from measuring import TIMEOUT


class Request(NamedTuple):
    method: str
    path: str
    #: Bytes are sent as they are, and anything else as JSON.
    body: object = b""
    #: Further lines of the head, each with its line ending.
    headers: str = ""


def encoded(body: object) -> bytes:
    return body if isinstance(body, bytes) else json.dumps(body).encode()


class Connection:
    """To a port on loopback, or to a Unix socket."""

    def __init__(self, target: int | Path) -> None:
        self.socket = socket.socket(socket.AF_INET if isinstance(target, int) else socket.AF_UNIX)
        self.socket.settimeout(TIMEOUT)
        if isinstance(target, int):
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect(("127.0.0.1", target) if isinstance(target, int) else str(target))
        self._reader = self.socket.makefile("rb")

    def _line(self) -> bytes:
        if line := self._reader.readline():
            return line.rstrip()
        raise ConnectionError("the server has closed the connection")


class Http(Connection):
    #: Those of the last response, with names in lower case.
    headers: dict[bytes, bytes]

    def send(self, request: Request) -> None:
        body = encoded(request.body)
        head = f"{request.method} {request.path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
        self.socket.sendall(f"{head}{request.headers}Content-Length: {len(body)}\r\n\r\n".encode() + body)

    def receive(self) -> bytes:
        """The body of the next response. Any status but success is an error."""
        status = int(self._line().split()[1])
        fields = (line.partition(b": ") for line in iter(self._line, b""))
        self.headers = {name.lower(): value for name, _, value in fields}
        if b"transfer-encoding" in self.headers:
            body = b"".join(self._chunks())
        else:
            body = self._reader.read(int(self.headers.get(b"content-length", 0)))
        if status >= 300:
            raise OSError(f"status {status}: {body[:300]!r}")
        return body

    def skip_to(self, text: bytes) -> None:
        """Reads an endless response up to the line with this text."""
        while text not in self._line():
            pass

    def _chunks(self) -> Iterator[bytes]:
        while size := int(self._line(), 16):
            yield self._reader.read(size + 2)[:-2]
        self._line()

    def ask(self, request: Request) -> bytes:
        self.send(request)
        return self.receive()

    def json(self, method: str, path: str, body: object = b"") -> Any:
        return json.loads(self.ask(Request(method, path, body)) or "null")


def exchange(connections: Sequence[Http], requests: Iterable[Request]) -> list[bytes]:
    """Keeps one request in flight on each connection, and returns the bodies of the responses."""
    if len(connections) == 1:
        return [connections[0].ask(request) for request in requests]
    waiting = iter(requests)
    bodies = []
    with selectors.DefaultSelector() as selector:
        for connection, first in zip(connections, waiting, strict=False):
            connection.send(first)
            selector.register(connection.socket, selectors.EVENT_READ, connection)
        while selector.get_map():
            ready = selector.select(TIMEOUT)
            assert ready, "no response has arrived"
            for key, _ in ready:
                bodies.append(key.data.receive())
                if request := next(waiting, None):
                    key.data.send(request)
                else:
                    selector.unregister(key.fileobj)
    return bodies


class Nats(Connection):
    """All responses and deliveries arrive in one inbox."""

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self._inbox = f"inbox.{self.socket.getsockname()[1]}"
        self._line()
        self.socket.sendall(f'CONNECT {{"verbose":false,"headers":true,"no_responders":true}}\r\nSUB {self._inbox} 1\r\n'.encode())

    def publish(self, messages: Iterable[tuple[str, bytes]]) -> None:
        """Each message is a subject with a body, and asks for a response."""
        frames = (f"PUB {subject} {self._inbox} {len(body)}\r\n".encode() + body + b"\r\n" for subject, body in messages)
        self.socket.sendall(b"".join(frames))

    def receive(self) -> tuple[str, bytes]:
        """The subject for an acknowledgement, if the message has one, and its body."""
        while (words := self._line().split())[0] not in (b"MSG", b"HMSG"):
            if words[0] == b"PING":
                self.socket.sendall(b"PONG\r\n")
        body = self._reader.read(int(words[-1]) + 2)[:-2]
        # Only a status has headers here, such as that of a request without a responder.
        assert words[0] == b"MSG", body
        return words[-2].decode(), body

    def api(self, subject: str, body: object = b"") -> Any:
        self.publish([(f"$JS.API.{subject}", encoded(body))])
        response = json.loads(self.receive()[1])
        assert "error" not in response, response
        return response
