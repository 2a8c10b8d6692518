"""gRPC through the proxies."""

import itertools
import shutil
import socket
import ssl
from pathlib import Path

from harness import run
from harness.nginx import start_nginx
from proxies import Proxies, Proxy, instances, issue_certificate, route


def test_grpc_carries_streams_and_trailers_and_passes_a_stopped_host(proxies: Proxies, tmp_path: Path) -> None:
    routes = {"plain.test": [], "kept.test": ["keepalive"], "all.test": ["keepalive", "sticky", "near"]}
    certificate = issue_certificate(tmp_path, *routes)
    for proxy in proxies.all:
        shutil.copytree(tmp_path, proxy.nginx.folder / "certificates/grpc")
    text = "".join(route(name, "grpc", *options) + 'certificate = "grpc"\n' for name, options in routes.items())
    proxies.publish(instances(9010, 9011) + text, instances(9010))
    targets = [f"{name}:{proxy.tls_port}" for proxy in proxies.all for name in routes]
    assert run("/usr/bin/python3", Path(__file__).with_name("grpc_calls.py"), certificate, *targets).split() == targets


def request_over_tls(proxy: Proxy, server_name: str | None, head: str) -> str:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    plain = socket.create_connection(("127.0.0.1", proxy.tls_port), timeout=60)
    with context.wrap_socket(plain, server_hostname=server_name) as connection:
        connection.sendall(f"{head}\r\n".encode())
        return connection.makefile().read().partition("\n\n")[2]


def test_only_names_with_grpc_allow_underscores_and_none_imitates_a_header_of_the_proxy(proxies: Proxies, tmp_path: Path) -> None:
    issue_certificate(tmp_path, "mixed.test", "other.test")
    for proxy in proxies.all:
        shutil.copytree(tmp_path, proxy.nginx.folder / "certificates/mixed")
    # A variable has only the first of several spellings, so the size of the request shows whether another one has arrived.
    answer = 'return 200 "$http_tenant_id,$http_x_forwarded_for,$http_x_forwarded_proto,$request_length";'
    start_nginx(proxies.folder / "echo", f"server {{ listen 9020; underscores_in_headers on; {answer} }}")
    routes = [route("mixed.test", "grpc") + 'path = "/cart/"\n', route("mixed.test"), route("other.test")]
    proxies.publish(instances(9020) + "".join(text + 'certificate = "mixed"\n' for text in routes))
    names = [start + end for start in ("X_Forwarded_", "X_Forwarded-", "X-Forwarded_") for end in ("For", "Host", "Proto")]
    lookalikes = "".join(f"{name}: http\r\n" for name in [*names, "Content_Length", "Transfer_Encoding"])

    for proxy, server_name, path in itertools.product(proxies.all, ["mixed.test", "other.test", None], ["/", "/cart"]):
        line = f"GET {path} HTTP/1.0\r\n"
        for host, tenant in [("mixed.test", "7"), ("other.test", "")]:
            headers = f"Host: {host}\r\ntenant_id: 7\r\n"
            expected = request_over_tls(proxy, server_name, line + headers)
            assert expected.startswith(f"{tenant},127.0.0.1,https,")
            assert request_over_tls(proxy, server_name, line + headers + lookalikes) == expected
            # Before `Host`, the name in the handshake decides whether nginx accepts a header.
            assert request_over_tls(proxy, server_name, line + "X_Forwarded_For: 192.0.2.7\r\n" + headers) == expected
