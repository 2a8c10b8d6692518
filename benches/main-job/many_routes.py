"""The CPU time of a change on a proxy with 1,000 routes, beside a proxy of version 0.1.5 in the same cluster."""

import contextlib
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from data_center import DataCenter, route_table, service_table
from harness import PROGRAMS, Node, run, until
from harness.nginx import Nginx
from harness.report import Figures
from work_per_change import seconds_with_children

LAST_RELEASE = "9a2cf4eb"
#: Each pair of hosts publishes this many routes.
ROUTES_PER_PAIR = 250
PAIRS = 4
CHANGES = 6
#: In seconds. Both proxies have finished by then.
BETWEEN_CHANGES = 3


class Proxy:
    """With `is_packaged`, `hivemind install-nginx` configures nginx, and a thread starts it in place of systemd."""

    def __init__(self, center: DataCenter, name: str, programs: Path, is_packaged: bool) -> None:
        self.node = center.machine(name)
        self.node.programs = programs
        self.nginx = Nginx(self.node)
        self._installer_seconds = 0.0
        self._has_ended = threading.Event()
        center.callback(self.nginx.stop)
        if is_packaged:
            self.node.settings = {"nginx.direct": "false"}
            (self.node.folder / "run/hivemind-nginx").mkdir(parents=True)
            mounts = f"mount --bind {self.nginx.folder} /etc/nginx; mount --bind {self.node.folder}/run /run"
            self.node.prefix = ["unshare", "--mount", "sh", "-ec", f'{mounts}; exec "$@"', "sh"]
            threading.Thread(target=self._serve_requests, daemon=True).start()
            center.callback(self._has_ended.set)
        center.admit(self.node)

    def _serve_requests(self) -> None:
        command = [*self.node.prefix, self.node.programs / "hivemind", "install-nginx", "--data-dir", self.node.data]
        served = 0
        while not self._has_ended.wait(0.02):
            with contextlib.suppress(FileNotFoundError):
                written = (self.node.data / "nginx-request.json").stat().st_mtime_ns
                if written != served:
                    served = written
                    with self.node.entered():
                        installer = subprocess.Popen(list(map(str, command)))
                    _, installer.returncode, usage = os.wait4(installer.pid, 0)
                    self._installer_seconds += usage.ru_utime + usage.ru_stime

    def seconds(self) -> float:
        return seconds_with_children(self.node.program.process.pid, self.nginx.pid) + self._installer_seconds


def publish(host: Node, pair: int, release: int) -> None:
    """The release is a header of the first route."""
    first, *others = (route_table("web", f"site-{pair}-{number}") for number in range(ROUTES_PER_PAIR))
    host.publish("web", service_table("web", 80) + first + f'headers = {{ Release = "{release}" }}\n' + "".join(others))


def costs(proxies: list[Proxy], change: Callable[[int], object]) -> Iterator[float]:
    before = [(proxy.seconds(), proxy.nginx.reloads()) for proxy in proxies]
    for number in range(CHANGES):
        change(number)
        time.sleep(BETWEEN_CHANGES)
    for proxy, (seconds, reloads) in zip(proxies, before, strict=True):
        assert proxy.nginx.reloads() - reloads == CHANGES, f"{proxy.node.name} has not loaded each change once"
        yield (proxy.seconds() - seconds) / CHANGES


def compare(released: Path, is_packaged: bool) -> Figures:
    def change_instance(number: int) -> None:
        hosts[-1].hivemind("service", *(["resume"] if number % 2 else ["drain", "--allow-outage"]), "web")

    def change_route(number: int) -> None:
        for host in hosts[:2]:
            publish(host, 0, number + 1)

    with DataCenter(admits_last_release=True) as center:
        proxies = [Proxy(center, "old", released, is_packaged), Proxy(center, "new", PROGRAMS, is_packaged)]
        hosts = center.add_hosts(2 * PAIRS)
        for number, host in enumerate(hosts):
            publish(host, number // 2, 0)
        until(lambda: all(proxy.nginx.config.read_text().count('server_name "site') == PAIRS * ROUTES_PER_PAIR for proxy in proxies))
        time.sleep(3 * BETWEEN_CHANGES)
        for what, change in [("an instance", change_instance), ("a route", change_route)]:
            old, new = costs(proxies, change)
            installer = "install-nginx" if is_packaged else "direct"
            yield (
                f"{what} changes beside 1,000 routes ({installer}): {new:.2f} CPU s, 0.1.5 {old:.2f}, ratio {new / old:.2f}",
                new <= 1.2 * old,
            )


def thousand_routes() -> Figures:
    released = os.environ.get("HIVEMIND_OLD_PROGRAMS") or run("benches/build-released", LAST_RELEASE, "release", timeout=3_600)
    for is_packaged in (True, False):
        yield from compare(Path(released.strip()).absolute(), is_packaged)
