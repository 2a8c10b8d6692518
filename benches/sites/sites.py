"""Measures sites and ships. The exit status is 1 if a figure is beyond its limit. It needs nft, nginx and /dev/net/tun.

In `near` and `cut-off`, a crash must show within 5 s, and no response may be wrong.
An idle host of a ship may use 5 MB a day. A whole ship may use 5 MB in `busy`, 10 MB in `limited`, and 40 MB in `dead` and `refused`.
A refused ship may also use 250 kB at first. A drain ashore, and the events after a dead link, must arrive within 10 s.
In `flapping` and `syslog`, everything must arrive within 20 contacts. In `flapping`, the link may carry 1.5 times its size.
"""

import argparse
import random
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from harness import wait_until
from harness.nginx import Nginx
from harness.report import Figure, Figures, caught, report
from link_budget import LINK_ROWS
from shop import WebServer, answering_site
from topology import REGION, Company, Fleet, Host, Site, addresses, in_parallel

Options = argparse.Namespace
WEB = "web.service.hive"
REQUESTS = 200
BATCH = 50


def within_five_seconds(what: str, seconds: float, options: Options) -> Figure:
    return f"{what}: {seconds:.1f} s", seconds <= 5 or options.short


def idle(cluster: Company, options: Options) -> Figures:
    """Counts IP packets, also the lost ones."""

    def carried(ship: Site) -> int:
        return ship.link.up.sent_bytes + ship.link.down.sent_bytes

    # The connections of the setup end first.
    time.sleep(45)
    before = {ship: carried(ship) for ship in cluster.ships}
    time.sleep(options.idle_seconds)
    for ship in cluster.ships:
        daily = (carried(ship) - before[ship]) / len(ship.hosts) / options.idle_seconds * 86400 / 1e6
        yield f"an idle host of {ship.name}, both directions: {daily:.2f} MB a day", daily <= 5


def private_addresses(cluster: Company, _: Options) -> Figures:
    aurora, borealis = cluster.ships
    assert addresses(aurora.hosts) == addresses(borealis.hosts)
    wrong = [
        f"{host.name} in {site.name}"
        for host in aurora.hosts + borealis.hosts
        for site in cluster.sites
        if site.dns.addresses_of(f"{host.name}.node.hive") != ({host.address} if host in site.hosts else set())
    ]
    yield f"wrong answers for two ships with the same private addresses: {', '.join(wrong) or 'none'}", not wrong


def near(cluster: Company, options: Options) -> Figures:
    proxy = cluster.oslo.dns
    local = cluster.oslo.hosts[1:-1][-2:]
    remote = cluster.bergen.hosts[1:-1][-2:]
    for host in remote:
        WebServer(host)

    def is_served_by(hosts: list[Host]) -> bool:
        return proxy.addresses_of("shop.near.hive") == addresses(hosts) and answering_site(proxy) == hosts[0].site

    for failure, crashing in (("instances", []), ("hosts", local)):
        servers = [WebServer(host) for host in local]
        wait_until("all instances are healthy", lambda: proxy.addresses_of("shop.service.hive") == addresses(local + remote))
        wait_until("nginx has the local instances", lambda: all(is_served_by(local) for _ in range(10)))
        if not crashing:
            left = sum(not is_served_by(local) for _ in range(REQUESTS))
            yield f"requests to DNS and nginx that leave a site with healthy instances: {left} of {REQUESTS}", left == 0
        start = time.monotonic()
        in_parallel(Host.kill, crashing)
        in_parallel(WebServer.stop, servers)
        wait_until("the other site takes over", lambda: is_served_by(remote))
        yield within_five_seconds(f"failover of both after a crash of the local {failure}", time.monotonic() - start, options)
        in_parallel(Host.start, crashing)


def crash_in(site: Site, cluster: Company, options: Options) -> Figures:
    victim = site.hosts[-2]
    local = addresses(site.hosts)

    def crash(when: str) -> Figure:
        wait_until(f"the DNS of {site.name} has exactly its own hosts", lambda: site.dns.addresses_of(WEB) == local)
        victim.kill()
        seconds = wait_until(f"{victim.name} has left DNS", lambda: site.dns.addresses_of(WEB) == local - {victim.address})
        victim.start()
        wait_until(f"{victim.name} is back in DNS", lambda: site.dns.addresses_of(WEB) == local)
        return within_five_seconds(f"a crash in {site.name} {when}, to gone from its DNS", seconds, options)

    with site.cut_off():
        if not options.short:
            yield crash("while it is cut off")
        site.dns.kill()
        site.dns.start()
        yield crash("after a restart of its DNS server without the link")
        # That takes two minutes for a ship.
        if not (options.short and site.is_ship):
            wait_until(f"{site.name} is marked", lambda: sum("cut_off" in member for member in cluster.members(site)) == len(local))
    yield watch_return(site, cluster, options)


def watch_return(site: Site, cluster: Company, options: Options) -> Figure:
    def wait_for_return() -> float:
        seconds = wait_until(f"{site.name} is back", lambda: cluster.is_connected(site))
        time.sleep(2 if options.short else 10)
        return seconds

    missing: list[set[str]] = []
    with ThreadPoolExecutor() as pool:
        returned = pool.submit(wait_for_return)
        while not returned.done():
            missing.append(addresses(site.hosts) - site.dns.addresses_of(WEB))
            time.sleep(0.01)
    wrong = sum(map(bool, missing))
    what = f"answers without a healthy local host while {site.name} returns, which takes {returned.result():.0f} s"
    return " ".join([f"{what}: {wrong} of {len(missing)}", *sorted(set().union(*missing))]), wrong == 0


def cut_off(cluster: Company, options: Options) -> Figures:
    for figures in in_parallel(lambda site: list(caught(site.name, crash_in(site, cluster, options))), [cluster.bergen, cluster.ships[0]]):
        yield from figures


def queue(cluster: Company, options: Options) -> Figures:
    ship = cluster.ships[1]
    host = ship.hosts[0]
    events = [str(number) for number in range(options.events)]
    batches = [events[start : start + BATCH] for start in range(0, len(events), BATCH)]
    with ship.cut_off():
        for number, batch in enumerate(batches):
            host.request("POST", "/api/v1/host/queue/readings", {"records": [{"subject": host.name, "text": text} for text in batch]})
            if number == len(batches) // 2:
                host.kill()
                host.start()
        wait_until("a lock works aboard", lambda: ship.dns.hivemind("lock", "pump", "--region", ship.name, "--", "echo", "locked"))
    start = time.monotonic()

    def arrived() -> list[str]:
        return cluster.founder.texts("readings")

    # The host probably lacks the confirmation of these first events, and sends them again.
    wait_until("the first events have arrived", arrived)
    host.kill()
    host.start()
    # Repeated events would arrive before this one.
    host.request("POST", "/api/v1/host/queue/readings", {"records": [{"subject": host.name, "text": "end"}]})
    wait_until("the last event has arrived", lambda: "end" in arrived())
    texts = arrived()[:-1]
    result = "all arrive once, in order" if texts == events else f"{len(texts)} arrive, {len(set(texts))} different ones"
    yield f"{len(events):,} events queued offline, with two `kill -9`: {result}, in {time.monotonic() - start:.0f} s", texts == events


def write_to_all_groups(cluster: Company, host: Host) -> bool:
    host.hivemind("token", "create", *cluster.as_admin)
    for region in ("global", REGION):
        host.hivemind("kv", "set", "--region", region, "probe", host.name)
    return True


def outages(cluster: Company, options: Options) -> Figures:
    """Each one cuts a site off, or crashes a host that may vote. Many last long enough for its votes to move."""
    chance = random.Random(options.seed)
    candidates = [host for host in cluster.hosts.values() if host.is_voter]
    cluster.change("timing", "--release-after", "5s", "--replace-after", "5s")
    for _ in range(options.outages):
        seconds = chance.uniform(2, 14)
        if chance.random() < 0.5:
            with chance.choice(cluster.ashore).cut_off():
                time.sleep(seconds)
        else:
            victim = chance.choice(candidates)
            victim.kill()
            time.sleep(seconds)
            victim.start()
        time.sleep(2)
    cluster.change("timing", "--release-after", "15s", "--replace-after", "30s")
    seconds = wait_until("the votes are spread again", cluster.are_votes_spread, 400)
    yield f"after {options.outages} random outages, each group has a vote in each site again: {seconds:.0f} s", True
    for site in cluster.ashore:
        wait_until("the votes are spread", cluster.are_votes_spread)
        writer = next(other.hosts[0] for other in cluster.ashore if other is not site)
        with site.cut_off():
            seconds = wait_until(f"all groups write without {site.name}", partial(write_to_all_groups, cluster, writer), 60)
        yield f"the loss of {site.name}: the control plane and both regions have written after {seconds:.1f} s", True


ROWS: dict[str, Callable[[Company, Options], Figures]] = {
    "addresses": private_addresses,
    "idle": idle,
    "near": near,
    "cut-off": cut_off,
    "queue": queue,
    "outages": outages,
}


def company_figures(cluster: Company, rows: list[str], options: Options) -> Figures:
    Nginx(cluster.oslo.dns)
    cluster.start()
    for row in rows:
        cluster.wait_until_connected()
        yield from caught(row, ROWS[row](cluster, options))


def report_with_logs(cluster: Company, figures: Figures, options: Options) -> int:
    status = report(figures)
    if status and not options.keep:
        cluster.print_logs()
    return status


def parse_options() -> Options:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--only", choices=[*ROWS, *LINK_ROWS], nargs="+", default=[*ROWS, *LINK_ROWS], help="the rows to measure")
    parser.add_argument("--hosts", type=int, default=60, help="hosts of both data centres together, 6 to 400")
    parser.add_argument("--ship-hosts", type=int, default=3, help="hosts of each ship, 2 to 40")
    parser.add_argument("--outages", type=int, default=20, help="random outages before the loss of each site")
    parser.add_argument("--seed", type=int, default=1, help="chooses the outages")
    parser.add_argument("--events", type=int, default=10_000, help="events to queue")
    parser.add_argument("--idle-seconds", type=int, default=100, help="how long to count the bytes of idle ships")
    parser.add_argument("--link-seconds", type=int, default=240, help="the same for the rows busy, limited, dead and refused")
    parser.add_argument("--short", action="store_true", help="for the system test: no long waits, and no limit is a time")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="a new folder that keeps the logs and data of the hosts")
    options = parser.parse_args()
    if not (
        6 <= options.hosts <= 400 and 2 <= options.ship_hosts <= 40 and min(options.events, options.idle_seconds, options.link_seconds) > 0
    ):
        parser.error("a number is out of range; see --help")
    if options.keep and options.keep.exists():
        parser.error(f"{options.keep} exists; choose a new folder for --keep")
    return options


def main() -> int:
    options = parse_options()
    folder = options.keep and options.keep.resolve()
    status = 0
    if rows := [row for row in options.only if row in ROWS]:
        with Company(folder, options.hosts, options.ship_hosts) as cluster:
            status |= report_with_logs(cluster, company_figures(cluster, rows, options), options)
    for row, measure in LINK_ROWS.items():
        if row in options.only:
            with Fleet(folder and folder / row) as fleet:
                status |= report_with_logs(fleet, caught(row, measure(fleet, options.link_seconds)), options)
    return status


if __name__ == "__main__":
    sys.exit(main())
