"""`hivemind import consul` moves a site from a real Consul. The tests with the fixture `site` are the steps of one move, in their order."""

import base64
import contextlib
import http.client
import json
import signal
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from harness import PROGRAMS, free_port, send, until
from harness.consul import ConsulAgent
from moving_site import READS_CATALOG, ROOT, MovingSite

# Vault encrypts each part of the path of a secret, which makes it about 70 bytes.
DEEP_KEY = "vault/logical/0b2f6c1e-8f0a-4a57-9d5e-3c1f7a9e2b64/metadata/" + "/".join(letter * 70 for letter in "abcdefghij")
KEYS = {
    DEEP_KEY: bytes(range(256)),
    "vault/core/keyring": b"\x00\x01",
    "shop/colour": b"blue",
    "shop/size": b"1",
    "shop/a%20b/": b"",
    "shop/secret/card": b"4111",
    "shopping/list": b"milk",
    "large/value": b"x" * (512 << 10),
} | {f"many/{number:03}": b"%d" % number for number in range(130)}
POLICIES = {
    "vault": 'key_prefix "vault/" { policy = "write" }\nservice "vault" { policy = "write" }\nsession_prefix "" { policy = "write" }',
    "shop": '{"key_prefix": {"shop/": {"policy": "write"}, "shop/secret/": {"policy": "deny"}}}',
    "reader": READS_CATALOG + 'key_prefix = { "" = { policy = "read" } "vault/" = { policy = "deny" } }',
    "textual": 'key_prefix "shop" { policy = "read" }\nkey "many/001" { policy = "write" }\nevent_prefix "" { policy = "write" }',
    "aborted": 'key_prefix "many/" { policy = "read" }',
    "revoked": 'key_prefix "many/" { policy = "read" }',
    "dropped": 'key_prefix "many/" { policy = "read" }',
    "narrowed": READS_CATALOG + 'key_prefix "many/" { policy = "write" }',
}


class Backend(BaseHTTPRequestHandler):
    def do_GET(self):
        is_healthy = self.path == "/health" and self.headers["X-Probe"] == "${1}"
        self.send_response(302 if self.path == "/moved" else 200 if is_healthy else 503)
        self.send_header("Location", "/broken")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Checks come every second, and would hide the output of a test."""


@contextlib.contextmanager
def serving(handler):
    with ThreadingHTTPServer(("127.0.0.1", free_port()), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def agent_files(port):
    url = f"http://127.0.0.1:{port}"
    in_hcl = """
        /* A service as the manual writes it. */
        service { name = "web" id = "web-1" port = %(port)d tags = ["v1.2", "blue",] token = "%(root)s"
          meta = { "owner" = "shop" }
          weights { passing = 5, warning = 1 }
          checks = [
            { http = "%(url)s/health", interval = "1s", header { X-Probe = ["${1}"] } },
            { args = ["sh", "-c", "exit 0"], interval = "2s", notes = <<EOF
        Runs a program.
        EOF
            },
          ]
        }
        watches = [{ type = "key", key = "shop/colour", args = ["true"] }]
    """
    services = [
        {"name": "billing_api", "port": 81, "address": "192.0.2.7", "enable_tag_override": True},
        {"name": "dead", "port": 82.0, "meta": {"owner": None}},
        {"name": "moved", "port": 83, "check": {"http": f"{url}/moved", "interval": "1s"}},
        {"name": "worker", "port": 84, "check": {"id": "worker-alive", "ttl": "1h", "status": "passing"}},
        {"name": "twin", "port": 85, "check": {"alias_service": "dead"}},
        {"name": "portless"},
        {"name": "edited", "port": 86},
        {"name": "removed", "port": 87},
    ]
    checks = [
        {"name": "dead-port", "service_id": "dead", "http": f"{url}/broken", "interval": "1s"},
        {"name": "machine", "tcp": f"127.0.0.1:{port}", "interval": "1s"},
    ]
    return {
        "web.hcl": in_hcl % {"port": port, "url": url, "root": ROOT},
        "services.json": json.dumps({"services": [service | {"token": ROOT} for service in services]}),
        "retired.json": json.dumps({"service": {"name": "retired", "port": 88, "token": ROOT}}),
        "z-checks.json": json.dumps({"checks": [check | {"token": ROOT} for check in checks]}),
    }


def fill(site):
    for key, value in KEYS.items():
        assert site.call("PUT", f"kv/{key}?flags={2**64 - 1}", value)
    site.tokens = {name: site.token(name, rules) for name, rules in POLICIES.items()}
    role = site.call("PUT", "acl/role", {"Name": "workers", "ServiceIdentities": [{"ServiceName": "worker"}]})
    site.tokens["worker"] = site.call("PUT", "acl/token", {"Description": "worker", "Roles": [{"ID": role["ID"]}], "ExpirationTTL": "9h"})
    site.call("PUT", "acl/create", {"Name": "legacy", "ID": "legacy-secret", "Rules": 'key "many/" { policy = "read" }'})
    site.call("PUT", "agent/service/register", {"Name": "vault", "Port": 8200})
    for node, address, status in [("db.example.org", "192.0.2.9", "passing"), ("spare", "192.0.2.10", "critical")]:
        check = {"Name": "up", "Status": status, "ServiceID": "pg"}
        site.call("PUT", "catalog/register", {"Node": node, "Address": address, "Service": {"Service": "pg", "Port": 5432}, "Check": check})
    site.call("PUT", "catalog/register", {"Node": "mail", "Address": "mail.example.org", "Service": {"Service": "smtp", "Port": 25}})
    site.call("POST", "query", {"Name": "nearest", "Service": {"Service": "web"}})
    for key, behavior in [("vault/core/lock", "release"), ("shop/leader", "delete")]:
        session = site.call("PUT", "session/create", {"Name": behavior, "Behavior": behavior, "Checks": []})["ID"]
        assert site.call("PUT", f"kv/{key}?acquire={session}", b"holder")
    until(lambda: all(site.consul.resolve(f"{name}.service.consul A")[1] for name in ["web", "worker", "vault", "retired"]))
    until(lambda: site.call("GET", "catalog/node/web1.example.org")["Services"].keys() >= site.call("GET", "agent/services").keys())
    until(lambda: len(site.call("GET", "acl/tokens")) == len(site.tokens) + 3)


@pytest.fixture(scope="module")
def site():
    with serving(Backend) as port, MovingSite(agent_files(port)) as started:
        fill(started)
        yield started


def label(site, name):
    return f"{name} {site.tokens[name]['AccessorID']}"


def state_here(site):
    credentials = [(found["id"], found["grants"]) for found in json.loads(site.hivemind("credential", "list", "--json"))["credentials"]]
    keys = json.loads(site.hivemind("kv", "list", "--json", "--allow-partial"))["records"]
    return keys, credentials, {file.name: file.stat().st_mtime_ns for file in site.host_files.iterdir()}


def test_bad_input_is_a_clear_error_and_changes_nothing(site):
    before = state_here(site)
    for name, text, place in [("x.hcl", "service {\n  name = web\n}", "line 2"), ("x.json", '{"service": {\n"name": }}', "line 2")]:
        (site.files / name).write_text(text)
        status, _, message = site.run_import("--apply")
        (site.files / name).unlink()
        assert status == 2 and name in message and place in message, message
    # Consul would give this token a list without the keys of Vault, and no error.
    partial = site.token("partial", POLICIES["reader"] + '\nacl = "write"\nagent_prefix "" { policy = "read" }')
    for token, reason in [(partial["SecretID"], "may not read all keys"), ("unknown", "ACL not found"), ("", "Permission denied")]:
        status, _, message = site.run_import("--apply", token=token)
        assert status == 1 and reason in message and "global-management" in message, message
    site.call("DELETE", f"acl/token/{partial['AccessorID']}")
    for options, expected in [(["--consul-address", f"127.0.0.1:{free_port()}"], 3), (["--consul-token-file", site.files / "none"], 2)]:
        assert site.run_import("--apply", *options)[0] == expected
    status, _, message = site.run_import("--apply", "--consul-address", f"127.0.0.1:{site.voter.port}", token="")
    assert status == 1 and "maybe hivemind" in message, message
    status, _, message = site.run_import("--apply", has_credential=False)
    assert status == 1 and "credential" in message, message
    assert state_here(site) == before


def test_the_plan_names_each_difference_and_changes_nothing(site):
    before = state_here(site)
    lines = site.lines()
    expected = {
        "same": "setting:datacenter fra1, protection:vault, protection:shop/secret, key:vault/, key:many/, service:web-1, service:dead, "
        f"check:dead-port, outside_service:smtp on mail, token:{label(site, 'vault')}, token:{label(site, 'shop')}, "
        f"token:{label(site, 'reader')}, token:{label(site, 'worker')}, dns:web.service.consul, dns:v1.2.web.service.fra1.consul, "
        "dns:_web._blue.service.consul, dns:_web._tcp.consul, dns:billing_api.service.consul, dns:dead.service.consul, "
        "dns:pg.service.consul, dns:smtp.service.consul, dns:web1.example.org.node.consul, dns:db.example.org.node.fra1.consul",
        "differs": "setting:node name web1.example.org, key:vault/core/lock, service:billing_api, check:machine, check:worker-alive, "
        f"check:service:web-1:2, outside_service:pg on spare, token:{label(site, 'textual')}, dns:vault.service.consul, "
        "dns:worker.service.consul, dns:portless.service.consul, dns:consul.service.consul",
        "cannot_move": "setting:the watch for key shop/colour in web.hcl, key:shop/leader, session:release on web1.example.org, "
        "service:twin, service:portless, service:vault, check:service:twin, other:prepared query nearest",
    }
    for verdict, subjects in expected.items():
        for subject in subjects.split(", "):
            assert lines[tuple(subject.split(":", 1))][0] == verdict, (subject, lines[tuple(subject.split(":", 1))])
    assert "enable_tag_override" in lines["service", "billing_api"][1]
    assert all(word in lines["token", label(site, "textual")][1] for word in ['"many/001"', "ends at a slash", "event"])
    status, text, _ = site.run_import()
    assert status == 0 and "  cannot move  portless: " in text
    summary = text.partition("\nNeeds a decision\n")[2]
    assert "portless" in summary and "roles.consul_api.standby = true" in summary and "shop/leader" not in summary
    assert ROOT not in text and not any(token["SecretID"] in text for token in site.tokens.values())
    assert site.lines("--verify", status=1)["key", "shop/colour"][0] == "differs"
    assert state_here(site) == before


def interrupt(site, is_last, stop=None):
    """Applies through a proxy, which passes the first write that `is_last` selects on, and then answers no more."""
    has_passed, may_close = threading.Event(), threading.Event()

    class Proxy(BaseHTTPRequestHandler):
        def relay(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if has_passed.is_set():
                return
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", site.host.ports.http, timeout=90)) as node:
                node.request(self.command, self.path, body, {name: value for name, value in self.headers.items() if name.lower() != "host"})
                response = node.getresponse()
                answer = response.read()
            if self.command != "GET" and is_last(self.path, body):
                has_passed.set()
                may_close.wait(90)
                return
            self.send_response(response.status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_POST = do_PUT = relay

    with serving(Proxy) as port:
        process = site.start_import("--apply", "--endpoint", f"http://127.0.0.1:{port}")
        until(lambda: has_passed.is_set() or process.poll() is not None)
        if stop:
            process.send_signal(stop)
            process.wait(90)
        may_close.set()
        _, message = process.communicate(timeout=180)
    assert has_passed.is_set() and "the same command finishes it" in message, message
    return process.returncode


def test_a_repetition_finishes_an_interrupted_import_and_revives_nothing(site):
    assert interrupt(site, lambda path, body: path == "/api/v1/credentials" and b"aborted" in body) == 4
    site.hivemind("credential", "delete", label(site, "aborted"))
    assert interrupt(site, lambda path, body: "transactions" in path and b"many/000" in body, signal.SIGTERM) == 128 + signal.SIGTERM
    # The keys that have arrived are closed already.
    assert site.voter.send("GET", "kv/many/000").status == 403
    site.hivemind("kv", "delete", "many/000")
    site.call("PUT", "kv/many/002", b"newer")
    lines = site.lines("--apply")
    assert "stays revoked" in lines["token", label(site, "aborted")][1] and "stays deleted" in lines["key", "many/000"][1]
    assert site.hivemind("kv", "show", "many/002") == "newer"
    differing = until(lambda: only_keys_differ(site))
    assert differing == [("key", "many/000")]
    site.call("DELETE", "kv/many/000")
    assert only_keys_differ(site) == []


def only_keys_differ(site):
    """Of the data and the answers. The server of Consul is on a host that does not vote."""
    differing = [(kind, name) for kind, name in site.decisions() if kind in ["key", "health", "dns"] and not name.startswith("consul.")]
    assert all(kind == "key" for kind, _ in differing), differing
    return differing


def test_verify_fails_for_each_loss_until_it_is_accepted(site):
    decisions = site.decisions()
    assert {subject for kind, subject in decisions if kind == "client"} == {label(site, "textual"), label(site, "aborted")}
    assert decisions.keys() >= {("other", "prepared query nearest"), ("service", "twin"), ("service", "vault"), ("setting", "standby")}
    assert not decisions.keys() & {("key", "shop/leader"), ("check", "worker-alive"), ("session", "release on web1.example.org")}
    accepted = ["--accept", ",".join(decisions.values())]
    assert not site.decisions(*accepted)

    site.voter.hivemind("member", "set", "web1", "--grant", "read global/kv/vault")
    until(lambda: site.decisions(*accepted).keys() == {("client", "no token")})
    site.voter.hivemind("member", "set", "web1", "--revoke", "read global/kv/vault")


def test_a_host_imports_its_files_without_any_secret_and_waits_for_a_rate_limit(site):
    paths = []

    class LimitedConsul(BaseHTTPRequestHandler):
        def do_GET(self):
            paths.append(self.path)
            answer = send(site.consul.port, "GET", self.path)
            self.send_response(429 if paths.count(self.path) == 1 else answer.status)
            self.end_headers()
            self.wfile.write(answer.text.encode())

    before = state_here(site)
    (site.files / "new.hcl").write_text('service { name = "new" port = 89 }')
    with serving(LimitedConsul) as port:
        lines = site.lines("--host-only", "--apply", "--consul-address", f"127.0.0.1:{port}", token="", has_credential=False)
    (site.files / "new.hcl").unlink()
    assert (site.host_files / "consul-new.toml").exists() and state_here(site)[:2] == before[:2]
    assert lines["setting", "the running agent"][0] == "differs"
    for subject in [("token", "the anonymous token"), ("setting", "datacenter fra1"), ("setting", f"HTTP at 127.0.0.1:{site.consul.port}")]:
        assert lines[subject][0] == "same", lines[subject]
    assert not any(path.startswith(("/v1/kv", "/v1/acl/tokens")) for path in paths)
    site.lines("--host-only", "--apply", has_credential=False)
    assert state_here(site)[2].keys() == before[2].keys()


def test_a_repetition_copies_changes_in_consul_and_keeps_those_here(site):
    before = state_here(site)
    site.lines("--apply")
    assert state_here(site) == before
    for key in ["many/010", "many/011", "many/012", "later/key"]:
        site.call("PUT", f"kv/{key}", b"of Consul")
    for path in ["kv/many/020", "kv/many/021", f"acl/token/{site.tokens['dropped']['AccessorID']}"]:
        site.call("DELETE", path)
    narrow = {"Description": "narrowed", "Policies": [site.policy("narrow", POLICIES["dropped"])]}
    site.call("PUT", f"acl/token/{site.tokens['narrowed']['AccessorID']}", narrow)
    site.call("PUT", "catalog/deregister", {"Node": "spare"})
    (site.files / "retired.json").unlink()
    site.call("PUT", "agent/service/deregister/retired")
    for key in ["many/011", "many/021"]:
        site.hivemind("kv", "set", key, "of hivemind")
    site.hivemind("kv", "delete", "many/012")
    site.hivemind("credential", "delete", label(site, "revoked"))
    mail = site.lines()["outside_service", "smtp on mail"][1].split("/")
    site.hivemind("srv", "delete", *mail[-2:])
    edited = site.host_files / "consul-edited.toml"
    edited.write_text(edited.read_text().replace("port = 86", "port = 8686"))
    (site.host_files / "consul-removed.toml").unlink()

    lines = site.lines("--apply")
    kept = [("key", f"many/{number}") for number in ["011", "012", "021"]] + [("service", "edited"), ("service", "removed")]
    for subject in [*kept, ("token", label(site, "revoked")), ("outside_service", "smtp on mail")]:
        assert lines[subject][0] == "differs" and " here" in lines[subject][1], subject
    keys = {entry["key"]: base64.b64decode(entry["value"]) for entry in json.loads(site.hivemind("kv", "export", "many/"))}
    found = [keys.get(f"many/{number}") for number in ["010", "011", "012", "020", "021"]]
    assert found == [b"of Consul", b"of hivemind", None, None, b"of hivemind"]
    assert "8686" in edited.read_text() and not any((site.host_files / f"consul-{name}.toml").exists() for name in ["removed", "retired"])
    credentials = {found["label"]: found for found in json.loads(site.hivemind("credential", "list", "--json"))["credentials"]}
    assert credentials[label(site, "narrowed")].get("right") is None and credentials[label(site, "worker")]["expires_ms"]
    until(lambda: not any(name in site.hivemind("services") for name in ["smtp", "spare"]))


def test_in_a_second_attempt_the_values_of_consul_win(site):
    for key in ["many/of-trial", "native/key"]:
        site.hivemind("kv", "set", key, "of hivemind")
    lines = site.lines("--apply", "--prefer-consul")
    assert "stays revoked" in lines["token", label(site, "revoked")][1]
    keys = {entry["key"]: base64.b64decode(entry["value"]) for entry in json.loads(site.hivemind("kv", "export", "many/"))}
    assert [keys.get(f"many/{name}") for name in ["011", "012", "021", "of-trial"]] == [b"of Consul", b"of Consul", None, None]
    assert site.hivemind("kv", "show", "native/key") == "of hivemind"
    until(lambda: "smtp" in site.hivemind("services"))


def test_the_keys_of_another_datacenter_are_refused(site):
    other = ConsulAgent(site.cluster, "other")
    other.start(other, datacenter="ams1", server=True, bootstrap_expect=1, performance={"raft_multiplier": 1})
    until(lambda: other.put("kv/other/key", b"1"))
    before = state_here(site)
    status, _, message = site.run_import("--apply", "--prefer-consul", "--consul-address", f"127.0.0.1:{other.port}")
    other.program.kill()
    assert status == 1 and 'roles.consul_api.region = "ams1"' in message, message
    assert state_here(site) == before


def has_answer(site, question, expected):
    found = site.host.resolve(question)[1]
    assert found == expected, (question, found, expected)
    return True


def test_afterwards_programs_work_with_their_tokens_and_names_have_the_same_answers(site):
    names = [name for (kind, name), (verdict, _) in site.lines().items() if kind == "dns" and verdict == "same"]
    questions = [f"{name} {'SRV' if name.startswith('_') else 'A'}" for name in names]
    answers = {question: site.consul.resolve(question)[1] for question in questions}
    assert len(questions) > 30 and answers["web.service.consul A"] == ["127.0.0.1"] and answers["dead.service.consul A"] == []
    secrets = {name: token["SecretID"] for name, token in site.tokens.items()} | {"legacy": "legacy-secret", "none": "", "root": ROOT}
    paths = [f"kv/{key}" for key in ["vault/core/keyring", "shop/colour", "shop/secret/card", "shopping/list", "many/003", "later/key"]]
    requests = [(name, method, path) for name in secrets for method in ["GET", "PUT"] for path in paths]
    allowed = {request for request in requests if site.status(secrets[request[0]], *request[1:]) == 200}

    site.switch()
    for question, answer in answers.items():
        until(lambda question=question, answer=answer: has_answer(site, question, answer))
    (deep,) = site.host.send("GET", f"kv/{DEEP_KEY}", headers={"X-Consul-Token": secrets["vault"]}).json()
    assert (base64.b64decode(deep["Value"]), deep["Flags"]) == (KEYS[DEEP_KEY], 2**64 - 1)
    allowed_here = {request for request in requests if site.status(secrets[request[0]], *request[1:]) == 200}
    assert allowed_here == {request for request in allowed if request[0] not in ["aborted", "revoked"]}

    vault = {"X-Consul-Token": secrets["vault"]}
    session = site.host.send("PUT", "session/create?dc=fra1", {"TTL": "1h"}, vault).json()["ID"]
    assert site.host.send("PUT", f"kv/vault/core/lock?acquire={session}", b"new holder", vault).json()
    assert site.status(secrets["vault"], "PUT", "agent/service/register", {"Name": "vault", "Port": 8200}) == 200
    assert site.status(secrets["vault"], "PUT", "agent/check/pass/worker-alive") == 403
    assert site.status(secrets["worker"], "PUT", "agent/check/pass/worker-alive") == 200
    until(lambda: site.host.resolve("worker.service.consul A")[1] and site.host.resolve("vault.service.consul A")[1])
    assert send(site.voter.ports.http, "GET", "/api/v1/kv/shop/size", headers={"Authorization": f"Bearer {secrets['shop']}"}).status == 200


def test_a_site_without_acls_moves_without_a_credential():
    files = {"web.hcl": 'service { name = "web" port = 80 }\r\ncheck { name = "disk" ttl = "1h" }\r\nservices { name = "db" port = 81 }'}
    with MovingSite(files, has_acl=False) as site:
        site.call("PUT", "kv/shop/colour", b"blue")
        status, _, message = site.run_import("--apply", has_credential=False)
        assert status != 0 and "--grant 'write global/consul-import'" in message, message
        site.voter.hivemind("member", "set", "web1", "--grant", "write global/consul-import")
        lines = site.lines("--apply", has_credential=False)
        assert "ignore_unknown_tokens" in lines["setting", "unknown tokens"][1] and not any(kind == "protection" for kind, _ in lines)
        site.switch()
        assert site.host.send("GET", "kv/shop/colour?raw").text == "blue"
        # One report of the node's check counts for each service.
        until(lambda: site.host.get("catalog/service/web") and site.host.get("catalog/service/db"))
        assert not site.host.get("health/service/web?passing")
        site.host.put("agent/check/pass/disk")
        until(lambda: site.host.get("health/service/web?passing") and site.host.get("health/service/db?passing"))


def test_tokens_that_come_and_go_do_not_stop_the_import():
    with MovingSite({}) as site:
        doomed = site.token("doomed", READS_CATALOG)["AccessorID"]
        lists = []

        class ChangingConsul(BaseHTTPRequestHandler):
            def do_GET(self):
                if self.path == "/v1/acl/tokens" and not lists:
                    # Consul gives ids to legacy tokens once a second, so that the second one must wait.
                    for name in ["first", "second"]:
                        site.call("PUT", "acl/create", {"Name": name, "Rules": 'key "a/" { policy = "read" }'})
                if self.path == f"/v1/acl/token/{doomed}":
                    site.call("DELETE", f"acl/token/{doomed}")
                answer = send(site.consul.port, "GET", self.path, headers={"X-Consul-Token": self.headers.get("X-Consul-Token", "")})
                if self.path == "/v1/acl/tokens":
                    lists.append(answer.json())
                self.send_response(answer.status)
                self.end_headers()
                self.wfile.write(answer.text.encode())

        with serving(ChangingConsul) as port:
            lines = site.lines("--consul-address", f"127.0.0.1:{port}")
        descriptions = {subject.split()[0] for kind, subject in lines if kind == "token"}
        assert {"first", "second"} <= descriptions and "doomed" not in descriptions


def test_a_default_token_that_no_file_has_is_named_and_opens_nothing():
    with MovingSite({}) as site:
        assert ("setting", "the default token of the agent") not in site.lines()
        narrow = site.token("narrow", 'service "web" { policy = "read" }')
        site.call("PUT", "agent/token/default", {"Token": narrow["SecretID"]})
        lines = site.lines()
        assert lines["setting", "the default token of the agent"][0] == "cannot_move"
        assert 'Set http.anonymous = "none"' in lines["token", "the anonymous token"][1]


def test_a_repetition_leaves_no_service_without_one_of_its_checks():
    files = {
        "web.json": json.dumps({"service": {"name": "web", "port": 80, "token": ROOT}}),
        "node.json": json.dumps({"check": {"name": "disk", "args": ["true"], "interval": "1s", "token": ROOT}}),
    }
    with MovingSite(files) as site:
        deployer = site.token("deployer", 'service "web" { policy = "write" }')["SecretID"]
        site.lines("--apply")
        host_file = site.host_files / "consul-web.toml"
        whole = host_file.read_text()
        assert "disk" in whole

        (site.files / "node.json").rename(site.files / "node.away")
        lines = site.lines("--apply")
        assert all("pass all its files" in lines[subject][1] for subject in [("service", "web"), ("check", "disk")])
        assert host_file.read_text() == whole
        (site.files / "node.away").rename(site.files / "node.json")

        until(lambda: site.host.resolve("web.service.consul A")[1])
        site.call("PUT", "agent/service/maintenance/web?enable=true")
        until(lambda: site.lines("--verify", status=1)["health", "web on web1.example.org"][0] == "differs")
        assert site.lines("--apply")["service", "web"][0] == "cannot_move"
        until(lambda: not site.host.resolve("web.service.consul A")[1])
        site.call("PUT", "agent/service/maintenance/web?enable=false")
        site.lines("--apply")
        assert host_file.read_text() == whole

        site.switch()
        until(lambda: site.host.resolve("web.service.consul A")[1])
        assert site.status(deployer, "PUT", "agent/service/maintenance/web?enable=true") == 200
        until(lambda: not site.host.resolve("web.service.consul A")[1])
        assert site.status(deployer, "PUT", "agent/service/deregister/web") != 200 and host_file.exists()


def test_verify_on_another_host_counts_a_service_only_until_the_import_has_run_on_its_host():
    with MovingSite({"cron.hcl": 'service { name = "cron" port = 1 check { ttl = "1h" status = "passing" } }'}, has_acl=False) as site:
        agent = site.add_agent("app2")
        host = site.cluster.add(port=agent.port, name="app2")
        command = [PROGRAMS / "hivemind", "--config", host.folder / "node.toml", "--credential-file", site.admin, "import", "consul"]
        command += [agent.folder / "agent.json", "--verify", "--json"]

        def verdict():
            done = subprocess.run(command, env=agent.environment(), capture_output=True, text=True, timeout=180, check=False)
            assert "name one with --dns" in done.stderr, done
            (line,) = [line for line in json.loads(done.stdout)["lines"] if line["subject"] == "cron on web1.example.org"]
            return line["verdict"], "id" in line

        assert until(verdict) == ("differs", True)
        site.lines("--apply")
        until(lambda: verdict() == ("cannot_move", False))
