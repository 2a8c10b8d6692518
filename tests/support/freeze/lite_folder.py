"""A data folder of hivemind-lite."""

import json
import shutil
import subprocess
from pathlib import Path

from machine import clear, pack, until


def freeze(sources: Path, output: Path) -> None:
    clear()
    shutil.copytree(sources / "examples/hosts.d", "/run/hosts.d")
    arguments = ["--hosts", "hosts.d", "--data-dir", "data", "--zone", "hive.", "--zone", "example.org."]
    lite = subprocess.Popen(["hivemind-lite", *arguments], cwd="/run", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
    until("dig @127.0.0.1 -p 5300 +short web3.node.hive", "10.", seconds=180)
    until("curl -sf -X PUT -d blue localhost:6553/api/v1/kv/colour")
    until("""curl -sf -X PUT --json '{"name": "shop", "config": {"port": 5432}}' localhost:6553/app/shop""")
    until("test -e data/bootstrapped")
    members = json.loads(until("curl -sf localhost:6553/api/v1/members"))["members"]
    Path("/run/keys.txt").write_text("".join(f"{member['name']} {member['public_key']}\n" for member in members))
    lite.communicate("quit\n")
    assert lite.returncode == 0
    pack(output / "lite.tar.xz")
