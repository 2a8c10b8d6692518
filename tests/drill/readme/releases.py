"""Releases that pass their health check, but fail their requests. Six instances on three machines get ten requests a second."""

import contextlib
import math
import re
import time

from harness import until

from ..costs import CACHED, Costs
from ..layout import Instance, Layout
from ..record import Loss
from ..works import HTTP_TIMEOUT, LOG_TIMEOUT
from .cluster import Command, Machines
from .layout import SITE, SIX
from .rollouts import ServiceEvent
from .web_sockets import WebSockets

#: The seconds for which a release must get no request. An instance in rotation would get about 17.
QUIET = 10
#: The seconds from the first errors until they are a problem, at most: its minute, and two intervals of 5 s.
ERRORS_NOTICED = 70
#: The seconds from `hivemind rollback` until the last error, at most.
LAST_ERROR = 40


class ReleaseEvent(ServiceEvent):
    """All rollouts have the default settings, and `--per-instance`."""

    is_planned = False

    @classmethod
    def subjects(cls, layout: Layout) -> list[str]:
        return [SIX.name]

    def roll_out(self, cluster: Machines, release: str) -> Command:
        return cluster.roll_out(SIX, release, "--per-instance", "--release", release)

    def current_release(self, cluster: Machines, costs: Costs) -> str:
        """Rolls out a good release if the cluster knows none, because a rollback needs one."""
        current = cluster.hivemind("releases", SIX.name, "--current")
        if current.status() == 0:
            return current.output().strip()
        costs.reloads_for(self.instances)
        release = cluster.new_release()
        self.roll_out(cluster, release).expect()
        return release

    def assert_rolled_back(self, cluster: Machines, rollback: Command, release: str) -> None:
        rollback.status()
        reached = cluster.instances_with(SIX, release)
        cluster.repair(SIX)
        output = rollback.expect()
        assert reached == self.instances, f"only {len(reached)} instances have returned to {release}: {output}"
        current = cluster.hivemind("releases", SIX.name, "--current").expect().strip()
        assert current == release, f"the current release is {current} instead of {release}"


class StoppedRelease(ReleaseEvent):
    """The rollout must notice the failed requests, and take the release out of rotation. Then the operator rolls back."""

    #: See `application`.
    quality: str
    max_instances: int
    max_failures = math.inf
    #: A pattern for what the failed run says about the requests.
    complaint: str

    def happen(self, cluster: Machines, costs: Costs) -> None:
        good = self.current_release(cluster, costs)
        release = cluster.new_release(self.quality)
        # The failed rollout drains one instance more than it changes, and each changed one twice.
        costs.reloads_for([*self.instances, *self.instances[: 2 * self.max_instances + 1]])
        start = time.monotonic()
        reached: list[Instance] = []
        with costs.meanwhile(Loss.REQUESTS, reached):
            rollout = self.roll_out(cluster, release)
            status = rollout.status()
            seconds = time.monotonic() - start
            reached += cluster.instances_with(SIX, release)
        time.sleep(CACHED)
        served = cluster.requests_to(SIX, release)
        time.sleep(QUIET)
        late_requests = cluster.requests_to(SIX, release) - served
        commands = len(cluster.deployed(release))
        failures = len(cluster.browser.failures_since(start))
        figure = f"{release} has reached {commands} of 6 instances, and {failures} requests have failed"
        cluster.figures.append(f"{self}: {figure}; exit status {status} after {seconds:.0f} s")

        self.assert_rolled_back(cluster, cluster.hivemind("rollback", SIX.name, "--yes"), good)
        assert commands <= self.max_instances and failures <= self.max_failures, figure
        assert not late_requests, f"{release} has stayed in rotation, and got {late_requests} requests"
        output = rollout.expect(1)
        complaint = re.search(rf"({SIX.name}:\d+) {self.complaint}", " ".join(output.split()))
        assert complaint and complaint[1] in [one.id for one in reached], f"the run does not say what it has seen: {output}"


class FailingRelease(StoppedRelease):
    kind = "failing-release"
    quality = "bad"
    max_instances = 1
    max_failures = 20
    complaint = r"answered \d+ of \d+ requests with 500; the others 0 of \d+"


class HangingRelease(StoppedRelease):
    kind = "hanging-release"
    quality = "hanging"
    max_instances = 2
    complaint = r"left \d+ of \d+ requests unanswered"


class LateFailure(ReleaseEvent):
    """A release begins to fail only after its rollout, while each instance has open WebSockets. The problem leads to a rollback."""

    kind = "late-failure"
    durations = (240,)

    def happen(self, cluster: Machines, costs: Costs) -> None:
        good = self.current_release(cluster, costs)
        costs.reloads_for(self.instances * 2)
        release = cluster.new_release("late")
        self.roll_out(cluster, release).expect()
        assert cluster.instances_with(SIX, release) == self.instances, f"{release} has not reached all instances"

        with WebSockets(cluster.browser, cluster.offices[0]) as web_sockets, costs.meanwhile(Loss.REQUESTS, self.instances):
            web_sockets.connect_to(self.instances)
            (cluster.shared / f"fail-{release}").touch()
            began = time.monotonic()
            is_problem = False
            with contextlib.suppress(TimeoutError):
                is_problem = until(lambda: f"service/{SIX.name}/errors" in [one.id for one in cluster.problems(SITE)], ERRORS_NOTICED)
            connected = web_sockets.connected_instances()
            start = time.monotonic()
            rollback = cluster.hivemind("rollback", SIX.name, "--yes")
            rollback.status()
            seconds = time.monotonic() - start
        # A request that hangs fails only after this time.
        time.sleep(HTTP_TIMEOUT + LOG_TIMEOUT)
        failures = cluster.browser.failures_since(start)
        last_error = max(failures, default=start) - start
        problem = f"the errors were {'a' if is_problem else 'no'} problem after {start - began:.0f} s"
        figure = f"the rollback has taken {seconds:.0f} s, with {len(failures)} failed requests, the last after {last_error:.1f} s"
        cluster.figures.append(f"{self}: {problem}; {figure}")

        self.assert_rolled_back(cluster, rollback, good)
        assert connected == set(self.instances), f"only {len(connected)} instances had an open WebSocket at the rollback"
        assert is_problem, problem
        assert last_error <= LAST_ERROR, figure
