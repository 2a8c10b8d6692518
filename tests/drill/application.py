"""A small web server that says who it is. It is a thread, because a process for each would take more processor time than the daemons."""

import contextlib
import socket
import threading
import time
from http import HTTPStatus

from harness import Namespace

from .layout import Instance, Service

#: The seconds for which a new release answers with the status 503.
WARM_UP = 4
GOOD = "good"
BROKEN = "broken"


def deploy_command(service: Service, release: str) -> list[str]:
    """Stands for `systemctl restart`: on a host of the service, it starts the release, and returns before that is ready."""
    return ["curl", "--silent", "--noproxy", "*", "--request", "POST", f"http://127.0.0.1:{service.port}/{release}"]


class Application:
    def __init__(self, instance: Instance, network: Namespace) -> None:
        self.instance = instance
        self.release = GOOD
        self.deployments = 0
        self._network = network
        self._ready_at = 0.0
        self._listener: socket.socket | None = None

    def start(self) -> None:
        with self._network.entered():
            self._listener = socket.create_server(("0.0.0.0", self.instance.port))
        # The kernel holds a connection back until its request is there, which is one packet. So a paused client blocks no other.
        self._listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 60)
        threading.Thread(target=self._accept, args=[self._listener], daemon=True).start()

    def crash(self) -> None:
        assert self._listener, f"{self.instance.name} does not run"
        # This also wakes the thread that waits in `accept`.
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener = None

    def _accept(self, listener: socket.socket) -> None:
        with listener, contextlib.suppress(OSError):
            while True:
                connection, _ = listener.accept()
                with connection, contextlib.suppress(OSError):
                    self._answer(connection)

    def _answer(self, connection: socket.socket) -> None:
        request = connection.recv(4096, socket.MSG_DONTWAIT).decode()
        if request.startswith("POST"):
            self._deploy(request.split()[1].removeprefix("/"))
        status = self._status()
        body = self.instance.name
        connection.sendall(f"HTTP/1.0 {status.value} {status.phrase}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    def _deploy(self, release: str) -> None:
        self._ready_at = time.monotonic() + WARM_UP
        self.release = release
        self.deployments += 1

    def _status(self) -> HTTPStatus:
        if self.release == BROKEN:
            return HTTPStatus.INTERNAL_SERVER_ERROR
        if time.monotonic() < self._ready_at:
            return HTTPStatus.SERVICE_UNAVAILABLE
        return HTTPStatus.OK
