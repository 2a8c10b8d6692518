"""Records the functions that hosts and voters run, in hivemind-node/packaging. It needs valgrind, and a release with symbols."""

import base64
import json
import re
from collections.abc import Callable
from pathlib import Path

from harness import PROGRAMS, run, until
from systems import DNS_NODE, Hivemind

# With this many, the neighborhood splits.
NODES = 50
HOST = DNS_NODE + 1


def lose_a_host(cluster: Hivemind) -> None:
    cluster.programs[NODES - 1].kill()
    cluster.wait(35)


def write_keys(cluster: Hivemind) -> None:
    """Writes so much that the region uses files."""
    file, value = cluster.folder / "keys.json", base64.b64encode(bytes(1_000)).decode()
    file.write_text(json.dumps([{"key": str(number), "value": value} for number in range(3_000)]))
    for _ in range(15):
        until(lambda: [cluster.nodes[2].hivemind("kv", "import", file)])
    for node in range(HOST + 1):
        cluster.nodes[node].hivemind("kv", "show", "0")
        cluster.nodes[node].hivemind("status")
    cluster.nodes[0].hivemind("kv", "set", "a", "1")
    cluster.wait(15)


def record(nodes: int, recorded: list[int], work: Callable[[Hivemind], None]) -> set[str]:
    """Returns the size and the name of each function that one of the recorded nodes has run."""
    with Hivemind() as cluster:
        recorder: list[object] = ["valgrind", "--tool=callgrind", "--demangle=no", f"--callgrind-out-file={cluster.folder}/calls-%p"]
        for node in range(nodes):
            cluster.start(node, recorder * (node in recorded) + cluster.command(node))
            cluster.wait(15 if node in recorded else 0.3)
        work(cluster)
        for node in recorded:
            cluster.programs[node].process.terminate()
            cluster.programs[node].process.communicate(timeout=60)
        calls = "".join(file.read_text() for file in cluster.folder.glob("calls-*"))
    called = set(re.findall(r"(?m)^c?fn=\(\d+\) ([^'\n]+)", calls))
    symbols, names = (run("nm", "-p", "-S", form, PROGRAMS / "hivemind").splitlines() for form in ("--no-demangle", "--demangle"))
    return {name[28:34] + name[36:] for symbol, name in zip(symbols, names, strict=True) if symbol[36:] in called}


voter, host = record(HOST + 1, [0, 1], write_keys), record(NODES, [HOST], lose_a_host)
for kind, lines in ("host", host), ("voter", voter - host):
    text = "".join(f"{line}\n" for line in sorted(lines, key=lambda line: (line[6:], line)))
    (Path(__file__).parents[2] / f"hivemind-node/packaging/{kind}-functions.txt").write_text(text)
