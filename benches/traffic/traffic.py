"""Measures what faults and deployments cost the users of a service. Each row has a small cluster of its own, from the parts of the drill."""

import argparse
import random
import statistics
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from drill.application import Application, deploy_command
from drill.company import Company
from drill.events.applications import FLAP, MachineDies, boot, dead
from drill.events.daemons import RollingRestart, ServiceDaemonsKilled
from drill.events.event import Event
from drill.events.network import UdpDropped
from drill.events.operations import BrokenRollout, ConflictingRoute, Rollout
from drill.judges import is_astray
from drill.layout import BERGEN, OSLO, Host, Layout, Service, Site, Source
from drill.machine import Machine
from drill.plan import parse_duration
from drill.record import Record
from drill.results import failures_by_cause
from drill.trial import Trial
from drill.users import summary
from harness import run, until
from harness.report import Figures, caught, report
from versions import request_cost, rollout_time

BETWEEN_REQUESTS = 0.05
NO_SITE = Site("")
WEB = Service("web", 8080, ("app1", "app2", "app3"), "www.example.org")
#: The longest time of version 0.1.2 from a dead machine until DNS lacks it, in seconds.
GONE_FROM_DNS = 3.2


def small(*services: Service, voters: int = 1, has_sites: bool = False) -> Layout:
    """The first voter and the proxy are the two DNS servers. With sites, every second host of the services is in another one."""
    sites = [OSLO, BERGEN] if has_sites else [NO_SITE]
    hosts = [Host(f"voter{number + 1}", sites[0], is_voter=True, is_dns_server=number == 0) for number in range(voters)]
    names = sorted({name for service in services for name in service.hosts})
    hosts += [Host(name, sites[number % len(sites)]) for number, name in enumerate(names)]
    hosts.append(Host("proxy1", sites[0], is_proxy=True, is_dns_server=True))
    return Layout(hosts, list(services))


def observe(*events: Event) -> Record:
    """Lets the events happen one after the other."""
    with Company(events[0].layout) as company:
        trial = Trial(company, pause=BETWEEN_REQUESTS)
        trial.run([[event] for event in events])
    return trial.record


def errors(what: str, record: Record) -> Figures:
    for error in record.errors:
        yield f"{what}: {error.text}", False


def none_fails(what: str, record: Record) -> Figures:
    holds = not any(request.outcome.error or is_astray(request) for request in record.requests)
    yield f"{what}: {summary(record.requests)}; {sum(map(is_astray, record.requests))} went astray", holds
    for line in failures_by_cause(record):
        yield line, False
    yield from errors(what, record)


def killed(seconds: int, has_sites: bool = False) -> Figures:
    record = observe(ServiceDaemonsKilled(small(WEB, has_sites=has_sites), WEB.name, seconds))
    yield from none_fails(f"all daemons of a service are killed for {seconds} s, {'with' if has_sites else 'without'} sites", record)


def udp(seconds: int, has_sites: bool = False) -> Figures:
    record = observe(UdpDropped(small(WEB, voters=3, has_sites=has_sites), "all", seconds))
    yield from none_fails(f"UDP is dropped everywhere for {seconds} s, {'with' if has_sites else 'without'} sites", record)


def udp_in_neighborhoods(seconds: int) -> Figures:
    # A neighborhood has at most 48 members. The users do not retry DNS over TCP, so each service must fit into 512 bytes.
    services = [Service(name, 8080, tuple(f"{name}{number}" for number in range(24)), f"{name}.example.org") for name in ("web", "shop")]
    record = observe(UdpDropped(small(*services, voters=3), "all", seconds))
    yield from none_fails(f"UDP is dropped everywhere for {seconds} s, in two neighborhoods", record)


def restart(_seconds: int) -> Figures:
    mail = Service("mail", 8081, ("app1", "app2"), "mail.example.org", source=Source.REGISTRY)
    layout = small(WEB, mail, voters=3)
    record = observe(RollingRestart(layout, "all", 0))
    what = f"each of {len(layout.hosts)} daemons restarts"
    yield from none_fails(what, record)
    for reloads in record.reloads:
        yield f"{what}: {reloads.count} reloads", reloads.count == 0


def strays(seconds: int) -> Figures:
    layout = small(Service("blogs", 8080, ("app1",), "*.example.org"), Service("pay", 8081, ("app2",), "pay.example.org"), voters=3)
    each = min(seconds, 20)
    record = observe(ConflictingRoute(layout, "app1", each), MachineDies(layout, "app2", each))
    what = "a conflicting route, and a dead machine beside a wildcard"
    count = sum(map(is_astray, record.requests))
    yield f"{what}: {count} of {len(record.requests)} requests and lookups reach another service", count == 0
    yield from errors(what, record)


class Script(Rollout):
    """Drain, restart and resume on each host. This also works with a version that has no `--rollout`."""

    def roll_out(self, company: Company, release: str) -> None:
        for host in self.layout.hosts_of(self.service):
            machine = company.machines[host]
            machine.hivemind("service", "drain", self.subject, "--wait")
            with machine.entered():
                run(*deploy_command(self.service, release))
            machine.hivemind("service", "resume", self.subject)


def deployment(kind: type[Rollout], what: str, _seconds: int) -> Figures:
    layout = small(Service("web", 8080, ("app1", "app2", "app3", "app4"), "www.example.org"))
    yield from none_fails(what, observe(kind(layout, "web", 0)))


def flapping(seconds: int) -> Figures:
    def flap(application: Application) -> None:
        time.sleep(random.uniform(0, 2 * FLAP))
        while time.monotonic() < end:
            application.crash()
            time.sleep(FLAP)
            application.start()
            time.sleep(FLAP)

    layout = small(Service("web", 8080, ("app1", "app2"), "www.example.org", per_host=10))
    minutes = max(seconds // 60, 1)
    counts = []
    with Company(layout) as company, ThreadPoolExecutor(10) as pool:
        nginx = company.machines[layout.proxies[0]].nginx
        end = time.monotonic() + 60 * minutes
        flaps = pool.map(flap, company.machines[layout.hosts["app2"]].applications)
        for _ in range(minutes):
            before = nginx.reloads()
            time.sleep(60)
            counts.append(nginx.reloads() - before)
        list(flaps)
    # The limit is about the fifth minute.
    yield f"ten flapping instances beside ten healthy ones, reloads in each minute: {counts}", all(count <= 4 for count in counts[4:])


def dead_machine(seconds: int) -> Figures:
    # One silent instance of two is served if its port accepts connections. One of three is not.
    pair = Service("pair", 8081, ("app1", "app2"))
    layout = small(WEB, pair, voters=3)
    deaths = []
    with Company(layout) as company:
        victim = company.machines[layout.hosts["app1"]]
        for _ in range(max(seconds // 30, 1)):
            # The machine dies at any moment between two probes.
            time.sleep(random.uniform(3, 4))
            with dead(victim):
                deaths.append(seconds_until_gone(victim, company.machines[layout.proxies[0]]))
            boot(victim)
            until(company.is_whole)
    for service, what, limit in (
        (WEB, "one of three instances", GONE_FROM_DNS),
        (pair, "one of two, whose port is tried", GONE_FROM_DNS + 1),
    ):
        times = [death[service] for death in deaths]
        median = statistics.median(times)
        yield f"a dead machine, to gone from DNS, {what}: {min(times):.1f} to {max(times):.1f} s, median {median:.1f} s", median <= limit


def seconds_until_gone(victim: Machine, dns_server: Machine) -> dict[Service, float]:
    """The last moment at which each service has had its address. It looks for 3 s more, because an address could return."""
    start = time.monotonic()
    last_seen = {application.instance.service: 0.0 for application in victim.applications}
    while (elapsed := time.monotonic() - start) < max(last_seen.values()) + 3:
        assert elapsed < 60, "the dead machine stays in DNS"
        for service in last_seen:
            if victim.address in dns_server.addresses_of(f"{service.name}.service.hive"):
                last_seen[service] = elapsed
        time.sleep(BETWEEN_REQUESTS)
    return last_seen


ROWS: dict[str, Callable[[int], Figures]] = {
    "killed": killed,
    "killed-sites": partial(killed, has_sites=True),
    "udp": udp,
    "udp-sites": partial(udp, has_sites=True),
    "udp-neighborhoods": udp_in_neighborhoods,
    "restart": restart,
    "strays": strays,
    "script": partial(deployment, Script, "drain, restart and resume on four hosts"),
    "rollout": partial(deployment, Rollout, "a rollout to four hosts"),
    "broken-rollout": partial(deployment, BrokenRollout, "a broken release that must stop at one host, and its repair"),
    "flapping": flapping,
    "dead-machine": dead_machine,
}
#: These rows take the directory with the other version.
COMPARISONS: dict[str, Callable[[Path], Figures]] = {"rollout-time": partial(rollout_time, small(WEB)), "request-cost": request_cost}


def main() -> int:
    parser = argparse.ArgumentParser("benches/traffic/run", description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"{', '.join([*ROWS, *COMPARISONS])}; default: all that can run")
    parser.add_argument("--duration", type=parse_duration, default="5m", help="of a fault; a machine dies once for each 30 s; default: 5m")
    parser.add_argument("--compare-with", type=Path, metavar="DIRECTORY", help=f"other binaries, for {' and '.join(COMPARISONS)}")
    options = parser.parse_args()
    rows = {name: partial(row, options.duration) for name, row in ROWS.items()}
    if options.compare_with:
        rows |= {name: partial(row, options.compare_with.absolute()) for name, row in COMPARISONS.items()}
    for name in options.rows:
        if name not in rows:
            parser.error(
                f"{name} needs --compare-with" if name in COMPARISONS else f"there is no row {name}; choose from {', '.join(rows)}"
            )
    return report(figure for name in options.rows or rows for figure in caught(name, rows[name]()))


if __name__ == "__main__":
    sys.exit(main())
