"""Several CAs, a staging one among them, and the accounts."""

import json

import pytest

from ca_gateway import Gateway, Request, Response, problem
from harness import CommandError, until
from harness.acme import Pebble
from harness.https_cluster import DOMAIN, HttpsCluster, route, under_requests
from harness.nginx import DEBIAN_NGINX

WWW = f"www.{DOMAIN}"


def test_a_staging_ca_serves_only_new_sites_of_the_domains_that_name_it() -> None:
    trial, later = "trial.example.net", "later.example.com"
    new, plain, own = (f"{label}.{DOMAIN}" for label in ("new", "plain", "own"))
    with HttpsCluster([DEBIAN_NGINX]) as cluster:
        [proxy] = cluster.proxies
        staging = Pebble(cluster, default_address=proxy.address, number=1)
        trust_in_own = cluster.create_own_certificate("mine", own)

        def enable(domain: str, *options: str) -> None:
            cluster.founder.hivemind("acme", "enable", domain, "--agree-tos", *options)

        cluster.enable()
        routes = [route(WWW), route(trial), route(later)]
        cluster.publish(*routes, route(plain, None), route(own, "mine"))
        [first] = cluster.wait_for(WWW)

        def working_sites() -> set[str]:
            assert proxy.plain(plain).status == 200
            assert proxy.serial(own, trust_in_own)
            return cluster.serials(WWW)

        with under_requests(working_sites) as serials:
            with pytest.raises(CommandError, match=DOMAIN):
                enable(trial, "--directory", cluster.ca.directory, "--staging")
            enable(trial, *staging.enable_options()[1:], "--staging")
            enable(later)
            until(lambda: proxy.serial(trial, staging.trust))
            cluster.wait_for(later)
            until(lambda: cluster.role_problems() == {f"certificate/{trial}": "warning"})

            # The CA stays a staging one without the flag.
            enable(DOMAIN, "--directory", staging.directory)
            cluster.publish(*routes, *map(route, [new, plain, own]))
            until(lambda: proxy.serial(new, staging.trust))
            until(lambda: all(cluster.state_of(name).get("staging") for name in (plain, own)))
            until(lambda: cluster.founder.hivemind("routes").count("would not trust") == 2)
            assert serials == {first}

            # The trusted CA still renews its certificate, and both accounts get the new key.
            cluster.founder.hivemind("acme", "rotate")
            until(lambda: len(serials) == 2 and staging.issued() == 8)
            assert (cluster.ca.accounts(), staging.accounts()) == (2, 2)

        enable(DOMAIN, "--staging=false")
        cluster.wait_for(new, plain, own)
        assert cluster.serial(WWW) in serials
        assert cluster.founder.api("acme")["staging_domains"] == [trial]
        until(lambda: cluster.role_problems() == {f"certificate/{trial}": "warning"})


def test_an_account_has_its_address_and_is_deactivated_although_the_ca_refuses_at_first() -> None:
    def refuse_deactivation(request: Request) -> Response:
        return problem(403, "unauthorized") if "deactivated" in request.payload else request.forward()

    with HttpsCluster([DEBIAN_NGINX]) as cluster:
        gateway = Gateway(cluster, "--email", "ops@example.org")
        cluster.publish(route(WWW))
        first = cluster.wait_for(WWW)
        registration = next(request for request in gateway.requests if request.step == "sign-me-up")
        assert json.loads(registration.payload)["contact"] == ["mailto:ops@example.org"]

        gateway.respond = refuse_deactivation
        cluster.founder.hivemind("acme", "rotate")
        until(lambda: cluster.wait_for(WWW) != first)
        until(lambda: cluster.role_problems() == {"account": "warning"})
        assert "still active" in cluster.founder.hivemind("acme")

        gateway.respond = lambda request: request.forward()
        cluster.founder.hivemind("acme", "retry")
        until(lambda: not cluster.role_problems())
        assert all(request.user_agent.startswith("hivemind/") for request in gateway.requests)


def test_a_deactivated_account_is_replaced_once_and_a_refused_name_replaces_none() -> None:
    forbidden, second = f"forbidden.{DOMAIN}", f"second.{DOMAIN}"
    active_from = 1

    def refuse(request: Request) -> Response:
        is_signed = request.step in ("order", "my-account")
        if request.name == forbidden or (is_signed and cluster.ca.accounts() < active_from):
            return problem(403, "unauthorized")
        return request.forward()

    with HttpsCluster([DEBIAN_NGINX]) as cluster:
        Gateway(cluster).respond = refuse
        cluster.publish(route(forbidden))
        until(lambda: cluster.state_of(forbidden).get("error"))
        assert cluster.ca.accounts() == 1

        active_from = 2
        cluster.publish(route(WWW))
        cluster.wait_for(WWW)

        active_from = 3
        cluster.publish(route(WWW), route(second))
        until(lambda: "hivemind acme rotate" in cluster.state_of(second).get("error", ""))
        assert cluster.ca.accounts() == 2
        cluster.founder.hivemind("acme", "rotate")
        cluster.wait_for(second)
