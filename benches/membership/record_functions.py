"""Prints the functions that a host runs, for hivemind-node/packaging/host-functions.txt. It needs valgrind, and a release with symbols."""

import re

from systems import DNS_NODE, Hivemind

from clusters import PROGRAMS, run

# With this many, the neighborhood splits.
NODES = 50
HOST = DNS_NODE + 1

with Hivemind() as cluster:
    calls = cluster.folder / "calls"
    recorder: list[object] = ["valgrind", "--tool=callgrind", "--demangle=no", f"--callgrind-out-file={calls}"]
    for node in range(NODES):
        cluster.start(node, recorder * (node == HOST) + cluster.command(node))
        cluster.wait(15 if node == HOST else 0.3)
    cluster.processes[NODES - 1].kill()
    cluster.wait(35)
    cluster.processes[HOST].terminate()
    cluster.processes[HOST].communicate(timeout=60)
    called = set(re.findall(r"(?m)^c?fn=\(\d+\) ([^'\n]+)", calls.read_text()))
symbols, names = (run("nm", "-p", "-S", form, PROGRAMS / "hivemind").splitlines() for form in ("--no-demangle", "--demangle"))
lines = {name[28:34] + name[36:] for symbol, name in zip(symbols, names, strict=True) if symbol[36:] in called}
print(*sorted(lines, key=lambda line: (line[6:], line)), sep="\n")
