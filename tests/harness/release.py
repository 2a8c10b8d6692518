"""The last release, which tests run beside today's programs."""

import os
from pathlib import Path

from .programs import run

#: Its commit. `./test` builds the same one.
LAST_RELEASE = "9a2cf4eb"
#: The feature that it lacks.
NEWEST_FEATURE = "v0-2-0"


def released_programs() -> Path:
    """The directory with its binaries. They are built from git, unless HIVEMIND_OLD_PROGRAMS names one."""
    directory = os.environ.get("HIVEMIND_OLD_PROGRAMS") or run("benches/build-released", LAST_RELEASE, "debug", timeout=3_600)
    return Path(directory.strip()).absolute()
