"""What users of automatic certificates see. Run these tests with `tests/harness/run --isolated pytest tests/system/acme`."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from ca_gateway import Gateway, problem
from harness import CommandError, Node, send, until
from harness.acme import NEWEST_PEBBLE
from harness.https_cluster import CHALLENGES, DOMAIN, NOWHERE, HttpsCluster, route, under_requests
from harness.nginx import DEBIAN_NGINX

REPOSITORY = Path(__file__).parents[3]
ALL_NGINX = [DEBIAN_NGINX, *(REPOSITORY / f"target/conda/envs/nginx-{age}/sbin/nginx" for age in ("oldest", "newest"))]
WWW = f"www.{DOMAIN}"
DAY = 86_400


@pytest.fixture(scope="class")
def shared() -> Iterator[HttpsCluster]:
    with HttpsCluster(ALL_NGINX) as cluster:
        yield cluster


class TestOneCluster:
    """Each test continues the one before."""

    names = tuple(f"site{number}.{DOMAIN}" for number in range(3))
    #: Its files need a shorter name.
    long_name = ".".join(["a" * 63, "b" * 63, "c" * 12, DOMAIN])

    def test_nothing_happens_without_consent(self, shared: HttpsCluster) -> None:
        shared.publish(route(self.names[0]))
        until(lambda: all(proxy.plain(self.names[0]).status == 503 for proxy in shared.proxies))
        assert "hivemind acme enable" in shared.founder.hivemind("routes")
        with pytest.raises(CommandError, match="terms of service at data:text/plain"):
            shared.enable(*shared.ca.enable_options()[1:])
        assert shared.founder.api("acme")["domains"] == []
        assert shared.ca.accounts() == 0
        assert shared.proxies[0].plain(self.names[0], f"{CHALLENGES}token").status == 503

    def test_each_name_has_one_order_whichever_proxy_gets_its_challenge(self, shared: HttpsCluster) -> None:
        for name, proxy in zip(self.names, shared.proxies, strict=True):
            shared.ca.point(name, proxy.address)
        # A host that does not vote passes the command on.
        options = [*shared.ca.enable_options(), "--email", "ops@example.org", *shared.as_admin]
        shared.host.hivemind("acme", "enable", DOMAIN, *options)
        shared.publish(*map(route, [*self.names, self.long_name]))
        shared.wait_for(*self.names, self.long_name)
        assert (shared.ca.accounts(), shared.ca.orders(), shared.ca.issued()) == (1, 4, 4)
        assert shared.proxies[0].plain(self.names[0]).status == 308
        until(lambda: not shared.role_problems())

    def test_a_later_proxy_and_a_repeated_command_cause_no_order(self, shared: HttpsCluster) -> None:
        before = shared.wait_for(*self.names)
        shared.enable()
        shared.add_proxy()
        assert shared.wait_for(*self.names) == before
        assert (shared.ca.accounts(), shared.ca.orders()) == (1, 4)
        assert shared.founder.api("acme")["email"] == "ops@example.org"

    def test_all_displays_have_the_expiry_and_the_renewal(self, shared: HttpsCluster) -> None:
        state = shared.state_of(self.names[0])
        assert round((state["expires_ms"] - state["renewal_ms"]) / 86_400_000) == 30
        [listed] = [one for one in shared.founder.api("http-routes")["routes"] if one["server_name"] == self.names[0]]
        times = {(one["certificate_expires_ms"], one["certificate_renewal_ms"]) for one in listed["proxies"]}
        assert times == {(state["expires_ms"], state["renewal_ms"])}
        assert re.search(rf"{self.names[0]} +valid +20\S+ +20\S+", shared.host.hivemind("acme"))
        metric = re.search(
            r"(?m)^hivemind_nginx_certificate_expiry_timestamp_seconds (\d+)", shared.proxies[0].node.request("GET", "/metrics")
        )
        assert metric
        assert int(metric[1]) * 1000 == min(one["expires_ms"] for one in shared.founder.api("acme")["names"])

    def test_nginx_responds_only_to_tokens_and_a_file_wins(self, shared: HttpsCluster) -> None:
        for proxy in shared.proxies:
            response = proxy.plain(self.names[0], f"{CHALLENGES}a-B_1")
            assert re.fullmatch(rb"a-B_1\.[\w-]{43}", response.read())
            assert response.getheader("Content-Type") == "text/plain"
            # The route gets all else.
            for token in ["", "%3Cscript%3E", "a.html", "a/b", "a%0Ab"]:
                assert proxy.plain(self.names[0], CHALLENGES + token).status == 308, token
            file = proxy.node.folder / f"webroot{CHALLENGES}certbot"
            file.parent.mkdir(parents=True)
            file.write_text("its own proof")
            assert proxy.plain(self.names[0], f"{CHALLENGES}certbot").read() == b"its own proof"

    def test_no_private_key_leaves_the_voters_and_proxies(self, shared: HttpsCluster) -> None:
        keys = [file.read_bytes().splitlines()[2] for file in shared.proxies[0].nginx.folder.rglob("*.key")]
        assert len(keys) == 4
        shared.founder.hivemind("grants", "off", "--yes")
        texts = [log.read_bytes() for log in shared.folder.glob("*.log")]
        for node in (shared.founder, shared.host, shared.proxies[0].node):
            for path in ["acme", "http-routes", "streams", "timeline", "problems", "kv?table=.acme", "streams/.acme/records"]:
                texts.append(send(node.socket, "GET", f"/api/v1/{path}").text.encode())
                assert b"names/" not in texts[-1], path
            texts.append(node.request("GET", "/metrics").encode())
        texts += [file.read_bytes() for file in shared.host.folder.rglob("*") if file.is_file()]
        assert not any(key in text for key in keys for text in texts)
        # Only a salvage can name the table.
        lost = {"revisions": [{"first": 1, "last": 1}]}
        assert send(shared.founder.socket, "POST", "/api/v1/losses/.acme/give-up", lost, {"Content-Type": "application/json"}).status == 409
        shared.founder.hivemind("grants", "on")
        files = [file for file in shared.proxies[0].node.folder.rglob("*") if file.is_file() and keys[0] in file.read_bytes()]
        assert [file.stat().st_mode & 0o777 for file in files] == [0o600, 0o600]

    def test_names_without_a_chance_get_advice_and_no_order(self, shared: HttpsCluster) -> None:
        advice = {f"*.{DOMAIN}": "list its names", "192.0.2.7": "use a DNS name", "example.com": "hivemind acme enable example.com"}
        shared.publish(*map(route, [*self.names, *advice]))
        until(lambda: shared.role_problems() == {f"certificate/{name}": "warning" for name in advice})
        for name, text in advice.items():
            assert text in shared.state_of(name)["error"]
            assert text in shared.founder.hivemind("routes", name.replace("*", "any"))
        assert shared.proxies[0].plain("example.com").status == 503
        assert shared.ca.orders() == 4

    def test_a_repaired_name_is_ordered_on_request(self, shared: HttpsCluster) -> None:
        shared.ca.point(WWW, NOWHERE)
        shared.publish(*map(route, [*self.names, WWW]))
        first = until(lambda: shared.state_of(WWW).get("next_attempt_ms"))
        assert "port 80" in shared.founder.hivemind("acme")
        until(lambda: "port 80" in shared.founder.hivemind("routes", WWW))
        # After the third failure, only the command can cause an order within this test.
        while shared.state_of(WWW)["next_attempt_ms"] < first + 600_000:
            last = shared.state_of(WWW)["next_attempt_ms"]
            shared.founder.hivemind("acme", "retry")
            until(lambda last=last: shared.state_of(WWW)["next_attempt_ms"] > last)
        shared.ca.point(WWW, shared.proxies[1].address)
        shared.founder.hivemind("acme", "retry", WWW)
        shared.wait_for(WWW)
        until(lambda: not shared.role_problems())

    def test_a_rotation_replaces_the_account_and_each_certificate_under_requests(self, shared: HttpsCluster) -> None:
        def proof() -> bytes:
            return shared.proxies[0].plain(WWW, f"{CHALLENGES}token").read()

        before = {proof(), *shared.wait_for(WWW, *self.names)}
        with under_requests(lambda: shared.serials(WWW)):
            shared.founder.hivemind("acme", "rotate")
            until(lambda: before.isdisjoint([proof(), *shared.wait_for(WWW, *self.names)]))
        assert "cannot deactivate" not in "".join(proxy.node.program.log.read_text() for proxy in shared.proxies)

    def test_after_disable_the_sites_stay_and_nothing_is_ordered(self, shared: HttpsCluster) -> None:
        before = (shared.wait_for(WWW), shared.ca.orders())
        with pytest.raises(CommandError, match="--yes"):
            shared.founder.hivemind("acme", "disable")
        shared.founder.hivemind("acme", "disable", "--yes")
        shared.publish(route(WWW), route(f"new.{DOMAIN}"))
        until(lambda: set(shared.role_problems()) == {f"certificate/{WWW}", f"certificate/new.{DOMAIN}"})
        assert (shared.wait_for(WWW), shared.ca.orders()) == before
        shared.enable()
        shared.wait_for(f"new.{DOMAIN}")
        assert shared.ca.accounts() == 2


def test_a_site_stays_reachable_while_it_moves_and_a_new_one_is_never_plain() -> None:
    plain, own, new = (f"{name}.{DOMAIN}" for name in ("plain", "own", "new"))
    with HttpsCluster(ALL_NGINX[:1]) as cluster:
        [proxy] = cluster.proxies
        trust_in_own = cluster.create_own_certificate("mine", own)
        cluster.publish(route(plain, None), route(own, "mine"))
        until(lambda: proxy.serial(own, trust_in_own))
        for name in (plain, own, new):
            cluster.ca.point(name, NOWHERE)
        cluster.enable()
        cluster.publish(route(plain), route(plain, path="/admin/"), route(own), route(new))

        def assert_is_as_before() -> bool:
            assert proxy.plain(plain).status == 200
            assert proxy.serial(own, trust_in_own)
            assert proxy.plain(new).status in (404, 503)
            return len(cluster.role_problems()) == 3

        assert any(assert_is_as_before() for _ in range(3_000))
        shutil.rmtree(proxy.nginx.folder / "certificates")
        with proxy.node.stopped(is_crash=True):
            pass
        until(lambda: not proxy.node.api("proxy/routes").get("error"))
        assert_is_as_before()
        assert [proxy.plain(new).status, proxy.plain(plain, "/admin/").status] == [503, 503]

        for name in (plain, own, new):
            cluster.ca.point(name, proxy.address)
        cluster.founder.hivemind("acme", "retry")
        cluster.wait_for(plain, own, new)
        assert proxy.plain(plain).status == 308


def test_an_own_certificate_named_auto_keeps_working() -> None:
    with HttpsCluster(ALL_NGINX[:1]) as cluster:
        [proxy] = cluster.proxies
        trust_in_own = cluster.create_own_certificate("auto", WWW)
        cluster.publish(route(WWW))
        serial = until(lambda: proxy.serial(WWW, trust_in_own))
        cluster.enable()
        until(lambda: proxy.plain(WWW, f"{CHALLENGES}token").status == 200)
        until(lambda: cluster.founder.api("acme")["own_certificate_on"] == ["proxy1"])
        assert proxy.serial(WWW, trust_in_own) == serial
        assert (cluster.founder.api("acme")["names"], cluster.ca.orders()) == ([], 0)


def test_100_names_need_few_reloads_although_one_never_validates() -> None:
    bad, *good = (f"site{number}.{DOMAIN}" for number in range(100))
    with HttpsCluster() as cluster:
        cluster.ca.point(bad, NOWHERE)
        for number, name in enumerate(good):
            cluster.ca.point(name, cluster.proxies[number % 3].address)
        cluster.enable()
        cluster.publish(*map(route, [bad, *good]))
        cluster.wait_for(*good, seconds=180)
        assert cluster.ca.issued() == len(good)
        assert max(proxy.nginx.reloads() for proxy in cluster.proxies) <= 20
        until(lambda: cluster.role_problems() == {f"certificate/{bad}": "warning"})


def test_no_request_fails_during_renewals() -> None:
    with HttpsCluster(lifetime=45) as cluster:
        cluster.enable()
        cluster.publish(route(WWW))
        cluster.wait_for(WWW)
        [first_key] = [file.read_text() for file in cluster.proxies[0].nginx.folder.rglob("*.key")]
        with under_requests(lambda: cluster.serials(WWW)) as serials:
            until(lambda: len(serials) >= 3, 120)
        assert first_key not in [file.read_text() for file in cluster.proxies[0].nginx.folder.rglob("*.key")]


def test_a_failing_renewal_of_a_certificate_for_six_days_is_a_problem_two_days_before_its_end() -> None:
    with HttpsCluster(ALL_NGINX[:1], lifetime=6 * DAY, has_clocks=True) as cluster:
        clock = cluster.proxies[0].node.clock
        assert clock
        gateway = Gateway(cluster)
        cluster.publish(route(WWW))
        before = cluster.wait_for(WWW)
        gateway.respond = lambda request: problem(403, "caa") if request.step == "order" else request.forward()
        clock.set_seconds(4 * DAY)
        until(lambda: cluster.role_problems() == {f"certificate/{WWW}": "warning"})
        assert "CAA" in cluster.founder.hivemind("routes")
        clock.set_seconds(4 * DAY + DAY // 2)
        until(lambda: cluster.role_problems() == {f"expiry/{WWW}": "critical"})
        assert cluster.wait_for(WWW) == before


def test_a_renewal_follows_the_suggestion_of_the_ca_and_names_what_it_replaces() -> None:
    with HttpsCluster(ALL_NGINX[:1], pebble=NEWEST_PEBBLE, has_clocks=True, environment={"PEBBLE_WFE_NONCEREJECT": "0"}) as cluster:
        [proxy] = cluster.proxies
        gateway = Gateway(cluster)
        cluster.publish(route(WWW))
        first = cluster.wait_for(WWW)
        until(lambda: any(request.step.startswith(("draft-ietf-acme-ari", "renewal")) for request in gateway.requests))
        [chain] = proxy.nginx.folder.rglob("auto@*.pem")
        past = {"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}
        cluster.ca.manage("set-renewal-info/", {"certificate": chain.read_text(), "ariResponse": json.dumps(past)})
        assert proxy.node.clock
        # That is after the next check, and long before two thirds of the lifetime.
        proxy.node.clock.set_seconds(7 * 3_600)
        until(lambda: cluster.wait_for(WWW) != first)
        assert ["replaces" in order.payload for order in gateway.seen("order", WWW)] == [False, True]


def test_proxies_serve_their_certificates_after_a_reboot_without_quorum_and_ca() -> None:
    with HttpsCluster() as cluster:
        cluster.enable()
        cluster.publish(route(WWW))
        before = cluster.wait_for(WWW)
        cluster.ca.program.kill()
        cluster.founder.kill()
        for proxy in cluster.proxies:
            proxy.node.kill()
            proxy.nginx.restart()
        # One has lost the copies of nginx, and one the file of the daemon.
        shutil.rmtree(cluster.proxies[1].nginx.config.with_suffix(".certificates"))
        (cluster.proxies[2].node.data / "nginx-certificates.json").write_text("{")
        for proxy in cluster.proxies:
            proxy.node.start()
        # This shows that each daemon has installed a configuration again.
        cluster.publish(route(WWW), route(f"plain.{DOMAIN}", None))
        until(lambda: all(proxy.plain(f"plain.{DOMAIN}").status == 200 for proxy in cluster.proxies))
        assert [cluster.serial(WWW)] == before


def test_a_restored_backup_causes_no_new_account_and_no_order() -> None:
    later = f"later.{DOMAIN}"
    with HttpsCluster(ALL_NGINX[:2]) as cluster:
        cluster.enable()
        cluster.publish(route(WWW))
        cluster.wait_for(WWW)
        backup = cluster.folder / "cluster.backup"
        cluster.founder.hivemind("backup", backup)
        cluster.publish(route(WWW), route(later))
        before = cluster.wait_for(WWW, later)

        cluster.founder.kill()
        cluster.founder = Node(cluster, "eu2")
        ports = cluster.founder.ports
        options = ["--listen", f"127.0.0.1:{ports.peer}", "--http-listen", f"127.0.0.1:{ports.http}", "--data-dir", cluster.founder.data]
        key = cluster.folder / "recovery-key"
        key.write_text(cluster.recovery_key)
        until(lambda: cluster.founder.hivemind("restore", backup, "--name", "eu2", "--key-file", key, "--yes", *options) or True)
        cluster.founder.start()

        until(lambda: cluster.state_of(later).get("expires_ms"), 120)
        # A new proxy has only what the restored region has.
        cluster.add_proxy()
        assert cluster.wait_for(WWW, later) == before
        assert (cluster.ca.accounts(), cluster.ca.orders()) == (1, 2)
        cluster.publish(route(WWW), route(f"newest.{DOMAIN}"))
        cluster.wait_for(f"newest.{DOMAIN}")
        assert cluster.ca.accounts() == 1
