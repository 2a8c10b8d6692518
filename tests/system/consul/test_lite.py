"""hivemind-lite has the role by default."""

import contextlib
import os
import re
import socket
import sys

import pytest

from harness import PROGRAMS, Sandbox, free_port, send, until


@pytest.fixture
def sandbox():
    with Sandbox() as empty:
        yield empty


@contextlib.contextmanager
def start_lite(sandbox, folder, *options):
    hosts = folder / "hosts"
    hosts.mkdir()
    (hosts / "web1.toml").write_text('addresses = ["127.0.0.1"]\n[[http]]\nnames = ["localhost"]\nservice = "my-shop"\n')
    ports = ["--http-listen", "127.0.0.1:0", "--dns-listen", "127.0.0.1:0"]
    environment = os.environ | {"XDG_RUNTIME_DIR": str(sandbox.folder)}
    lite = sandbox.spawn(folder.name, PROGRAMS / "hivemind-lite", "--hosts", hosts, *ports, *options, env=environment)
    try:
        until(lambda: "ready in" in lite.log.read_text())
        yield lite.log
    finally:
        # It then stops its nginx, and removes its data.
        lite.process.terminate()
        lite.process.wait(30)


def test_a_registered_service_gets_requests_from_nginx(sandbox, tmp_path):
    front, back = free_port(), free_port()
    sandbox.spawn("shop", sys.executable, "-m", "http.server", "--bind", "127.0.0.7", back, cwd=tmp_path)
    with start_lite(sandbox, tmp_path, f"--nginx=127.0.0.1:{front}") as log:
        port = int(until(lambda: re.search(r"the Consul API at 127.0.0.1:(\d+)\n", log.read_text()))[1])
        service = {"Name": "My_Shop", "Address": "127.0.0.7", "Port": back}
        until(lambda: send(port, "PUT", "/v1/agent/service/register", service).status == 200)
        until(lambda: "web1.toml" in send(front, "GET", "/hosts/", headers={"Host": "localhost"}).text)


def test_a_taken_port_is_only_a_notice(sandbox, tmp_path):
    port = free_port()
    with socket.create_server(("127.0.0.1", port)), start_lite(sandbox, tmp_path, f"--consul-listen=127.0.0.1:{port}") as log:
        assert "--consul-listen" in log.read_text()
