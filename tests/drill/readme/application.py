"""The process of an application: `application.py SERVICE PORT`. It has no graceful shutdown, so SIGTERM cuts its requests.

The file `release` in its working directory names its release. `bad-…` passes the health check, but fails all other requests.
`broken-…` fails both. `crashing-…` passes the health check, and exits at the first other request.
`hanging-…` passes it, and answers nothing else. `late-…` works until the file `/run/shared/fail-late-…` exists, and is then like `bad-…`.
The file `served` gets a line with the release for each request of a client.

With the port 0, it is a worker. Its release `crashing-…` exits after a second.
"""

import base64
import contextlib
import hashlib
import os
import signal
import socket
import sys
import threading
import time
from http import HTTPStatus
from pathlib import Path
from typing import NoReturn

#: After a start, the port stays closed for this many seconds.
LOADING = 1
#: Then all responses have the status 503 for this many seconds.
WARM_UP = 3
#: The seconds that a POST takes.
SLOW = 25
#: The seconds between two pings on a WebSocket, which keep nginx from closing it.
BETWEEN_PINGS = 10
#: From RFC 6455, like the frame.
WEB_SOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
PING = b"\x89\x00"


class Application:
    def __init__(self, service: str) -> None:
        self._service = service
        self._release = Path("release").read_text().strip()
        self._ready_at = time.monotonic() + LOADING + WARM_UP

    def serve(self, port: int) -> None:
        time.sleep(LOADING)
        with socket.create_server(("0.0.0.0", port)) as listener:
            while True:
                connection, _ = listener.accept()
                threading.Thread(target=self._respond, args=[connection], daemon=True).start()

    def work(self) -> None:
        time.sleep(LOADING)
        if self._release.startswith("crashing"):
            sys.exit(1)
        signal.pause()

    def _respond(self, connection: socket.socket) -> None:
        with connection, connection.makefile() as request, contextlib.suppress(OSError):
            lines = list(iter(lambda: request.readline().strip(), ""))
            if not lines:
                return
            method, path, _ = lines[0].split()
            headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines[1:])}
            location = ""
            if self._service == "shop" and headers.get("x-forwarded-proto") != "https":
                status = HTTPStatus.MOVED_PERMANENTLY
                location = f"Location: https://{headers['host']}{path}\r\n"
            elif path == "/health":
                status = self._health()
            else:
                status = self._handle(method, path)
            if status is HTTPStatus.OK and headers.get("upgrade") == "websocket":
                _hold_web_socket(connection, headers["sec-websocket-key"])
            tag = "primary." if path.startswith("/primary/") else ""
            body = f"{tag}{self._service}@{socket.gethostname()}"
            connection.sendall(f"HTTP/1.0 {status.value} {status.phrase}\r\n{location}Content-Length: {len(body)}\r\n\r\n{body}".encode())

    def _health(self) -> HTTPStatus:
        if self._release.startswith("broken"):
            return HTTPStatus.INTERNAL_SERVER_ERROR
        if time.monotonic() < self._ready_at:
            return HTTPStatus.SERVICE_UNAVAILABLE
        return HTTPStatus.OK

    def _handle(self, method: str, path: str) -> HTTPStatus:
        with Path("served").open("a") as served:
            served.write(f"{self._release}\n")
        if self._release.startswith("crashing"):
            os._exit(1)
        if self._release.startswith("hanging"):
            threading.Event().wait()
        if self._release.startswith("bad") or Path(f"/run/shared/fail-{self._release}").exists():
            return HTTPStatus.INTERNAL_SERVER_ERROR
        if path.startswith("/primary/") and not Path("primary").exists():
            return HTTPStatus.MISDIRECTED_REQUEST
        status = self._health()
        if status is HTTPStatus.OK and method == "POST":
            time.sleep(SLOW)
        return status


def _hold_web_socket(connection: socket.socket, key: str) -> NoReturn:
    """Raises `OSError` when the client has left."""
    accept = base64.b64encode(hashlib.sha1(f"{key}{WEB_SOCKET_GUID}".encode()).digest()).decode()
    headers = f"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: {accept}\r\n"
    connection.sendall(f"HTTP/1.1 101 Switching Protocols\r\n{headers}\r\n".encode())
    while True:
        time.sleep(BETWEEN_PINGS)
        connection.sendall(PING)


if __name__ == "__main__":
    application = Application(sys.argv[1])
    if port := int(sys.argv[2]):
        application.serve(port)
    else:
        application.work()
