#!/usr/bin/env python3
"""Fills clusters with data of every kind, archives them, and records what the programs answer when they open the archives.

    data.py PROGRAMS SOURCES OUTPUT [CLUSTER...]

PROGRAMS is the folder with the programs of the release, and SOURCES its checkout. Each CLUSTER names a further cluster to freeze besides
the main one. Everything runs in namespaces of its own.
"""

import os
import subprocess
import sys
from pathlib import Path

import certificates
import cluster
import lite_folder
import operations
import reboots
import sites
import state_machine

FURTHER_CLUSTERS = {
    "sites": sites.freeze,
    "state-machine": state_machine.freeze,
    "state-machine-2": state_machine.freeze_second_version,
    "operations": operations.freeze,
    "reboots": reboots.freeze,
    "certificates": certificates.freeze,
}


def main(programs: Path, sources: Path, output: Path, further_clusters: list[str]) -> None:
    subprocess.run("mount -t tmpfs none /run && ip link set lo up && hostname released", shell=True, check=True)
    os.environ["PATH"] = f"/run/bin:{programs}:{programs}/examples:{os.environ['PATH']}"
    os.environ["HIVEMIND_SIGNING_KEY_FILE"] = "/run/signing-key"
    cluster.freeze(sources, output)
    for name in further_clusters:
        FURTHER_CLUSTERS[name](output / name)
    lite_folder.freeze(sources, output)


if __name__ == "__main__":
    if len(sys.argv) < 4 or not set(sys.argv[4:]) <= set(FURTHER_CLUSTERS):
        sys.exit(f"{__doc__}\nThe further clusters are: {', '.join(FURTHER_CLUSTERS)}")
    programs, sources, output = (Path(argument).resolve() for argument in sys.argv[1:4])
    if os.getpid() != 1:
        namespaces = ["--user", "--map-root-user", "--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc", "--kill-child"]
        os.execvp("unshare", ["unshare", *namespaces, sys.executable, *sys.argv])
    try:
        main(programs, sources, output, sys.argv[4:])
    except BaseException:
        subprocess.run("grep -v took_ms= /run/*.log | tail -n 20", shell=True, check=False)
        raise
