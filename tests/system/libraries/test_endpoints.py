"""Stories of the two HTTP clients in which only the endpoint in use fails."""

import contextlib
import http.client
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from drivers import COMMANDS, Driver
from harness import PROGRAMS, free_port, run, send, until

JSON = {"Content-Type": "application/json"}


class Relay(BaseHTTPRequestHandler):
    """Passes requests on to a node. The server decides which requests hang, and which answers are lost."""

    def relay(self):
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

    def log_message(self, *_):
        """The requests would hide the output of a test."""


@pytest.fixture
def relay(site):
    with ThreadingHTTPServer(("127.0.0.1", free_port()), Relay) as server:
        server.node = site.nodes[0]
        server.ended = threading.Event()
        server.hangs = server.loses = lambda *_: False
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.ended.set()
        server.shutdown()


@pytest.fixture(params=COMMANDS)
def client(request, site, relay):
    """Its first endpoint is the relay."""
    driver = Driver(site, request.param, *COMMANDS[request.param], f"http://127.0.0.1:{relay.server_port}", site.endpoints[1])
    yield driver
    driver.process.kill()


def test_a_record_in_a_lost_answer_uses_up_no_attempt(site, relay, client):
    stream = f"lost-{client.name}"
    site.tool("stream", "create", stream)
    site.tool("consumer", "create", stream, "work", "--max-attempts", "1")
    revision = client("append", stream, "a", b"1")
    lost = []

    def loses(path, answer):
        if "/fetch" in path and not lost and json.loads(answer)["records"]:
            lost.append(answer)
            return True
        return False

    relay.loses = loses
    record, attempt = client.begin("consume", stream, "work").next()
    assert lost and (record["revision"], attempt) == (revision, 1)


def test_a_worker_keeps_its_record_through_another_node(site, relay, client):
    stream = f"kept-{client.name}"
    site.tool("stream", "create", stream)
    site.tool("consumer", "create", stream, "all", "--ack-timeout", "10s")
    client("append", stream, "a", b"1")
    relay.hangs = lambda path: "/extend" in path
    client.begin("consume", stream, "all").next()
    # That is longer than the timeout.
    rival = send(site.nodes[2].ports.http, "POST", f"/api/v1/streams/{stream}/consumers/all/fetch?wait=13s", {}, JSON)
    assert rival.json()["records"] == []


def test_an_instance_on_localhost_never_moves_to_another_machine(site, relay, client):
    name = f"local-{client.name}"
    client.begin("register", name, "one", "http://localhost:8080").next()

    def instances():
        return send(site.nodes[0].ports.http, "GET", f"/srv/{name}").json()

    assert instances()
    relay.hangs = lambda path: name in path
    until(lambda: instances() == {})
    relay.hangs = lambda _: False
    relay.ended.set()
    until(instances)
    entry = send(site.nodes[0].ports.http, "GET", f"/api/v1/streams/registry/records?filter=srv/{name}/one").json()["records"][-1]["text"]
    assert json.loads(entry)["@member"] == relay.node.name


def test_the_tool_takes_a_lock_with_only_the_grant_for_locks(site, tmp_path):
    (tmp_path / "credential").write_text(site.tool("credential", "create", "locker", "--grant", "write global/registry"))
    options = ["--endpoint", site.endpoints[0], "--credential-file", tmp_path / "credential"]
    assert run(PROGRAMS / "hivemind", *options, "lock", "granted", "--", "echo", "held") == "held\n"
