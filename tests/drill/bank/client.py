"""Clients that repeat requests: one of the HTTP API, as docs/guides/http-api.md says, and one of Consul."""

import http.client
import time
import uuid
from collections import deque
from collections.abc import Sequence
from http import HTTPStatus

from harness import Answer, Node, send

from ..layout import CONSUL_PORT

# All in seconds.
ATTEMPT = 4
BETWEEN_ATTEMPTS = 0.5
#: Enough for two silent daemons, and an election on a busy machine.
PATIENCE = 20


class Client:
    """It stays with one node until that fails. Each thread needs its own client."""

    def __init__(self, nodes: Sequence[Node], credential: str) -> None:
        self._nodes = deque(nodes)
        self._headers = {"Authorization": f"Bearer {credential}", "Content-Type": "application/json"}

    def send(self, method: str, path: str, body: object = b"", headers: dict[str, str] | None = None) -> Answer:
        """Returns the first definite answer, which can be a refusal. After `TimeoutError`, the outcome is unknown."""
        headers = self._headers | (headers or {})
        if method != "GET":
            headers["Idempotency-Key"] = uuid.uuid4().hex
        end = time.monotonic() + PATIENCE
        while True:
            try:
                return self._attempt(method, path, body, headers)
            except (OSError, http.client.HTTPException) as error:
                if time.monotonic() > end:
                    raise TimeoutError(f"{method} {path} at {self._nodes[0].name}: {error}") from error
            self._nodes.rotate(-1)
            time.sleep(BETWEEN_ATTEMPTS)

    def _attempt(self, method: str, path: str, body: object, headers: dict[str, str], /) -> Answer:
        node = self._nodes[0]
        with node.entered():
            answer = send(node.ports.http, method, path, body, headers, ATTEMPT)
        # A new member needs a moment to learn the credentials.
        if answer.status >= 500 or answer.status in (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.UNAUTHORIZED):
            raise ConnectionError(f"{answer.status} {answer.text}")
        return answer


class ConsulClient(Client):
    """It knows only Consul's port and token, and has no `Idempotency-Key`."""

    def __init__(self, nodes: Sequence[Node], credential: str) -> None:
        super().__init__([node for node in nodes if "consul_api" in node.roles], credential)
        self._token = credential

    def _attempt(self, method: str, path: str, body: object, _headers: dict[str, str], /) -> Answer:
        with self._nodes[0].entered():
            answer = send(CONSUL_PORT, method, path, body, {"X-Consul-Token": self._token}, ATTEMPT)
        # A new member needs a moment to learn the credentials.
        if answer.status >= 500 or answer.status == HTTPStatus.FORBIDDEN:
            raise ConnectionError(f"{answer.status} {answer.text}")
        return answer
