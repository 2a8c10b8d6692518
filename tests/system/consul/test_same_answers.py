"""Sends seeded random requests to hivemind and to Consul. The answers must be the same, apart from ids and the values of indexes."""

import json
import os
import random
import re
from urllib.parse import quote

import pytest

from clusters import Cluster, until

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


@pytest.fixture(scope="module")
def consul():
    with Cluster("consul", voters=1) as started:
        yield started.nodes[0]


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
        if request[1] == "txn":
            # Consul reports a new index for a write that changes nothing, although the key keeps its own.
            text = re.sub(r'"(Create|Modify)Index":\d+', '"Index":0', text)
        body = json.loads(text, object_hook=without_indexes) if text.startswith(("[", "{")) else text
        if isinstance(body, dict):
            body = body["Results"] or [], body["Errors"] or []
        yield request, (answer.status, body)


@pytest.mark.parametrize("seed", SEEDS)
def test_keys_sessions_and_transactions(cluster, consul, seed):
    statuses = set()
    for (request, ours), (_, theirs) in zip(key_requests(cluster.nodes[0], seed), key_requests(consul, seed), strict=True):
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


@pytest.mark.parametrize("seed", SEEDS)
def test_services_and_checks(cluster, consul, seed):
    draw, nodes, name = random.Random(seed), [cluster.nodes[0], consul], f"Same_{seed}"
    ids = [f"{name}/{number}" for number in range(3)]

    def assert_same(path):
        ours, theirs = (comparable(node.get(path)) for node in nodes)
        assert ours == theirs, path
        return True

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
            # Consul's catalog follows its agent a little later.
            until(lambda read=read: assert_same(read), 15)
