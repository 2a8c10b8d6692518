"""`include` and `redirect`, with each version of nginx."""

import contextlib
import json
import os
import re
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from echo_site import ECHO_PORT, PASSWORD, SITE, certify, connect, get, problems, publish, save, wait_for_status, with_include
from harness import until
from proxies import Proxies, instances, refusal, route

pytestmark = pytest.mark.usefixtures("echo")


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
def test_an_invalid_edit_changes_nothing_and_a_file_that_was_never_valid_closes_only_its_routes(proxies: Proxies, text: str | None) -> None:
    def statuses() -> set[tuple[int, ...]]:
        paths = ["/admin", "/admin/x", "/admin/api/", "/staff", "/new/", "/new/api/", "/other/", "/"]
        return {tuple(get(proxy, path).status for path in paths) for proxy in proxies.all}

    # The copy of a file ends with the file and its routes.
    for proxy in proxies.all:
        (proxy.nginx.folder / "includes/new.conf").unlink(missing_ok=True)
    save(proxies, "admin", "deny all;")
    save(proxies, "other", "add_header X-Other 1;")
    routes = [with_include("/admin/", "admin"), with_include("/staff", "admin", "buffering"), with_include("/other/", "other")]
    routes += [route(SITE) + f'path = "{path}"\n' for path in ("/admin/api/", "/new/api/")]
    publish(proxies, *routes)
    if text is None:
        for proxy in proxies.all:
            (proxy.nginx.folder / "includes/admin.conf").unlink()
    else:
        save(proxies, "admin", text)
        save(proxies, "new", text)
    publish(proxies, *routes, with_include("/new/", "new"))
    assert statuses() == {(403, 403, 403, 403, 503, 503, 200, 200)}
    checked = refusal(proxies.founder, "check")
    assert "`admin`" in checked and "`other`" not in checked, checked
    until(lambda: len(problems(proxies, "`admin` keeps its last valid version")) == 3)


def test_an_edit_that_fits_only_one_of_its_paths_is_invalid(proxies: Proxies) -> None:
    save(proxies, "twice", "deny all;")
    publish(proxies, with_include("/a/", "twice"), with_include("/b/", "twice"))
    save(proxies, "twice", "location /a/x { deny all; }")
    assert re.search("`twice`.* is outside location", refusal(proxies.founder, "check"))
    until(lambda: len(problems(proxies, "`twice` keeps its last valid version")) == 3)
    assert {get(proxy, path).status for proxy in proxies.all for path in ("/a/", "/b/")} == {403}


def test_a_typo_in_an_include_costs_no_request_even_after_a_restart(proxies: Proxies) -> None:
    proxy = proxies.all[0]
    save(proxies, "typo", "add_header X-Version 1;")
    publish(proxies, with_include("/typo/", "typo"))
    reloads = proxy.nginx.reloads()
    is_done = threading.Event()

    def visit() -> Counter[tuple[int, str]]:
        seen = Counter[tuple[int, str]]()
        while not is_done.wait(0.005):
            answer = get(proxy, "/typo/")
            seen[answer.status, answer.headers["X-Version"]] += 1
        return seen

    with ThreadPoolExecutor() as pool:
        visitor = pool.submit(visit)
        try:
            save(proxies, "typo", "add_haeder X-Version 2;")
            until(lambda: ("h1", "warning") in problems(proxies, 'unknown directive "add_haeder"'))
            assert proxy.nginx.reloads() == reloads
            with proxy.node.stopped():
                proxy.nginx.config.unlink()
            until(lambda: "X-Version 1" in proxy.nginx.config.read_text())
        finally:
            is_done.set()
    assert list(visitor.result()) == [(200, "1")]
    save(proxies, "typo", "add_header X-Version 2;")
    until(lambda: get(proxy, "/typo/").headers["X-Version"] == "2")


def test_a_longer_path_inherits_the_rules_of_an_include_but_not_its_content(proxies: Proxies, tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("page")
    (tmp_path / "users").write_text("ann:{PLAIN}secret\n")
    spa = f"root {tmp_path}; try_files $uri /index.html; expires 1d; auth_basic Staff; auth_basic_user_file {tmp_path}/users;"
    nested = ["/api/private/ { deny all; }", "^~ /docs/ { deny all; }", r"~ \.bak$ { deny all; }", r"~ \.csv$ { }"]
    save(proxies, "spa", spa + "".join(f"location {block}" for block in nested))
    root = f'[[http]]\nnames = ["{SITE}"]\ninclude = "spa"\n'
    proxies.publish(instances(ECHO_PORT) + root + "".join(route(SITE) + f'path = "{path}"\n' for path in ("/api/", "/docs/search/")))
    for proxy in proxies.all:
        assert [get(proxy, path).status for path in ("/", "/api/", "/api/orders")] == [401] * 3
        assert get(proxy, "/cart", PASSWORD).text == "page"
        answer = get(proxy, "/api/orders", PASSWORD)
        assert (answer.json()["path"], answer.headers["Expires"]) == ("/api/orders", None)
        for headers in (PASSWORD, PASSWORD | {"Accept": "text/event-stream"}):
            assert [get(proxy, path, headers).status for path in ("/api/private/", "/docs/search/x.csv", "/api/a.bak")] == [403] * 3


def test_a_route_that_has_worked_is_a_critical_problem_of_the_proxy_that_lacks_its_file(proxies: Proxies) -> None:
    save(proxies, "lost", "allow all;")
    publish(proxies, with_include("/lost/", "lost"), with_include("/never/", "never"))
    for file in ("conf.d/hivemind.includes/lost", "includes/lost.conf"):
        (proxies.all[1].nginx.folder / file).unlink()
    until(lambda: problems(proxies, "include `lost`") == {("h2", "critical")})
    until(lambda: problems(proxies, "include `never`") == {(f"h{number}", "warning") for number in (1, 2, 3)})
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
    own_spelling = "".join(route(SITE) + f'path = "{path}"\n' for path in ("/Admin/Help/", "/admin"))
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


def test_a_redirect_never_leads_to_the_url_of_the_visitor(proxies: Proxies) -> None:
    proxies.publish('[[http]]\nnames = ["*.loop.test"]\nredirect = "https://www.loop.test"\n')
    for proxy in proxies.all:
        visits = [("old.loop.test", "https"), ("www.loop.test", "http"), ("www.loop.test", "https")]
        assert [get(proxy, "/", {"X-Forwarded-Proto": scheme}, name=name).status for name, scheme in visits] == [308, 308, 503]
