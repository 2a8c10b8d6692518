"""A voter and a host, with records, services, runs and credentials of every kind."""

import json
import shutil
from pathlib import Path

from machine import HOOK_SECRET, PHASES, begin_cluster, node_options, pack_cluster, sh, start, stop, until
from scenario import Scenario

REGIONS = ["global", "eu"]
# After a restore. The only voter of the region is lost too.
RECOVER_REGION = "on {0} region recover eu --yes >&2 || true; api {0} '/api/v1/kv/snapshot/text?region=eu'"

# The shell expands this to 600 parts of a key, with almost 4 KiB.
LONG_KEY = "$(seq -s / 10000 10599)"
CONSUL = "curl -sS --fail-with-body -m 30 -H @admin.header http://127.0.0.1:8500/v1"


def join(host: str, number: int, token_options: str = "") -> None:
    sh(f"on {host} join $(on eu1 token create --label {host} --ttl 366d {token_options}) {node_options(host, number)}")


def add_records(phase: str, region: str) -> None:
    hivemind, query = f"on eu1 {{}} --region {region}".format, f"region={region}"
    sh(f"""
        {hivemind(f"kv put {phase}/text first")}; {hivemind(f"kv put {phase}/text 'grün in {region}'")}
        printf '\\0\\377\\1' | {hivemind(f"kv put {phase}/binary -")}
        {hivemind(f"kv put {phase}/deleted x")}; {hivemind(f"kv delete {phase}/deleted")}
        api eu1 '/api/v1/kv/{phase}/lease?ttl=300d&{query}' -X PUT -d holder -H 'If-None-Match: *'
        {hivemind(f"stream create {phase}-long --table")}; {hivemind(f"kv put {LONG_KEY} 'long key' --table {phase}-long")}
        {hivemind(f"stream create {phase}-audit")}; api eu1 '/api/v1/streams/{phase}-audit/records/login?{query}' -d anna
        {hivemind(f"stream protect {phase}-audit")}
        {hivemind(f"stream create {phase}-prices --table")}; {hivemind(f"kv put tea 3 --table {phase}-prices")}
        {hivemind(f"stream create {phase}-orders --keep 300d --max-records 6 --max-size 1MiB")}
        for n in 1 2 3 4 5 6 7; do api eu1 '/api/v1/streams/{phase}-orders/records/eu.created?{query}' -d "order $n"; done
        api eu1 '/api/v1/streams/{phase}-orders/records?{query}' --json '{{"records": [{{"subject": "us.created", "text": "other"}}]}}'
        {hivemind(f"consumer create {phase}-orders billing --filter 'eu.>' --max-attempts 1 --max-pending 50 --ack-timeout 1h")}
    """)
    fetch = f"api eu1 '/api/v1/streams/{phase}-orders/consumers/billing/fetch?{query}' --json '{{}}'".format
    done, failed, returned = (record["revision"] for record in json.loads(sh(fetch('{"max": 3}')))["records"])
    sh(fetch(json.dumps({"done": [done], "failed": [failed], "returned": [returned], "max": 0})))


def add_session(phase: str, region: str, table: str) -> None:
    """A session that holds a key, and a protected key."""
    session = sh(f"on eu1 session create {phase}-{table} --ttl 1d --lock-delay 5s --delete-keys --region {region}").strip()
    Path(f"/run/{phase}-{region}-{table}.session").write_text(session)
    steps = [
        {"action": "acquire", "key": f"{phase}/held", "value": "mine", "session": session, "flags": 42},
        {"action": "set", "key": f"{phase}/secret/password", "value": "hunter2"},
    ]
    sh(f"{transaction('eu1', region, table, steps)}; on eu1 kv protect {phase}/secret --table {table} --region {region}")


def transaction(host: str, region: str, table: str, steps: object) -> str:
    return f"api {host} '/api/v1/transactions?region={region}&table={table}' --json '{json.dumps({'steps': steps})}'"


def add_files() -> None:
    """More records than a voter keeps in memory. They repeat a short text, so that the archive stays small. The region `eu` gets no files."""
    sh("on eu1 stream create large --table; on eu1 stream create large-log --keep 300d")
    add_session("snapshot", "global", "large")
    for stream, version in [("large", "first"), ("large", "second"), ("large-log", "only")]:
        records = [{"subject": f"small{number}", "text": f"{version} {number}"} for number in range(300)]
        sh(f"api eu1 /api/v1/streams/{stream}/records --json '{json.dumps({'records': records})}'")
    sh(f"on eu1 kv put lease holder --ttl 300d --table large; on eu1 kv put long/{LONG_KEY} 'in a file' --table large")
    # A voter writes only its largest maps to files. Long keys make those of subjects and of the history large.
    for version, count in [("first", 8000), ("second", 6000)]:
        for first in range(0, count, 500):
            records = [{"subject": f"long{number:04}/{'x' * 490}", "text": version} for number in range(first, first + 500)]
            Path("/run/value").write_text(json.dumps({"records": records}))
            sh("api eu1 /api/v1/streams/large/records --json @value")
    for number in range(14):
        Path("/run/value").write_text(f"{number:10}" * 50_000)
        sh(f"api eu1 /api/v1/streams/large-log/records/big{number} --data-binary @value; rm value")
    until("grep -q big0 eu1/data/records/*")


def repeatable_requests(phase: str, region: str) -> list[str]:
    """Requests with an idempotency key: a write, a refused write, and a transaction that returns a value."""
    put = f"api eu1 '/api/v1/kv/{phase}/{{}}?region={region}' -X PUT -d once".format
    steps = [{"action": "get", "key": f"{phase}/taken"}, {"action": "delete", "key": f"{phase}/taken"}]
    return [
        f"{put('once')} -H 'Idempotency-Key: {phase}'",
        f"{put('taken')} -H 'Idempotency-Key: {phase}-refused' -H 'If-None-Match: *' -o /dev/null -w '%{{http_code}}' || true",
        f"{transaction('eu1', region, 'kv', steps)} -H 'Idempotency-Key: {phase}-take' -H @admin.header",
    ]


def add_receipts(phase: str, region: str) -> None:
    """Without its receipt, each of the requests would get another answer the second time."""
    sh(f"on eu1 kv put {phase}/taken ticket --region {region}")
    answers = [sh(request) for request in repeatable_requests(phase, region)]
    Path(f"/run/{phase}-{region}.answers").write_text(json.dumps(answers))


def add_credential_terms(phase: str) -> None:
    """A credential with a lifetime, a former secret and a session, one for monitoring, and one with an adopted secret."""
    sh(f"""
        on eu1 credential create {phase}-rotated --right write --ttl 300d > {phase}-former.credential
        on eu1 session create {phase}-owned --ttl 1d --credential-file {phase}-former.credential > {phase}-owned.session
        on eu1 credential rotate {phase}-rotated --overlap 200d > {phase}-rotated.credential
        on eu1 credential create {phase}-monitoring --monitoring > {phase}-monitoring.credential
        api eu1 /api/v1/credentials --json '{{"label": "{phase}-adopted", "right": "read", "secret": "token-of-consul-{phase}"}}'
        echo token-of-consul-{phase} > {phase}-adopted.credential
    """)


def add_outside_service(phase: str) -> None:
    service = {"Service": f"{phase}_pg", "ID": "pg-1", "Port": 5432, "Tags": ["v1.2"], "Meta": {"stage": "live"}}
    check = {"Name": "ping", "Status": "warning", "ServiceID": "pg-1"}
    node = {"Node": f"{phase}.example.org", "Address": "192.0.2.10", "Service": service, "Check": check}
    sh(f"{CONSUL}/catalog/register -X PUT -d '{json.dumps(node)}'")


def add_data(phase: str, number: int) -> None:
    for region in REGIONS:
        add_records(phase, region)
        add_session(phase, region, "kv")
    if phase == "snapshot":
        # A purge causes a snapshot, so the other phase has none.
        sh("on eu1 kv put purged secret; on eu1 kv purge purged")
        add_files()
    add_credential_terms(phase)
    add_outside_service(phase)
    # These keys are in files.
    sh(f"on eu1 kv delete small{number} --table large; on eu1 kv put small1{number} {phase} --table large")
    sh(
        f"on eu1 credential create {phase}-owner --grant 'write global/kv/{phase}/secret' --grant 'register shop' > {phase}-owner.credential"
    )
    sh(f"""
        on eu1 app put {phase} '{{"port": 5432, "ratio": 0.1, "names": ["a", null]}}'
        on web1 srv put {phase} local http=http://localhost:5432/ admin=http://user:secret@localhost:5433/
        api eu1 '/srv/{phase}?ttl=300d' --json '{{"name": "outside", "endpoints": {{"http": "http://192.0.2.9:80/"}}}}'
        on eu1 token create --label {phase} --ttl 366d --uses 5 --roles host --regions eu --grant 'read eu/*' > {phase}.token
        on eu1 token revoke $(on eu1 token create --label {phase}-revoked --ttl 366d --json | jq -r .id)
        on eu1 credential create {phase} --right read --grant 'write global/kv' > {phase}.credential
        on eu1 credential create {phase}-revoked --right admin > {phase}-revoked.credential; on eu1 credential revoke {phase}-revoked
        on eu1 hook add app/{phase} {phase} http://user:password@localhost:{4323 if phase == "snapshot" else 4322}/hook --secret-file hook-secret
        on eu1 run --on web1 -- echo {phase}
        on eu1 run --on web1 -- sh -c 'echo failed >&2; exit 3' || test $? = 1
    """)
    join(f"{phase}-evicted", number)
    start(f"{phase}-evicted")
    until("on eu1 members", f"{phase}-evicted")
    stop(f"{phase}-evicted")
    sh(f"on eu1 evict --yes {phase}-evicted; rm -r {phase}-evicted")
    # Receipts last for ten minutes, so they come last.
    for region in REGIONS:
        add_receipts(phase, region)


def create_cluster() -> None:
    sh(f"""
        on eu1 init {node_options("eu1", 1)} --roles dns_processor,host,observer,hosts_file,consul_api --regions eu > secrets
        grep ^hmc1- secrets > admin.credential; grep ^hmr1- secrets > recovery-key; rm secrets
        echo "Authorization: Bearer $(cat admin.credential)" > admin.header
        echo 'a long passphrase' > passphrase; echo {HOOK_SECRET} > hook-secret
    """)
    start("eu1")
    until("on eu1 region create eu --voters 1")
    join("web1", 2, "--grant 'read */*' --grant 'write global/registry'")
    sh("""
        sed -i "s|^\\[commands\\]|&\\nallow = [\\"*=$(on eu1 signing-key)\\"]|; s|^# labels = .*|labels = [\\"rack=a7\\"]|
            s|^\\[syslog\\]|&\\nlisten = [\\"shop=127.0.0.1:5514\\"]|; s|^# restart_grace = .*|restart_grace = \\"1 h\\"|
            0,/^# zones/s|^# zones = .*|zones = [\\"hive.\\", \\"example.org.\\"]|" web1/node.toml
        printf 'addresses = ["10.0.0.11", "fd00::11"]\\n[[service]]\\nname = "ssh"\\nport = 22\\n' > web1/hosts.d/web1.toml
        printf '[[dns]]\\nname = "printer.hive"\\ntype = "TXT"\\ndata = "valid"\\n' > web1/hosts.d/names.toml
    """)
    start("web1")
    until("on eu1 runs hosts web1", "shellcommand")
    until("on eu1 kv list --region eu")
    add_data("snapshot", 3)
    # A restored voter starts with a snapshot of each group. Otherwise that takes megabytes of log.
    sh("on eu1 backup first.backup --with-ca-key --passphrase-file passphrase")
    stop("web1", "eu1")
    sh("rm -r eu1/data; on eu1 restore first.backup --name eu1 --key-file recovery-key --passphrase-file passphrase --yes; rm first.backup")
    start("eu1")
    start("web1")
    until(RECOVER_REGION.format("eu1"))
    until("on web1 kv get snapshot/text")
    until("on eu1 runs hosts web1", "shellcommand")
    add_data("log", 4)
    sh("""
        on eu1 ca rotate --yes; on eu1 member set web1 --grant 'write global/log-orders'
        on web1 service add web --port 8080 --tag v2 --weight 3; on web1 service add old --port 8081; on web1 service drain old --allow-outage --reason 'old version'
        on web1 service add worker --port 1 --check-ttl 3600; on web1 service report worker --status warning --output 'disk'
        on web1 service create shop --id shop-1 --address 192.0.2.70 --port 80 --tag 'rule=Host(`a`)' --meta stage=live --check-ttl 1d
        on web1 service report --id shop-1 --status passing --output fine
        on web1 service create shop --id shop-2 --address 192.0.2.71 --port 80; on web1 service drain --id shop-2 --allow-outage --reason moved
        on web1 service create node_exporter --address 192.0.2.72 --port 9100 --tag v1.2 --meta rack=a7
        on web1 service create rpc --id rpc-1 --port 9 --weight 5 --check grpc://127.0.0.1:9/shop --check-ttl 1d
        on eu1 service add cache --port 6379; on eu1 drain eu1 --allow-outage --reason 'new disk'
        logger -n 127.0.0.1 -P 5514 -d -t shop delivered
    """)
    until("api eu1 /api/v1/streams/events/records", "delivered")
    until("ask-dns printer.hive TXT", "valid")
    # The DNS server rejects this record, and keeps the former ones. The host rejects the second file, and keeps its former content.
    sh("""printf '[[dns]]\\nname = "www.example.org"\\ntype = "TXT"\\ndata = "outside"\\n' >> web1/hosts.d/names.toml""")
    until("test -e eu1/data/dns-last-valid")
    sh("echo 'not TOML' > web1/hosts.d/web1.toml")
    until("on eu1 problems || true", "web1.toml")
    for path in [f"/api/v1/kv?consistency=local&region={region}" for region in REGIONS] + ["/app"]:
        until(f"api web1 '{path}'; grep -q log/once web1/data/table-copies/db", "log")
    sh("on eu1 app put log '{\"port\": 5433}'; api eu1 '/srv/log/leader?ttl=300d' --json '{\"name\": \"outside\"}'")
    until("grep -q 'leader' web1/data/table-copies/db")
    sh("on eu1 backup cluster.backup --with-ca-key --passphrase-file passphrase")
    stop("web1")
    sh("on eu1 run --on web1 --detach --expires 7d -- sh -c 'echo $HIVEMIND_SUBJECT ${HIVEMIND_RUN:+has an id} >> /run/waited'")
    stop("eu1")
    # The journal must not get the waiting run, so the host runs alone.
    start("web1")
    until("api web1 /healthz")
    sh("logger -n 127.0.0.1 -P 5514 -d -t shop waiting")
    until("grep -r waiting web1/data/outbox")
    stop("web1")
    sh("ls eu1/data/snapshots/* eu1/data/groups/snapshots-*/* web1/data/{own,cache,commands/journal,host-state.toml}")
    sh("ls eu1/data/{records/*,timeline-1} web1/data/{host-instances.json,host-reports.toml}")


class ReadingScenario(Scenario):
    """The steps that check the same data in the data folders and in the backup."""

    def read_records(self, host: str) -> None:
        for region in REGIONS:
            get = f"api {host} '/api/v1/{{}}region={region}'".format
            self.poll(get("kv?"), "snapshot/lease", "log/binary", "grün")
            self.poll(f"api {host} '/api/v1/kv?region={region}' | jq -c '[.records[] | select(.expires_ms) | .subject]'", "snapshot/lease")
            for phase in PHASES:
                self.poll(get(f"kv?table={phase}-prices&"), "tea")
                self.poll(f"on {host} kv get {LONG_KEY} --table {phase}-long --region {region}", "long key")
                self.poll(get(f"streams/{phase}-audit/protection?"), "true")
                self.poll(get(f"streams/{phase}-audit/records?") + " -H @admin.header", "anna")
                self.poll(get(f"streams/{phase}-orders?"), "max_records")
                self.poll(get(f"streams/{phase}-orders/records?"), "order 7")
                self.poll(get(f"streams/{phase}-orders/consumers/billing?"), "failed_records")
                self.poll(get(f"streams/kv/records?filter={phase}/text&"), "grün")
        for phase in PHASES:
            self.poll(f"api {host} /app/{phase}", "port")
            self.poll(f"api {host} /srv/{phase}/local", "secret")
            self.poll(f"api {host} /srv/{phase}/outside", "192.0.2.9")
            self.poll(f"api {host} /app/{phase}/web-hooks", "localhost")
        self.poll(f"api {host} '/api/v1/streams/kv/records?filter=purged' | jq 'any(.records[]; .text == \"secret\")'", "false")
        self.poll(f"api {host} /srv/log/leader", "outside")

    def read_files(self, host: str) -> None:
        digest = "jq -c '.records[] | [.revision, .subject, .text]' | sha256sum"
        for prefix in ["small", "long00", "long59", "long79"]:
            self.poll(f"api {host} '/api/v1/kv?table=large&prefix={prefix}&limit=300' | {digest}")
        self.poll(f"api {host} '/api/v1/streams/large-log/records?limit=300' | {digest}")
        self.poll(f"on {host} kv get long/{LONG_KEY} --table large", "in a file")
        for key in ["big0", "big13"]:
            self.poll(f"api {host} '/api/v1/streams/large-log/records?filter={key}' | {digest}")
        self.poll(f"api {host} '/api/v1/kv?table=large&prefix=small1&limit=50'", "second 1", "snapshot", "log")
        self.poll(f"api {host} '/api/v1/streams/large/records?filter=small13'", "first", "second", "snapshot")
        self.poll(f"api {host} '/api/v1/kv?table=large&prefix=lease' | jq '.records[0].expires_ms > 0'", "true")

    def use_sessions(self, host: str) -> None:
        for region in REGIONS:
            self.poll(f"api {host} '/api/v1/sessions?region={region}'", "snapshot-kv", "log-kv")
        for phase, region, table in [(phase, region, "kv") for phase in PHASES for region in REGIONS] + [("snapshot", "global", "large")]:
            session = Path(f"/run/{phase}-{region}-{table}.session").read_text()
            status = (
                f"api {host} '/api/v1/kv/{phase}/{{}}?region={region}&table={table}' -o /dev/null -w '%{{{{http_code}}}}' || true".format
            )
            self.poll(transaction(host, region, table, [{"action": "get", "key": f"{phase}/held"}]), session, "42")
            self.run(f"on {host} session delete {session} --region {region} >&2; {status('held')}", "404")
            self.run(status("secret/password"), "403")
        for phase in PHASES:
            self.poll(f"on {host} kv get {phase}/secret/password --credential-file {phase}-owner.credential", "hunter2")

    def read_access(self, host: str, address: str) -> None:
        self.poll(f"api {host} /api/v1/tokens", "snapshot", "log")
        self.poll(f"api {host} /api/v1/credentials", "snapshot", "log")
        self.poll(f"api {host} /api/v1/grants", "true")
        for phase in PHASES:
            client = f"HIVEMIND_ADDR=http://{address}:6553 HIVEMIND_CREDENTIAL_FILE={{}}.credential on nowhere".format
            self.run(f"{client(phase)} kv put {phase}/new value >&2; {client(phase)} kv get {phase}/new", "value")
            self.run(f"{client(phase + '-revoked')} members >&2 || echo refused", "refused")
            for credential, method, path, status in [
                (f"{phase}-former", "GET", "/api/v1/kv", "200"),
                (f"{phase}-adopted", "GET", "/api/v1/kv", "200"),
                (f"{phase}-monitoring", "GET", "/api/v1/kv", "403"),
                (f"{phase}-monitoring", "GET", "/metrics", "200"),
                (phase, "DELETE", f"/api/v1/sessions/$(cat {phase}-owned.session)", "403"),
                (f"{phase}-rotated", "DELETE", f"/api/v1/sessions/$(cat {phase}-owned.session)", "20"),
            ]:
                request = f"-X {method} http://{address}:6553{path} --oauth2-bearer $(cat {credential}.credential)"
                self.run(f"curl -sS -m 30 {request} -o /dev/null -w '%{{http_code}}'", status)


def cluster_scenario(output: Path) -> None:
    scenario = ReadingScenario(output)
    scenario.start("web1")
    for region in REGIONS:
        scenario.poll(f"api web1 '/api/v1/kv?consistency=local&region={region}'", "log/once")
    scenario.poll("api web1 /app", "5433")
    scenario.poll("api web1 /api/v1/members | jq -c '[.members[] | {name, public_key}] | sort_by(.name)'", "eu1")
    scenario.start("eu1")
    scenario.run("receive-hook", "true")
    for phase in PHASES:
        for region in REGIONS:
            answers = json.loads(Path(f"/run/{phase}-{region}.answers").read_text())
            for request, answer in zip(repeatable_requests(phase, region), answers, strict=True):
                scenario.poll(request, answer)
    scenario.read_records("eu1")
    scenario.read_files("eu1")
    # Later entries, and the texts for people, may differ.
    before = f"[.entries[] | select(.time_ms < {int((output / 'time').read_text()) * 1000}) | {{time_ms, kind, host, service}}] | sort"
    for kind in ["member", "drain"]:
        scenario.poll(f"api eu1 '/api/v1/timeline?kind={kind}' | jq -c '{before}'", "web1")
    scenario.poll("ask-dns shop.service.hive A", "192.0.2.70")
    scenario.poll(
        "api eu1 /api/v1/members | jq -c '.members | sort_by(.name)'",
        "new disk",
        "web1",
        ignored="id joined joined_index state neighborhood",
    )
    scenario.poll("api eu1 /api/v1/admitted", "web1", ignored="id state")
    scenario.poll("api eu1 /api/v1/ca", "former", ignored="certificate")
    scenario.poll("api eu1 /api/v1/regions/eu", "eu1", ignored="comparisons")
    scenario.poll("api eu1 /api/v1/configs/web1", "8080", "ssh", ignored="seq id hash output")
    scenario.poll("api eu1 /api/v1/services", "old version", "cache", "outside", "shop-1", "moved", "rpc-1", ignored="output reason")
    scenario.poll("ask-dns v1.2.node_exporter.service.hive A", "192.0.2.72")
    for phase in PHASES:
        scenario.poll(f"{CONSUL}/health/service/{phase}_pg", "live", "warning", ignored="CreateIndex ModifyIndex")
    for name, kind, expected in [
        ("printer.hive", "TXT", "valid"),
        ("web1.node.hive", "AAAA", "fd00::11"),
        ("v2.web.service.hive", "A", "10.0.0.11"),
    ]:
        scenario.poll(f"ask-dns {name} {kind}", expected)
    scenario.poll(
        "api eu1 /api/v1/streams/events/records | jq -c '[.records[] | {subject, message: (.text | fromjson)}]'", "delivered", "waiting"
    )
    scenario.poll("cat waited", "has an id")
    scenario.poll("api eu1 /api/v1/runs | jq -c '.runs[1:]'", "snapshot", "log")
    for run in json.loads(sh("api eu1 /api/v1/runs"))["runs"][1:]:
        scenario.poll(f"api eu1 /api/v1/runs/{run['id']}", "web1")
        scenario.poll(f"on eu1 runs logs {run['id']} web1 2>&1")
    scenario.poll("api eu1 /api/v1/credentials | jq -c '.credentials[] | select(.label == \"log-rotated\") | .last_use.host'", "eu1")
    scenario.use_sessions("eu1")
    scenario.read_access("eu1", "127.0.0.1")
    scenario.run("on web1 service delete --id shop-2 --credential-file log-owner.credential >&2")
    for phase in PHASES:
        scenario.run(f"api eu1 '/api/v1/streams/{phase}-orders/consumers/billing/fetch?region=eu' --json '{{\"max\": 9}}'", "order 7")
    scenario.run("on eu1 run --on web1 --label rack=a7 -- sh -c 'echo again > /run/again' >&2; cat again", "again")
    scenario.run("on eu1 lock job -- sh -c 'echo ${HIVEMIND_LOCK_TOKEN:+has a token}'", "has a token")
    for number, phase in enumerate(PHASES, 5):
        scenario.run(f"on {phase}1 join --token-file {phase}.token {node_options(phase + '1', number)} >&2")
        scenario.start(f"{phase}1")
        scenario.poll(f"on {phase}1 kv get {phase}/text --region eu", "grün")
    scenario.poll("on eu1 region verify global >&2")
    scenario.save("cluster")


def expired_scenario(output: Path) -> None:
    """For a start after the certificates have expired."""
    scenario = Scenario(output)
    scenario.start("web1")
    scenario.start("eu1")
    scenario.poll("on web1 app put new '{\"port\": 1}' >&2; api eu1 /app/new | jq .config", "port")
    scenario.poll("on web1 kv get log/text --region eu", "grün")
    scenario.poll("ask-dns web1.node.hive A", "10.0.0.11")
    scenario.save("expired")


def voter_scenario(output: Path) -> None:
    """Only what has no lifetime."""
    scenario = Scenario(output)
    scenario.start("eu1")
    for phase in PHASES:
        for region in REGIONS:
            scenario.poll(f"api eu1 '/api/v1/kv/{phase}/text?region={region}' -H 'Accept: application/json'", "grün")
        scenario.poll(f"api eu1 /app/{phase}", "port")
    scenario.poll("api eu1 /api/v1/credentials | jq -c '[.credentials[] | select(.expires_ms | not)]'", "snapshot", "log")
    scenario.poll("on eu1 kv get small7 --table large", "second 7")
    scenario.run("on eu1 kv put new value >&2; on eu1 kv get new", "value")
    scenario.save("voter")


def backup_scenario(output: Path) -> None:
    scenario = ReadingScenario(output)
    secrets = "--key-file recovery-key --passphrase-file passphrase"
    scenario.run(f"on eu2 restore cluster.backup {node_options('eu2', 7)} --regions eu {secrets} --yes >&2")
    scenario.start("eu2")
    scenario.poll(RECOVER_REGION.format("eu2"), "grün")
    scenario.read_records("eu2")
    scenario.read_files("eu2")
    scenario.use_sessions("eu2")
    scenario.read_access("eu2", "127.0.0.7")
    scenario.start("web1")
    scenario.poll("on web1 kv get log/new", "value")
    scenario.save("backup")


def freeze(sources: Path, output: Path) -> None:
    begin_cluster()
    create_cluster()
    pack_cluster(output)
    cluster_scenario(output)
    shutil.copy(sources / "hivemind-node/packaging/node.toml", output)
    expired_scenario(output)
    voter_scenario(output)
    backup_scenario(output)
