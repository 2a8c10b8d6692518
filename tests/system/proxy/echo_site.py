"""A site whose application responds with the request, and the files that its routes need on the proxies."""

import http.client
import json
import shutil
import socket
import ssl
from http.server import BaseHTTPRequestHandler
from pathlib import Path

from harness import Answer, send, until
from proxies import Proxies, Proxy, instances, issue_certificate, route

ECHO_PORT = 9030
SITE = "keys.test"
#: The user `ann` with the password `secret`.
PASSWORD = {"Authorization": "Basic YW5uOnNlY3JldA=="}


class Echo(BaseHTTPRequestHandler):
    """Responds with the request. At `…/events` and `…/chunks`, it sends one line, and keeps the stream open until the client leaves."""

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        path, _, query = self.path.partition("?")
        if path.endswith("/chunks"):
            self.protocol_version = "HTTP/1.1"
        self.send_response(200)
        if query.startswith("header="):
            self.send_header("X-Large", "x" * int(query.removeprefix("header=")))
        if query == "unbuffered":
            self.send_header("X-Accel-Buffering", "no")
        if query.startswith("accel="):
            self.send_header("X-Accel-Redirect", query.removeprefix("accel="))
        line = b"data: " + body + b"\n\n"
        if path.endswith("/events"):
            self.send_header("Content-Type", "text/event-stream")
        elif path.endswith("/chunks"):
            self.send_header("Transfer-Encoding", "chunked")
            line = b"%x\r\n%s\r\n" % (len(line), line)
        else:
            self.end_headers()
            self.wfile.write(json.dumps({"path": self.path, **{name.lower(): value for name, value in self.headers.items()}}).encode())
            return
        self.end_headers()
        self.wfile.write(line)
        self.rfile.read(1)

    def do_POST(self) -> None:
        self.do_GET()

    def do_DELETE(self) -> None:
        self.do_GET()

    def log_message(self, *_: object) -> None:
        pass


def save(proxies: Proxies, name: str, text: str | bytes) -> None:
    for proxy in proxies.all:
        directory = proxy.nginx.folder / "includes"
        directory.mkdir(exist_ok=True)
        (directory / "draft").write_bytes(text.encode() if isinstance(text, str) else text)
        (directory / "draft").replace(directory / f"{name}.conf")


def with_include(path: str, name: str, *options: str) -> str:
    return route(SITE, *options) + f'path = "{path}"\ninclude = "{name}"\n'


def publish(proxies: Proxies, *routes: str) -> None:
    proxies.publish(instances(ECHO_PORT) + route(SITE) + "".join(routes))


def get(proxy: Proxy, path: str, headers: dict[str, str] | None = None, body: bytes = b"", name: str = SITE) -> Answer:
    return send(proxy.port, "POST" if body else "GET", path, body, {"Host": name, **(headers or {})})


def wait_for_status(proxies: Proxies, path: str, status: int) -> None:
    until(lambda: all(get(proxy, path).status == status and len(proxy.nginx.workers()) == 1 for proxy in proxies.all))


def problems(proxies: Proxies, words: str) -> set[tuple[str, str]]:
    """The reporter and the severity of each problem with these words."""
    listed = json.loads(proxies.founder.hivemind("problems", "--json"))["problems"]
    return {(problem["member"], problem["severity"]) for problem in listed if words in problem["message"]}


def certify(proxies: Proxies, directory: Path, name: str) -> ssl.SSLContext:
    certificate = issue_certificate(directory, name)
    for proxy in proxies.all:
        shutil.copytree(directory, proxy.nginx.folder / "certificates" / name, dirs_exist_ok=True)
    return ssl.create_default_context(cafile=certificate)


def connect(proxy: Proxy, name: str, tls: ssl.SSLContext | None) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(name)
    connection.sock = socket.create_connection(("127.0.0.1", proxy.tls_port if tls else proxy.port), timeout=60)
    if tls:
        connection.sock = tls.wrap_socket(connection.sock, server_hostname=name)
    return connection
