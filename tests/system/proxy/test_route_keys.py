"""`include`, `redirect` and `buffering`, and the header X-Real-IP, with each version of nginx."""

import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from harness import Answer, send, until
from proxies import Proxies, Proxy, instances, issue_certificate, route

ECHO_PORT = 9030
GUNICORN_PORT = 9031
SITE = "keys.test"
#: The user `ann` with the password `secret`.
PASSWORD = {"Authorization": "Basic YW5uOnNlY3JldA=="}
EXPORT_BYTES = 16 << 20
EXPORT = f"""
def app(environ, start_response):
    body = bytes({EXPORT_BYTES}) if environ["PATH_INFO"] == "/export" else b"ok"
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]
"""


class Echo(BaseHTTPRequestHandler):
    """Responds with the request. At `…/events`, it sends one event, and keeps the stream open until the client leaves."""

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        self.send_response(200)
        if self.path.endswith("/events"):
            self.send_header("Content-Type", "text/event-stream")
            self.end_headers()
            self.wfile.write(b"data: " + body + b"\n\n")
            self.rfile.read(1)
            return
        self.end_headers()
        self.wfile.write(json.dumps({"path": self.path, **{name.lower(): value for name, value in self.headers.items()}}).encode())

    def do_POST(self) -> None:
        self.do_GET()

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(scope="module", autouse=True)
def echo() -> Iterator[None]:
    with ThreadingHTTPServer(("", ECHO_PORT), Echo) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield
        server.shutdown()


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
        shutil.copytree(directory, proxy.nginx.folder / "certificates" / name)
    return ssl.create_default_context(cafile=certificate)


def connect(proxy: Proxy, name: str, tls: ssl.SSLContext | None) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(name)
    connection.sock = socket.create_connection(("127.0.0.1", proxy.tls_port if tls else proxy.port), timeout=60)
    if tls:
        connection.sock = tls.wrap_socket(connection.sock, server_hostname=name)
    return connection


def test_includes_give_a_password_an_allow_list_limits_and_static_files(proxies: Proxies, tmp_path: Path) -> None:
    (tmp_path / "users").write_text("ann:{PLAIN}secret\n")
    (tmp_path / "logo.svg").write_text("logo")
    for proxy in proxies.all:
        (proxy.nginx.folder / "conf.d/zones.conf").write_text("limit_req_zone $host zone=slow:1m rate=1r/m;")
    save(proxies, "password", f'auth_basic "Staff";\nauth_basic_user_file {tmp_path}/users;')
    save(proxies, "office", "\ufeff# Büro\r\nallow 192.0.2.0/24;\r\ndeny all; # no line break")
    save(proxies, "upload", "client_max_body_size 2m;".encode("utf-16"))
    save(proxies, "slow", "limit_req zone=slow;")
    save(proxies, "files", f"alias {tmp_path}/;")
    names = ["password", "office", "upload", "slow"]
    without_service = f'[[http]]\nnames = ["{SITE}"]\npath = "/files/"\ninclude = "files"\n'
    without_instance = route(SITE, "buffering", service="stopped") + 'path = "/assets/"\ninclude = "files"\n'
    publish(proxies, *(with_include(f"/{name}/", name) for name in names), without_service, without_instance)

    large = bytes(3 << 19)
    for proxy in proxies.all:
        assert [get(proxy, "/password/", headers).status for headers in ({}, PASSWORD)] == [401, 200]
        assert [get(proxy, "/office/", {"X-Forwarded-For": client}).status for client in ("203.0.113.1", "192.0.2.1")] == [403, 200]
        assert get(proxy, "/upload/", body=large).status == 200
        assert get(proxy, "/", {"Content-Length": str(len(large))}).status == 413
        assert [get(proxy, "/slow/").status for _ in range(2)] == [200, 503]
        assert [get(proxy, f"/{path}/logo.svg").text for path in ("files", "assets")] == ["logo", "logo"]


def test_a_directive_of_the_file_wins_and_its_headers_drop_none_of_ours(proxies: Proxies) -> None:
    save(proxies, "nested", "proxy_set_header host inner.test;")
    save(
        proxies,
        "headers",
        """
        include includes/nest*.conf;
        proxy_read_timeout 5s;
        proxy_set_header X-Team blue;
        add_header X-Both file;
        add_header X-File file;
        if ($arg_early) { add_header X-Inner if; return 204; }
        location /h/deep { proxy_set_header X-Depth 2; add_header X-Inner location; }
        """,
    )
    publish(proxies, with_include("/h/", "headers", "buffering") + 'headers = { X-Both = "route", X-Route = "route" }\n')
    for proxy in proxies.all:
        for path, inner in [("/h/", None), ("/h/?early=1", "if"), ("/h/deep", "location")]:
            answer = get(proxy, path)
            sent = [answer.headers.get_all(name) for name in ("X-Both", "X-File", "X-Route")]
            assert (sent, answer.headers["X-Inner"]) == ([["file"], ["file"], ["route"]], inner), path
            if inner != "if":
                names = ["host", "x-team", "x-forwarded-host", "x-real-ip"]
                assert [answer.json()[name] for name in names] == ["inner.test", "blue", SITE, "127.0.0.1"], path

        assert get(proxy, "/h").status == 308, "only the path with the slash can have the nested location"

    save(proxies, "nested", "deny all;")
    wait_for_status(proxies, "/h/", 403)


@pytest.mark.parametrize(
    "text",
    [
        None,
        "",
        "deny all",
        "dney all;",
        "limit_req zone=missing;",
        "add_header X $unknown;",
        "} location /admin/x { return 200;",
        "try_files $uri @application;",
        "include includes/missing.conf;",
        "include includes/admin.conf;",
    ],
)
def test_a_missing_or_invalid_file_closes_only_its_routes_until_it_is_corrected(proxies: Proxies, text: str | None) -> None:
    save(proxies, "admin", "allow all;")
    save(proxies, "other", "add_header X-Other 1;")
    publish(proxies, with_include("/admin/", "admin"), with_include("/staff", "admin", "buffering"), with_include("/other/", "other"))
    wait_for_status(proxies, "/admin/", 200)
    if text is None:
        for proxy in proxies.all:
            (proxy.nginx.folder / "includes/admin.conf").unlink()
    else:
        save(proxies, "admin", text)
    wait_for_status(proxies, "/admin/", 503)
    for proxy in proxies.all:
        statuses = [get(proxy, path).status for path in ("/admin", "/admin/x", "/staff", "/other/", "/")]
        assert statuses == [503, 503, 503, 200, 200]


def test_a_route_that_has_worked_is_a_critical_problem_of_the_proxy_that_lacks_its_file(proxies: Proxies) -> None:
    save(proxies, "lost", "allow all;")
    publish(proxies, with_include("/lost/", "lost"), with_include("/new/", "new"))
    (proxies.all[1].nginx.folder / "includes/lost.conf").unlink()
    until(lambda: problems(proxies, "include `lost`") == {("h2", "critical")})
    until(lambda: problems(proxies, "include `new`") == {(f"h{number}", "warning") for number in (1, 2, 3)})
    listed = proxies.all[2].node.hivemind("routes", SITE)
    assert re.search(rf"(?m)^{SITE}/lost/ +web, include lost +1 of 1 +h1 +2 of 3$", listed), listed
    assert f"{SITE}/lost/ to web, include lost is not served by h2: " in listed

    explained = proxies.all[1].node.hivemind("explain", SITE, "--json", env=os.environ | {"HIVEMIND_RESOLVER": "off"})
    steps = [step for step in json.loads(explained)["steps"] if "/lost/" in step["message"]]
    assert {step["target"][:2]: step["status"] for step in steps} == {"h1": "ok", "h2": "fail", "h3": "ok"}

    with proxies.all[1].node.stopped():
        assert "the routes of h2 are unknown" in proxies.founder.hivemind("routes")
    until(lambda: "is not served by h2: " in proxies.founder.hivemind("routes"))
    until(lambda: problems(proxies, "include `lost`") == {("h2", "critical")})


def test_a_route_that_loses_its_service_is_critical_unless_that_is_drained(proxies: Proxies) -> None:
    def severities() -> set[str]:
        return {severity for _, severity in problems(proxies, "the service `web`")}

    publish(proxies)
    proxies.founder.hivemind("service", "drain", "web", "--allow-outage")
    until(lambda: severities() == {"warning"})
    proxies.founder.hivemind("service", "resume", "web")
    until(lambda: not severities())
    proxies.publish(route(SITE))
    until(lambda: severities() == {"critical"})


def test_no_spelling_of_a_path_gets_around_its_include(proxies: Proxies) -> None:
    save(proxies, "closed", "deny all;")
    own_spelling = route(SITE) + 'path = "/Admin/Help/"\n'
    publish(proxies, with_include("/admin/", "closed", "buffering"), with_include("/a+b/c", "closed"), own_spelling)
    closed = """/admin /admin?x /admin/ //admin/ /%61dmin/ /admin%2fx /x/../admin/ /./admin/ /admin/../x /admin/%2e%2e/x /admin/..%2fx
        /admin/x/%2E./.. /ADMIN/ /Admin /admin;x/ /admin%3bx /;/admin/ /x/..;/admin/ /admin\\x /\\admin/ /admin%20 /admin%0a
        /a+b/c /a%2bb/cd /A+B;v=1/C"""
    for proxy in proxies.all:
        for path in closed.split():
            for headers in ({}, {"Accept": "text/event-stream"}):
                assert get(proxy, path, headers).status in (400, 403, 404), path
        assert get(proxy, f"http://{SITE.upper()}./admin/").status == 403
        for path in ["/", "/administrator", "/x/admin/", "/x?to=/../admin/", "/a..b/.well", "/Admin/Help/", "/aab/c"]:
            assert get(proxy, path).json()["path"] == path


def test_a_private_include_makes_the_configuration_private(proxies: Proxies) -> None:
    save(proxies, "token", "proxy_set_header Authorization secret;")
    proxy = proxies.all[0]
    (proxy.nginx.folder / "includes/token.conf").chmod(0o600)
    publish(proxies, with_include("/token/", "token"))
    assert get(proxy, "/token/").json()["authorization"] == "secret"
    assert [one.nginx.config.stat().st_mode & 0o777 for one in proxies.all] == [0o600, 0o644, 0o644]


def test_a_redirect_keeps_path_and_query_over_http_and_https(proxies: Proxies, tmp_path: Path) -> None:
    tls = certify(proxies, tmp_path, "apex.test")
    proxies.publish('[[http]]\nnames = ["apex.test"]\nredirect = "https://www.apex.test/"\ncertificate = "apex.test"\n')
    for proxy in proxies.all:
        for context in (None, tls):
            with contextlib.closing(connect(proxy, "apex.test", context)) as connection:
                connection.request("POST", "/a%20b//c?id=7%0d%0aX:1")
                response = connection.getresponse()
                assert (response.status, response.getheader("Location")) == (308, "https://www.apex.test/a%20b//c?id=7%0d%0aX:1")

    [listed] = json.loads(proxies.all[2].node.hivemind("routes", "https://apex.test/x", "--json"))["routes"]
    assert (listed["redirect"], listed["certificate"], listed["publishers"]) == ("https://www.apex.test", "apex.test", ["h1"])
    assert [(one["proxy"], one["served"]) for one in listed["proxies"]] == [("h1", True), ("h2", True), ("h3", True)]
    assert all(one["certificate_expires_ms"] > time.time() * 1000 for one in listed["proxies"])


def test_an_instance_gets_the_address_of_the_client_as_x_real_ip(proxies: Proxies) -> None:
    publish(proxies)
    for proxy in proxies.all:
        assert get(proxy, "/", {"X-Real-IP": "198.51.100.7"}).json()["x-real-ip"] == "127.0.0.1"
        assert get(proxy, "/", {"X-Real-IP": "198.51.100.7", "X-Forwarded-For": "192.0.2.5"}).json()["x-real-ip"] == "192.0.2.5"


def test_an_event_arrives_through_a_route_with_buffering_while_its_stream_is_open(proxies: Proxies, tmp_path: Path) -> None:
    tls = certify(proxies, tmp_path, "events.test")
    secure = route("events.test", "buffering") + 'certificate = "events.test"\n'
    proxies.publish(instances(ECHO_PORT) + route(SITE, "buffering") + secure)
    for proxy in proxies.all:
        for name, context in [(SITE, None), ("events.test", tls)]:
            with contextlib.closing(connect(proxy, name, context)) as connection:
                connection.request("POST", "/events", b"hello", {"Accept": "text/event-stream"})
                assert connection.getresponse().readline() == b"data: hello\n"


def test_twelve_slow_downloads_complete_and_hold_no_worker_of_gunicorn(proxies: Proxies, tmp_path: Path) -> None:
    (tmp_path / "export.py").write_text(EXPORT)
    gunicorn = proxies.spawn("gunicorn", "gunicorn", f"--bind=0.0.0.0:{GUNICORN_PORT}", "export:app", cwd=tmp_path)
    until(lambda: send(GUNICORN_PORT, "GET", "/").text == "ok")
    proxies.publish(instances(GUNICORN_PORT) + route(SITE, "buffering"))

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
