"""Stands between the proxies and Pebble, notes each request, and lets a test disturb it."""

import base64
import contextlib
import http.client
import json
import re
import ssl
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import run
from harness.acme import PORT
from harness.https_cluster import HttpsCluster

GATEWAY_PORT = 14001
#: The steps of an order, by the beginning of their paths in Pebble.
STEPS = {
    "order-plz": "order",
    "authZ": "authorization",
    "chalZ": "challenge",
    "my-order": "poll",
    "finalize-order": "finalize",
    "certZ": "download",
}


@dataclass
class Response:
    status: int
    body: bytes
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Request:
    #: A value of `STEPS`, or the beginning of another path.
    step: str
    #: The server name of its order.
    name: str | None
    payload: str
    time: float
    client_port: int
    user_agent: str
    #: Sends it to Pebble.
    forward: Callable[[], Response]

    def client_process(self) -> int:
        found = re.search(r"pid=(\d+)", run("ss", "-Htnp", f"sport = :{self.client_port}"))
        assert found
        return int(found[1])


def problem(status: int, kind: str, detail: str = "by the \x1b[31mtest", **headers: str) -> Response:
    body = json.dumps({"type": f"urn:ietf:params:acme:error:{kind}", "detail": detail}).encode()
    return Response(status, body, {name.replace("_", "-"): value for name, value in headers.items()})


class Gateway:
    def __init__(self, cluster: HttpsCluster, *options: str) -> None:
        """It also enables automatic certificates through itself, with these further options."""
        self.requests: list[Request] = []
        self.respond: Callable[[Request], Response] = lambda request: request.forward()
        self._ca = cluster.ca
        self._names: dict[str, str] = {}
        gateway = self

        class Handler(BaseHTTPRequestHandler):
            def handle_request(self) -> None:
                with contextlib.suppress(OSError):
                    gateway._handle(self)

            do_GET = do_HEAD = do_POST = handle_request

            def log_message(self, *_: object) -> None:
                pass

        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self._ca.folder / "cert.pem", self._ca.folder / "key.pem")
        server = cluster.enter_context(ThreadingHTTPServer(("127.0.0.1", GATEWAY_PORT), Handler))
        server.socket.listen(128)
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cluster.callback(server.shutdown)
        cluster.enable(*(option.replace(f":{PORT}/", f":{GATEWAY_PORT}/") for option in self._ca.enable_options()), *options)

    def seen(self, step: str, name: str) -> list[Request]:
        return [request for request in self.requests if (request.step, request.name) == (step, name)]

    def _handle(self, client: BaseHTTPRequestHandler) -> None:
        body = client.rfile.read(int(client.headers.get("Content-Length", "0")))
        payload = base64.urlsafe_b64decode(json.loads(body)["payload"] + "==").decode() if body else ""
        start = client.path.split("/")[1]
        name = json.loads(payload)["identifiers"][0]["value"] if start == "order-plz" else self._names.get(client.path)

        def forward() -> Response:
            connection = http.client.HTTPSConnection("127.0.0.1", PORT, context=self._ca.trust_in_directory)
            # Pebble takes its URLs from the header `Host`.
            connection.request(client.command, client.path, body or None, dict(client.headers))
            received = connection.getresponse()
            response = Response(received.status, received.read(), dict(received.headers))
            if name:
                paths = re.findall(rf":{GATEWAY_PORT}(/[\w/-]+)", f"{response.headers.get('Location')} {response.body.decode()}")
                self._names |= dict.fromkeys(paths, name)
            return response

        agent = client.headers.get("User-Agent", "")
        request = Request(STEPS.get(start, start), name, payload, time.monotonic(), client.client_address[1], agent, forward)
        self.requests.append(request)
        response = self.respond(request)
        client.send_response_only(response.status)
        for header, value in response.headers.items():
            if header not in ("Content-Length", "Transfer-Encoding"):
                client.send_header(header, value)
        client.send_header("Content-Length", str(len(response.body)))
        client.end_headers()
        client.wfile.write(response.body)
