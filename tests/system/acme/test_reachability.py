"""Certificates for names that reach the proxies late, through a CDN, or not at all."""

import functools
import ssl
import time

from harness import until
from harness.https_cluster import CHALLENGES, DOMAIN, NOWHERE, HttpsCluster, route, under_requests, visit
from harness.nginx import DEBIAN_NGINX, start_nginx

WWW = f"www.{DOMAIN}"
DAY = 86_400
#: The address of a CDN, or of the server that a site leaves.
ELSEWHERE = "127.0.0.9"


def tls_directives(cluster: HttpsCluster, file: str) -> str:
    return f"ssl_certificate {cluster.folder}/{file}.pem; ssl_certificate_key {cluster.folder}/{file}.key;"


def test_no_request_fails_during_a_renewal_behind_a_cdn_in_either_mode() -> None:
    strict, flexible = names = (f"strict.{DOMAIN}", f"flexible.{DOMAIN}")
    settings = {"nginx.trusted_proxies": ELSEWHERE}
    validating_again = {"PEBBLE_AUTHZREUSE": "0"}
    with HttpsCluster([DEBIAN_NGINX], lifetime=6 * DAY, has_clocks=True, settings=settings, environment=validating_again) as cluster:
        [proxy] = cluster.proxies
        cluster.enable()
        cluster.publish(*map(route, names))
        before = cluster.wait_for(*names)

        trust_in_cdn = cluster.create_own_certificate("cdn", *names)
        (cluster.folder / "root.pem").write_text(cluster.ca.root)
        # The proxy trusts only the address of the CDN that speaks HTTP to it.
        cdn = f"""
            {tls_directives(cluster, "cdn")}
            proxy_set_header Host $host;
            proxy_set_header X-Forwarded-Proto $scheme;
            access_log {cluster.folder}/cdn-requests;
            server {{ listen {ELSEWHERE}:80; return 301 https://$host$request_uri; }}
            server {{
                listen {ELSEWHERE}:443 ssl; server_name {strict};
                proxy_ssl_server_name on; proxy_ssl_name $host;
                proxy_ssl_verify on; proxy_ssl_verify_depth 2; proxy_ssl_trusted_certificate {cluster.folder}/root.pem;
                location / {{ proxy_pass https://{proxy.address}; }}
            }}
            server {{
                listen {ELSEWHERE}:443 ssl; server_name {flexible};
                location / {{ proxy_bind {ELSEWHERE}; proxy_pass http://{proxy.address}; }}
            }}
        """
        start_nginx(cluster.folder / "cdn", cdn)
        for name in names:
            cluster.point(name, ELSEWHERE)

        assert proxy.node.clock
        with under_requests(lambda: {visit(ELSEWHERE, name, trust_in_cdn) for name in names}) as seen:
            until(lambda: seen)
            proxy.node.clock.set_seconds(4 * DAY)
            until(lambda: set(before).isdisjoint(cluster.wait_for(*names)))
        challenges = [line for line in (cluster.folder / "cdn-requests").read_text().splitlines() if CHALLENGES in line]
        assert {line.split()[8] for line in challenges} == {"301", "200"}
        assert cluster.ca.orders() == 4


def test_a_live_site_moves_with_its_certificate_and_has_a_new_one_soon_after_its_dns() -> None:
    with HttpsCluster([DEBIAN_NGINX] * 2) as cluster:
        trust = cluster.create_own_certificate("former", WWW)
        former = f"server {{ listen {ELSEWHERE}:80; listen {ELSEWHERE}:443 ssl; {tls_directives(cluster, 'former')} return 200 former; }}"
        start_nginx(cluster.folder / "former", former)
        addresses = [ELSEWHERE]
        cluster.point(WWW, *addresses)
        either = ssl.create_default_context(cadata=cluster.ca.root + (cluster.folder / "former.pem").read_text())

        with under_requests(lambda: {visit(address, WWW, either) for address in addresses}) as seen:
            cluster.enable()
            cluster.publish(route(WWW, "former"))
            until(lambda: all(proxy.serial(WWW, trust) for proxy in cluster.proxies))
            cluster.publish(route(WWW))
            first = until(lambda: cluster.state_of(WWW).get("next_attempt_ms"))
            assert f"responds at {ELSEWHERE} with 200" in cluster.state_of(WWW)["error"]
            # The second pause is two minutes.
            cluster.founder.hivemind("acme", "retry")
            until(lambda: cluster.state_of(WWW)["next_attempt_ms"] > first + 60_000)

            addresses = [proxy.address for proxy in cluster.proxies]
            cluster.point(WWW, *addresses)
            start = time.monotonic()
            [serial] = cluster.wait_for(WWW, seconds=30)
            print(f"HTTPS with the new certificate {time.monotonic() - start:.1f} s after the DNS record")
            until(lambda: serial in seen)
        assert cluster.ca.orders() == 3
        until(lambda: not cluster.role_problems())


def test_the_probe_chooses_the_advice() -> None:
    with HttpsCluster([DEBIAN_NGINX] * 2) as cluster:
        alive, dead = cluster.proxies
        others = f"""
            server {{ listen {ELSEWHERE}:80; return 403; }}
            server {{ listen {ELSEWHERE}:80; server_name away.{DOMAIN}; return 302 http://blocked.{DOMAIN}/login; }}
            server {{ listen {ELSEWHERE}:80; server_name loop.{DOMAIN}; return 302 $request_uri; }}
        """
        start_nginx(cluster.folder / "others", others)
        cluster.enable()
        cluster.publish(route(WWW))
        cluster.wait_for(WWW)
        dead.node.kill()
        dead.nginx.stop()

        causes = {
            "blocked": ([ELSEWHERE], "if that is a CDN"),
            "away": ([ELSEWHERE], f"redirects the challenge to http://blocked.{DOMAIN}/login"),
            "loop": ([ELSEWHERE], "in a loop"),
            "silent": ([NOWHERE], f"{NOWHERE} does not respond on port 80"),
            "half": ([dead.address, alive.address], "is the proxy proxy2"),
            "firewalled": ([alive.address], f"gets the challenge through {alive.address}"),
            "unknown": ([], "no address"),
        }
        for label, (addresses, _) in causes.items():
            if addresses:
                cluster.point(f"{label}.{DOMAIN}", *addresses)
        for label in ("firewalled", "unknown"):
            cluster.ca.point(f"{label}.{DOMAIN}", NOWHERE)
        cluster.publish(*(route(f"{label}.{DOMAIN}") for label in causes))

        def error_of(label: str) -> str:
            return str(cluster.state_of(f"{label}.{DOMAIN}").get("error", ""))

        for label, (_, advice) in causes.items():
            assert advice in until(functools.partial(error_of, label))
