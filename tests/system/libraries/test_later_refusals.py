"""After an attempt of unknown outcome, the Python client reports no refusal as "nothing was changed"."""

import contextlib
import json
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from hivemind_client import Client, Conflict, OutcomeUnknown, _connection

REFUSALS = {400: "bad-body", 401: "unauthorized", 404: "not-found", 409: "conflict", 429: "too-many-requests", 503: "no-quorum"}
WRITES: dict[str, Callable[[Client], object]] = {
    "put": lambda client: client.put("a", "1"),
    "delete": lambda client: client.delete("a"),
    "append": lambda client: client.append("orders", "a", "1"),
    "transaction": lambda client: client.transaction().put("a", "1").commit(),
    "register": lambda client: client.register("web", "one", "http://127.0.0.1:1/"),
    "lock": lambda client: client.lock("a", ttl=3600, wait=0.5).__enter__(),
}


@contextlib.contextmanager
def refusing_node(status: int, kind: str) -> Iterator[str]:
    """The URL of a server that loses the answer to the first change, and refuses all later ones."""
    has_lost = threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.send_header("Hivemind-Repeats-Writes", "true")
            self.end_headers()
            if "/leader/turn" in self.path:
                self.wfile.write(json.dumps({"has_come": True, "ticket": 1}).encode())

        def do_POST(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if has_lost.is_set():
                self.send_response(status)
                self.end_headers()
                self.wfile.write(json.dumps({"type": f"urn:hivemind:problem:{kind}", "detail": "nothing was changed"}).encode())
            has_lost.set()

        def do_PUT(self) -> None:
            self.do_POST()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.mark.parametrize("write", WRITES)
@pytest.mark.parametrize("status", REFUSALS)
def test_the_outcome_stays_unknown_whatever_refusal_follows(monkeypatch: pytest.MonkeyPatch, write: str, status: int) -> None:
    monkeypatch.setattr(_connection, "REPETITION", 0.05)
    monkeypatch.setattr(_connection, "RETRY_DELAY", 0.03)
    with refusing_node(status, REFUSALS[status]) as url, Client(url) as client, pytest.raises(OutcomeUnknown):
        WRITES[write](client)


def test_a_failed_condition_is_the_answer_to_all_attempts() -> None:
    with refusing_node(412, "changed") as url, Client(url) as client, pytest.raises(Conflict):
        client.put("a", "1")
