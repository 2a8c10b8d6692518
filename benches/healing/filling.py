"""Fills streams with values that a reader can check."""

import hashlib
import sys
from concurrent.futures import ThreadPoolExecutor

from harness import Node

MB = 1_000_000
BATCH = 1_000


def subject(number: int) -> str:
    return f"k{number * 2_654_435_761 % 2**32:08x}"


def value(number: int, size: int) -> str:
    return hashlib.shake_128(str(number).encode()).hexdigest(size // 2)


def fill(voter: Node, stream: str, numbers: range, size: int, keys: int = sys.maxsize) -> None:
    """Writes a record for each number. Their subjects are in no order."""
    count = min(BATCH, 250_000 // size)

    def write(first: int) -> None:
        batch = range(first, min(first + count, numbers.stop))
        voter.write(stream, [(subject(number % keys), value(number, size)) for number in batch])

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(write, numbers[::count]))


def create(voter: Node, stream: str, is_table: bool) -> None:
    voter.request("PUT", f"/api/v1/streams/{stream}", {"table": is_table})


def fill_megabytes(voter: Node, megabytes: int) -> None:
    """A quarter goes to keys, and the rest to the stream `log`."""
    create(voter, "log", False)
    fill(voter, "kv", range(megabytes * 250), 1_000)
    fill(voter, "log", range(megabytes * 750 // 4), 4_000, keys=100)
