"""A plan can be repeated from its seed, and from its text."""

import argparse

import pytest

from .events import EVENTS
from .layout import COMPANY
from .plan import FIXED, RENEWAL_MARGIN, certificate_lifetime, draw, format_round, parse_duration, parse_round


def rounds(seed: int, seconds: int) -> list[str]:
    return [format_round(events) for events in draw(COMPANY, seed, seconds)]


def test_a_seed_always_begins_with_the_same_rounds() -> None:
    short = rounds(1, 120)
    assert rounds(1, 600)[: len(short)] == short
    assert rounds(2, 120) != short


def test_the_long_run_has_each_kind_of_event_and_some_pairs() -> None:
    plan = draw(COMPANY, 1, 25 * 60)
    assert {type(event) for events in plan for event in events} == set(EVENTS)
    assert {len(events) for events in plan} == {1, 2}


def test_each_printed_round_can_be_read_again() -> None:
    for text in rounds(1, 3600):
        assert format_round(parse_round(COMPANY, text)) == text


def lifetime(*rounds: str) -> int:
    return certificate_lifetime(COMPANY, [parse_round(COMPANY, text) for text in rounds])


@pytest.mark.parametrize("fault", ["voters-lost:all", "udp-dropped:all", "link-cut:bergen", "daemon-paused:proxy1", "long-outage:cluster"])
def test_a_third_of_a_certificate_outlasts_each_fault_that_stops_its_renewal(fault: str) -> None:
    assert lifetime(f"{fault}:100", "voyage:all:190") == 3 * (100 + RENEWAL_MARGIN)


def test_the_run_of_ci_has_a_renewal() -> None:
    # Its rounds take 100 s on an idle machine.
    assert lifetime(*FIXED) * 2 / 3 < 90


@pytest.mark.parametrize("text", ["", "flood:all:3", "link-cut:rome:3", "link-cut:oslo:-3", "daemon-killed:dns1:3+daemon-paused:dns2:3"])
def test_an_impossible_round_is_refused(text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError):
        parse_round(COMPANY, text)


@pytest.mark.parametrize("text", ["", "2", "0s", "-1m", "2 weeks"])
def test_an_invalid_duration_is_refused(text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError):
        parse_duration(text)
