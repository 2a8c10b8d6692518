"""Waits for conditions, with a time limit. A failed request, command or assertion means that the condition does not hold yet."""

import http.client
import itertools
import time
from collections.abc import Callable, Iterator
from typing import TypeVar

T = TypeVar("T")


def until(check: Callable[[], T | None], seconds: float = 90) -> T:
    """Returns the first result that is true. The pauses grow to a second, so a long wait costs little processor time."""
    pauses = itertools.chain((0.05, 0.1, 0.1, 0.2, 0.2, 0.3, 0.5, 0.5), itertools.repeat(1.0))
    return _poll("a condition holds", check, seconds, pauses)


def wait_until(what: str, check: Callable[[], object], seconds: float = 180) -> float:
    """Returns the seconds until the result was true. The pauses stay short, because benchmarks report this time."""
    start = time.monotonic()
    _poll(what, check, seconds, itertools.repeat(0.2))
    return time.monotonic() - start


def _poll(what: str, check: Callable[[], T | None], seconds: float, pauses: Iterator[float]) -> T:
    end = time.monotonic() + seconds
    last_error = None
    while time.monotonic() < end:
        try:
            if result := check():
                return result
        except (OSError, http.client.HTTPException, AssertionError) as error:
            last_error = error
        time.sleep(next(pauses))
    raise TimeoutError(f"waited {seconds} s until {what}; last error: {last_error}")
