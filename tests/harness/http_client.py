"""One HTTP request on a new connection, to a port on loopback or to a Unix socket."""

import contextlib
import http.client
import json
import socket
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

TIMEOUT = 90


@dataclass
class Answer:
    status: int
    text: str
    #: The header `X-Consul-Index`, or 0.
    index: int
    headers: http.client.HTTPMessage = field(compare=False, repr=False)

    def json(self) -> Any:
        assert self.status == 200, self
        return json.loads(self.text or "null")


def send(
    target: int | Path, method: str, path: str, body: object = b"", headers: dict[str, str] | None = None, timeout: float = TIMEOUT
) -> Answer:
    """Sends bytes as they are, and any other body as JSON."""
    port = target if isinstance(target, int) else None
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)) as connection:
        if isinstance(target, Path):
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(timeout)
            connection.sock.connect(str(target))
        connection.request(method, path, body if isinstance(body, bytes) else json.dumps(body), headers or {})
        response = connection.getresponse()
        return Answer(response.status, response.read().decode(), int(response.getheader("X-Consul-Index", "0")), response.headers)
