"""Deploys, rolls back, drains and reboots on the three machines of the README, or on one, and judges what their users have seen."""

import argparse
import os
import random
import shlex
import sys
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from ..events.event import BaseEvent
from ..judges import COMMON_JUDGES, Cause, cause_of
from ..layout import Layout
from ..pager import receive_reports
from ..plan import format_round, fresh_seed, parse_round_of
from ..record import Record, Request
from ..results import conclude
from ..span import Span
from ..trial import BaseTrial
from ..users import summary
from .application import SLOW
from .cluster import Machines
from .hosts import ApplicationKilled, Drain, MissedRollouts, PowerLoss, Reboot, RebootHangs
from .layout import API, DATABASE, NAMES, ONE_MACHINE, README, SHOP, SIX_INSTANCES, WEB
from .one_machine import AllowedOutage, CrashingInstance, FailedDownload, PerInstance
from .releases import FailingRelease, HangingRelease, LateFailure
from .rollouts import BrokenRollout, CrashingRelease, Rollback, Rollout, RolloutsOverlap, TwoHostsBroken, WorkerRollout
from .routes import BlueGreenSwitch

COMMAND = "tests/drill/run --readme"
Event = BaseEvent[Machines]
ROLLOUTS: list[type[Event]] = [Rollout, RolloutsOverlap, Rollback, BrokenRollout, CrashingRelease, TwoHostsBroken, WorkerRollout]
MACHINE_EVENTS: list[type[Event]] = [ApplicationKilled, MissedRollouts, Drain, Reboot, RebootHangs, PowerLoss, BlueGreenSwitch]
ONE_MACHINE_EVENTS: list[type[Event]] = [PerInstance, CrashingInstance, AllowedOutage, FailedDownload]
RELEASES: list[type[Event]] = [FailingRelease, HangingRelease, LateFailure]
#: The further layouts with their events, by the names of their options.
VARIANTS = {"one-machine": (ONE_MACHINE, ONE_MACHINE_EVENTS), "six-instances": (SIX_INSTANCES, RELEASES)}


def draw(layout: Layout, kinds: list[type[Event]], seed: int) -> list[list[Event]]:
    """Each kind of event happens once, and each application gets a rollout. The seed chooses the order and the subjects."""
    generator = random.Random(seed)

    def event(kind: type[Event], subject: str = "") -> Event:
        return kind(layout, subject or generator.choice(kind.subjects(layout)), generator.choice(kind.durations))

    if layout is not README:
        return [[event(kind)] for kind in generator.sample(kinds, len(kinds))]

    first, second = generator.sample([WEB.name, API.name], 2)
    rollouts = [event(Rollback, first), event(RolloutsOverlap, second), event(BrokenRollout, SHOP.name), event(Rollout, DATABASE.name)]
    rollouts.append(event(CrashingRelease, "all"))
    generator.shuffle(rollouts)
    short_rollouts = [[event(CrashingRelease, generator.choice(NAMES))], [event(TwoHostsBroken), event(WorkerRollout)]]
    plan = [rollouts, *short_rollouts, *([event(kind)] for kind in MACHINE_EVENTS)]
    generator.shuffle(plan)
    return plan


def figures(record: Record, switches: list[Span]) -> Iterator[str]:
    """Counts the requests that no rollout, reboot or switch may cost."""

    def during(kinds: list[type[Event]]) -> list[Request]:
        names = {kind.kind for kind in kinds}
        return [request for request in record.requests if names & record.events_during(request)]

    def failures(requests: list[Request]) -> str:
        causes = [cause_of(record, request) for request in requests if request.outcome.error]
        unstated = causes.count(Cause.UNSTATED)
        return f"{unstated} of {len(requests)} have failed, and {len(causes) - unstated} more as a stated cost"

    slow = [request for request in during([*ROLLOUTS, PerInstance]) if request.work.startswith("slow")]
    for service in record.layout.services.values():
        if requests := [request for request in slow if request.service == service]:
            yield f"slow POSTs to {service.name} during rollouts: {failures(requests)}"
    for span in switches:
        requests = [one for one in record.requests if one.service == SHOP and span.start <= one.span.start <= span.end]
        yield f"requests to {SHOP.name} from the switch until after the return: {failures(requests)}"
        yield from (f"    at {one.span.start:.1f} s, through {one.outcome.proxy}: {one.outcome}" for one in requests if one.outcome.error)
    if requests := during([Reboot]):
        yield f"requests during reboots: {failures(requests)}"
        spans = [event.span for event in record.events if event.kind == Reboot.kind]
        count = sum(span.start <= report.since <= span.end for span in spans for report in record.reports if not report.is_end)
        yield f"notifications about reboots: {count}"


def main() -> int:
    parser = argparse.ArgumentParser(COMMAND, description=__doc__)
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--seed", type=int, default=fresh_seed(), help="draws the events; default: a fresh one")
    source.add_argument("--rounds", nargs="+", help="such as reboot:all:75 rollback:web:0+rollout:api:0")
    variants = parser.add_mutually_exclusive_group()
    for name, text in (("one-machine", "a single machine"), ("six-instances", "two instances on each machine")):
        variants.add_argument(f"--{name}", dest="variant", action="store_const", const=name, help=f"{text}, with its own events")
    parser.add_argument("--logs", type=Path, help="the directory for the logs; default: a new one in target/drill-readme")
    options = parser.parse_args()
    layout, kinds = VARIANTS.get(options.variant, (README, ROLLOUTS + MACHINE_EVENTS))
    try:
        plan = [parse_round_of(kinds, layout, text) for text in options.rounds or []] or draw(layout, kinds, options.seed)
    except argparse.ArgumentTypeError as error:
        parser.error(str(error))
    suffix = f"-{options.variant}" if options.variant else ""
    logs = options.logs or Path(f"target/drill-readme/{options.seed}{suffix}")
    try:
        logs.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"cannot create {logs}: {error.strerror}; name another directory with --logs")
    rounds = " ".join(map(format_round, plan))
    selection = f"--rounds {rounds}" if options.rounds else f"--seed {options.seed}"
    if options.variant:
        selection = f"--{options.variant} {selection}"
    command = f"RELEASE_FOLDER={shlex.quote(os.environ['RELEASE_FOLDER'])} {COMMAND} {selection}"
    print(command, f"rounds: {rounds}", sep="\n", flush=True)

    with Machines(layout, logs) as cluster:
        print(f"the cluster runs; 0 s is {time.strftime('%H:%M:%S', time.gmtime())} UTC in their logs")
        works = cluster.browser.works(layout)
        trial = BaseTrial(cluster, works, show=partial(print, flush=True))
        url = receive_reports(cluster.offices[0].network, trial.record, trial.users.now)
        cluster.hivemind("hook", "create", "problems", url).expect()
        with trial.users:
            trial.start_watching_problems()
            # The first event must already meet slow requests on each instance.
            time.sleep(SLOW / 2)
            trial.play(plan)
        trial.wait_for_problems_to_end()
        trial.wait_for_reports()
        print(cluster.authority.summary())
    print(*cluster.figures, *figures(trial.record, cluster.switches), summary(trial.record.requests, works), sep="\n")
    return conclude(trial.record, COMMON_JUDGES, logs, command)


sys.exit(main())
