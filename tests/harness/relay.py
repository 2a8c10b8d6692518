"""An HTTP endpoint in front of a node, at which a test lets requests hang and loses answers."""

import contextlib
import http.client
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self

from .node import Node


class Relay(ThreadingHTTPServer):
    def __init__(self, node: Node) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.node = node
        self.url = f"http://127.0.0.1:{self.server_port}"
        #: Gets the path. A request that hangs never reaches the node, and stays open until `ended` is set.
        self.hangs: Callable[[str], bool] = lambda _: False
        #: Gets the path, and the body of the answer.
        self.loses: Callable[[str, bytes], bool] = lambda *_: False
        self.ended = threading.Event()

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ended.set()
        self.shutdown()
        self.server_close()


class _Handler(BaseHTTPRequestHandler):
    server: Relay

    def relay(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.server.hangs(self.path):
            self.server.ended.wait()
            return
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.node.ports.http, timeout=90)) as node:
            node.request(self.command, self.path, body, {name: value for name, value in self.headers.items() if name.lower() != "host"})
            response = node.getresponse()
            answer = response.read()
        if self.server.loses(self.path, answer):
            return
        self.send_response(response.status)
        for name, value in response.getheaders():
            self.send_header(name, value)
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST = do_PUT = do_DELETE = relay

    def handle(self) -> None:
        # A client that stops abandons its wait.
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_: object) -> None:
        """The requests would hide the output of a test."""
