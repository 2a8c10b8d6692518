"""Orders while proxies die, and while the CA misbehaves."""

import itertools
import threading
import time

from ca_gateway import STEPS, Gateway, Request, Response, problem
from harness import until
from harness.https_cluster import DOMAIN, NOWHERE, HttpsCluster, route

WWW = f"www.{DOMAIN}"
HOUR = 3_600
LONG_DETAIL = f"too many certificates {'x' * 150}, retry after 2030-01-21 18:03:52 UTC: see https://ca.test/docs/rate-limits/#{'x' * 100}"


def test_another_proxy_finishes_after_a_kill_at_each_step() -> None:
    with HttpsCluster(environment={"PEBBLE_WFE_NONCEREJECT": "0"}) as cluster:
        gateway = Gateway(cluster)
        killed = {}

        def kill_before_the_response(request: Request) -> Response:
            response = request.forward()
            if request.name == f"{request.step}.{DOMAIN}" and request.name not in killed:
                pid = request.client_process()
                [proxy] = [proxy for proxy in cluster.proxies if proxy.node.program.process.pid == pid]
                proxy.node.kill()
                killed[request.name] = proxy
            return response

        gateway.respond = kill_before_the_response
        for number, step in enumerate(STEPS.values(), 1):
            name = f"{step}.{DOMAIN}"
            cluster.publish(route(name))
            victim = until(lambda name=name: killed.get(name))
            until(lambda name=name: cluster.state_of(name).get("expires_ms"))
            victim.node.start()
            cluster.wait_for(name)
            assert cluster.ca.issued() == number, step


def test_a_name_that_always_fails_stays_below_the_limit_for_a_day() -> None:
    with HttpsCluster(has_clocks=True) as cluster:
        gateway = Gateway(cluster)
        cluster.ca.point(WWW, NOWHERE)
        start = time.time()
        ahead = 0
        validations = []

        def note_the_simulated_time(request: Request) -> Response:
            response = request.forward()
            if request.step == "challenge" and response.status == 200:
                validations.append(time.time() + ahead)
            return response

        gateway.respond = note_the_simulated_time
        cluster.publish(route(WWW))
        due = 0
        for proxy in itertools.cycle(cluster.proxies):
            until(lambda due=due: cluster.state_of(WWW).get("next_attempt_ms", 0) > due)
            due = cluster.state_of(WWW)["next_attempt_ms"]
            if due / 1000 > start + 24 * HOUR:
                break
            with proxy.node.stopped(is_crash=True):
                pass
            until(lambda proxy=proxy: not proxy.node.api("proxy/routes").get("error"))
            ahead = max(ahead, int(due / 1000 - time.time()))
            for one in cluster.proxies:
                assert one.node.clock
                one.node.clock.set_seconds(ahead)
        # Let's Encrypt allows five in an hour.
        assert all(fifth - first > HOUR for first, fifth in zip(validations, validations[4:], strict=False))
        assert len(validations) == 11


def test_faults_of_the_ca_cause_pauses_and_touch_no_other_name() -> None:
    has_recovered = threading.Event()

    def hang(request: Request) -> Response:
        has_recovered.wait(120)
        return Response(504, b"")

    def replace_body(request: Request, body: bytes) -> Response:
        response = request.forward()
        return Response(response.status, body, response.headers)

    faults = {
        "limited": ("order", lambda _: problem(429, "rateLimited", LONG_DETAIL, Retry_After="7200")),
        "overflow": ("order", lambda _: problem(503, "serverInternal", Retry_After="9" * 19)),
        "broken": ("finalize", lambda _: Response(500, b"<html>")),
        "nonces": ("order", lambda _: problem(400, "badNonce")),
        "garbage": ("authorization", lambda request: replace_body(request, b"\xff\x00{")),
        "no-chain": ("download", lambda request: replace_body(request, b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")),
        "missing": ("download", lambda _: problem(404, "malformed")),
        "hanging": ("poll", hang),
    }
    names = {f"{label}.{DOMAIN}": fault for label, fault in faults.items()}

    def disturb(request: Request) -> Response:
        step, respond = names.get(request.name or "", (None, None))
        if respond and request.step == step and not has_recovered.is_set():
            return respond(request)
        return request.forward()

    with HttpsCluster() as cluster:
        gateway = Gateway(cluster)
        gateway.respond = disturb
        cluster.publish(route(WWW))
        before = cluster.wait_for(WWW)
        start = time.monotonic()
        cluster.publish(*map(route, [WWW, *names, f"other.{DOMAIN}"]))
        cluster.wait_for(f"other.{DOMAIN}")
        until(lambda: all(cluster.state_of(name).get("next_attempt_ms") for name in names))
        assert cluster.wait_for(WWW) == before
        assert "\x1b" not in cluster.founder.request("GET", "/api/v1/acme").replace("\\u001b", "\x1b")

        pauses = {label: cluster.state_of(f"{label}.{DOMAIN}")["next_attempt_ms"] / 1000 - time.time() for label in faults}
        assert LONG_DETAIL in cluster.founder.hivemind("acme")
        assert round(pauses["limited"] / HOUR) == 2
        assert round(pauses["overflow"] / HOUR) == 7 * 24
        assert len(gateway.seen("order", f"limited.{DOMAIN}")) == 1
        # The shortest pause has more than 4 s, and each attempt tries three nonces.
        assert len(gateway.seen("order", f"nonces.{DOMAIN}")) <= 3 * (1 + (time.monotonic() - start) / 4)

        has_recovered.set()
        cluster.founder.hivemind("acme", "retry")
        cluster.wait_for(*names)
        assert cluster.ca.issued() == len(names) + 2


def test_an_unreachable_ca_is_shown_and_a_lost_account_is_registered_again() -> None:
    with HttpsCluster() as cluster:
        cluster.enable("--agree-tos", "--directory", cluster.ca.directory)
        cluster.publish(route(WWW))
        until(lambda: "--directory-ca" in cluster.state_of(WWW).get("error", ""))
        gateway = Gateway(cluster)
        cluster.wait_for(WWW)

        def lose_the_account(request: Request) -> Response:
            registrations = [one for one in gateway.requests if one.step == "sign-me-up" and one.time > lost_at]
            return request.forward() if registrations or request.step != "order" else problem(400, "accountDoesNotExist")

        lost_at = time.monotonic()
        gateway.respond = lose_the_account
        cluster.publish(route(WWW), route(f"new.{DOMAIN}"))
        cluster.wait_for(f"new.{DOMAIN}")
        assert cluster.ca.accounts() == 1


def test_a_change_to_a_refusing_ca_and_back_costs_no_certificate() -> None:
    with HttpsCluster() as cluster:
        cluster.enable()
        cluster.publish(route(WWW))
        before = cluster.wait_for(WWW)
        # With its other URL, it counts as another CA.
        Gateway(cluster).respond = lambda request: problem(403, "caa") if request.step == "order" else request.forward()
        until(lambda: "CAA" in cluster.state_of(WWW).get("error", ""))
        cluster.enable()
        until(lambda: "error" not in cluster.state_of(WWW))
        assert (cluster.wait_for(WWW), cluster.ca.issued()) == (before, 1)
