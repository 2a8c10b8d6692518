"""Sends requests to a plain host of hivemind and to a client agent of Consul.

The answers must be the same, apart from ids and the values of indexes. A query that wakes in Consul must wake here too.
"""

import contextlib
import http.client
import json
import os
import random
import re
from urllib.parse import quote

import pytest

from harness import until
from harness.consul import ConsulCluster

SEEDS = range(int(os.environ.get("SEEDS", "2")))
KEYS = ["a", "ab", "a/", "a/b", "a/b c", "a/*", "ü"]
VERBS = [
    "set",
    "cas",
    "get",
    "get-tree",
    "delete",
    "delete-cas",
    "delete-tree",
    "lock",
    "unlock",
    "check-index",
    "check-session",
    "check-not-exists",
]
FILTERS = [
    "Service.Port == 80",
    "Service.Meta.env != a",
    '"v1" in Service.Tags or env not in Service.Meta',
    "Checks.Status != passing",
    "not Service.Tags is empty",
]
UUID = "[0-9a-f-]{36}"


def when_ready(node):
    until(lambda: node.get("catalog/nodes?node-meta=rack:a7") and node.get("health/node/plain") and node.put("kv/ready"))
    return node


@pytest.fixture(scope="module")
def host(cluster):
    return when_ready(cluster.add("plain", dns=True, settings={"labels": "rack=a7", "consul_api.ignore_unknown_tokens": "true"}))


@pytest.fixture(scope="module")
def consul():
    with ConsulCluster(voters=1) as started:
        yield when_ready(started.add("plain", node_meta={"rack": "a7"}))


def key_requests(node, seed):
    """Yields each request with its answer. An index becomes "new" or "same", compared with the last one of its key."""
    draw, indexes, sessions = random.Random(seed), {}, []

    def without_indexes(entry):
        if "ModifyIndex" in entry:
            name, now = entry.get("Key", entry.get("ID")), (entry["CreateIndex"], entry["ModifyIndex"])
            entry["CreateIndex"], entry["ModifyIndex"] = (
                "same" if a == b else "new" for a, b in zip(now, indexes.get(name, (0, 0)), strict=True)
            )
            indexes[name] = now
        return entry

    def operation(name):
        key = f"s{seed}/{name}"
        index = draw.choice([0, 1] + [indexes.get(key, (0, 0))[1]] * 4)
        return {
            "Verb": draw.choice(VERBS),
            "Key": key,
            "Value": draw.choice(["", "eA=="]),
            "Flags": draw.choice([0, 0, 2**64 - 1]),
            "Index": index,
            "Session": draw.choice(sessions[-2:]),
        }

    for step in range(400):
        if step % 25 == 0:
            settings = {"behavior": draw.choice(["release", "delete"]), "LockDelay": "0s", "TTL": draw.choice(["", "600.0s"])}
            sessions.append(node.put("session/create", settings)["ID"])
        one = operation(draw.choice(KEYS))
        key, session, cas = f"kv/{quote(one['Key'])}?", one["Session"], f"cas={one['Index']}"
        choices = [
            (
                "PUT",
                f"{key}flags={one['Flags']}&" + draw.choice(["", cas, f"acquire={session}", f"release={session}"]),
                one["Value"].encode(),
            ),
            ("GET", key + draw.choice(["", "", "recurse", "keys", "keys&separator=/", "raw"]), b""),
            ("DELETE", key + draw.choice(["", cas, "recurse"]), b""),
            ("PUT", "txn", [{"KV": operation(name)} for name in draw.choices(KEYS, k=draw.randint(1, 3))]),
            ("PUT", f"session/{draw.choice(['renew', 'destroy'])}/{session}", b""),
            ("GET", f"session/info/{session}", b""),
        ]
        request = draw.choices(choices, [10, 10, 2, 8, 1, 1])[0]
        answer = node.send(*request)
        text = re.sub(r"index \d+ != \d+", "index", re.sub(UUID, lambda found: str(sessions.index(found[0])), answer.text)).strip()
        # A client agent adds this to the errors of its server.
        text = text.removeprefix("rpc error making call: ")
        if request[1] == "txn":
            # Consul reports a new index for a write that changes nothing, although the key keeps its own.
            text = re.sub(r'"(Create|Modify)Index":\d+', '"Index":0', text)
        body = json.loads(text, object_hook=without_indexes) if text.startswith(("[", "{")) else text
        if isinstance(body, dict):
            body = body["Results"] or [], body["Errors"] or []
        yield request, (answer.status, body)


@pytest.mark.parametrize("seed", SEEDS)
def test_keys_sessions_and_transactions(host, consul, seed):
    statuses = set()
    for (request, ours), (_, theirs) in zip(key_requests(host, seed), key_requests(consul, seed), strict=True):
        assert ours == theirs, request
        statuses.add(ours[0])
    assert statuses >= {200, 404, 409}


def comparable(value):
    """Without indexes, ids, empty fields, the order of lists, and the addresses that Consul derives."""
    if isinstance(value, list):
        return sorted(map(comparable, value), key=repr)
    if isinstance(value, dict):
        fields = (
            (name, comparable(field)) for name, field in sorted(value.items()) if not name.endswith(("Index", "TaggedAddresses", "Hash"))
        )
        return {name: field for name, field in fields if field}
    return re.sub(UUID, "id", value) if isinstance(value, str) else value


def until_same(nodes, read):
    """Consul's catalog follows its agent a little later, and so does the DNS server of hivemind."""

    def is_same():
        ours, theirs = (read(node) for node in nodes)
        assert ours == theirs
        return [ours]

    return until(is_same)[0]


def until_same_json(nodes, path):
    print(path)
    return until_same(nodes, lambda node: comparable(node.get(path)))


@pytest.mark.parametrize("seed", SEEDS)
def test_services_and_checks(host, consul, seed):
    draw, nodes, name = random.Random(seed), [host, consul], f"Same_{seed}"
    ids = [f"{name}/{number}" for number in range(3)]
    for _ in range(40):
        instance, verb = draw.choice(ids), draw.choice(["pass", "warn", "fail"])
        check = draw.choice([f"service:{instance}", f"service:{instance}:2", f"{instance}-more"])
        # Consul keeps the former tags in some checks, so an instance keeps its own.
        service = {
            "name": name,
            "id": instance,
            "port": draw.choice([0, 80]),
            "address": draw.choice(["", "192.0.2.1"]),
            "tags": ["v1", "a=`b c`"][: ids.index(instance)],
            "meta": draw.choice([None, {"env": "a"}]),
            "weights": draw.choice([None, {"passing": 999, "warning": 0}]),
            "checks": [{"ttl": "1h", "status": draw.choice(["", "passing"])}] * draw.randrange(3),
        }
        choices = [
            ("service/register" + draw.choice(["", "?replace-existing-checks=true"]), service),
            (f"check/{verb}/{check}?note={verb}", b""),
            ("check/register", {"name": f"{instance}-more", "serviceid": instance, "ttl": "1h", "notes": "text"}),
            (f"service/maintenance/{instance}?enable={draw.choice(['true', 'false'])}&reason=why", b""),
            (draw.choice([f"service/deregister/{instance}", f"check/deregister/{check}"]), b""),
        ]
        path, body = draw.choices(choices, [4, 5, 2, 1, 1])[0]
        ours, theirs = (node.send("PUT", f"agent/{path}", body) for node in nodes)
        print(path, body)
        assert ours == theirs
        selections = ["", "passing", "tag=V1", "filter=" + quote(draw.choice(FILTERS))]
        reads = [
            f"agent/checks?filter=ServiceName=={name}",
            f"agent/services?filter=Service=={name}",
            f"catalog/service/{name}",
            f"health/checks/{name}",
        ]
        for read in reads + [f"health/service/{name.lower()}?{selection}" for selection in selections]:
            until_same_json(nodes, read)


def assert_wakes_like_consul(host, consul, change, watched, compared):
    """Calls `change` for both, while a query waits on each watched path. It is complete when the compared paths have the same answers."""
    before = {path: consul.send("GET", path).index for path in watched}
    with contextlib.ExitStack() as stack:
        waiting = {}
        for path in watched:
            index = host.send("GET", path).index
            connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", host.port, timeout=120)))
            connection.request("GET", f"/v1/{path}{'&' if '?' in path else '?'}index={index}&wait=90s")
            waiting[path] = index, connection
        change(host)
        change(consul)
        for path in compared:
            until_same_json([host, consul], path)
        risen = [path for path in watched if consul.send("GET", path).index > before[path]]
        assert risen
        for path in risen:
            index, connection = waiting[path]
            assert index < int(connection.getresponse().getheader("X-Consul-Index")) < 10**14, path


def test_a_change_of_the_catalog_wakes_the_queries_that_it_wakes_in_consul(host, consul):
    of_service = ["health/service/woken", "health/service/woken?passing&tag=none", "catalog/service/woken", "health/checks/woken"]
    of_health = [*of_service, "health/state/any", "health/state/warning"]
    of_instances = [*of_health, "catalog/services", "catalog/services?node-meta=rack:none"]
    of_host = ["health/node/plain", "catalog/node/plain", "catalog/node-services/plain"]
    of_outside = ["health/node/far", "catalog/node/far", "catalog/node-services/far"]
    first = {"Name": "woken", "ID": "w1", "Port": 1, "Check": {"TTL": "1h", "Status": "passing"}}
    far = {"Node": "far", "Address": "192.0.2.5", "Service": {"Service": "woken", "Port": 5}}
    for path, body, watched in [
        ("agent/service/register", first, of_instances + of_host),
        ("agent/service/register", first | {"Port": 2}, of_instances + of_host),
        ("agent/service/register", first | {"Port": 2, "Meta": {"a": "b"}}, of_instances + of_host),
        ("agent/service/register", {"Name": "woken", "ID": "w2", "Port": 3}, of_instances + of_host),
        ("agent/service/register", {"Name": "woken", "ID": "w2", "Port": 4}, of_instances + of_host),
        ("agent/check/fail/service:w1", b"", [*of_health, "health/node/plain"]),
        ("agent/check/register", {"Name": "disk", "TTL": "1h"}, [*of_health, "health/node/plain"]),
        ("agent/check/deregister/disk", b"", [*of_health, "health/node/plain"]),
        ("agent/service/deregister/w2", b"", of_instances + of_host),
        ("catalog/register", far, [*of_instances, *of_outside, "catalog/nodes"]),
        ("catalog/register", far | {"Address": "192.0.2.6"}, [*of_instances, *of_outside, "catalog/nodes?node-meta=rack:none"]),
        ("catalog/register", far | {"Address": "192.0.2.6", "Check": {"Name": "up"}}, [*of_health, "health/node/far"]),
        ("catalog/deregister", {"Node": "far"}, [*of_instances, *of_outside, "catalog/nodes"]),
    ]:
        print(path, body)
        assert_wakes_like_consul(host, consul, lambda node, path=path, body=body: node.put(path, body), watched, of_service)


def test_a_change_of_keys_or_sessions_wakes_the_queries_that_it_wakes_in_consul(host, consul):
    of_folder, of_sessions = ["kv/woken/?recurse", "kv/woken/?keys", "kv/wok?keys&separator=/"], ["session/list", "session/node/none"]
    of_key, sessions = ["kv/woken/a", *of_folder], {}
    for change, watched in [
        (lambda node: node.put("kv/woken/a", 1), of_key),
        (lambda node: node.put("kv/woken/a", 2), of_key),
        (lambda node: node.put("kv/woken/deep/b", 1), of_folder),
        (lambda node: sessions.update({node.port: node.put("session/create")["ID"]}), of_sessions),
        (lambda node: node.put(f"kv/woken/a?acquire={sessions[node.port]}", 2), of_key),
        (lambda node: node.put(f"session/destroy/{sessions[node.port]}"), of_key + of_sessions),
        (lambda node: node.send("DELETE", "kv/woken/a"), of_key),
        (lambda node: node.send("DELETE", "kv/woken/?recurse"), of_folder),
    ]:
        assert_wakes_like_consul(host, consul, change, watched, [])


def test_services_outside_the_cluster_and_their_names(host, consul):
    nodes, name = [host, consul], "pg.example.org"
    node = {"Node": name, "Address": "192.0.2.8", "NodeMeta": {"external-node": "true"}}
    service = {
        "Service": "PG_db",
        "ID": "pg 1",
        "Port": 5432,
        "Tags": ["main"],
        "Meta": {"a": "b"},
        "Weights": {"Passing": 9, "Warning": 2},
    }
    paths = ["health/service/pg_db", "health/service/pg_db?passing", "catalog/service/pg_db", "health/checks/pg_db", "health/service/other"]
    paths += [f"{route}/{name}" for route in ("catalog/node", "catalog/node-services", "health/node")]
    paths += [f"{route}?node-meta=external-node:true" for route in ("catalog/nodes", "catalog/services", "health/state/any")]
    questions = ["pg_db.service.consul A", "main.pg_db.service.dc1.consul SRV", "_pg_db._tcp.consul SRV", f"{name}.node.consul A"]
    for verb, body, is_served in [
        ("register", node, False),
        ("register", node | {"Service": service}, True),
        ("register", node | {"Service": {"Service": "other"}}, True),
        ("register", node | {"Check": {"Name": "up", "ServiceID": "pg 1"}}, False),
        ("register", node | {"Service": service | {"Address": "192.0.2.9"}}, False),
        ("register", node | {"Check": {"Name": "up", "ServiceID": "pg 1", "Status": "warning", "Output": "slow"}}, True),
        ("register", node | {"Checks": [{"CheckID": "node", "Name": "ping", "Status": "critical"}]}, False),
        ("deregister", {"Node": name, "CheckID": "node"}, True),
        ("register", {"Node": name, "Address": "192.0.2.1", "SkipNodeUpdate": True, "Service": service}, True),
        ("register", node | {"Address": "db.example.com"}, True),
        ("register", node | {"Address": "192.0.2.10"}, True),
        ("deregister", {"Node": name, "ServiceID": "pg 1"}, False),
        ("deregister", {"Node": name}, False),
    ]:
        print(verb, body)
        assert [one.put(f"catalog/{verb}", body) for one in nodes] == [True, True]
        for path in paths:
            until_same_json(nodes, path)
        answers = [until_same(nodes, lambda one, question=question: one.resolve(question)) for question in questions]
        assert bool(answers[0][1]) == is_served


def test_the_names_and_the_health_of_a_host(cluster, host, consul):
    nodes = [host, consul]
    for node in nodes:
        node.put("agent/service/register", {"Name": "named", "Port": 80, "Tags": ["v1"], "Check": {"TTL": "1h", "Status": "passing"}})
    names = ["named.service", "v1.named.service", "_named._tcp.service", "_named._v1.service", "_named._tcp", "_named._v1"]
    questions = [f"{name}.{zone} SRV" for name in names for zone in ("consul", "dc1.consul")]

    def health(node, path):
        answer = node.send("GET", f"agent/health/service/{path}")
        return answer.status, answer.text if "format" in path else answer.status == 404 or json.loads(answer.text)["AggregatedStatus"]

    for path, body, status in [
        ("check/register", {"Name": "disk", "TTL": "1h"}, 503),
        ("check/warn/disk", b"", 429),
        ("check/deregister/disk", b"", 200),
        ("service/maintenance/named?enable=true", b"", 503),
        ("check/deregister/_service_maintenance:named", b"", 200),
        ("maintenance?enable=true", b"", 503),
        ("check/deregister/_node_maintenance", b"", 200),
    ]:
        for node in nodes:
            node.put(f"agent/{path}", body)
        for selection in ["id/named", "id/named?format=text", "name/named?format=text"]:
            assert until_same(nodes, lambda node, selection=selection: health(node, selection))[0] == status
        for question in questions if status == 200 else questions[:1]:
            assert bool(until_same(nodes, lambda node, question=question: node.resolve(question))[1]) == (status != 503)
    assert [health(node, f"{kind}/none") for node in nodes for kind in ("id", "name")] == [(404, True)] * 4
    assert len(host.resolve("consul.service.consul SRV")[1]) == len(cluster.voters)
    assert host.resolve("plain.example.org.node.dc1.consul A") == host.resolve("plain.node.hive A") != ("NXDOMAIN", [])
    assert host.resolve("none.example.org.node.consul A") == ("NXDOMAIN", [])


def test_labels_are_the_metadata_of_a_node(host, consul):
    nodes = [host, consul]
    for node in nodes:
        node.put("agent/service/register", {"Name": "labelled"})
    for selection, count in [("node-meta=rack:a7", 1), ("node-meta=rack", 0), ("filter=Node.Meta.rack==a7", 1)]:
        until(lambda selection=selection, count=count: len(consul.get(f"health/service/labelled?{selection}")) == count)
        assert len(until_same_json(nodes, f"health/service/labelled?{selection}")) == count
    assert until_same_json(nodes, "catalog/service/labelled")[0]["NodeMeta"] == host.get("agent/self")["Meta"] == {"rack": "a7"}


def test_tokens_slashes_and_null_lists(host, consul):
    for line, body in [
        ("PUT kv/odd/a?token=unknown", b"1"),
        ("GET kv/odd/a?raw&token=anonymous", b""),
        ("PUT kv//odd/b", b"1"),
        ("DELETE kv/odd//?recurse", b""),
        ("GET kv/odd/?keys", b""),
    ]:
        ours, theirs = (node.send(*line.split(), body) for node in (host, consul))
        assert ours.status == theirs.status and (ours.status == 301 or ours.json() == theirs.json()), line
    for settings in [{}, {"NodeChecks": None}, {"Checks": None}, {"Checks": []}, {"ServiceChecks": None}]:
        ours, theirs = (node.get("session/info/" + node.put("session/create", settings)["ID"]) for node in (host, consul))
        assert comparable(ours) == comparable(theirs), settings
