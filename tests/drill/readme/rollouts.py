"""Deploys and rollbacks. Each event repairs the service before it asserts, so that one fault does not hide those of later rounds."""

import time
from collections.abc import Iterable

from harness import until

from ..costs import Costs
from ..events.event import BaseEvent, Part
from ..layout import Instance, Layout, Service
from ..record import Loss
from .cluster import RUN_LIMIT, ThreeMachines
from .layout import APPLICATIONS, DATABASE, NAMES, ROUTED


def on(names: Iterable[str]) -> list[str]:
    return [f"--on={name}" for name in names]


class ServiceEvent(BaseEvent[ThreeMachines]):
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

    def assert_deployed_once(self, cluster: ThreeMachines, release: str) -> None:
        assert sorted(cluster.deployed(release)) == list(NAMES), f"{release} was deployed on {cluster.deployed(release)}"


class Rollout(ServiceEvent):
    """For the database, the replicas come first, and the primary after a switchover."""

    kind = "rollout"

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [service.name for service in APPLICATIONS]

    def happen(self, cluster: ThreeMachines, costs: Costs) -> None:
        costs.reloads_for(self.instances)
        release = cluster.new_release()
        selection = []
        if self.service == DATABASE:
            cluster.roll_out(DATABASE, release, *on(cluster.replicas())).expect()
            selection = on(cluster.primaries)
            cluster.switch_over(cluster.replicas()[:1])
        cluster.roll_out(self.service, release, *selection).expect()
        self.assert_deployed_once(cluster, release)


class RolloutsOverlap(ServiceEvent):
    """A canary for the last host is sent during a rollout. It must wait, and say so."""

    kind = "rollouts-overlap"

    def happen(self, cluster: ThreeMachines, costs: Costs) -> None:
        costs.reloads_for([*self.instances, self.instances[-1]])
        release = cluster.new_release()
        canary = cluster.new_release()
        first = cluster.roll_out(self.service, release)
        first_id = first.run_id()
        output = cluster.roll_out(self.service, canary, *on(NAMES[-1:])).expect()
        first.expect()
        self.assert_deployed_once(cluster, release)
        assert cluster.release_on(NAMES[-1], self.service) == canary, "the older rollout has overwritten the newer one"
        assert first_id in output and "--replace" in output, f"the waiting rollout does not name run {first_id} and --replace: {output}"


class Rollback(ServiceEvent):
    """A release passes its health check, but fails its clients. The operator replaces it at the first such failure."""

    kind = "rollback"

    def happen(self, cluster: ThreeMachines, costs: Costs) -> None:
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
            rollback = cluster.roll_out(self.service, good, "--replace")
            rollback.run_id()
            until(lambda: first in cluster.deployed(good), RUN_LIMIT)
        seconds = time.monotonic() - start
        output = rollback.expect()
        reached = cluster.deployed(bad)
        requests = sum(cluster.served(name, self.service).count(bad) for name in NAMES)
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

    def happen(self, cluster: ThreeMachines, costs: Costs) -> None:
        costs.reloads_for(self.instances)
        broken = cluster.new_release("broken")
        good = cluster.new_release()
        rollout = cluster.roll_out(self.service, broken)
        status = rollout.status()
        reached = cluster.deployed(broken)
        cluster.figures.append(f"{self}: the broken release has reached {len(reached)} of 3 hosts; exit status {status}")
        cluster.roll_out(self.service, good, "--replace").expect()
        assert len(reached) == 1, f"the broken release has reached {reached}"
        rollout.expect(1)
        assert cluster.deployed(good)[:1] == reached, "the repair has not begun with the host that was left drained"
        self.assert_deployed_once(cluster, good)
