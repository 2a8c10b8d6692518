"""gRPC, and the recipe for one certificate on all proxies."""

import os
import re
import shutil
import socket
import ssl
from pathlib import Path

import pytest

from harness import PROGRAMS, CommandError, run, until
from proxies import REPOSITORY, Proxies, Proxy, instances, issue_certificate, route

NAME = "shop.example.org"


def test_grpc_carries_streams_and_trailers_and_passes_a_stopped_host(proxies: Proxies, tmp_path: Path) -> None:
    routes = {"plain.test": [], "kept.test": ["keepalive"], "all.test": ["keepalive", "sticky", "near"]}
    certificate = issue_certificate(tmp_path, *routes)
    for proxy in proxies.all:
        shutil.copytree(tmp_path, proxy.nginx.folder / "certificates/grpc")
    text = "".join(route(name, "grpc", *options) + 'certificate = "grpc"\n' for name, options in routes.items())
    proxies.publish(instances(9010, 9011) + text, instances(9010))
    targets = [f"{name}:{proxy.tls_port}" for proxy in proxies.all for name in routes]
    assert run("/usr/bin/python3", Path(__file__).with_name("grpc_calls.py"), certificate, *targets).split() == targets


def on_host(proxy: Proxy, script: str) -> list[str]:
    """The command for a script of the manual, with the folders and the daemon of this host."""
    script = script.replace("/etc/hivemind", str(proxy.node.folder)).replace("/etc/nginx", str(proxy.nginx.folder))
    return ["sh", "-ec", f'hivemind() {{ {PROGRAMS}/hivemind --config {proxy.node.config} "$@"; }}\n{script}']


def wait_for_files(proxy: Proxy, certificate: Path) -> None:
    files = [proxy.nginx.folder / f"certificates/{NAME}.{ending}" for ending in ("pem", "key")]
    until(lambda: all(certificate.read_text() in file.read_text() for file in files))


def test_the_recipe_brings_a_certificate_and_its_renewal_only_to_the_proxies(proxies: Proxies, tmp_path: Path) -> None:
    section = (REPOSITORY / "docs/reference/watch.md").read_text().split("\n## One certificate on all proxies")[1].split("\n## ")[0]
    protect, hook, template, watch = re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)
    voter, issuer, _ = proxies.all
    run(*on_host(voter, protect), cwd=tmp_path)
    shutil.copy(tmp_path / "certbot.credential", issuer.node.folder)
    for proxy in proxies.all:
        shutil.copy(tmp_path / "proxies.credential", proxy.node.folder)
        (proxy.node.folder / "certificate.j2").write_text(template)
        proxies.spawn(f"watch-{proxy.node.name}", *on_host(proxy, watch))

    for _ in ("first", "renewed"):
        certificate = issue_certificate(tmp_path / NAME, NAME)
        run(*on_host(issuer, hook), env=os.environ | {"RENEWED_LINEAGE": str(certificate.parent)})
        for proxy in proxies.all:
            wait_for_files(proxy, certificate)
        # A change saves the wait for the next periodic check.
        proxies.publish(instances(8001) + route(NAME) + f'certificate = "{NAME}"\n')
        for proxy in proxies.all:
            plain = socket.create_connection(("127.0.0.1", proxy.tls_port), timeout=60)
            with ssl.create_default_context(cafile=certificate).wrap_socket(plain, server_hostname=NAME) as connection:
                connection.sendall(f"GET / HTTP/1.0\r\nHost: {NAME}\r\n\r\n".encode())
                assert connection.recv(4096).startswith(b"HTTP/1.1 200")

    secret = (tmp_path / NAME / "privkey.pem").read_bytes().splitlines()[1]
    for proxy in proxies.all:
        with pytest.raises(CommandError, match="protected|grant"):
            proxy.node.hivemind("kv", "get", f"certificates/{NAME}")
        copies = [file for file in proxy.nginx.folder.rglob("*") if file.is_file() and secret in file.read_bytes()]
        assert {file.stat().st_mode & 0o777 for file in [*copies, *tmp_path.glob("*.credential")]} == {0o600}
