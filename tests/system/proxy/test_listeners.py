"""An instance leaves DNS and nginx as soon as its listening socket closes, and never for another reason.

The checks run once an hour, so only the watch can take an instance out.
"""

import itertools
import json
import os
import signal
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import Cluster, Node, Program, Router, lookup, send, until
from harness.nginx import Nginx, start_nginx

APPLICATION = """
import os
def app(environ, start_response):
    start_response("503 Loading" if os.path.exists("loading") else "200 OK", [])
    return [str(os.getpid()).encode()]
"""
#: No check runs at this port, so its instances are always served.
SPARE_PORT = 1


class Site(Cluster):
    """A host that is its own DNS server and proxy, and a machine without a daemon."""

    def __init__(self, settings: dict[str, str]) -> None:
        super().__init__()
        self._settings = settings

    def set_up(self) -> None:
        router = Router("10.7.0")
        self.network = router.add_machine()
        self.other_machine = router.add_machine()
        self.node = Node(self, "web1", self.network)
        self.node.roles += ["host", "dns_processor"]
        self.node.settings |= {"dns_processor.listen": f"127.0.0.1:{self.node.ports.dns}", "nginx.listen": "127.0.0.1:80"}
        self.node.settings |= self._settings
        self.nginx = Nginx(self.node)
        self.callback(self.nginx.stop)
        self.bootstrap([self.node])
        (self.folder / "application.py").write_text(APPLICATION)
        self._ports = itertools.count(8000)

    def new_port(self) -> int:
        return next(self._ports)

    def publish(self, port: int, has_spare: bool = True, **options: object) -> None:
        """Publishes the service `pPORT`, and waits until its check has passed."""
        name = f"p{port}"
        tables = [{"port": port, "check": "/", "check_interval": "1 h", **options}]
        if has_spare:
            tables.append({"port": SPARE_PORT})
        text = f'[[http]]\nnames = ["{name}"]\nservice = "{name}"\n'
        for table in tables:
            text += f'[[service]]\nname = "{name}"\n' + "".join(f"{key} = {json.dumps(value)}\n" for key, value in table.items())
        self.node.publish(name, text)
        until(lambda: self.listed(port)["status"] == "passing" and self.is_in_dns(port) and self.is_in_nginx(port))

    def gunicorn(self, port: int, *options: str, bind: str = "0.0.0.0") -> Program:
        """Returns when it listens."""
        name = f"gunicorn-{self.new_port()}"
        with self.network.entered():
            program = self.spawn(name, "gunicorn", f"--bind={bind}:{port}", *options, "application:app", cwd=self.folder)
        until(lambda: "Booting worker" in program.log.read_text())
        return program

    def listen(self, port: int) -> socket.socket:
        with self.network.entered():
            return socket.create_server(("", port))

    def worker(self, port: int) -> str:
        with self.network.entered():
            return send(port, "GET", "/").text

    def listed(self, port: int) -> dict[str, object]:
        found: list[dict[str, object]] = [one for one in self.node.api("services")["services"] if one["port"] == port]
        assert found
        return found[0]

    def is_in_dns(self, port: int, tag: str = "") -> bool:
        with self.network.entered():
            records = lookup(self.node.ports.dns, f"{tag}p{port}.service.hive", "SRV").answers
        return any(f" {port} " in record.data for record in records)

    def is_in_nginx(self, port: int) -> bool:
        return f":{port}" in self.nginx.config.read_text()

    def losses(self, port: int) -> int:
        return self.node.program.log.read_text().count(f"p{port}:{port} has stopped listening")

    def assert_leaves(self, port: int) -> None:
        until(lambda: not self.is_in_dns(port) and not self.is_in_nginx(port))
        assert self.listed(port)["status"] == "passing", "the check has not noticed anything yet"

    def assert_has_stayed(self, port: int) -> None:
        """Another instance leaves first, so the host has looked at its listeners since the last event."""
        witness = self.new_port()
        with self.listen(witness):
            self.publish(witness, check=f"tcp://127.0.0.1:{witness}")
        self.assert_leaves(witness)
        assert self.losses(witness) == 1
        assert self.losses(port) == 0
        assert self.is_in_dns(port) and self.is_in_nginx(port)


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    with Site({}) as started:
        yield started


def test_a_killed_application_leaves_and_returns_when_its_next_process_is_ready(site: Site) -> None:
    port = site.new_port()
    application = site.gunicorn(port)
    site.publish(port)
    application.kill()
    site.assert_leaves(port)
    assert "no, lost listener" in site.node.hivemind("services", f"p{port}")
    assert "has stopped listening on its port" in site.node.hivemind("explain", f"p{port}.service.hive")

    loading = site.folder / "loading"
    loading.touch()
    restarted = site.gunicorn(port, "--access-logfile=-")
    until(lambda: restarted.log.read_text().count('" 503 ') >= 4)
    assert not site.is_in_dns(port)
    assert site.listed(port)["status"] == "passing", "the extra probes are no failures of the check"
    assert not site.node.api("problems")["problems"]
    loading.unlink()
    until(lambda: site.is_in_dns(port) and site.is_in_nginx(port))
    assert "lost_listener" not in site.listed(port)


def test_a_failed_check_replaces_the_hint_and_runs_at_once_for_the_next_process(site: Site) -> None:
    port = site.new_port()
    application = site.gunicorn(port)
    site.publish(port, check_interval="1 s")
    application.kill()
    until(lambda: site.listed(port)["status"] == "failing")
    assert "lost_listener" not in site.listed(port)
    # The new check fails at once, and would not run again for an hour.
    file = site.node.host_files / f"p{port}.toml"
    file.write_text(file.read_text().replace("1 s", "1 h").replace('"/"', f'"tcp://127.0.0.1:{port}"'))
    until(lambda: "127.0.0.1" in str(site.listed(port)["output"]))
    with site.listen(port):
        until(lambda: site.is_in_dns(port))


def test_a_crash_loop_stops_reloading_the_proxy(site: Site) -> None:
    port = site.new_port()
    listener = site.listen(port)
    site.publish(port, check=f"tcp://127.0.0.1:{port}")
    for _ in range(20):
        listener.close()
        until(lambda: site.listed(port).get("lost_listener"))
        listener = site.listen(port)
        listener.settimeout(30)
        # That is the probe for the new process.
        listener.accept()[0].close()
    listener.close()
    # The first two losses have no hold, and a busy machine can outlast the next two.
    assert 1 <= site.losses(port) <= 5


def test_gunicorn_stays_during_a_reload_and_an_upgrade(site: Site) -> None:
    port = site.new_port()
    pid_file = site.folder / "gunicorn.pid"
    first = site.gunicorn(port, f"--pid={pid_file}")
    site.publish(port)
    worker = site.worker(port)
    first.process.send_signal(signal.SIGHUP)
    until(lambda: site.worker(port) != worker and "Worker exiting" in first.log.read_text())
    first.process.send_signal(signal.SIGUSR2)
    until(lambda: Path(f"{pid_file}.2").read_text())
    first.process.terminate()
    first.process.wait(60)
    site.assert_has_stayed(port)
    os.killpg(first.process.pid, signal.SIGKILL)
    site.assert_leaves(port)


@pytest.mark.parametrize("option", ["", "reuseport"])
def test_nginx_stays_during_a_reload(site: Site, option: str) -> None:
    port = site.new_port()
    with site.network.entered():
        pid = start_nginx(site.folder / f"nginx-{port}", f"server {{ listen {port} {option}; return 200 $pid; }}")
    site.publish(port)
    worker = site.worker(port)
    os.kill(pid, signal.SIGHUP)
    until(lambda: not Path(f"/proc/{worker}").exists())
    site.assert_has_stayed(port)
    os.kill(pid, signal.SIGTERM)
    site.assert_leaves(port)


def test_two_processes_that_overlap_with_so_reuseport_stay(site: Site) -> None:
    port = site.new_port()
    # Without `--reuse-port`, the second process could not start.
    old = site.gunicorn(port, "--reuse-port")
    site.publish(port)
    new = site.gunicorn(port, "--reuse-port")
    until(lambda: f"pid: {site.worker(port)}" in new.log.read_text())
    old.kill()
    site.assert_has_stayed(port)
    new.kill()
    site.assert_leaves(port)


def test_a_listener_on_all_ipv6_addresses_counts_for_ipv4(site: Site) -> None:
    port = site.new_port()
    application = site.gunicorn(port, bind="[::]")
    site.publish(port, id="dual", address=site.node.address)
    site.assert_has_stayed(port)
    application.kill()
    site.assert_leaves(port)


def test_the_port_of_the_service_counts_and_not_that_of_its_check(site: Site) -> None:
    port, health_port = site.new_port(), site.new_port()
    application = site.gunicorn(port)
    with site.listen(health_port):
        site.publish(port, check=f"tcp://127.0.0.1:{health_port}")
    site.assert_has_stayed(port)
    application.kill()
    site.assert_leaves(port)


def test_a_port_that_is_only_a_nat_rule_stays(site: Site) -> None:
    port, real_port = site.new_port(), site.new_port()
    rule = f"type nat hook output priority -100; tcp dport {port} redirect to {real_port};"
    site.network.sh(f"nft 'table ip published {{ chain output {{ {rule} }}; }}'")
    application = site.gunicorn(real_port)
    site.publish(port)
    application.kill()
    site.assert_has_stayed(port)


def test_an_instance_on_another_machine_stays_whatever_listens_here_on_its_port(site: Site) -> None:
    port = site.new_port()
    address = site.other_machine.address
    with site.other_machine.entered():
        site.spawn("remote", sys.executable, "-m", "http.server", "--directory", site.folder, port)
        until(lambda: send(port, "GET", "/").status == 200)
    with site.listen(port):
        site.publish(port, id="remote", address=address, check=f"http://{address}:{port}/")
    site.assert_has_stayed(port)


@pytest.mark.parametrize("options", [{}, {"when_all_fail": "empty"}], ids=str)
def test_the_last_instance_of_a_service_stays(site: Site, options: dict[str, str]) -> None:
    port = site.new_port()
    application = site.gunicorn(port)
    site.publish(port, False, **options)
    application.kill()
    until(lambda: site.listed(port).get("lost_listener"))
    assert site.listed(port)["served"]
    assert "no other instance is healthy" in str(site.listed(port)["reason"])
    assert site.is_in_dns(port) and site.is_in_nginx(port)


def test_the_last_instance_of_a_tag_stays_at_that_name(site: Site) -> None:
    port = site.new_port()
    application = site.gunicorn(port)
    site.publish(port, tags=["primary"], when_all_fail="empty")
    application.kill()
    site.assert_leaves(port)
    assert site.is_in_dns(port, "primary.")


def test_with_the_watch_turned_off_only_the_check_decides() -> None:
    with Site({"host.watch_listeners": "false"}) as site:
        port = site.new_port()
        application = site.gunicorn(port)
        site.publish(port, check_interval="1 s")
        application.kill()
        until(lambda: site.listed(port)["status"] == "failing")
        assert site.losses(port) == 0
