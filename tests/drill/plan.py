"""Which events happen. A plan is a list of rounds, and the events of a round happen at the same time."""

import argparse
import itertools
import random
import re
from collections.abc import Iterator

from .events import EVENTS
from .events.event import BaseEvent, ClusterT, Event
from .layout import Layout

Round = list[Event]

#: An estimate of the seconds after a round until the company is whole again.
RECOVERY = 8
SHARE_OF_PAIRS = 0.7
#: The seconds that a renewal may take after a fault: for an election, for the lock of a dead proxy to expire, and for the order.
RENEWAL_MARGIN = 25
#: The seconds for which planned work, such as a rolling restart, may delay a renewal.
PLANNED_DELAY = 10

#: The run of CI. It is written out, so that a new kind of event displaces none of these.
FIXED = [
    "rolling-restart:all:30",
    "rollout:cart:30+machine-dies:app4:25+conflicting-route:app2:25+backup:voter3:5+database-down:all:8",
    "voyage:all:12+service-daemons-killed:web:12+application-crashes:blogs@spot1:16+stock-upgraded:all:10",
    "udp-dropped:all:18",
    "block-damaged:follower,misplaced,records:15+stock-killed:stock1:3",
]


def fresh_seed() -> int:
    return random.randrange(10**9)


def draw(layout: Layout, seed: int, seconds: int) -> list[Round]:
    """The plan depends only on the arguments. A longer one begins with the shorter one."""
    generator = random.Random(seed)
    events = _shuffled(layout, generator)
    partners = _shuffled(layout, generator)
    plan = []
    while seconds > 0:
        together = [next(events)]
        if generator.random() < SHARE_OF_PAIRS:
            candidates = itertools.islice(partners, len(EVENTS))
            if partner := next(filter(together[0].fits_beside, candidates), None):
                together.append(partner)
        plan.append(together)
        seconds -= max(event.seconds for event in together) + RECOVERY
    return plan


def _shuffled(layout: Layout, generator: random.Random) -> Iterator[Event]:
    """Each kind comes once before any comes again."""
    while True:
        for kind in generator.sample(EVENTS, len(EVENTS)):
            yield kind(layout, generator.choice(kind.subjects(layout)), generator.choice(kind.durations))


def certificate_lifetime(layout: Layout, plan: list[Round]) -> int:
    """In seconds. The last third, which is left for the renewal, outlasts each fault of a voter, a proxy or a data centre."""
    hosts = [*layout.voters, *layout.proxies]
    needed = {*hosts, *(host.site for host in hosts)}
    faults = [event.seconds for events in plan for event in events if not event.is_planned and needed.intersection(event.disturbs())]
    return 3 * (max([PLANNED_DELAY, *faults]) + RENEWAL_MARGIN)


def format_round(events: list[BaseEvent[ClusterT]]) -> str:
    return "+".join(map(str, events))


def parse_round(layout: Layout, text: str) -> Round:
    return parse_round_of(EVENTS, layout, text)


def parse_round_of(known: list[type[BaseEvent[ClusterT]]], layout: Layout, text: str) -> list[BaseEvent[ClusterT]]:
    events = [_parse_event(known, layout, part) for part in text.split("+")]
    for first, second in itertools.combinations(events, 2):
        if not first.fits_beside(second):
            raise argparse.ArgumentTypeError(f"{first} and {second} cannot happen at once; give each a round of its own")
    return events


def _parse_event(known: list[type[BaseEvent[ClusterT]]], layout: Layout, text: str) -> BaseEvent[ClusterT]:
    kinds = {kind.kind: kind for kind in known}
    match text.split(":"):
        case [kind, subject, seconds] if kind in kinds and seconds.isdecimal():
            subjects = kinds[kind].subjects(layout)
            if subject not in subjects:
                raise argparse.ArgumentTypeError(f"{kind} cannot happen to `{subject}`; choose one of {' '.join(subjects)}")
            return kinds[kind](layout, subject, int(seconds))
    raise argparse.ArgumentTypeError(f"`{text}` is not an event; write KIND:SUBJECT:SECONDS with one of {', '.join(kinds)}")


def parse_duration(text: str) -> int:
    """In seconds."""
    units = {"s": 1, "m": 60, "min": 60, "h": 3600}
    found = re.fullmatch(r"([1-9]\d*) ?([a-z]+)", text)
    if not found or found[2] not in units:
        raise argparse.ArgumentTypeError(f"`{text}` is not a duration; write it like 90s, 2m or 1h")
    return int(found[1]) * units[found[2]]
