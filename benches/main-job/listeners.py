"""The watch of listening sockets: how fast DNS and nginx follow a restart, and what that costs. All checks have the default timing."""

import contextlib
import random
import socket
import time
from functools import partial
from statistics import mean, median

from data_center import DataCenter, processor_rates, route_table, seconds_until, service_table
from harness import Node, until
from harness.nginx import Nginx
from harness.report import Figure, Figures

PORT = 8080
INSTANCES = 100
CONNECTIONS = 16_000
#: Linux limits the backlog of a listener to 4,096.
BACKLOG = 4_000


class Website(DataCenter):
    """A proxy, and an instance of `web` on each host."""

    def __init__(self, hosts: int) -> None:
        super().__init__()
        self._host_count = hosts

    def set_up(self) -> None:
        super().set_up()
        proxy = self.machine("proxy1")
        self.nginx = Nginx(proxy)
        self.callback(self.nginx.stop)
        self.admit(proxy)
        self.hosts = self.add_hosts(self._host_count)
        self.listeners = {host: self.start_application(host, PORT) for host in self.hosts}
        for host in self.hosts:
            host.publish("web", service_table("web", PORT, check="/health") + route_table("web"))
        until(self.is_whole)

    def is_whole(self) -> bool:
        return all(self.is_in_dns(host) and self.is_in_config(host) for host in self.hosts) and len(self.nginx.workers()) == 1

    def is_in_dns(self, host: Node) -> bool:
        return host.address in self.served("web")

    def is_in_config(self, host: Node) -> bool:
        return f"{host.address}:" in self.nginx.config.read_text()

    def kill(self, host: Node) -> float:
        """Returns the seconds until no worker of nginx with the instance accepts connections."""
        workers = until(self.nginx.workers)

        def has_left() -> bool:
            # A worker can end while it is read.
            with contextlib.suppress(OSError):
                return not self.is_in_config(host) and workers.isdisjoint(self.nginx.workers())
            return False

        start = time.monotonic()
        self.stop_application(self.listeners[host])
        return seconds_until({"nginx": has_left}, start, 0.005)["nginx"]

    def start(self, host: Node) -> float:
        """Returns the seconds until DNS has the instance."""
        start = time.monotonic()
        self.listeners[host] = self.start_application(host, PORT)
        return seconds_until({"DNS": partial(self.is_in_dns, host)}, start, 0.005)["DNS"]

    def failing(self) -> int:
        return sum(one["status"] == "failing" for one in self.founder.api("services")["services"])


def at_most(what: str, samples: list[float], limit: float) -> Figure:
    return f"{what}: {median(samples):.3f} s, at worst {max(samples):.3f} s ({len(samples)} samples)", median(samples) <= limit


def restart() -> Figures:
    """Each instance is killed twice, so none is held."""
    with Website(11) as site:
        victims = site.hosts[1:]
        left, returned = [], []
        for host in victims:
            time.sleep(random.uniform(0.5, 1))
            left.append(site.kill(host))
            time.sleep(random.uniform(0.2, 0.4))
            returned.append(site.start(host))
            until(site.is_whole)
        for host in victims:
            time.sleep(random.uniform(0, 0.1))
            left.append(site.kill(host))
        until(lambda: site.failing() == len(victims))
        time.sleep(1)
        recovered = [site.start(host) for host in victims]
    yield at_most("a killed application leaves nginx", left, 1)
    yield at_most("it listens again, until DNS has it", returned, 0.5)
    yield at_most("the same after its check has failed", recovered, 0.5)


def crash_loop() -> Figures:
    with Website(3) as site:
        host = site.hosts[0]
        before = site.nginx.reloads()
        for _ in range(60):
            site.stop_application(site.listeners[host])
            time.sleep(0.4)
            site.listeners[host] = site.start_application(host, PORT)
            time.sleep(0.6)
        reloads = site.nginx.reloads() - before
    yield f"reloads of a proxy while an instance crashes each second for a minute: {reloads}", reloads <= 10


def idle_host() -> Figures:
    """Four hosts with the watch, and four without it. Each has three checked instances."""

    def has_left(host: Node) -> bool:
        return host.address not in center.served(f"app{PORT}")

    def crash(host: Node) -> float:
        time.sleep(random.uniform(0.5, 1))
        start = time.monotonic()
        center.stop_application(listeners[host, PORT])
        seconds = seconds_until({"DNS": partial(has_left, host)}, start, 0.005)["DNS"]
        listeners[host, PORT] = center.start_application(host, PORT)
        until(lambda: not has_left(host))
        return seconds

    ports = range(PORT, PORT + 3)
    with DataCenter() as center:
        hosts = [center.machine(f"h{number}") for number in range(8)]
        watching, others = hosts[::2], hosts[1::2]
        listeners = {(host, port): center.start_application(host, port) for host in hosts for port in ports}
        for host in hosts:
            host.settings["host.watch_listeners"] = str(host in watching).lower()
            center.admit(host)
            host.publish("services", "".join(service_table(f"app{port}", port, check="/health") for port in ports))
        until(lambda: not any(map(has_left, hosts)))
        time.sleep(15)
        rates = processor_rates([host.program for host in [*watching, *others]], 20)
        crashes = [crash(host) for host in watching * 2]
    with_watch, without = mean(rates[: len(watching)]), mean(rates[len(watching) :])
    ratio = with_watch / without
    yield f"an idle host: {with_watch * 1000:.2f} CPU ms a second; without the watch {without * 1000:.2f}; ratio {ratio:.2f}", ratio <= 1.25
    yield at_most("a crash leaves DNS", crashes, 0.2)


def idle_watch() -> Figures:
    """Compares hosts with and without the watch. The kernel keeps the connections of all namespaces in one table."""

    def add_host(name: str, is_local: bool, watches: bool) -> Node:
        host = center.machine(name)
        host.settings["host.watch_listeners"] = str(watches).lower()
        center.admit(host)
        address = host.address if is_local else "10.99.0.1"
        text = ""
        for port in range(PORT, PORT + INSTANCES):
            center.start_application(host, port)
            text += service_table(f"app{port}", port, id=str(port), address=address, check=f"http://127.0.0.1:{port}/")
        host.publish("services", text)
        return host

    with DataCenter() as center:
        hosts = [add_host(f"h{int(is_local)}{int(watches)}", is_local, watches) for is_local in (True, False) for watches in (True, False)]
        until(lambda: sum(one["status"] == "passing" for one in center.founder.api("services")["services"]) == len(hosts) * INSTANCES)
        with hosts[0].entered():
            for _ in range(CONNECTIONS // BACKLOG):
                listener = center.enter_context(socket.create_server(("127.0.0.1", 0), backlog=BACKLOG))
                for _ in range(BACKLOG):
                    center.enter_context(socket.create_connection(listener.getsockname()))
        time.sleep(5)
        rounds = [processor_rates([host.program for host in hosts], 5) for _ in range(5)]
    watched = median(with_watch - without for with_watch, without, _, _ in rounds)
    unwatched = median(with_watch - without for _, _, with_watch, without in rounds)
    yield f"the watch of {INSTANCES} instances beside {CONNECTIONS:,} connections: {watched:.2%} of a core", watched <= 0.005
    # Two equal hosts can differ by that much.
    yield f"the same with instances on other machines: {unwatched:.2%} of a core", unwatched <= 0.001
