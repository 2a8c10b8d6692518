"""A cluster with rolling reboots, replaced and missed rollouts, reports during a drain, and queued events with unchecked ids."""

import json
from pathlib import Path

from machine import PHASES, begin_cluster, kill, node_options, pack_cluster, sh, start, stop, until
from operations import ROLLOUT, SERVICE, add_host, start_pager
from scenario import Scenario

# All hosts share one kernel, so none can really reboot. This one has a boot id of its own, and its `systemctl` only leaves a file.
REBOOTING_DAEMON = """#!/bin/sh
exec unshare --mount sh -ec 'mount -n --bind /run/db1/boot-id /proc/sys/kernel/random/boot_id
mount -n --bind /run/db1/sbin /usr/local/sbin
LD_PRELOAD=$CLOCK_LIBRARY exec hivemind-node --config /run/db1/node.toml'
"""
SYSTEMCTL = "#!/bin/sh\ntouch /run/db1/shutting-down\n"
NEW_BOOT_ID = "cat /proc/sys/kernel/random/uuid > db1/boot-id"
REBOOT = "on eu1 run --reboot --on db1 --allow-outage --drain-time 1s --drain-timeout 1s --min-healthy 1s --detach"
IS_DRAINED = "api eu1 /api/v1/members/db1 | jq .drained"
EVENTS = "api eu1 /api/v1/streams/engine/records | jq -c '[.records[].text]'"


def states(voter: str) -> str:
    """The state of each target of each run, the newest run first."""
    ids = f"api {voter} /api/v1/runs | jq -r '.runs[].id'"
    return f"for id in $({ids}); do api {voter} /api/v1/runs/$id; done | jq -sc '[.[].targets[].state]'"


def add_rebooting_host() -> None:
    add_host("db1", 2)
    stop("db1")
    sh(f"mkdir -p systemd/system db1/sbin; {NEW_BOOT_ID}")
    for name, text in [("program", REBOOTING_DAEMON), ("sbin/systemctl", SYSTEMCTL)]:
        Path("/run/db1", name).write_text(text)
        Path("/run/db1", name).chmod(0o755)
    start("db1")
    until("on db1 service create db --port 4324 --check /health --check-interval 2s")
    until(SERVICE("db"), "passing")


def shut_down_for_reboot(phase: str) -> None:
    until("on eu1 runs hosts db1", "shellcommand")
    sh(f"{REBOOT} -- sh -c 'echo {phase} >> /run/db1/updates'")
    until("rm db1/shutting-down")
    kill("db1")
    sh(NEW_BOOT_ID)


def add_rollouts(phase: str) -> None:
    """Three rollouts that wait for web1. The second one replaces the first."""
    for release, options in [(1, ""), (2, "--replace"), (3, "")]:
        sh(f"{ROLLOUT} {phase}-blog {options} --detach --expires 7d -- sh -c 'echo {release} >> /run/{phase}.deployed'")


def add_reports() -> None:
    """Two drained services. One has reported before its drain, and the other during it."""
    sh("""
        on web1 service create before --port 1 --check-ttl 1d; on web1 service report before --status passing; on web1 service drain before --allow-outage
        on web1 service create during --port 2 --check-ttl 1d; on web1 service drain during --allow-outage; on web1 service report during --status passing
    """)


def queue_delivered_events() -> None:
    """Leaves web2 with two queued events that the region already has. The second one continues the ids of the first."""
    stop("eu1")
    for text in ["first", "second"]:
        until(f"api web2 /api/v1/host/queue/engine/speed -d {text} -H 'Idempotency-Key: {text}'")
    stop("web2")
    sh("cp -a web2/data/outbox outbox; find outbox -name unchecked-ids | grep .")
    start("eu1")
    start("web2")
    until(EVENTS, "second")
    stop("web2")
    sh("rm -r web2/data/outbox; mv outbox web2/data")


def create_cluster() -> None:
    start_pager()
    sh(f"on eu1 init {node_options('eu1', 1)} --roles host,observer | grep ^hmr1- > recovery-key")
    start("eu1")
    until("on eu1 stream create engine")
    add_host("web2", 4, "--site oslo --grant 'read */*' --grant 'write global/engine'", "--site oslo")
    queue_delivered_events()

    add_rebooting_host()
    add_host("web1", 3)
    add_reports()
    for phase in PHASES:
        sh(f"on web1 service create {phase}-blog --port 4324 --check /health --check-interval 2s")
        until(SERVICE(f"{phase}-blog"), "passing")
    stop("web1")

    shut_down_for_reboot("snapshot")
    start("db1")
    until(states("eu1"), '["done"]')
    add_rollouts("snapshot")
    # A purge causes a snapshot.
    sh("on eu1 kv put purged x; on eu1 kv purge purged")
    until("grep -q snapshot.deployed eu1/data/groups/snapshots-*/*")
    shut_down_for_reboot("log")
    add_rollouts("log")

    sh("on eu1 backup cluster.backup")
    stop("eu1")
    kill("pager")
    sh("ls db1/data/{reboot-drain-1,commands/reboot-1}; grep -q 'reported_before_drain.:.[^]]' web1/data/host-last-stop.json")


def read_runs(scenario: Scenario, voter: str, *expected_states: str) -> None:
    """No target runs yet."""
    scenario.poll(states(voter), *expected_states)
    for run in json.loads(sh(f"api {voter} /api/v1/runs"))["runs"]:
        scenario.poll(f"api {voter} /api/v1/runs/{run['id']}", ignored="unreachable reason expires_ms waits_for")


def cluster_scenario(output: Path) -> None:
    scenario = Scenario(output)
    scenario.start("pager")
    scenario.start("eu1")
    read_runs(scenario, "eu1", "cancelled", "done")

    # The host ends only a drain that it has recorded as its own, and it continues only a reboot that it has recorded.
    scenario.poll(IS_DRAINED, "true")
    scenario.start("db1")
    scenario.poll(IS_DRAINED, "false")
    scenario.run("test ! -e db1/shutting-down; cat db1/updates", "snapshot\nlog\n")

    scenario.start("web1")
    for phase in PHASES:
        scenario.poll(f"cat {phase}.deployed", "2\n3\n")
    scenario.poll(states("eu1"), '["done","done","cancelled","done","done","done","cancelled","done"]')
    for service, status in [("before", "failing"), ("during", "passing")]:
        scenario.poll(f"on web1 service resume {service} >&2")
        scenario.poll(f"{SERVICE(service)} | jq .status", status)

    # Without its list of unchecked ids, the host would drop the second event as a duplicate, instead of setting it aside.
    scenario.start("web2")
    scenario.poll("api web2 /api/v1/host/queue", "second", ignored="id reason")
    scenario.poll(EVENTS, '["first","second"]')
    scenario.save("cluster")


def backup_scenario(output: Path) -> None:
    scenario = Scenario(output)
    scenario.run(f"on eu2 restore cluster.backup {node_options('eu2', 5)} --key-file recovery-key --new-ca --yes >&2")
    scenario.start("eu2")
    read_runs(scenario, "eu2", "cancelled", "done")
    scenario.save("backup")


def freeze(output: Path) -> None:
    begin_cluster()
    create_cluster()
    pack_cluster(output)
    cluster_scenario(output)
    backup_scenario(output)
