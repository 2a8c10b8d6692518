#!/usr/bin/env python3
"""Like data.py, for version 96024b3, which has other commands and no records.

    data_96024b3.py PROGRAMS SOURCES OUTPUT

The three voters stop with different logs. The files `leader` and `follower` in the archive name two of them:

| voter | has |
|---|---|
| eu3 | only the beginning of the log |
| the follower | every acknowledged change. It was killed right after the last one |
| the leader | also the credential `uncommitted`, which no other voter has |

One of eu1 and eu2 has a snapshot after the first phase. The other one still has all entries.
"""

import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from data import PHASES, SCRIPTS, Scenario, daemons, node_options, pack, sh, start, stop, until, write_lists

HOST_FILE = """addresses = ["10.0.0.11", "fd00::11"]
service = [{ name = "web", port = 8080, tags = ["v2"] }]
dns = [
    { name = "printer.hive", type = "TXT", data = ["valid", "grün"] },
    { name = "printer.hive", type = "A", data = "10.0.7.9", ttl = 5 },
    { name = "printer.hive", type = "AAAA", data = "fd00::9" },
    { name = "www.hive", type = "CNAME", data = "web1.node.hive." },
    { name = "_ipp._tcp.printer.hive", type = "SRV", data = "1 2 631 printer.hive." },
    { name = "9.7.0.10.in-addr.arpa", type = "PTR", data = "printer.hive." },
]
"""
# The DNS server does not have this zone. It keeps serving the records from before.
OTHER_ZONE = '{ name = "www.example.org", type = "A", data = "10.0.0.11" },\n]\n'
DNS_ANSWERS = [("printer.hive", "TXT", "valid"), ("web1.node.hive", "AAAA", "fd00::11"), ("v2.web.service.hive", "A", "10.0.0.11")]
OLD_PATHS = "admitted authority configs configs/web1 credentials features members members/web1 neighborhoods services status tokens voters"
# For jq: the type of each field that has a value.
FIELD_TYPES = '[paths(. != null) as $p | {key: ($p | map(strings) | join(".")), value: (getpath($p) | type)} | select(.value != "array")] | from_entries'


def set_setting(host, line):
    name = line.split()[0]
    sh(f"sed -i '0,/^\\(# \\)\\?{name} = .*/s//{line}/' {host}/node.toml")


def join(host, number, options=""):
    sh(f"on {host} join $(on eu1 token create --label {host} --ttl 366d {options}) {node_options(host, number)} {options}")
    set_setting(host, 'restart_grace = "1 h"')


def kill(host):
    daemons[host].kill()
    daemons.pop(host).wait()


def change_access(phase, number):
    """Commands of all kinds. Some are refused."""
    sh(f"""
        on eu1 token create --label {phase} --ttl 366d --uses 2 --roles observer,host > {phase}.token
        on eu1 token create --label expired --ttl 1s
        on eu1 --json token create --label revoked > made; jq -r .line made > {phase}-revoked.token; on eu1 token revoke $(jq -r .id made)
        on eu1 credential create --right admin --label {phase} > {phase}.credential
        on eu1 credential create --right read --label {phase}-reader > {phase}-reader.credential
        on eu1 --json credential create --right admin > made; jq -r .secret made > {phase}-revoked.credential
        on eu1 credential revoke $(jq -r .id made); rm made
    """)
    for kind in ["cold", "unwanted", "evicted", "left"]:
        join(f"{phase}-{kind}", number := number + 1)
    sh(f"on eu1 evict {phase}-unwanted; rm -r {phase}-unwanted")
    for kind, command in [("evicted", "evict"), ("left", "leave")]:
        host = f"{phase}-{kind}"
        start(host)
        until(f"api eu1 /api/v1/members/{host}", "reachable")
        until(f"on eu1 {command} {host}")
        kill(host)
    sh(f"rm -r {phase}-left; ! on eu1 voters add web1")
    stop("web1")
    start("web1")
    until("api eu1 /api/v1/members/web1", "reachable")


def create_cluster():
    Path("/run/bin").mkdir()
    for name in ["on", "daemon", "api", "ask-dns"]:
        Path("/run/bin", name).write_text(SCRIPTS[name])
        Path("/run/bin", name).chmod(0o755)
    sh(f"on eu1 init {node_options('eu1', 1)} --roles observer,dns_processor --dns-listen 127.0.0.1:5300 > admin.credential")
    set_setting("eu1", 'hosts = ["eu1.example"]')
    start("eu1")
    until("api eu1 /readyz")
    for host, number, options in [("eu2", 2, "--voter"), ("eu3", 3, "--voter"), ("web1", 4, "")]:
        join(host, number, options)
    set_setting("eu2", "observer = false")
    set_setting("web1", 'zones = ["hive.", "example.org."]')
    # Only its cache tells this host where the cluster is.
    set_setting("web1", 'seeds = ["127.0.0.99:6550"]')
    Path("/run/web1/hosts.d/web1.toml").write_text(HOST_FILE)
    sh("sed s/127.0.0.99/127.0.0.1/ web1/node.toml > web1/first.toml; mv web1/node.toml web1/later.toml; mv web1/first.toml web1/node.toml")
    for host in ["eu2", "eu3", "web1"]:
        start(host)
    until("""api eu1 /api/v1/voters | jq '[.voters[] | select(.part == "voter")] | length'""", "3")
    until("api eu1 /api/v1/authority | jq '.holders | length'", "3")
    until("ask-dns printer.hive TXT", "valid")
    sh("mv web1/later.toml web1/node.toml; on eu1 authority > first-ca.pem; on eu1 voters add eu2; on eu1 authority rotate")
    for host in daemons:
        until(f"api {host} /api/v1/authority", "former", '"shown":true')
    Path("/run/web1/hosts.d/web1.toml").write_text(HOST_FILE.removesuffix("]\n") + OTHER_ZONE)
    until("test -e eu1/data/dns-last-good")

    change_access("snapshot", 10)
    stop("eu3")
    snapshots = "ls eu[12]/data/snapshots"
    before = sh(snapshots)
    while sh(snapshots) == before:
        sh("""for n in $(seq 10); do api eu1 /api/v1/voters/eu2/add -X POST; done""")
    change_access("log", 20)

    leader = json.loads(sh("api eu1 /api/v1/voters"))["leader"]["name"]
    follower = {"eu1": "eu2", "eu2": "eu1"}[leader]
    stop("web1")
    sh(f"echo {leader} > leader; echo {follower} > follower; on {leader} credential create --right admin --label last > last.credential")
    kill(follower)
    sh(f"""! api {leader} /api/v1/credentials -m 2 --json '{{"label": "uncommitted", "right": "read"}}'""")
    kill(leader)
    sh("rm -f *.log */data/hivemind.sock")
    return leader, follower


def read_access(scenario, host, *labels):
    scenario.poll(f"api {host} '/api/v1/credentials?consistency=linearizable' | jq -c '[.credentials[] | [.id, .label, .right]]'", *labels)
    scenario.poll(f"""api {host} /api/v1/tokens | jq -c '{{tokens: [.tokens[] | select(.label != "expired") | .roles |= sort]}}'""", *PHASES)
    scenario.poll(f"on {host} --json admitted | jq -c '{{admitted: [.admitted[] | {{name, key, roles, voter, token}}]}}'", "snapshot-cold", "log-cold")


def cluster_scenario(archive, leader, follower):
    """The former leader returns last, so its last entry is replaced."""
    scenario = Scenario(archive)
    scenario.start("eu3")
    scenario.start(follower)
    read_access(scenario, "eu3", "last")
    scenario.start(leader)
    read_access(scenario, leader, "last")
    scenario.start("web1")
    scenario.poll("api eu1 /api/v1/members/web1", "reachable", ignored="restarting_until_ms")
    scenario.poll("on eu1 --json members | jq -c '[.members[] | {node, name, key, addresses, roles, part, joined}]'", "web1")
    scenario.poll("api eu1 /api/v1/voters | jq -c '[.voters[] | {name: .member.name, part, wish}]'", "vote")
    scenario.poll("api web1 /api/v1/status | jq -c '{name, node, cluster, phase}'", "member")
    scenario.poll("on eu1 --json authority show | jq -c '{present, former}'", "former")
    scenario.poll("api eu1 /api/v1/configs/web1 | jq -c '[.contents[] | select(.encoding != \"base64\") | {encoding, addresses, services, records}]'", "8080", "printer")
    scenario.poll("api eu1 /api/v1/why/web1 | jq -c '{name, observer, member: .member.node}'", "web1")
    for path in OLD_PATHS.split():
        scenario.poll(f"api eu1 /api/v1/{path} | jq -c '{FIELD_TYPES}'")
    for name, kind, expected in DNS_ANSWERS:
        scenario.poll(f"ask-dns {name} {kind}", expected)
    scenario.run("curl -sS -H 'Host: eu1.example' http://127.0.0.1:6553/api/v1/status | jq -r .name", "eu1")
    for number, phase in enumerate(PHASES, 5):
        client = f"HIVEMIND_TOKEN_FILE={{}}.credential on nowhere --at http://127.0.0.2:6553".format
        scenario.run(f"{client(phase)} --json token list | jq '.tokens | length > 0'", "true")
        scenario.run(f"{client(phase + '-reader')} token list >&2 || echo refused", "refused")
        scenario.run(f"{client(phase + '-revoked')} members >&2 || echo refused", "refused")
        scenario.run(f"on new join --token-file {phase}-revoked.token {node_options('new', 9)} >&2 || echo refused; rm -r new", "refused")
        scenario.run(f"on {phase}1 join --token-file {phase}.token {node_options(phase + '1', number)} >&2")
        for host in [f"{phase}1", f"{phase}-cold"]:
            scenario.start(host)
            scenario.poll(f"api {host} /api/v1/status | jq -c '{{name, cluster, phase}}'", "member")
    return scenario.steps


def leader_scenario(archive, leader, follower):
    """The former leader has the longest log, so its last entry is committed."""
    scenario = Scenario(archive)
    scenario.start("eu3")
    scenario.start(leader)
    read_access(scenario, "eu3", "last", "uncommitted")
    scenario.start(follower)
    read_access(scenario, follower, "last", "uncommitted")
    return scenario.steps


def voter_scenario(archive, leader, follower):
    """Only what has no lifetime."""
    scenario = Scenario(archive)
    for host in ["eu1", "eu2", "web1"]:
        scenario.start(host)
    scenario.poll("api eu1 '/api/v1/credentials?consistency=linearizable' | jq -c '[.credentials[].label] | sort'", "last", "uncommitted")
    scenario.poll("ask-dns web.service.hive A", "10.0.0.11")
    return scenario.steps


def create_lite_folder(sources, output):
    stop(*daemons)
    sh("find /run -mindepth 1 -delete")
    shutil.copytree(sources / "examples/hosts.d", "/run/hosts.d")
    arguments = "--hosts hosts.d --data-dir data --zone hive. --zone example.org.".split()
    lite = subprocess.Popen(["hivemind-lite", *arguments], cwd="/run", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
    until("dig @127.0.0.1 -p 5300 +short web3.node.hive", "10.")
    until("test -e data/born")
    members = json.loads(until("curl -sf localhost:6553/api/v1/members"))["members"]
    Path("/run/keys.txt").write_text("".join(f"{member['name']} {member['key']}\n" for member in members))
    lite.communicate("quit\n")
    assert lite.returncode == 0
    pack(output / "lite.tar.xz")


def main(programs, sources, output):
    subprocess.run("mount -t tmpfs none /run; ip link set lo up; hostname released", shell=True, check=True)
    os.environ.update(PATH=f"/run/bin:{programs}:{os.environ['PATH']}")
    (output / "scenarios").mkdir(parents=True, exist_ok=True)
    voters = create_cluster()
    archive = output / "cluster.tar.xz"
    pack(archive)
    (output / "time").write_text(f"{int(time.time())}\n")
    for name, scenario in {"leader": leader_scenario, "voter": voter_scenario, "cluster": cluster_scenario}.items():
        steps = scenario(archive, *voters)
        (output / "scenarios" / f"{name}.jsonl").write_text("".join(json.dumps(step, ensure_ascii=False) + "\n" for step in steps))
    sh("ln -s eu2 proxy1")
    write_lists(programs, sources, output)
    create_lite_folder(sources, output)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    if os.getpid() != 1:
        namespaces = "--user --map-root-user --net --mount --uts --pid --fork --mount-proc --kill-child".split()
        os.execvp("unshare", ["unshare", *namespaces, sys.executable, *sys.argv])
    try:
        main(*(Path(argument).resolve() for argument in sys.argv[1:]))
    except BaseException:
        subprocess.run("tail -n 10 /run/*.log", shell=True)
        raise
