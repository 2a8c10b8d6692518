"""Sets the machines up as the quick start does, and gives the events what an operator would type or look at."""

import contextlib
import itertools
import random
import re
import shlex
import shutil
import ssl
import threading
import time
from collections.abc import Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from harness import Program, run, send, until
from harness.dns_client import lookup_over_udp
from reader import Reader
from systemd_machine import Machine

from ..authority import Authority
from ..company import PROBLEMS_TIMEOUT
from ..costs import CACHED
from ..layout import Instance, Layout, Service, Site
from ..office import DNS_PORT, Office
from ..record import Problem
from ..span import Span
from ..works import DNS_SERVER_TIMEOUT
from .files import ABANDONED_LOG, NOTICE_LOG, enabled_units, files, host_file, units_of
from .layout import DATABASE, NAMES, PRIMARY, SITE, WORKER, routed
from .works import Browser, Traffic

ROLES = "--roles host,dns_processor,nginx,observer"
DNS = f"--set dns_processor.listen=0.0.0.0:{DNS_PORT}"
HTTP_PORT = 6553
#: In seconds. Only a failing drill reaches it.
RUN_LIMIT = 600
#: In seconds. The quorum is never lost, but a machine boots with the certificates that it had. A third outlasts the slow reboot.
CERTIFICATE_LIFETIME = 330
#: The seconds between two requests of the busy client.
BUSY_PAUSE = 0.05


class Command:
    """The CLI, in the background on one machine."""

    def __init__(self, program: Program) -> None:
        self._program = program

    def output(self) -> str:
        # The first line is the command itself.
        return self._program.log.read_text().partition("\n")[2]

    def status(self) -> int:
        return self._program.process.wait(RUN_LIMIT)

    def has_ended(self) -> bool:
        return not self._program.is_running()

    def has_failed(self) -> bool:
        """Whether it has printed the summary of a run that has failed."""
        return self._program.process.poll() == 1 and bool(re.search(r"(?m)^run \S+: \d+ of", self.output()))

    def expect(self, status: int = 0) -> str:
        assert self.status() == status, f"status {self.status()} instead of {status}: {self._program.log.read_text()}"
        return self.output()

    def run_id(self) -> str:
        """Waits until the cluster has accepted the run."""

        def printed() -> str:
            found = re.search(r"(?m)^(?:run )?(\d+\.\d+)(?: on |$)", self.output())
            assert found, f"no run has begun: {self._program.log.read_text()}"
            return found[1]

        return until(printed)


class Machines(Reader):
    #: It exists after `set_up`.
    authority: Authority

    def __init__(self, layout: Layout, logs: Path) -> None:
        super().__init__()
        self.layout = layout
        self.offices: list[Office] = []
        #: The hosts whose database has the tag `primary`.
        self.primaries = {NAMES[0]} if DATABASE.name in layout.services else set()
        #: What the events have measured.
        self.figures: list[str] = []
        #: From each blue-green switch until after the return of the absent machine.
        self.switches: list[Span] = []
        self._logs = logs
        self._commands = itertools.count(1)
        self._releases = itertools.count(1)

    def set_up(self) -> None:
        for name in self.layout.hosts:
            self.callback(self._save_logs, self.boot(name))
        first, *others = self.layout.hosts
        self.sh(first, f"hivemind init {ROLES} {DNS}")
        self.wait_for_daemon(first)
        for name in others:
            token = self.machines[first].sh(f"hivemind token create --voter {ROLES}").strip()
            self.sh(name, f"hivemind join {token} --voter {ROLES} {DNS}")
        public_key = self.machines[first].sh("hivemind signing-key --signing-key-file /run/shared/signing-key").strip()
        workers = [WORKER] if others else []
        for machine in self.machines.values():
            self._install(machine, public_key, workers)
        trust = self._order_certificates()
        self.browser = Browser(trust, self._tried_for)
        host_names = {machine.network.address: name for name, machine in self.machines.items()}
        self.offices = [Office(SITE, self.plug_in("office"), list(self.layout.services.values()), host_names, list(host_names))]
        self.offices[0].start_resolver(self)
        until(self.is_whole, RUN_LIMIT / 3)

    def _order_certificates(self) -> ssl.SSLContext:
        for name, service in itertools.product(self.machines, routed(self.layout)):
            self.publish(name, service.name, host_file(service, certificate="auto"))
        proxies = {name: machine.network.address for name, machine in self.machines.items()}
        names = [service.server_name for service in routed(self.layout)]
        self.authority = Authority(self, self.plug_in("ca"), proxies, names, CERTIFICATE_LIFETIME)
        pebble = self.authority.pebble
        self.callback(shutil.copy, pebble.program.log, self._logs)
        shutil.copy(pebble.directory_ca, self.shared / "ca.pem")
        options = ["--agree-tos", "--directory", pebble.directory, "--directory-ca", "/run/shared/ca.pem"]
        self.hivemind("acme", "enable", "example.org", *options).expect()
        return self.authority.trust

    def _install(self, machine: Machine, public_key: str, workers: list[Service]) -> None:
        applications = [service for service in self.layout.services.values() if service != PRIMARY] + workers
        machine.network.sh("echo 1 > /proc/sys/net/ipv4/ip_forward")
        machine.sh("install -D -m 600 -t ~/.config/hivemind /run/shared/signing-key")
        for path, text in files(applications, public_key).items():
            _write(machine.root / path, text)
        if self.primaries:
            self._tag(machine.name)
        for worker in workers:
            self.publish(machine.name, worker.name, host_file(worker))
        machine.sh(f"systemctl enable --now nginx hivemind-nginx.path hivemind-commands.socket {' '.join(enabled_units(applications))}")

    def hivemind(self, *words: str, on: str | None = None) -> Command:
        """By default, the operator logs in to any machine that is up."""
        name = on or random.choice(self.running())
        log = self._logs / f"command-{next(self._commands):02}.log"
        log.write_text(f"{time.strftime('%H:%M:%S', time.gmtime())} {name}$ hivemind {shlex.join(words)}\n")
        program = Program(log, *self.machines[name].command_prefix(), "hivemind", *words)
        self.callback(program.kill)
        return Command(program)

    def roll_out(self, service: Service, release: str, *options: str) -> Command:
        return self.hivemind("run", "--rollout", service.name, *options, "--", "deploy", service.name, release)

    def deploy_by_hand(self, name: str, service: Service, release: str) -> None:
        self.machines[name].sh(f"deploy {service.name} {release}")

    def repair(self, service: Service) -> None:
        """Restarts the instances with a faulty release, and resumes all. It changes nothing after a rollback that has worked."""
        for name, machine in self.machines.items():
            for unit in units_of(service):
                if not (machine.root / f"srv/{unit}/release").read_text().startswith("good"):
                    machine.sh(f"deploy {unit} good-0")
            self.hivemind("service", "resume", service.name, on=name).status()

    @contextlib.contextmanager
    def busy_client(self, service: Service) -> Iterator[Traffic]:
        """Sends requests through nginx within the context. The users send too few to time an outage, or to hit each new release at once."""
        [office] = self.offices
        traffic = Traffic()
        is_over = threading.Event()

        def send_requests() -> None:
            with office.network.entered():
                while not is_over.is_set():
                    start = time.monotonic()
                    outcome = self.browser.through_any_proxy("GET", office, service)
                    is_over.wait(BUSY_PAUSE)
                    traffic.add(outcome, time.monotonic() - start)

        with ThreadPoolExecutor(1) as pool:
            client = pool.submit(send_requests)
            try:
                yield traffic
            finally:
                is_over.set()
            client.result()

    def new_release(self, quality: str = "good") -> str:
        """`application` explains the qualities."""
        return f"{quality}-{next(self._releases)}"

    def deployed(self, release: str) -> list[str]:
        """The hosts on which its command has started, in that order. With `--per-instance`, the ids of the instances."""
        return _lines(self.shared / f"deployed-{release}")

    def release_on(self, name: str, service: Service) -> str:
        return (self.machines[name].root / f"srv/{service.name}/release").read_text().strip()

    def served(self, name: str, service: Service) -> list[str]:
        """The release of each request that the instances on this host have received from clients."""
        return [line for unit in units_of(service) for line in _lines(self.machines[name].root / f"srv/{unit}/served")]

    def requests_to(self, service: Service, release: str) -> int:
        """How many this release has received, on all hosts."""
        return sum(self.served(name, service).count(release) for name in service.hosts)

    def instances_with(self, service: Service, release: str) -> list[Instance]:
        """Those on which this release is installed."""

        def installed(instance: Instance) -> str:
            unit = units_of(service)[instance.port - service.port]
            return (self.machines[instance.host.name].root / f"srv/{unit}/release").read_text().strip()

        return [instance for instance in self.layout.instances_of(service) if installed(instance) == release]

    def certificates_outlast(self, seconds: float) -> bool:
        """Whether those of all proxies are still valid after this time."""
        served = self.authority.served()
        return all(one.certificate and one.certificate.not_after > one.time + seconds for one in served)

    def running(self) -> list[str]:
        return [name for name, machine in self.machines.items() if machine.is_running()]

    def replicas(self) -> list[str]:
        return [name for name in NAMES if name not in self.primaries]

    def switch_over(self, primaries: Collection[str]) -> None:
        """A former primary accepts writes until no cache has it, so a switchover itself costs no request."""
        former = self.primaries.difference(primaries)
        self.primaries = set(primaries)
        for name in primaries:
            self._tag(name)
        until(lambda: all(self.in_dns(PRIMARY, server) >= self.primaries for server in self.running()))
        for name in former:
            self._tag(name)
        until(lambda: all(self.in_dns(PRIMARY, server) == self.primaries for server in self.running()))
        if former:
            time.sleep(CACHED + 1)
        for name in former:
            (self.machines[name].root / "srv/db/primary").unlink()

    def _tag(self, name: str) -> None:
        root = self.machines[name].root
        tag = "replica"
        if name in self.primaries:
            tag = "primary"
            (root / "srv/db/primary").touch()
        self.publish(name, DATABASE.name, host_file(DATABASE, tag))

    def publish(self, name: str, file: str, text: str) -> None:
        _write(self.machines[name].root / f"etc/hivemind/hosts.d/{file}.toml", text)

    def in_dns(self, service: Service, server: str) -> frozenset[str]:
        [office] = self.offices
        with office.network.entered():
            reply = lookup_over_udp(self.machines[server].network.address, DNS_PORT, office.dns_name(service), DNS_SERVER_TIMEOUT)
        return office.hosts_at([record.data for record in reply.answers])

    def is_whole(self) -> bool:
        """Asserts that all voters are current, and that all DNS servers and proxies serve all instances."""
        for group in self._api(NAMES[0], "voters")["groups"]:
            assert [copy["state"] for copy in group["copies"]] == ["current"] * len(self.machines), f"a voter is not current: {group}"
        for name, service in itertools.product(self.machines, self.layout.services.values()):
            hosts = self.in_dns(service, name)
            expected = self.primaries if service == PRIMARY else set(service.hosts)
            assert hosts == expected, f"{name} has {service.name} on {sorted(hosts)}"
        for name, service in itertools.product(self.machines, routed(self.layout)):
            self._assert_in_nginx(name, service)
        return True

    def _assert_in_nginx(self, proxy: str, service: Service) -> None:
        [office] = self.offices
        missing = {instance.name for instance in self.layout.instances_of(service)}
        with office.network.entered():
            # nginx chooses at random.
            for _ in range(10 * len(missing)):
                outcome = self.browser.through_proxy(self.machines[proxy].network.address, "GET", office, service)
                assert not outcome.error, f"{service.name}: {outcome}"
                missing.discard(outcome.answered_by)
                if not missing:
                    return
        raise AssertionError(f"the proxy {proxy} sends nothing to {sorted(missing)}")

    def reloads(self) -> dict[str, int]:
        return {name: (machine.root / NOTICE_LOG).read_bytes().count(b"(SIGHUP)") for name, machine in self.machines.items()}

    def problems(self, site: Site) -> list[Problem]:
        for name in self.running():
            with contextlib.suppress(OSError, AssertionError):
                problems = self._api(name, "problems")["problems"]
                return [Problem(found["member"], found["kind"], found["message"], found.get("id", "")) for found in problems]
        raise ConnectionError("no daemon lists the problems")

    def _api(self, name: str, route: str) -> Any:
        with self.machines[name].network.entered():
            return send(HTTP_PORT, "GET", f"/api/v1/{route}", timeout=PROBLEMS_TIMEOUT).json()

    def _tried_for(self, proxy: str, client_port: int) -> str:
        return dict(line.split(" ", 1) for line in _lines(self.machines[proxy].root / ABANDONED_LOG)).get(str(client_port), "")

    def _save_logs(self, machine: Machine) -> None:
        journal = run("journalctl", "--directory", machine.root / "var/log/journal", "--utc", "--output", "short-precise")
        (self._logs / f"{machine.name}.log").write_text(journal)
        with contextlib.suppress(FileNotFoundError):
            shutil.copy(machine.root / NOTICE_LOG, self._logs / f"{machine.name}-nginx.log")


def _lines(file: Path) -> list[str]:
    return file.read_text().splitlines() if file.exists() else []


def _write(file: Path, text: str) -> None:
    """Atomically, because the daemon watches the host files."""
    file.parent.mkdir(parents=True, exist_ok=True)
    draft = file.with_name(".draft")
    draft.write_text(text)
    draft.chmod(0o755 if text.startswith("#!") else 0o644)
    draft.replace(file)
