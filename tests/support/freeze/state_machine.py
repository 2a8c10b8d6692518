"""A cluster of the program tests/system/released/ledger.rs, which has a state machine of its own."""

import subprocess
from pathlib import Path

from machine import begin_cluster, pack, pack_cluster, sh, until
from scenario import Scenario

LEDGER = "as-host ledger /run/ledger1/data"


def create_cluster() -> None:
    sh("""mkdir ledger1; printf 'name = "ledger1"\\ndata_dir = "/run/ledger1/data"\\n' > ledger1/node.toml""")
    sh(f"seq -f 'lamps %g' 400 | {LEDGER}; echo 'chairs 7' | {LEDGER}")
    sh("grep -q lamps ledger1/data/groups/snapshots-*/* && ! grep -q chairs ledger1/data/groups/snapshots-*/*")


def create_backup() -> None:
    """Leaves only the backup and its recovery key."""
    with subprocess.Popen(LEDGER.split(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL):
        until("on ledger1 kv put colour blue")
        sh("on ledger1 recovery-key --yes | grep ^hmr1- > recovery-key")
        until("on ledger1 backup --force cluster.backup")
    sh("hivemind backup verify cluster.backup; grep -q chairs cluster.backup; rm -r ledger1 bin boot-id")


def freeze(output: Path) -> None:
    begin_cluster()
    create_cluster()
    pack_cluster(output)
    create_backup()
    pack(output / "backup.tar.xz")

    scenario = Scenario(output)
    scenario.poll(f"{LEDGER} < /dev/null", '{"chairs":7,"lamps":80200}')
    scenario.run(f"echo 'chairs 1' | {LEDGER}", '"chairs":8')
    scenario.poll(f"{LEDGER} < /dev/null", '"chairs":8')
    scenario.save("cluster")
