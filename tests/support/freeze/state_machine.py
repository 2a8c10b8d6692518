"""Two clusters of the program tests/system/released/ledger.rs, which has a state machine of its own."""

import subprocess
from pathlib import Path

from machine import begin_cluster, node_options, pack, pack_cluster, sh, until
from scenario import Scenario

LEDGER = "as-host ledger /run/ledger1/data"
SECOND_VERSION = f"{LEDGER} 2"


def create_cluster(program: str) -> None:
    sh("""mkdir ledger1; printf 'name = "ledger1"\\ndata_dir = "/run/ledger1/data"\\n' > ledger1/node.toml""")
    sh(f"seq -f 'lamps %g' 400 | {program}")
    # A graceful stop stores a snapshot, so only a crash leaves a command in the log.
    with subprocess.Popen(program.split(), stdin=subprocess.PIPE, text=True) as ledger:
        print("chairs 7", file=ledger.stdin, flush=True)
        until("on ledger1 backup - | grep -c chairs")
        until("on ledger1 region verify ledger")
        ledger.kill()
    sh("grep -q lamps ledger1/data/groups/snapshots-*/* && ! grep -q chairs ledger1/data/groups/snapshots-*/*")


def create_backup(program: str) -> None:
    with subprocess.Popen(program.split(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL):
        until("on ledger1 kv put colour blue")
        sh("on ledger1 recovery-key --yes | grep ^hmr1- > recovery-key")
        until("on ledger1 backup --force cluster.backup")
    sh("hivemind backup verify cluster.backup; grep -q chairs cluster.backup")


def freeze(output: Path) -> None:
    begin_cluster()
    create_cluster(LEDGER)
    pack_cluster(output)
    create_backup(LEDGER)
    sh("rm -r ledger1 bin boot-id")
    pack(output / "backup.tar.xz")

    scenario = Scenario(output)
    scenario.poll(f"{LEDGER} < /dev/null", '{"chairs":7,"lamps":80200}')
    scenario.run(f"echo 'chairs 1' | {LEDGER}", '"chairs":8')
    scenario.poll(f"{LEDGER} < /dev/null", '"chairs":8')
    scenario.save("cluster")


def freeze_second_version(output: Path) -> None:
    """If the version were lost, the program would count a second upgrade."""
    begin_cluster()
    create_cluster(SECOND_VERSION)
    sh("hivemind backup offline.backup --data-dir ledger1/data; cp -a ledger1 crashed")
    create_backup(SECOND_VERSION)
    sh("rm -r ledger1; mv crashed ledger1")
    pack_cluster(output)
    stock = '{"chairs":7,"lamps":80200,"upgrades":1}'
    # A lost version would rise again about a second after the start. The command changes nothing, so it can be retried.
    read_stock = f"(sleep 5; echo 'chairs 0') | {SECOND_VERSION}"

    scenario = Scenario(output)
    scenario.poll(read_stock, stock)
    scenario.poll(read_stock, stock)
    scenario.save("cluster")

    scenario = Scenario(output)
    for file, key in [("cluster.backup", "--key-file recovery-key"), ("offline.backup", "--without-key")]:
        scenario.run(f"rm -r ledger1; on ledger1 restore {file} {node_options('ledger1', 1)} {key} --all-hosts-lost --yes >&2")
        scenario.poll(read_stock, stock)
    scenario.save("backup")
