"""How long three proxies need for automatic certificates, with Pebble as their CA."""

import functools
import sys
import time

from harness import wait_until
from harness.https_cluster import DOMAIN, NOWHERE, HttpsCluster, route
from harness.report import Figures, report_rows

SAMPLES = 10


def one_name() -> Figures:
    with HttpsCluster() as cluster:
        cluster.enable()
        names: list[str] = []
        times = []
        for number in range(SAMPLES):
            names.append(f"site{number}.{DOMAIN}")
            cluster.ca.point(names[-1], cluster.proxies[number % 3].address)
            cluster.publish(*map(route, names))
            times.append(wait_until("all proxies have HTTPS", lambda: cluster.serial(names[-1])))
        orders = cluster.ca.orders()
        figure = f"from a saved file to HTTPS on all proxies: {min(times):.1f} to {max(times):.1f} s; {orders} orders for {SAMPLES} names"
        yield figure, max(times) <= 10 and orders == SAMPLES


def many_names(is_slow: bool) -> Figures:
    bad, *good = (f"site{number}.{DOMAIN}" for number in range(100))
    with HttpsCluster(environment={"PEBBLE_VA_NOSLEEP": "0", "PEBBLE_VA_SLEEPTIME": "15"} if is_slow else {}) as cluster:
        cluster.ca.point(bad, NOWHERE)
        cluster.enable()
        before = [proxy.nginx.reloads() for proxy in cluster.proxies]
        start = time.monotonic()
        cluster.publish(*map(route, [bad, *good]))
        cluster.wait_for(*good, seconds=300)
        seconds = time.monotonic() - start
        reloads = max(proxy.nginx.reloads() - former for proxy, former in zip(cluster.proxies, before, strict=True))
        pace = "up to 15 s" if is_slow else "no time"
        yield f"99 of 100 names, if a validation takes {pace}: {seconds:.0f} s, {reloads} reloads", seconds <= 180 and reloads <= 20


def late_dns() -> Figures:
    names = [f"site{number}.{DOMAIN}" for number in range(SAMPLES)]
    with HttpsCluster() as cluster:
        for name in names:
            cluster.point(name, NOWHERE)
        cluster.enable()
        cluster.publish(*map(route, names))
        # After its second failure, a name waits for two minutes.
        wait_until("each name has failed twice", lambda: cluster.ca.orders() >= 2 * SAMPLES)
        times = []
        for name in names:
            cluster.point(name, *(proxy.address for proxy in cluster.proxies))
            times.append(wait_until("all proxies have HTTPS", functools.partial(cluster.serial, name)))
        yield f"from a late DNS record to HTTPS on all proxies: {min(times):.1f} to {max(times):.1f} s", max(times) <= 30


ROWS = {"one": one_name, "hundred": lambda: many_names(is_slow=False), "slow": lambda: many_names(is_slow=True), "late": late_dns}

if __name__ == "__main__":
    sys.exit(report_rows(__doc__, ROWS))
