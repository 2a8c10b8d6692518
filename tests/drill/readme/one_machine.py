"""Deploys on a single machine, where no other host can take the clients."""

import time

from ..costs import Costs
from ..layout import Layout
from ..record import Loss
from .application import LOADING, WARM_UP
from .cluster import Machines
from .layout import PAIR, SINGLE
from .rollouts import PATIENT_REPLACE, ServiceEvent, crash_and_roll_back

#: The seconds by which the outage of a rollout may exceed that of a plain restart.
EXTRA_OUTAGE = 1
#: The seconds for which the busy client goes on after a command, because an outage may begin or last beyond it.
AFTERMATH = LOADING + WARM_UP + 6


class PairEvent(ServiceEvent):
    durations = (90,)

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [PAIR.name]


class PerInstance(PairEvent):
    """The operator first leaves the option out, and reads the refusal."""

    kind = "per-instance"

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.instances)
        release = cluster.new_release()
        with cluster.busy_client(PAIR) as traffic:
            refusal = cluster.roll_out(PAIR, release).expect(1)
            cluster.roll_out(PAIR, release, "--per-instance").expect()
        cluster.figures.append(f"{self}: {traffic}")
        assert "--per-instance" in refusal, f"the refusal does not name --per-instance: {refusal}"
        reached = sorted(cluster.deployed(release))
        assert reached == [instance.id for instance in self.instances], f"{release} was deployed on {reached}"
        assert not traffic.failures, traffic


class CrashingInstance(PairEvent):
    kind = "crashing-instance"
    is_planned = False

    def happen(self, cluster: Machines, costs: Costs) -> None:
        crash_and_roll_back(self, cluster, costs, ["--per-instance"], ["--per-instance", *PATIENT_REPLACE])


class SingleEvent(ServiceEvent):
    durations = (20,)

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [SINGLE.name]


class AllowedOutage(SingleEvent):
    """The same deploy script, first by hand, and then in a rollout."""

    kind = "allowed-outage"

    def happen(self, cluster: Machines, costs: Costs) -> None:
        costs.reloads_for(self.instances * 2)
        with costs.meanwhile(Loss.INSTANCE, self.instances):
            with cluster.busy_client(SINGLE) as plain:
                cluster.deploy_by_hand(SINGLE.hosts[0], SINGLE, cluster.new_release())
                time.sleep(AFTERMATH)
            with cluster.busy_client(SINGLE) as rollout:
                cluster.roll_out(SINGLE, cluster.new_release(), "--allow-outage").expect()
                time.sleep(AFTERMATH)
        figure = f"the outage has lasted {rollout.outage:.1f} s, and that of a plain restart {plain.outage:.1f} s"
        cluster.figures.append(f"{self}: {figure}")
        assert rollout.outage <= plain.outage + EXTRA_OUTAGE, figure


class FailedDownload(SingleEvent):
    """The command fails before it touches the application."""

    kind = "failed-download"

    def happen(self, cluster: Machines, costs: Costs) -> None:
        release = cluster.new_release("missing")
        with cluster.busy_client(SINGLE) as traffic:
            rollout = cluster.roll_out(SINGLE, release, "--allow-outage")
            rollout.status()
            time.sleep(AFTERMATH)
        cluster.repair(SINGLE)
        cluster.figures.append(f"{self}: {traffic}")
        output = rollout.expect(1)
        assert cluster.deployed(release), f"the command has not run: {output}"
        assert not traffic.failures, traffic
