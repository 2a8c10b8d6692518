"""What a rollout and a request cost, beside another version. The versions take turns, so that a busy machine slows both."""

import statistics
import time
from dataclasses import dataclass
from pathlib import Path

from drill.company import Company
from drill.events.operations import Rollout
from drill.layout import Layout
from drill.trial import Trial
from harness import PROGRAMS, Cluster, Namespace, Node, run, send, until
from harness.nginx import Nginx, start_nginx
from harness.programs import processor_seconds
from harness.report import Figures

#: The limits, as multiples of the other version's figure.
ROLLOUT_TIME = 1.1
CPU_TIME = 1.25

ROLLOUTS = 3
#: In seconds. With it, nginx gets ten requests a second.
BETWEEN_REQUESTS = 0.1

BURSTS = 9
BURST_SECONDS = 2
IDLE_SECONDS = 1
HOST_FILE = """
addresses = ["127.0.0.1"]
service = [{ name = "web", port = 8001 }, { name = "web", port = 8002 }]
http = [{ names = ["web"], service = "web" }]
"""
#: What systemd sets. A new network namespace has 10, with which the daemon would be spared most reports.
MAX_DGRAM_QLEN = 512


def rollout_time(layout: Layout, other: Path) -> Figures:
    """Each rollout has a new cluster, and the default settings."""

    def seconds(programs: Path) -> float:
        with Company(layout, release=programs) as company:
            trial = Trial(company, pause=BETWEEN_REQUESTS)
            with trial.users:
                trial.play([[Rollout(layout, "web", 0)]])
        assert not trial.record.errors, trial.record.errors[0].text
        [event] = trial.record.events
        return event.span.end - event.span.start

    pairs = [(seconds(other), seconds(PROGRAMS)) for _ in range(ROLLOUTS)]
    theirs, ours = map(statistics.median, zip(*pairs, strict=True))
    samples = ", ".join(f"{own:.1f} and {former:.1f}" for former, own in pairs)
    what = f"a good rollout to {len(layout.instances)} hosts"
    yield f"{what}: {ours:.1f} s instead of {theirs:.1f} s, {ours / theirs:.2f} times as long ({samples})", ours <= ROLLOUT_TIME * theirs


@dataclass(frozen=True)
class Load:
    connections: int
    #: The milliseconds that each connection waits between two requests.
    pause: int


#: Reports that come one by one cost most, because each wakes the daemon.
LOADS = [Load(connections=1, pause=10), Load(connections=10, pause=10), Load(connections=32, pause=0)]


@dataclass(frozen=True)
class Burst:
    requests: int
    #: The microseconds of CPU time for each request. The daemon's include all its other work.
    nginx: float
    daemon: float
    #: How much of `daemon` it would have used without requests.
    idle: float

    @property
    def total(self) -> float:
        return self.nginx + self.daemon


class Proxy(Cluster):
    """One daemon with its nginx and an application, in a network namespace of their own."""

    def __init__(self, programs: Path) -> None:
        super().__init__()
        self._network = Namespace("127.0.0.1")
        self._node = Node(self, "proxy", self._network, programs=programs)

    def set_up(self) -> None:
        self._network.sh(f"echo {MAX_DGRAM_QLEN} > /proc/sys/net/unix/max_dgram_qlen")
        self._node.roles.append("host")
        self._node.own_options.append("--listen=127.0.0.1:6550")
        self._nginx = Nginx(self._node)
        self._node.publish("web", HOST_FILE)
        self.bootstrap([self._node])
        with self._network.entered():
            start_nginx(self.folder / "application", "server { listen 8001; listen 8002; return 200 ok; }")
            until(lambda: send(80, "GET", "/", headers={"Host": "web"}).status == 200)

    def burst(self, load: Load) -> Burst:
        options = ["--threads=1", f"--connections={load.connections}", f"--duration={BURST_SECONDS}s", "--header=Host: web"]
        if load.pause:
            script = self.folder / "pause.lua"
            script.write_text(f"function delay() return {load.pause} end")
            options.append(f"--script={script}")
        _, idle = self._processor_seconds()
        time.sleep(IDLE_SECONDS)
        nginx, daemon = self._processor_seconds()
        start = time.monotonic()
        with self._network.entered():
            output = run("wrk", *options, "http://127.0.0.1/")
        # The daemon may still have reports to read.
        time.sleep(0.1)
        nginx_after, daemon_after = self._processor_seconds()
        assert "Non-2xx" not in output and "Socket errors" not in output, output
        requests = int(output.split(" requests in ")[0].split()[-1])
        idle_part = (daemon - idle) / IDLE_SECONDS * (time.monotonic() - start)
        return Burst(requests, *(seconds * 1e6 / requests for seconds in (nginx_after - nginx, daemon_after - daemon, idle_part)))

    def counted_requests(self) -> int:
        """By the daemon, since its start."""
        return int(self._node.metric("instance_requests_total", "web"))

    def _processor_seconds(self) -> tuple[float, float]:
        [worker] = self._nginx.workers()
        return processor_seconds(int(worker)), self._node.program.processor_seconds()


def request_cost(other: Path) -> Figures:
    with Proxy(other) as former, Proxy(PROGRAMS) as proxy:
        for load in LOADS:
            counted = until(proxy.counted_requests)
            pairs = [(former.burst(load), proxy.burst(load)) for _ in range(BURSTS)]
            theirs, ours = zip(*pairs, strict=True)
            requests = sum(burst.requests for burst in ours)
            # A daemon that loses reports would look cheap.
            share = (proxy.counted_requests() - counted) / requests
            ratio = statistics.median(own.total / their.total for their, own in pairs)
            what = f"CPU time for each of {requests / BURSTS / BURST_SECONDS:.0f} requests a second, {share:.0%} of them counted"
            yield f"{what}: {_describe(ours)} instead of {_describe(theirs)}, {ratio:.2f} times as much", ratio <= CPU_TIME and share > 0.9


def _describe(bursts: tuple[Burst, ...]) -> str:
    nginx = statistics.median(burst.nginx for burst in bursts)
    daemon = statistics.median(burst.daemon for burst in bursts)
    idle = statistics.median(burst.idle for burst in bursts)
    return f"{nginx:.0f} µs in nginx and {daemon:.1f} µs in the daemon ({idle:.1f} of them idle)"
