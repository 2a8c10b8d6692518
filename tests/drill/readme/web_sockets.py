"""Clients whose connections never end."""

import base64
import contextlib
import random
import re
import socket
import ssl

from harness.nginx import TRIED

from ..layout import Instance, Service
from ..office import Office
from ..works import HTTP_TIMEOUT
from .works import Browser

#: For each instance. nginx chooses at random, so it takes several to reach all.
ATTEMPTS = 20


class WebSockets(contextlib.ExitStack):
    """They lead through nginx, and stay open until their application or the context ends."""

    def __init__(self, browser: Browser, office: Office) -> None:
        super().__init__()
        self._tls = browser.tls
        self._office = office
        self._instances: dict[ssl.SSLSocket, Instance] = {}

    def connect_to(self, instances: list[Instance]) -> None:
        """Opens WebSockets until each of these has one. They are instances of one service."""
        by_place = {(instance.host.name, instance.port): instance for instance in instances}
        for _ in range(ATTEMPTS * len(instances)):
            connection, place = self._open(instances[0].service)
            self._instances[connection] = by_place[place]
            if self.connected_instances() == set(instances):
                return
        raise AssertionError(f"WebSockets reach only {len(self.connected_instances())} of {len(instances)} instances")

    def connected_instances(self) -> set[Instance]:
        return {instance for connection, instance in self._instances.items() if _is_open(connection)}

    def _open(self, service: Service) -> tuple[ssl.SSLSocket, tuple[str, int]]:
        """Also returns the host and the port of the instance."""
        with self._office.network.entered():
            plain = socket.create_connection((random.choice(list(self._office.host_names)), 443), HTTP_TIMEOUT)
        connection = self.enter_context(self._tls.wrap_socket(plain, server_hostname=service.server_name))
        key = base64.b64encode(random.randbytes(16)).decode()
        headers = f"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n"
        connection.sendall(f"GET /chat HTTP/1.1\r\nHost: {service.server_name}\r\n{headers}\r\n".encode())
        head = connection.recv(4096).decode(errors="replace")
        tried = re.search(rf"{TRIED}: ([\d.]+):(\d+)\r\n", head)
        assert head.startswith("HTTP/1.1 101") and tried, f"no WebSocket: {head}"
        connection.setblocking(False)
        return connection, (self._office.host_names[tried[1]], int(tried[2]))


def _is_open(connection: ssl.SSLSocket) -> bool:
    """Discards the pings that have arrived."""
    try:
        while connection.recv(4096):
            pass
    except OSError as error:
        return isinstance(error, ssl.SSLWantReadError)
    return False
