"""Deploys and rollbacks. Each event repairs the service before it asserts, so that one fault does not hide those of later rounds."""

import itertools
import time
from collections.abc import Iterable

from harness import lookup, until

from ..costs import CACHED, Costs
from ..events.event import BaseEvent, Part
from ..layout import Instance, Layout, Service
from ..office import DNS_PORT
from ..record import Loss
from .cluster import RUN_LIMIT, Machines
from .layout import APPLICATIONS, BLOG, DATABASE, NAMES, ROUTED, WORKER

#: A rollback for a service with slow POSTs. By default, `--replace` would wait only 2 s for them.
PATIENT_REPLACE = ["--replace", "--drain-timeout", "30s"]


def on(names: Iterable[str]) -> list[str]:
    return [f"--on={name}" for name in names]


def crash_and_roll_back(event: "ServiceEvent", cluster: Machines, costs: Costs, options: list[str], rollback_options: list[str]) -> None:
    """Rolls out a release that passes its health check and crashes at each real request, and then a good one for all hosts."""
    service = event.service
    instances = cluster.layout.instances_of(service)
    crashing = cluster.new_release("crashing")
    good = cluster.new_release()
    with cluster.busy_client(service) as traffic:
        rollout = cluster.roll_out(service, crashing, *options)
        until(lambda: cluster.deployed(crashing) or rollout.has_ended(), RUN_LIMIT)
        assert cluster.deployed(crashing), f"the rollout has run no command: {rollout.output()}"
        first = cluster.deployed(crashing)[0]
        [victim] = [one for one in instances if first in (one.host.name, one.id)]
        with costs.meanwhile(Loss.REQUESTS, [victim]):
            status = rollout.status()
            reached = cluster.deployed(crashing)
            rollback = cluster.roll_out(service, good, *rollback_options)
            until(lambda: first in cluster.deployed(good) or rollback.has_ended(), RUN_LIMIT)
        rollback.status()
    cluster.repair(service)
    crashes = cluster.requests_to(service, crashing)
    # The failed rollout drains two instances, and the first one twice. That one also leaves at each crash.
    costs.reloads_for([*instances, *instances[:2], *[victim] * (1 + crashes)])
    figure = f"the crashing release has reached {len(reached)} of {len(instances)} instances; exit status {status}"
    cluster.figures.append(f"{event}: {figure}; the rollback has reached {len(cluster.deployed(good))}; {traffic}")
    assert reached == [first], f"the crashing release has reached {reached}"
    output = rollout.expect(1)
    reason = "".join(output.partition("exit status")[1:])
    advice = f"hivemind rollback {service.name}"
    assert victim.id in reason and advice in reason, f"the failure does not name {victim.id} and `{advice}`: {output}"
    output = rollback.expect()
    assert cluster.deployed(good)[0] == first, f"the rollback has not begun with {first}: {output}"


class ServiceEvent(BaseEvent[Machines]):
    durations = (150,)
    is_planned = True

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [service.name for service in ROUTED]

    @property
    def service(self) -> Service:
        return self.layout.services[self.subject]

    @property
    def instances(self) -> list[Instance]:
        return self.layout.instances_of(self.service)

    def disturbs(self) -> Iterable[Part]:
        return [self.service]

    def needs(self) -> Iterable[Part]:
        return self.layout.voters

    def assert_deployed_once(self, cluster: Machines, release: str) -> None:
        assert sorted(cluster.deployed(release)) == list(NAMES), f"{release} was deployed on {cluster.deployed(release)}"


class Rollout(ServiceEvent):
    """For the database, the replicas come first, and the primary after a switchover."""

    kind = "rollout"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [service.name for service in APPLICATIONS]

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.instances)
        release = cluster.new_release()
        start = time.monotonic()
        selection = []
        if self.service == DATABASE:
            cluster.roll_out(DATABASE, release, *on(cluster.replicas())).expect()
            selection = on(cluster.primaries)
            cluster.switch_over(cluster.replicas()[:1])
        cluster.roll_out(self.service, release, *selection).expect()
        cluster.figures.append(f"{self}: it has taken {time.monotonic() - start:.1f} s")
        self.assert_deployed_once(cluster, release)


class RolloutsOverlap(ServiceEvent):
    """A canary for the last host is sent during a rollout. It must wait, and say so. Then the other hosts get its release too."""

    kind = "rollouts-overlap"

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.instances * 2)
        release = cluster.new_release()
        canary = cluster.new_release()
        first = cluster.roll_out(self.service, release)
        first_id = first.run_id()
        output = cluster.roll_out(self.service, canary, *on(NAMES[-1:])).expect()
        first.expect()
        on_last_host = cluster.release_on(NAMES[-1], self.service)
        # Otherwise, they would stay the problem `missed-rollout`.
        cluster.roll_out(self.service, canary, *on(NAMES[:-1])).expect()
        self.assert_deployed_once(cluster, release)
        self.assert_deployed_once(cluster, canary)
        assert on_last_host == canary, "the older rollout has overwritten the newer one"
        assert first_id in output and "--replace" in output, f"the waiting rollout does not name run {first_id} and --replace: {output}"


class Rollback(ServiceEvent):
    """A release passes its health check, but fails its clients. The operator replaces it at the first such failure."""

    kind = "rollback"

    def happen(self, cluster: Machines, costs: Costs) -> None:
        # The bad rollout drains two hosts.
        costs.reloads_for([*self.instances, *self.instances[:2]])
        bad = cluster.new_release("bad")
        good = cluster.new_release()
        rollout = cluster.roll_out(self.service, bad)
        bad_id = rollout.run_id()
        first = until(lambda: cluster.deployed(bad), RUN_LIMIT)[0]
        with costs.meanwhile(Loss.REQUESTS, [instance for instance in self.instances if instance.host.name == first]):
            until(lambda: bad in cluster.served(first, self.service))
            start = time.monotonic()
            rollback = cluster.roll_out(self.service, good, *PATIENT_REPLACE)
            rollback.run_id()
            until(lambda: first in cluster.deployed(good), RUN_LIMIT)
        seconds = time.monotonic() - start
        output = rollback.expect()
        reached = cluster.deployed(bad)
        requests = cluster.requests_to(self.service, bad)
        cluster.figures.append(
            f"{self}: the bad release has reached {len(reached)} of 3 hosts and {requests} requests; {first} was rolled back after {seconds:.0f} s"
        )
        assert reached == [first], f"the bad release has reached {reached}"
        assert cluster.deployed(good)[0] == first, f"the rollback has not begun with {first}: {output}"
        assert bad_id in output, f"the rollback does not say that it replaces run {bad_id}: {output}"
        self.assert_deployed_once(cluster, good)
        rollout.expect(1)


class BrokenRollout(ServiceEvent):
    """A release that fails each request, and then the repaired one. `shop` still redirects its health check to HTTPS."""

    kind = "broken-rollout"
    is_planned = False

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.instances)
        broken = cluster.new_release("broken")
        good = cluster.new_release()
        rollout = cluster.roll_out(self.service, broken)
        status = rollout.status()
        reached = cluster.deployed(broken)
        cluster.figures.append(f"{self}: the broken release has reached {len(reached)} of 3 hosts; exit status {status}")
        cluster.roll_out(self.service, good, *PATIENT_REPLACE).expect()
        assert len(reached) == 1, f"the broken release has reached {reached}"
        rollout.expect(1)
        assert cluster.deployed(good)[:1] == reached, "the repair has not begun with the host that was left drained"
        self.assert_deployed_once(cluster, good)


class BlogEvent(ServiceEvent):
    """Its subject is a host."""

    durations = (60,)
    is_planned = False

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return list(layout.hosts)

    @property
    def service(self) -> Service:
        return BLOG


class CrashingRelease(BlogEvent):
    """A rollout to all hosts, or a canary. The canary's host is also the last one, so no next turn can notice the crash."""

    kind = "crashing-release"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return ["all", *layout.hosts]

    def happen(self, cluster: Machines, costs: Costs) -> None:
        crash_and_roll_back(self, cluster, costs, [] if self.subject == "all" else on([self.subject]), ["--replace"])


class TwoHostsBroken(BlogEvent):
    """Only the subject has a working release. The others fail their health checks, and are not drained."""

    kind = "two-hosts-broken"

    def happen(self, cluster: Machines, costs: Costs) -> None:
        victims = [instance for instance in self.instances if instance.host.name != self.subject]
        costs.reloads_for(self.instances)
        costs.failure_of(victims)
        broken = cluster.new_release("broken")
        for victim in victims:
            cluster.deploy_by_hand(victim.host.name, BLOG, broken)
        until(lambda: all(cluster.in_dns(BLOG, server) == {self.subject} for server in NAMES))
        time.sleep(CACHED)
        good = cluster.new_release()
        with cluster.busy_client(BLOG) as traffic:
            rollback = cluster.roll_out(BLOG, good, "--replace")
            status = rollback.status()
        cluster.repair(BLOG)
        order = cluster.deployed(good)
        cluster.figures.append(f"{self}: the rollback has reached {len(order)} of 3 hosts {order}; exit status {status}; {traffic}")
        rollback.expect()
        self.assert_deployed_once(cluster, good)
        assert order[-1] == self.subject, f"the healthy host was not the last of {order}"
        assert not traffic.failures, traffic


class WorkerRollout(ServiceEvent):
    """A good release, one that crashes after a second, and its rollback. systemd restarts the worker up to its default limit."""

    kind = "worker-rollout"
    durations = (45,)
    is_planned = False

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [WORKER.name]

    @property
    def service(self) -> Service:
        return WORKER

    def happen(self, cluster: Machines, costs: Costs) -> None:
        good = cluster.new_release()
        start = time.monotonic()
        first = cluster.roll_out(WORKER, good)
        first.status()
        seconds = time.monotonic() - start
        crashing = cluster.new_release("crashing")
        rollout = cluster.roll_out(WORKER, crashing)
        status = rollout.status()
        reached = cluster.deployed(crashing)
        rollback = cluster.roll_out(WORKER, cluster.new_release(), "--replace")
        rollback.status()
        cluster.repair(WORKER)
        figure = f"the crashing release has reached {len(reached)} of 3 hosts; exit status {status}"
        cluster.figures.append(f"{self}: the good release has taken {seconds:.1f} s; {figure}")
        output = first.expect()
        self.assert_deployed_once(cluster, good)
        assert "clients" not in output, f"the rollout of a worker waits for clients: {output}"
        assert len(reached) == 1, f"the crashing release has reached {reached}"
        rollout.expect(1)
        rollback.expect()
        self._assert_not_in_dns(cluster)

    def _assert_not_in_dns(self, cluster: Machines) -> None:
        [office] = cluster.offices
        for name, kind in itertools.product(NAMES, ["A", "SRV"]):
            with cluster.machines[name].network.entered():
                reply = lookup(DNS_PORT, office.dns_name(WORKER), kind)
            assert not reply.answers, f"{name} has the worker in DNS: {reply.answers}"
