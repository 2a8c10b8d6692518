"""Clusters with several neighborhoods."""

import random
import re
import time
from collections.abc import Callable
from functools import partial
from statistics import mean, median

from data_center import DataCenter, processor_rates, route_table, seconds_until, service_table
from harness import Node, until, wait_until
from harness.nginx import Nginx
from harness.report import Figures

FIRST_PORT = 8000
CHECKED = 3
#: The leader removes at most eight members in this many seconds.
LEAVE_WINDOW = 10
RESTART_SECONDS = 10


def service_names(number: int) -> list[str]:
    """The ten services of a host. The first is on all hosts, the second on three, and the others on ten."""
    return ["web", f"api-{number // 3}", *(f"job-{kind}-{number // 10}" for kind in "abcdefgh")]


def add_application_hosts(center: DataCenter, count: int) -> list[Node]:
    """Three services of each host have an HTTP check."""
    hosts = center.add_hosts(count)
    for number, host in enumerate(hosts):
        text = route_table("web")
        for port, name in enumerate(service_names(number), FIRST_PORT):
            if port < FIRST_PORT + CHECKED:
                center.start_application(host, port)
                text += service_table(name, port, check="/health")
            else:
                text += service_table(name, port)
        host.publish("services", text)
    return hosts


def dead_rack() -> Figures:
    def in_nginx() -> set[str]:
        return set(re.findall(r"server ([\d.]+):", nginx.config.read_text()))

    def has_only(read: Callable[[], set[str]], alive: set[str]) -> bool:
        served = read()
        assert served >= alive, f"the running hosts {alive - served} are missing"
        return served == alive

    def sample(count: int, pause: float) -> float:
        until(lambda: all(len(read()) == len(hosts) for read in readers.values()))
        time.sleep(pause)
        victims = random.sample(hosts, count)
        alive = {host.address for host in hosts if host not in victims}
        with center.dead(victims) as start:
            return max(seconds_until({name: partial(has_only, read, alive) for name, read in readers.items()}, start).values())

    with DataCenter() as center:
        proxy = center.machine("proxy1")
        nginx = Nginx(proxy)
        center.callback(nginx.stop)
        center.admit(proxy)
        readers: dict[str, Callable[[], set[str]]] = {"DNS": partial(center.served, "web"), "nginx": in_nginx}
        hosts = add_application_hosts(center, 64)
        time.sleep(LEAVE_WINDOW)
        one = median(sample(1, 2) for _ in range(5))
        racks = sorted(sample(26, LEAVE_WINDOW) for _ in range(3))
    rack = median(racks)
    yield f"26 of 64 machines die: {rack:.1f} s, at most {racks[-1]:.1f}; one: {one:.1f} s; ratio {rack / one:.1f}", rack <= 4 * one


def large_fleet(count: int) -> Figures:
    def is_whole() -> bool:
        return len(center.served("web")) == count

    def is_ready() -> bool:
        while starting:
            starting[-1].request("GET", "/readyz")
            starting.pop()
        return is_whole()

    with DataCenter() as center:
        servers = [center.voters[-1].program, center.dns.program]
        empty = [server.megabytes("RssAnon") for server in servers]
        start = time.monotonic()
        hosts = add_application_hosts(center, count)
        until(is_whole, 300)
        yield f"{count} hosts join, and are in DNS after {time.monotonic() - start:.0f} s", True

        # Each host connects to all its neighbors within the first round of SWIM.
        time.sleep(45)
        rate = mean(processor_rates([host.program for host in hosts], 15))
        memory = median(host.program.megabytes("RssAnon") for host in hosts)
        yield f"an idle host: {rate * 1000:.1f} CPU ms a second, {memory:.1f} MB of anonymous memory", is_whole()
        voter, dns = ((server.megabytes("RssAnon") - before) * 1000 / count for server, before in zip(servers, empty, strict=True))
        yield f"memory for a host with ten instances: {voter:.0f} kB on a voter, {dns:.0f} kB on a DNS server", True

        for machine in center.machines:
            machine.kill()
        start = time.monotonic()
        for machine in center.machines:
            machine.start()
        starting = list(center.machines)
        wait_until("all are ready", is_ready, 300)
        seconds = time.monotonic() - start
        yield f"after a crash of all daemons, all are ready and in DNS after {seconds:.1f} s", seconds <= RESTART_SECONDS
