#!/usr/bin/env python3
"""Fills clusters with data of every kind, archives them, and records what the programs answer when they open the archives.

    data.py PROGRAMS SOURCES OUTPUT

PROGRAMS is the folder with the programs of the release, and SOURCES its checkout. Everything runs in namespaces of its own.
"""

import os
import subprocess
import sys
from pathlib import Path

import cluster
import lite_folder
import operations
import sites
import state_machine


def main(programs: Path, sources: Path, output: Path) -> None:
    subprocess.run("mount -t tmpfs none /run && ip link set lo up && hostname released", shell=True, check=True)
    os.environ["PATH"] = f"/run/bin:{programs}:{programs}/examples:{os.environ['PATH']}"
    os.environ["HIVEMIND_SIGNING_KEY_FILE"] = "/run/signing-key"
    cluster.freeze(programs, sources, output)
    sites.freeze(output / "sites")
    state_machine.freeze(output / "state-machine")
    state_machine.freeze_second_version(output / "state-machine-2")
    operations.freeze(output / "operations")
    lite_folder.freeze(sources, output)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    if os.getpid() != 1:
        namespaces = ["--user", "--map-root-user", "--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc", "--kill-child"]
        os.execvp("unshare", ["unshare", *namespaces, sys.executable, *sys.argv])
    try:
        main(*(Path(argument).resolve() for argument in sys.argv[1:]))
    except BaseException:
        subprocess.run("grep -v took_ms= /run/*.log | tail -n 20", shell=True, check=False)
        raise
