"""A cluster with datacenters and a ship, queued events, announcements, ephemeral hosts, hosts that are down, and encrypted backups."""

from pathlib import Path

from machine import PHASES, begin_cluster, kill, new_boot_id, node_options, pack_cluster, sh, start, stop, take_snapshots, until
from scenario import Scenario

SHIP_GRANTS = "--grant 'read */*' --grant 'write aurora/*' --grant 'write global/*'"
CUT_OFF = "api oslo1 /api/v1/members | jq -c '[.members[] | select(.cut_off) | .name] | sort'"
DATACENTERS = "curl -sSf -m 30 http://127.0.0.1:8500/v1/catalog/datacenters | jq -c sort"
EVENTS = "api {} /api/v1/streams/engine/records | jq -c '[.records[] | {{subject, text, author}}]'"


def queue(text: str, stream: str = "engine") -> str:
    return f"api ship1 /api/v1/host/queue/{stream}/aurora.speed -d {text} -H 'Idempotency-Key: {text}'"


def announce(name: str) -> str:
    return f"""api ship1 '/srv/radar?ttl=300d' --json '{{"name": "{name}", "endpoints": {{"http": "http://localhost:81/"}}}}'"""


def add_host(host: str, number: int, token_options: str, options: str = "") -> None:
    """Starts a host with an instance of the service `web`."""
    sh(f"""
        on oslo1 token create --label {host} --ttl 366d --uses 2 {token_options} > {host}.token
        on {host} join --token-file {host}.token {node_options(host, number)} --set restart_grace=1h {options}
        cp {host}.token {host}/join-token
        printf 'addresses = ["192.0.2.{number}"]\\n[[service]]\\nname = "web"\\nport = 80\\n' > {host}/hosts.d/web.toml
    """)
    start(host)
    until("api oslo1 /api/v1/services", host)


def add_data(phase: str, number: int) -> None:
    """Ephemeral hosts that are down and gone, a dormant host, a partitioned datacenter, a reboot of the ship, and one of its events."""
    add_host(f"{phase}-gone", number + 10, "--ephemeral --site oslo")
    stop(f"{phase}-gone")
    sh(f"rm -r {phase}-gone")
    add_host(f"{phase}-dormant", number + 11, "--site oslo")
    add_host(f"{phase}-spot", number, "--ephemeral --forget-after 30d --site oslo")
    roles = "--roles host,consul_api"
    consul = f"--set consul_api.datacenter=dc-{phase} --set consul_api.listen=127.0.0.{number + 1}:8500"
    add_host(f"{phase}-remote", number + 1, f"--site {phase} {roles}", f"{roles} {consul}")
    until(DATACENTERS, f"dc-{phase}")
    sh(f"on oslo1 site set aurora --away {number}0d")
    kill(f"{phase}-dormant", f"{phase}-spot", f"{phase}-remote")
    stop("ship1")
    new_boot_id()
    start("ship1")
    until(queue(phase))
    until(EVENTS.format("oslo1"), phase)
    until("api oslo1 /api/v1/failed", f"{phase}-spot", f"{phase}-dormant")
    until(CUT_OFF, f"{phase}-remote", seconds=120)


def create_cluster() -> None:
    sh(f"""
        on oslo1 init {node_options("oslo1", 1)} --site oslo --roles dns_processor,host,observer,consul_api > secrets
        grep ^hmr1- secrets > recovery-key; rm secrets
        age-keygen -o backup-key; echo 'a long passphrase' > passphrase
    """)
    start("oslo1")
    until("on oslo1 stream create engine --keep 300d")
    add_host(
        "ship1",
        2,
        f"--site aurora --regions aurora {SHIP_GRANTS}",
        "--site aurora --behind-nat --regions aurora --set copy_prefixes=ships/",
    )
    sh("""
        on oslo1 region create aurora --voters 1; on oslo1 leader prefer --region global oslo
        on oslo1 timing --release-after 1h --replace-after 2h
        on oslo1 kv put ships/harbour oslo; on oslo1 kv put shore/secret 1
        on oslo1 credential create sensor --grant 'write global/engine' > sensor.credential
    """)
    until("on ship1 kv put course 270 --region aurora")
    add_data("snapshot", 3)
    take_snapshots("oslo1", in_region="engine", in_control_plane="snapshot-remote")
    # With this setting, each request of `take_snapshots` would wait for the ship. It applies from the ship's next start.
    sh("""sed -i '1i remote_services = ["web"]' ship1/node.toml""")
    add_data("log", 5)
    sh("on oslo1 leader prefer --region aurora aurora; on oslo1 member set ship1 --site aurora")
    until("""api ship1 '/api/v1/sessions?region=aurora' --json '{"name": "pump", "host": "ship1"}'""")
    # The region refuses this event, because its stream does not exist yet.
    sh(queue("refused", "later"))
    until("api oslo1 /api/v1/queues", "ship1")
    until("api ship1 '/api/v1/kv?prefix=ships/&consistency=local'; grep -q harbour ship1/data/table-copies/db")
    sh("on oslo1 backup key.age --recipient $(age-keygen -y backup-key); on oslo1 backup passphrase.age --age-passphrase-file passphrase")
    sh(f"on oslo1 backup aurora.backup --region aurora; {announce('in-port')}")
    kill("ship1")
    until(CUT_OFF, "ship1", seconds=180)
    # The ship does not learn of these rotations. Format 3 keeps only four former secrets for queued events.
    sh("for _ in 1 2 3 4 5 6; do on oslo1 credential rotate sensor --overlap 1s; sleep 1; done")
    stop("oslo1")
    start("ship1")
    until(queue("waiting"))
    sh(queue("signed") + " --oauth2-bearer $(cat sensor.credential)")
    until(announce("at-sea"))
    stop("ship1")
    sh("ls ship1/data/{announcements-1,boot-1,region-boots-1,cache.spare} oslo1/data/last-backup-1")


def read_cluster_state(scenario: Scenario, voter: str) -> None:
    scenario.poll(f"api {voter} /api/v1/timing", "3600")
    scenario.poll(f"api {voter} /api/v1/sites/away", "aurora")
    scenario.poll(f"api {voter} /api/v1/tokens", "forget_after_s", "aurora")
    scenario.poll(f"api {voter} /api/v1/admitted | jq -c '[.hosts[] | select(.token)]'", "ephemeral", "aurora", ignored="id state member")
    for region, site in [("global", "oslo"), ("aurora", "aurora")]:
        scenario.poll(f"api {voter} /api/v1/regions/{region} | jq '.placements[0].leader_site'", site)
    scenario.poll(f"api {voter} '/api/v1/streams/engine/records?limit=2'", *PHASES)


def cluster_scenario(output: Path) -> None:
    scenario = Scenario(output)
    scenario.start("ship1")
    scenario.poll("on ship1 kv get course --region aurora", "270")
    scenario.poll("api ship1 '/api/v1/sessions?region=aurora'", "pump")
    scenario.poll("api ship1 '/api/v1/kv?prefix=ships/&consistency=local'", "harbour")
    # The host remembers the idempotency keys of delivered and of waiting events.
    for text in ["log", "waiting", "new"]:
        scenario.run(f"{queue(text)} >&2")
    scenario.poll("api ship1 /api/v1/host/queue", "later", ignored="reason")
    scenario.poll("api ship1 /srv/radar/at-sea | jq -c '{name, endpoints}'", "81")

    scenario.start("oslo1")
    read_cluster_state(scenario, "oslo1")
    scenario.poll(EVENTS.format("oslo1"), "waiting", "sensor", "new")
    scenario.poll(CUT_OFF, '["log-remote","snapshot-remote"]')
    scenario.poll("api oslo1 /api/v1/members | jq -c '[.members[] | {name, site, behind_nat}] | sort_by(.name)'", "aurora")
    scenario.poll("api oslo1 /api/v1/failed", "snapshot-spot", "log-spot")
    web = "api oslo1 '/api/v1/services?down=true' | jq -c '[.services[] | select(.name == \"web\")]'"
    scenario.poll(web, "snapshot-spot", "log-spot", "ship1", ignored="reason distance")
    scenario.run("on oslo1 stream create later >&2; on ship1 queue retry >&2")
    scenario.poll("api oslo1 /api/v1/streams/later/records | jq -c '[.records[].text]'", "refused")

    for name in ["in-port", "at-sea"]:
        scenario.poll(f"api oslo1 /srv/radar/{name} | jq -c '{{name, endpoints}}'", "81")
    scenario.poll(DATACENTERS, "dc-snapshot", "dc-log")

    scenario.start("snapshot-remote")
    scenario.poll(CUT_OFF, '["log-remote"]')
    scenario.start("snapshot-spot")
    scenario.poll("ask-dns web.near.hive A", "192.0.2.3")
    scenario.run(f"on spot3 join --token-file log-spot.token {node_options('spot3', 7)} >&2")
    scenario.poll("""api oslo1 /api/v1/admitted | jq -c '.hosts[] | select(.name == "spot3")'""", "oslo", ignored="public_key")
    for phase in PHASES:
        # A dormant host returns with its former ID.
        scenario.start(f"{phase}-dormant")
        scenario.poll(f"api oslo1 /api/v1/members/{phase}-dormant | jq -c '{{id, state}}'", "reachable")
        # This fails for a name that the voters do not remember.
        scenario.run(f"on oslo1 evict --yes {phase}-gone >&2")
    scenario.save("cluster")


def backup_scenario(output: Path) -> None:
    scenario = Scenario(output)
    summary = "jq -c '{regions_on_ships, streams: [.streams[] | {region, name, records}]}'"
    scenario.run(f"hivemind backup verify passphrase.age --age-passphrase-file passphrase --json | {summary}", "engine", "aurora")
    secrets = "--identity-file backup-key --key-file recovery-key"
    scenario.run(f"on oslo2 restore key.age {node_options('oslo2', 8)} --site oslo {secrets} --new-ca --yes >&2")
    scenario.start("oslo2")
    read_cluster_state(scenario, "oslo2")
    scenario.poll("api oslo2 /api/v1/queues", "ship1")
    # Otherwise the recovery is refused until the restored voter finds that the ship is partitioned, which takes minutes.
    scenario.poll("on oslo2 region delete aurora --yes >&2 || true; api oslo2 /api/v1/regions | jq -c '[.regions[].name]'", '["global"]')
    scenario.poll("on oslo2 region recover aurora --from aurora.backup --yes >&2 || true; on oslo2 kv get course --region aurora", "270")
    scenario.save("backup")


def freeze(output: Path) -> None:
    begin_cluster()
    create_cluster()
    pack_cluster(output)
    cluster_scenario(output)
    backup_scenario(output)
