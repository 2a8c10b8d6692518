"""A client that writes all the time."""

import contextlib
import threading
import time
from typing import Self

from harness import Node


class Writer(threading.Thread):
    """Writes a key every 10 ms while its block runs. Afterwards, each acknowledged one must be there."""

    def __init__(self, voter: Node) -> None:
        super().__init__(daemon=True)
        self.voter = voter
        self.prefix = f"probe/{time.monotonic_ns()}"
        self.ends = threading.Event()
        self.written = 0
        self.longest = 0.0

    def run(self) -> None:
        start = time.monotonic()
        while not self.ends.is_set():
            # A write that fails is repeated, and its time goes on.
            with contextlib.suppress(OSError):
                self.voter.request("PUT", f"/api/v1/kv/{self.prefix}/{self.written}", self.written)
                self.written += 1
                self.longest = max(self.longest, time.monotonic() - start)
                start = time.monotonic() + 0.01
            time.sleep(0.01)
        self.longest = max(self.longest, time.monotonic() - start)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.ends.set()
        self.join()
        if error is None:
            assert self.written and all(self.voter.api(f"kv/{self.prefix}/{number}") == number for number in range(self.written))
