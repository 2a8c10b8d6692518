"""Crashes of applications, and drains, reboots and power losses of whole machines."""

import contextlib
import random
import time
from collections.abc import Iterable, Iterator, Sequence

from harness import until
from harness.dns_client import lookup_over_udp

from ..costs import CACHED, NOTICED, Costs
from ..events.event import BaseEvent, Part
from ..layout import Host, Instance, Layout
from ..office import DNS_PORT
from ..record import Loss
from ..works import DNS_SERVER_TIMEOUT, at_address
from .application import LOADING, SLOW, WARM_UP
from .cluster import RUN_LIMIT, Machines
from .files import SHUTDOWN_STAMP
from .layout import APPLICATIONS, BLOG, NAMES, PRIMARY, README, WEB
from .rollouts import on

#: The seconds between two looks at a state that may be brief.
POLL = 0.05
#: The seconds for which a virtual machine is away during a reboot.
QUICK_BOOT = 5
#: The seconds from a boot to the first reload of nginx, at most.
FIRST_RELOAD = 5
#: The seconds for which the old workers of nginx still accept connections.
RELOAD = 0.5
#: The seconds from a kill until no DNS server has the instance, at most, also on a busy machine. Its health check takes at least 5.
KILL_NOTICED = 2
#: The seconds for which a machine is off while it misses rollouts, at most. It is usually 210.
MISSED_ROLLOUTS = 260
#: The seconds from the shutdown of a host that does not return until a rollout has changed the others, at most. It is usually 75.
PASSED_BY = 120
#: Without this hook, a machine stays off after `systemctl reboot`.
BOOT_HOOK = "/lib/systemd/system-shutdown/record"
#: The exit status of a run that still waits for an unreachable host.
INCOMPLETE = 4


@contextlib.contextmanager
def without_power(cluster: Machines, costs: Costs, host: Host) -> Iterator[None]:
    machine = cluster.machines[host.name]
    costs.failure_of(README.instances_on(host))
    start = time.monotonic()
    try:
        with costs.outage_of(f"host/{host.name}"):
            machine.cut_power()
            if host.name in cluster.primaries:
                with costs.meanwhile(Loss.INSTANCE, README.instances_of(PRIMARY)):
                    cluster.switch_over(cluster.replicas()[:1])
            yield
    finally:
        reloads = cluster.reloads()[host.name]
        # nginx starts with its configuration from before the power loss. If that is still right, no reload follows.
        with costs.stale_proxy(host):
            machine.power_on()
            costs.connections_of(host, time.monotonic() - start)
            with contextlib.suppress(TimeoutError):
                until(lambda: cluster.reloads()[host.name] > reloads, FIRST_RELOAD)
            time.sleep(RELOAD)


class MachineEvent(BaseEvent[Machines]):
    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return list(layout.hosts)

    @property
    def host(self) -> Host:
        return self.layout.hosts[self.subject]

    def disturbs(self) -> Iterable[Part]:
        # The quorum needs both other machines.
        return self.layout.voters


class PowerLoss(MachineEvent):
    kind = "power-loss"
    durations = (3, 10, 30)

    def happen(self, cluster: Machines, costs: Costs) -> None:
        with without_power(cluster, costs, self.host):
            self.last()
        # Otherwise, a slow request could meet two dead machines, and their costs together would excuse too much.
        time.sleep(SLOW)


class ApplicationKilled(MachineEvent):
    """`web` gets SIGKILL, and starts again after the seconds of the event. The longer ones also fail its health check."""

    kind = "application-killed"
    durations = (2, 15)

    def happen(self, cluster: Machines, costs: Costs) -> None:
        [office] = cluster.offices
        machine = cluster.machines[self.subject]
        name = office.dns_name(WEB)
        failures: list[float] = []
        requests = 0

        def is_served_there() -> bool:
            """A client without a cache asks any DNS server, and tries only the first address."""
            nonlocal requests
            with office.network.entered():
                first = lookup_over_udp(random.choice(office.dns_servers), DNS_PORT, name, DNS_SERVER_TIMEOUT).answers[0].data
                outcome = at_address(office, WEB, first)
            requests += 1
            if outcome.error:
                failures.append(time.monotonic())
            time.sleep(POLL / 5)
            return not outcome.error and first == machine.network.address

        def send_until_served_there(seconds: float) -> None:
            deadline = time.monotonic() + seconds
            while not is_served_there():
                assert time.monotonic() < deadline, f"no request reaches {self.subject}"

        send_until_served_there(NOTICED)
        pid = machine.sh(f"systemctl show --value --property MainPID {WEB.name}").strip()
        costs.failure_of([Instance(WEB, self.host, WEB.port)], noticed=KILL_NOTICED + CACHED)
        machine.sh(f"kill -KILL {pid}")
        killed_at = time.monotonic()
        while time.monotonic() < killed_at + self.seconds:
            is_served_there()
        machine.sh(f"systemctl start {WEB.name}")
        started_at = time.monotonic()
        send_until_served_there(LOADING + WARM_UP + NOTICED)
        last_failure = max(failures, default=killed_at) - killed_at
        late = time.monotonic() - started_at - LOADING - WARM_UP
        figure = f"{len(failures)} of {requests} requests without a cache have failed, the last after {last_failure:.2f} s"
        cluster.figures.append(f"{self}: {figure}; it had a request {late:.1f} s after its warm-up")
        assert last_failure <= KILL_NOTICED, figure


class MissedRollouts(MachineEvent):
    """A host misses three rollouts. The third is cancelled while the host catches up, so it must serve the second, and never the first."""

    kind = "missed-rollouts"
    durations = (180,)

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.layout.instances_of(WEB) * 2)
        name = self.subject
        withdrawn, last, cancelled = (cluster.new_release() for _ in range(3))
        hold = cluster.shared / f"hold-{last}"
        # This absence is longer than a third of a certificate's lifetime, and the machine boots with the certificates that it had.
        until(lambda: cluster.certificates_outlast(MISSED_ROLLOUTS), RUN_LIMIT)
        with without_power(cluster, costs, self.host):
            witness = cluster.running()[0]
            until(lambda: name not in cluster.in_dns(WEB, witness))
            for release in (withdrawn, last):
                cluster.roll_out(WEB, release).expect(INCOMPLETE)
            third = cluster.roll_out(WEB, cancelled, "--detach", *on([name])).run_id()
            hold.touch()
            served_before = len(cluster.served(name, WEB))

        sightings = 0
        try:
            deadline = time.monotonic() + RUN_LIMIT
            while name not in cluster.deployed(last):
                assert time.monotonic() < deadline, f"{name} does not catch up"
                if cluster.release_on(name, WEB) == withdrawn and name in cluster.in_dns(WEB, witness):
                    sightings += 1
                time.sleep(POLL)
            cluster.hivemind("runs", "cancel", third).expect()
        finally:
            hold.unlink()
        until(lambda: last in cluster.served(name, WEB))
        outdated = [release for release in cluster.served(name, WEB)[served_before:] if release != last]
        figure = f"the withdrawn release was in {sightings} DNS responses, and got {outdated.count(withdrawn)} requests"
        cluster.figures.append(f"{self}: {figure}; the one from before the outage got {len(outdated) - outdated.count(withdrawn)}")
        assert not sightings and withdrawn not in outdated, figure
        assert not cluster.deployed(cancelled), "the cancelled rollout has run"


class Drain(MachineEvent):
    """The operator tries to drain the primary, is refused, and switches over. Then the applications there restart."""

    kind = "drain"
    durations = (25,)
    is_planned = True

    def happen(self, cluster: Machines, costs: Costs) -> None:
        name = self.subject
        costs.reloads_for(self.layout.instances_on(self.host))
        cluster.switch_over([name])
        refusal = cluster.hivemind("drain", name, "--reason", "maintenance").expect(1)
        assert "primary" in refusal, f"the refusal does not name the tag: {refusal}"
        cluster.switch_over(cluster.replicas()[:1])
        cluster.hivemind("drain", name, "--reason", "maintenance", "--wait").expect()
        # A drain does not wait for requests in progress.
        self.last()
        cluster.machines[name].sh("systemctl restart " + " ".join(service.name for service in APPLICATIONS))
        cluster.hivemind("resume", name).expect()


class Reboot(MachineEvent):
    """All machines reboot, which must first be refused because of the primary. One of them is away for the seconds of the event.

    With `switchover`, the replicas go first. With `all`, each database is a primary for a while, so that one command is enough.
    """

    kind = "reboot"
    #: An unplanned absence of this length causes a notification.
    durations = (75,)
    is_planned = True

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return ["all", "switchover"]

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.layout.instances)
        [primary] = cluster.primaries
        replicas = cluster.replicas()
        expected = {name: machine.boots + 1 for name, machine in cluster.machines.items()}
        for name, machine in cluster.machines.items():
            machine.reboot_seconds = self.seconds if name == replicas[0] else QUICK_BOOT
        refusal = cluster.hivemind("run", "--reboot", "--all").expect(1)
        assert "primary" in refusal, f"the refusal does not name the tag: {refusal}"
        if self.subject == "all":
            cluster.switch_over(NAMES)
            self._reboot(cluster, costs, NAMES, operator=primary)
            cluster.switch_over([primary])
        else:
            self._reboot(cluster, costs, replicas, operator=primary)
            cluster.switch_over(replicas[:1])
            self._reboot(cluster, costs, [primary], operator=replicas[0])
        boots = {name: machine.boots for name, machine in cluster.machines.items()}
        assert boots == expected, f"not each machine has rebooted once: {boots} instead of {expected}"

    def _reboot(self, cluster: Machines, costs: Costs, names: Sequence[str], operator: str) -> None:
        boots = {name: cluster.machines[name].boots for name in names}
        selection = ["--all"] if names == NAMES else on(names)
        command = cluster.hivemind("run", "--reboot", *selection, on=operator)
        run_id = command.run_id()
        order: list[str] = []
        most_down = 0
        deadline = time.monotonic() + RUN_LIMIT
        while boots:
            assert time.monotonic() < deadline, f"only {order} have rebooted: {command.output()}"
            assert not command.has_failed(), f"the run has failed after {order}: {command.output()}"
            most_down = max(most_down, len(NAMES) - len(cluster.running()))
            for name in [name for name, count in boots.items() if cluster.machines[name].boots > count]:
                del boots[name]
                order.append(name)
                began = (cluster.machines[name].root / SHUTDOWN_STAMP).stat().st_mtime
                costs.connections_of(self.layout.hosts[name], time.time() - began)
            time.sleep(POLL)
        cluster.figures.append(f"{self}: {', '.join(order)} rebooted, at most {most_down} at a time")
        assert most_down == 1, f"{most_down} machines were down together"
        if operator in names:
            # The CLI has ended with its machine.
            assert order[-1] == operator, f"the machine of the CLI, {operator}, was not the last of {order}"
            command = cluster.hivemind("runs", "logs", run_id, on=order[0])
        output = command.expect()
        assert f"{len(names)} of {len(names)} host" in output, output


class RebootHangs(MachineEvent):
    """A machine stays off after `run --reboot`, until a rollout has changed the others."""

    kind = "reboot-hangs"
    durations = (75,)

    def happen(self, cluster: Machines, costs: Costs) -> None:
        name = self.subject
        machine = cluster.machines[name]
        others = [other for other in NAMES if other != name]
        costs.reloads_for([*self.layout.instances_on(self.host), *self.layout.instances_of(BLOG)])
        if name in cluster.primaries:
            cluster.switch_over(others[:1])
        # The drain before the shutdown takes up to 40 s.
        until(lambda: cluster.certificates_outlast(PASSED_BY + 60), RUN_LIMIT)
        machine.sh(f"chmod -x {BOOT_HOOK}")
        reboot = cluster.hivemind("run", "--reboot", *on([name]), on=others[0])
        until(lambda: not machine.is_running() or reboot.has_ended(), RUN_LIMIT)
        (machine.root / BOOT_HOOK.lstrip("/")).chmod(0o755)
        assert not machine.is_running(), f"{name} has not shut down: {reboot.output()}"
        release = cluster.new_release()
        start = time.monotonic()
        try:
            rollout = cluster.roll_out(BLOG, release)
            with contextlib.suppress(TimeoutError):
                until(lambda: all(release in cluster.served(other, BLOG) for other in others) and rollout.has_ended(), PASSED_BY)
            reached = cluster.deployed(release)
            has_ended = rollout.has_ended()
            seconds = time.monotonic() - start
        finally:
            machine.power_on()
            costs.connections_of(self.host, time.time() - (machine.root / SHUTDOWN_STAMP).stat().st_mtime)
        cluster.figures.append(f"{self}: the rollout has reached {len(reached)} of the 2 other hosts within {seconds:.0f} s")
        reboot.expect()
        until(lambda: release in cluster.served(name, BLOG), RUN_LIMIT / 3)
        assert sorted(reached) == others and has_ended, f"the rollout has waited for {name}: {rollout.output()}"
        rollout.expect(INCOMPLETE)
        assert cluster.deployed(release) == [*reached, name], f"{release} was deployed on {cluster.deployed(release)}"
