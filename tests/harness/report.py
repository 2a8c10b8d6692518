"""Prints the figures of a benchmark."""

import argparse
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping

#: A line of the report, and whether its figure is within the limit.
Figure = tuple[str, bool]
Figures = Iterator[Figure]


def caught(row: str, figures: Figures) -> Figures:
    """Turns an error into a failed figure, so that it ends only its own row."""
    try:
        yield from figures
    except (OSError, AssertionError, subprocess.SubprocessError) as error:
        yield f"{row}: {type(error).__name__}: {error}", False


def report(figures: Figures) -> int:
    """Returns the exit status: 1 if a figure is beyond its limit."""
    start = time.monotonic()
    status = 0
    for line, holds in figures:
        print("ok    " if holds else "FAILED", f"{time.monotonic() - start:4.0f} s ", line, flush=True)
        status |= not holds
    return status


def report_rows(description: str | None, rows: Mapping[str, Callable[[], Figures]]) -> int:
    """The main function of a benchmark whose only option selects rows."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--only", choices=rows, nargs="+", default=list(rows), help="the rows to measure")
    return report(figure for row in parser.parse_args().only for figure in caught(row, rows[row]()))
