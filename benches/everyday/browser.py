"""Times the pages of the web console in Chromium."""

import functools
from collections.abc import Callable
from pathlib import Path

from harness import Program
from rows import Row
from servers import Hivemind, printing


@functools.cache
def browser(hive: Hivemind) -> Program:
    ui = printing(hive, *hive.cli, "ui", "--no-browser")
    assert ui.process.stdout
    link = ui.process.stdout.readline().split()[-1]
    return printing(hive, "node", Path(__file__).with_name("browser.mjs"), link)


def console_row(name: str, size: int, fill: Callable[[Hivemind, int], object], view: str, text: str) -> Row:
    """Loads a view until it shows the text. A table shows only its first lines, so the row cannot count the items."""

    def load(hive: Hivemind, size: int) -> int:
        fill(hive, size)
        process = browser(hive).process
        assert process.stdin and process.stdout
        with hive.timed():
            print(view, text, file=process.stdin, flush=True)
            line = process.stdout.readline()
        hive.sample.seconds = float(line) / 1000
        return size

    return Row(f"console-{name}", size, load)
