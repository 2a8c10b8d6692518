"""What a route without options does for an application, with each version of nginx."""

import contextlib
import http.client
import itertools
import json
import select
import socket
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from echo_site import ECHO_PORT, PASSWORD, SITE, certify, connect, get, publish, save, with_include
from harness import send, until
from proxies import Proxies, Proxy, instances, route

pytestmark = pytest.mark.usefixtures("echo")

GUNICORN_PORT = 9031
EXPORT_BYTES = 16 << 20
EXPORT = f"""
def app(environ, start_response):
    body = bytes({EXPORT_BYTES}) if environ["PATH_INFO"] == "/export" else b"ok"
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]
"""
#: The proxies trust 127.0.0.1, but not this address.
STRANGER = "127.0.0.50"
FORGED = """Forwarded X-Forwarded-For X-Forwarded-Host X-Forwarded-Port X-Forwarded-Prefix X-Forwarded-Proto X-Forwarded-Scheme
    X-Forwarded-Server X-Forwarded-Ssl X-Real-IP Client-IP True-Client-IP CF-Connecting-IP X-Original-URL X-Accel-Mapping Proxy"""
CHALLENGE = "/.well-known/acme-challenge/token"
#: What the guides for deploying these programs add to nginx, as far as it is valid in both `http` and `location`.
ADVISED = {
    "Django": "client_max_body_size 4G; keepalive_timeout 5; sendfile on; proxy_redirect off; proxy_set_header Host $http_host;"
    "proxy_set_header X-Forwarded-Proto $scheme; proxy_read_timeout 300; proxy_buffering off; proxy_max_temp_file_size 16k;",
    "Rails": "proxy_buffer_size 128k; proxy_buffers 4 256k; proxy_busy_buffers_size 256k; gzip on; gzip_static on; expires max;"
    'proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection "upgrade";',
    "WordPress": "index index.php; fastcgi_buffers 16 16k; fastcgi_buffer_size 32k; proxy_buffers 32 4k; proxy_busy_buffers_size 8k;"
    "proxy_temp_file_write_size 8k; client_body_buffer_size 128k; proxy_intercept_errors on; proxy_max_temp_file_size 0;",
    "Certbot": 'add_header Strict-Transport-Security "max-age=31536000" always; resolver 127.0.0.1; proxy_buffer_size 4k;',
}


def ask(proxy: Proxy, method: str, path: str, headers: dict[str, str], client: str = STRANGER) -> tuple[int, str]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", proxy.port, source_address=(client, 0))) as connection:
        connection.request(method, path, headers={"Host": SITE, **headers})
        response = connection.getresponse()
        return response.status, response.read().decode()


@contextlib.contextmanager
def http_block(proxies: Proxies, directives: str) -> Iterator[None]:
    """The next publication loads the directives."""
    files = [proxy.nginx.folder / "conf.d/operator.conf" for proxy in proxies.all]
    for file in files:
        file.write_text(directives)
    try:
        yield
    finally:
        for file in files:
            file.unlink()


@pytest.mark.parametrize("setting", ["underscores_in_headers on;", "ignore_invalid_headers off;"])
def test_only_a_trusted_proxy_passes_forwarding_headers_on_in_any_spelling(proxies: Proxies, setting: str) -> None:
    save(proxies, "header", "proxy_set_header X-Team blue;")
    forged = dict.fromkeys(FORGED.split(), "192.0.2.7")
    lookalikes = {name.replace("-", "_", count): "192.0.2.7" for name in forged for count in (1, 2)}
    with http_block(proxies, setting):
        publish(proxies, with_include("/header/", "header"), route(SITE, "keepalive") + 'path = "/kept/"\n')
    for proxy, path, accept in itertools.product(proxies.all, ["/", "/header/", "/kept/"], ["*/*", "text/event-stream"]):
        _, text = ask(proxy, "GET", path, forged | lookalikes | {"Accept": accept, "api_key": "1"})
        assert "192.0.2.7" not in text
        assert [json.loads(text)[name] for name in ("x-forwarded-for", "x-real-ip", "api_key")] == [STRANGER, STRANGER, "1"]
        received = get(proxy, path, forged).json()
        assert [received[name] for name in ("x-real-ip", "forwarded", "cf-connecting-ip")] == ["192.0.2.7"] * 3
        assert get(proxy, path, {"X-Real-IP": "192.0.2.7"}).json()["x-real-ip"] == "127.0.0.1"
        assert "could not build" not in proxy.nginx.log.read_text()


def test_all_paths_of_a_name_with_a_certificate_redirect_each_method_unless_they_opt_out(proxies: Proxies, tmp_path: Path) -> None:
    tls = certify(proxies, tmp_path / "certificate", SITE)
    (tmp_path / "users").write_text("ann:{PLAIN}secret\n")
    save(proxies, "writers", f"limit_except GET {{ auth_basic Staff; auth_basic_user_file {tmp_path}/users; }}")
    routes = [route(SITE) + f'path = "/shop/"\ncertificate = "{SITE}"\n', route(SITE) + 'path = "/open/"\nhttps_redirect = false\n']
    publish(proxies, *routes, with_include("/admin/", "writers"), with_include("/open/admin/", "writers"))
    for proxy, method in itertools.product(proxies.all, ["GET", "POST", "DELETE"]):
        for path in ["/", "/shop/", "/admin", "/admin/", "/open/admin", "/open/admin/x"]:
            assert [ask(proxy, method, path, {}, client)[0] for client in (STRANGER, "127.0.0.1")] == [308, 308], path
            assert ask(proxy, method, path, PASSWORD | {"X-Forwarded-Proto": "https"}, "127.0.0.1")[0] == 200, path
        assert ask(proxy, method, "/open/", {})[0] == 200
        with contextlib.closing(connect(proxy, SITE, tls)) as connection:
            connection.request(method, "/admin/")
            assert connection.getresponse().status == (200 if method == "GET" else 401)
    listed = json.loads(proxies.founder.hivemind("routes", SITE, "--json"))["routes"]
    assert {one["certificate"] for one in listed} == {SITE}

    claims = {
        "X-Forwarded-Proto": "https",
        "Forwarded": "for=192.0.2.7;proto=https",
        "CF-Visitor": '{"scheme":"https"}',
        "X-Forwarded-Ssl": "on",
    }
    for proxy, (name, value) in itertools.product(proxies.all, claims.items()):
        status, text = ask(proxy, "GET", "/admin/", {name: value})
        assert status == 421 and "trusted_proxies" in text, name
        assert json.loads(ask(proxy, "GET", "/", {name: value}, "127.0.0.1")[1])["x-forwarded-proto"] == "https"


def test_a_name_without_an_automatic_certificate_passes_challenges_to_its_service(proxies: Proxies, tmp_path: Path) -> None:
    certify(proxies, tmp_path, "own.test")
    save(proxies, "closed", "deny all;")
    secure = [route(name) + 'certificate = "own.test"\n' for name in ("own.test", "closed.test")]
    publish(proxies, secure[0], secure[1] + 'include = "closed"\n')
    for proxy in proxies.all:
        assert [get(proxy, CHALLENGE, name=name).json()["path"] for name in (SITE, "own.test")] == [CHALLENGE] * 2
        assert get(proxy, CHALLENGE, name="closed.test").status == 308


@pytest.mark.parametrize("guide", ADVISED)
def test_the_settings_of_a_guide_break_no_route_in_the_http_block_or_in_an_include(proxies: Proxies, guide: str) -> None:
    def assert_serves(path: str, header: int = 16_000) -> None:
        for proxy in proxies.all:
            assert len(get(proxy, f"{path}?header={header}").headers["X-Large"]) == header
            assert get(proxy, path, body=bytes(100_000)).json()["path"] == path
            assert "proxy_read_timeout 600s" in proxy.nginx.config.read_text()

    with http_block(proxies, ADVISED[guide]):
        publish(proxies)
        assert_serves("/", 60_000 if guide == "Rails" else 16_000)
        for number, directives in enumerate(ADVISED.values()):
            save(proxies, f"guide{number}", directives + f" location /{number}/nested/ {{ proxy_buffers 3 8k; }}")
        publish(proxies, *(with_include(f"/{number}/", f"guide{number}") for number in range(len(ADVISED))))
        for number in range(len(ADVISED)):
            assert_serves(f"/{number}/")
            assert_serves(f"/{number}/nested/")


def test_two_names_of_one_service_do_not_share_the_cache_of_the_http_block(proxies: Proxies, tmp_path: Path) -> None:
    with http_block(proxies, f"proxy_cache_path {tmp_path} keys_zone=pages:1m; proxy_cache pages; proxy_cache_valid 200 1h;"):
        # The cache has processes of its own, which `publish` would take for old workers.
        proxies.founder.publish("web", instances(ECHO_PORT) + route("first.test") + route("second.test"))
        until(lambda: all(get(proxy, "/", name="first.test").status == 200 for proxy in proxies.all))
        assert [get(proxy, "/", name="second.test").json()["host"] for proxy in proxies.all] == ["second.test"] * 3
    publish(proxies)


def test_events_and_the_chunks_of_a_post_arrive_while_their_stream_is_open(proxies: Proxies, tmp_path: Path) -> None:
    certify(proxies, tmp_path, "events.test")
    routes = [route("events.test") + 'certificate = "events.test"\n', route("events.test") + 'path = "/off/"\nbuffering = false\n']
    proxies.publish(instances(ECHO_PORT) + "".join(text + "https_redirect = false\n" for text in routes))
    requests = [
        ("/events", ["--header", "Accept: text/event-stream"]),
        ("/chunks", ["--data", ""]),
        ("/events?unbuffered", []),
        ("/off/events", []),
    ]
    for proxy, (path, options) in itertools.product(proxies.all, requests):
        for version, scheme, port in [("1.1", "http", proxy.port), ("1.1", "https", proxy.tls_port), ("2", "https", proxy.tls_port)]:
            target = ["--resolve", f"events.test:{port}:127.0.0.1", f"{scheme}://events.test:{port}{path}"]
            with subprocess.Popen(["curl", "-skN", f"--http{version}", *options, *target], stdout=subprocess.PIPE) as curl:
                assert curl.stdout
                has_arrived = select.select([curl.stdout], [], [], 20)[0]
                curl.terminate()
                assert has_arrived and curl.stdout.readline() == b"data: \n", (proxy.node.name, version, scheme, path)


def test_a_request_that_may_be_a_stream_is_otherwise_treated_like_any_other(proxies: Proxies, tmp_path: Path) -> None:
    tls = certify(proxies, tmp_path, SITE)
    includes = {
        "last": "rewrite ^/last/(.*) /new/$1 last;",
        "break": "rewrite ^/break/(.*) /new/$1 break;",
        "into": "rewrite ^/into/(.*) /login/$1;",
        "files": "try_files $uri /new$uri;",
        "login": "deny all; error_page 403 =302 https://sso.test/;",
        "uri": 'if ($uri = "/uri/x") { return 410; }',
    }
    for name, text in includes.items():
        save(proxies, name, text)
    stopped = route(SITE, service="stopped") + f'path = "/stopped/"\ncertificate = "{SITE}"\n'
    with http_block(proxies, "error_page 503 /maintenance.html;"):
        publish(proxies, stopped, *(with_include(f"/{name}/", name) for name in includes))
    expected = {
        "/a:b+c?x=%2F": (200, "/a:b+c?x=%2F"),
        "/a%2Fb//%40": (200, "/a%2Fb//%40"),
        "/?accel=/new/x": (200, "/new/x"),
        "/last/x?y": (200, "/new/x?y"),
        "/break/x": (200, "/new/x"),
        "/files/x": (200, "/new/files/x"),
        "/stopped/": (503, "/maintenance.html"),
        "/into/x": (302, None),
        "/login": (302, None),
        "/login/": (302, None),
        "/uri/x": (410, None),
        "/.hivemind/stream/0": (404, None),
    }
    kinds = [("GET", "*/*"), ("POST", "*/*"), ("GET", "text/event-stream")]
    for proxy, (method, accept), path in itertools.product(proxies.all, kinds, expected):
        with contextlib.closing(connect(proxy, SITE, tls)) as connection:
            connection.request(method, path, headers={"Accept": accept})
            response = connection.getresponse()
            body = response.read()
            received = json.loads(body)["path"] if body.startswith(b"{") else None
            assert (response.status, received) == expected[path], (proxy.node.name, method, accept, path)


def test_an_application_behind_uwsgi_or_fastcgi_gets_no_forged_header(proxies: Proxies) -> None:
    with socket.create_server(("127.0.0.1", 0)) as application:
        application.settimeout(60)
        for module in ("uwsgi", "fastcgi"):
            save(proxies, module, f"{module}_param PATH_INFO $uri; {module}_pass 127.0.0.1:{application.getsockname()[1]};")
        publish(proxies, with_include("/uwsgi/", "uwsgi"), with_include("/fastcgi/", "fastcgi"))
        for proxy, path in itertools.product(proxies.all, ["/uwsgi/", "/fastcgi/"]):
            with ThreadPoolExecutor() as client:
                client.submit(ask, proxy, "GET", path, dict.fromkeys(FORGED.split(), "192.0.2.7"))
                with application.accept()[0] as connection:
                    request = connection.recv(65536)
            assert STRANGER.encode() in request and b"192.0.2.7" not in request, request
            assert "could not build" not in proxy.nginx.log.read_text()


def test_twelve_slow_downloads_complete_and_hold_no_worker_of_gunicorn(proxies: Proxies, tmp_path: Path) -> None:
    (tmp_path / "export.py").write_text(EXPORT)
    gunicorn = proxies.spawn("gunicorn", "gunicorn", f"--bind=0.0.0.0:{GUNICORN_PORT}", "export:app", cwd=tmp_path)
    until(lambda: send(GUNICORN_PORT, "GET", "/").text == "ok")
    proxies.publish(instances(GUNICORN_PORT) + route(SITE))

    def begin(proxy: Proxy) -> http.client.HTTPResponse:
        connection = connect(proxy, SITE, None)
        connection.request("GET", "/export", headers={"Connection": "close"})
        return connection.getresponse()

    # These clients read nothing until the only worker has served further requests.
    with ThreadPoolExecutor(12) as clients:
        downloads = list(clients.map(begin, proxies.all * 4))
    assert [get(proxy, "/").text for proxy in proxies.all] == ["ok"] * 3
    assert [len(download.read()) for download in downloads] == [EXPORT_BYTES] * 12
    assert gunicorn.log.read_text().count("Booting worker") == 1, "gunicorn has killed a worker that was held"
    gunicorn.process.terminate()
