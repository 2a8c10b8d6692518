"""Single commands on a small cluster. The start of the CLI is a large part of their time."""

from connections import Http, Request
from measuring import System
from rows import Row, Task
from servers import Consul, Etcd, Hivemind, soon


def prints(text: str, command: str, *, after: str = "") -> Task[System]:
    """Times a command that must print the text. The commands in `after` prepare it. In both, `NEW` is a new name for each round."""

    def task(system: System, _: int) -> int:
        name = system.new_name()
        for step in filter(None, after.replace("NEW", name).split(";")):
            system.prepare(*step.split())
        return text.replace("NEW", name) in system.call(*command.replace("NEW", name).split())

    return task


def responds(request: Request, text: bytes) -> Task[Hivemind | Consul | Etcd]:
    return lambda system, _: text in system.requests([request])[0]


def own_metrics(hive: Hivemind, _: int) -> int:
    """Like the peers, a non-voter reports only on itself. A voter also asks the others."""
    return b"hivemind_" in hive.requests([Request("GET", "/metrics")], target=hive.non_voter.ports.http)[0]


def join(hive: Hivemind, _: int) -> int:
    """From the token until the host is ready."""
    node = hive.new_node(hive.new_name())
    with hive.timed():
        node.create(hive.cluster.token_for(node))
        node.start()
        hive.nodes.append(node)
        soon(lambda: is_ready(node.ports.http))
    hive.dismiss(node)
    return True


def is_ready(port: int) -> bool:
    try:
        Http(port).ask(Request("GET", "/readyz"))
    except OSError:
        return False
    return True


ROWS = [
    Row("cli-version", 1, prints("hivemind", "--version"), prints("Consul", "version"), prints("version", "version")),
    Row("cli-help", 1, prints("kv", "--help"), prints("", "--help"), prints("put", "--help")),
    Row("cli-kv-put", 1, prints("set k", "kv put k NEW"), prints("Success", "kv put k NEW"), prints("OK", "put k NEW"), limit=0.4),
    Row(
        "cli-kv-get",
        1,
        prints("NEW", "kv get k", after="kv put k NEW"),
        prints("NEW", "kv get k", after="kv put k NEW"),
        prints("NEW", "get k", after="put k NEW"),
        limit=0.4,
    ),
    Row(
        "cli-kv-delete",
        1,
        prints("deleted", "kv delete k", after="kv put k v"),
        prints("Success", "kv delete k", after="kv put k v"),
        prints("1", "del k", after="put k v"),
    ),
    Row("cli-kv-rollback", 1, prints("NEW", "kv rollback NEW", after="kv put NEW a; kv put NEW b")),
    Row("cli-kv-purge", 1, prints("NEW", "kv purge NEW", after="kv put NEW v")),
    Row("cli-kv-protect", 1, prints("NEW", "kv protect NEW")),
    Row("cli-members", 1, prints("v3", "members"), prints("n3", "members"), prints("e2", "member list"), limit=0.4),
    Row("cli-lock", 1, prints("", "lock a -- true"), prints("", "lock a true"), prints("", "lock a true"), limit=0.6),
    Row("cli-once", 1, prints("ran", "once NEW --ttl 1h -- echo ran")),
    Row("cli-session-create", 1, prints("\n", "session create NEW --ttl 1h"), etcd=prints("granted", "lease grant 3600")),
    Row("cli-status", 1, prints("v1", "status"), prints("raft", "info"), prints("127.0.0.1", "endpoint status")),
    Row("cli-voters", 1, prints("v3", "voters"), prints("n3", "operator raft list-peers"), prints("e2", "member list")),
    Row("cli-problems", 1, prints("problems", "problems --json")),
    Row("cli-timeline", 1, prints("\n", "timeline")),
    Row("cli-events", 1, prints("v3", "events")),
    Row("cli-history", 1, prints("v3", "history v3")),
    Row("cli-config", 1, prints("listen", "config")),
    Row("cli-reload", 1, prints("", "reload"), prints("reload", "reload")),
    Row("cli-region-list", 1, prints("global", "region list")),
    Row("cli-stream-create", 1, prints("created", "stream create NEW")),
    Row("cli-token-create", 1, prints("\n", "token create")),
    Row("cli-credential-create", 1, prints("\n", "credential create NEW --right read")),
    Row("cli-drain", 1, prints("v2", "drain v2", after="resume v2"), prints("enabled", "maint -enable", after="maint -disable")),
    Row(
        "http-members",
        1,
        responds(Request("GET", "/api/v1/members"), b"v3"),
        responds(Request("GET", "/v1/agent/members"), b"n3"),
        responds(Request("POST", "/v3/cluster/member/list", {}), b"e2"),
    ),
    Row(
        "http-metrics",
        1,
        own_metrics,
        responds(Request("GET", "/v1/agent/metrics?format=prometheus"), b"consul_"),
        responds(Request("GET", "/metrics"), b"etcd_"),
    ),
    Row("http-metrics-cluster", 1, responds(Request("GET", "/metrics"), b"hivemind_")),
    Row("cli-join", 1, join),
    Row("cli-leader-transfer", 1, prints("v", "leader transfer")),
]
