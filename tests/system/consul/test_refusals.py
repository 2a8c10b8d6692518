"""Bad input, missing rights, many waiting clients, and a lost quorum."""

import base64
import contextlib
import json
import resource
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import until
from harness.consul import HivemindCluster

UNKNOWN = "11111111-2222-3333-4444-555555555555"


def setting(size):
    return {"KV": {"Verb": "set", "Key": "kept", "Value": base64.b64encode(b"x" * size).decode()}}


def with_check(**check):
    return {"Name": "refused", "Check": check}


BAD_INPUT = [
    ("PUT session/create", b"{", 400, "Request decode failed"),
    ("PUT session/create", {"ttl": "1s"}, 500, "Invalid Session TTL"),
    ("PUT session/create", {"Checks": ["other"]}, 400, "only on the check serfHealth"),
    (f"PUT session/renew/{UNKNOWN}", b"", 404, "not found"),
    (f"PUT kv/kept?acquire={UNKNOWN}", b"", 500, "invalid session"),
    ("PUT kv/kept?cas=", b"", 400, "Invalid cas"),
    ("PUT kv/kept", b"x" * 524_289, 413, "too large"),
    ("PUT kv/" + "k" * 4_097, b"", 400, "4096 bytes"),
    ("DELETE kv/", b"", 400, "Missing key name"),
    ("PUT txn", [setting(1), setting(600_000)], 413, "too large"),
    ("PUT txn", [setting(2_000_000)], 413, "too large"),
    ("PUT txn", [setting(1)] * 129, 413, "too many operations"),
    ("PUT txn", [setting(1), {"Node": {}}], 400, "only operations of the type KV"),
    ("PUT agent/service/register", with_check(Args=["/bin/true"], Interval="1s"), 400, "runs a program"),
    ("PUT agent/service/register", with_check(HTTP="grpc://127.0.0.1:1", Interval="1s"), 400, "starts with http://"),
    ("PUT agent/service/register", with_check(GRPC="127.0.0.1", Interval="1s"), 400, "gRPC with a port"),
    ("PUT agent/service/register", with_check(TTL="9999999999h"), 400, "a year"),
    ("PUT agent/service/register", with_check(HTTP="http://127.0.0.1:1", Interval="1s", Header={"A": ["b\nC:d"]}), 400, "one line"),
    ("PUT agent/service/register", {"Name": "refused", "Tags": ["x" * 200_000]}, 400, "too large"),
    ("GET catalog/nodes?filter=Node+matches+n", b"", 400, "Invalid filter"),
    ("GET session/list?filter=Name==a", b"", 400, "cannot have a filter"),
    ("GET catalog/nodes?stale&consistent", b"", 400, "Cannot specify"),
    ("GET catalog/nodes?dc=other", b"", 500, "No path to datacenter"),
    ("PUT catalog/register", {"Node": "refused"}, 400, "Must provide address"),
    ("PUT catalog/register", {"Node": "refused", "Address": "10.0.0.256"}, 400, "nor a host name"),
    ("PUT catalog/register", {"Node": "refused", "Address": "192.0.2.1", "Check": {"Name": "a", "Status": "fine"}}, 400, "check status"),
    ("PUT catalog/register", {"Node": "refused", "Address": "192.0.2.1", "Check": {"Name": "a", "ServiceID": "b"}}, 500, "Missing service"),
    ("PUT catalog/deregister", {"Node": "n1"}, 400, "of this cluster"),
    ("PUT catalog/deregister", {"Node": "refused", "Service": "web"}, 400, "unknown field"),
    ("PUT txn", [{"KV": {"Verb": "delete", "Key": "kept", "Namespace": "other"}}], 400, "Namespace"),
    ("GET acl/tokens", b"", 501, "hivemind"),
]


@pytest.mark.parametrize("line, body, status, words", BAD_INPUT, ids=[case[3] for case in BAD_INPUT])
def test_bad_input_is_refused_and_changes_nothing(cluster, line, body, status, words):
    node = cluster.nodes[1]
    node.put("kv/kept", 1)
    answer = node.send(*line.split(), body)
    assert answer.status == status and words in answer.text, answer
    assert node.get("kv/kept?raw") == 1 and "refused" not in node.get("agent/services") and node.get("catalog/node/refused") is None


def test_a_token_has_the_grants_of_its_credential_and_is_not_logged(cluster):
    voter, host = cluster.nodes[0], cluster.add(settings={"http.anonymous": "read"})
    token = voter.hivemind("credential", "create", "tofu", "--grant", "write global/kv/state", "--grant", "register own")
    voter.hivemind("kv", "protect", "state")
    until(lambda: host.put(f"kv/state/a?token={token}", b"secret"))
    for line, body, statuses in [
        ("GET kv/state/a", b"", [403, 200]),
        ("GET kv/state?recurse", b"", [404, 200]),
        ("PUT txn", [{"KV": {"Verb": "get-tree", "Key": "state/"}}], [403, 200]),
        ("GET kv/state/?recurse", b"", [403, 200]),
        ("PUT kv/other", b"", [403, 403]),
        ("PUT session/create", b"", [403, 200]),
        ("PUT agent/service/register", {"Name": "own"}, [403, 200]),
        ("PUT agent/service/register", {"Name": "other"}, [403, 403]),
        ("PUT agent/check/register", {"Name": "of the host", "TTL": "1h"}, [403, 403]),
        ("PUT agent/maintenance?enable=true", b"", [403, 403]),
    ]:
        assert [host.send(*line.split(), body, {"X-Consul-Token": given}).status for given in ["", token]] == statuses, line
    foreign = [{"Host": "other.test"}, {"Origin": "http://other.test"}, {"X-Forwarded-For": "192.0.2.1"}, {"Authorization": "Bearer wrong"}]
    assert [host.send("GET", "catalog/nodes", headers=headers).status for headers in foreign] == [421, 403, 403, 403]
    assert "/v1/kv/state/a" in host.program.log.read_text() and token not in host.program.log.read_text()


def test_ten_thousand_blocking_queries_wake_only_for_their_own_results(cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, (11_000, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    node, paths = cluster.nodes[2], ["health/service/awaited?stale", "kv/awaited?recurse"]
    known = [node.send("GET", path).index for path in paths]
    assert [node.send("GET", f"{path}&index={2**60}").index for path in paths] == known, "an index from the future does not wait"
    with contextlib.ExitStack() as stack:
        clients = []
        for path, index in list(zip(paths, known, strict=True)) * 5_000:
            clients.append(stack.enter_context(socket.create_connection(("127.0.0.1", node.port), timeout=120)))
            clients[-1].sendall(f"GET /v1/{path}&index={index} HTTP/1.0\r\n\r\n".encode())
        for name in ["unrelated", "awaited"]:
            node.put(f"kv/{name}")
            node.put("agent/service/register", {"Name": name})
        for client in clients:
            assert b'"awaited"' in client.makefile("rb").read()


def test_a_prefix_can_have_more_keys_than_a_page_or_a_transaction(cluster):
    node = cluster.nodes[0]
    node.hivemind("kv", "import", input=json.dumps([{"key": f"many/{number}", "value": ""} for number in range(10_001)]))
    before = node.send("GET", "kv/many/?keys")
    assert len(before.json()) == 10_001 and node.send("DELETE", "kv/many/?recurse").json()
    after = node.send("GET", "kv/many/?keys")
    assert after.status == 404 and after.index > before.index


def test_without_a_quorum_stale_reads_and_checks_go_on():
    with HivemindCluster() as cluster:
        host, (voter, *others, _) = cluster.add(), cluster.nodes
        session = until(lambda: host.put("session/create", {"TTL": "1h", "Checks": []}))["ID"]
        assert host.put(f"kv/held?acquire={session}", 1)
        # The write may have needed only the other two voters.
        assert voter.get("kv/held?consistent&raw") == 1
        for node in others:
            node.program.kill()
        until(lambda: host.api("status")["condition"]["degraded"])
        lines = ["GET kv/held", "PUT kv/other", f"PUT session/renew/{session}", "GET catalog/services", "GET catalog/services?consistent"]
        with ThreadPoolExecutor(len(lines)) as pool:
            assert list(pool.map(lambda line: host.send(*line.split()).status, lines)) == [500] * len(lines)
        voter.put("agent/service/register", {"Name": "web", "Check": {"TTL": "1h", "Status": "passing"}})
        until(lambda: host.get("health/service/web?passing&stale"))
        voter.put("agent/check/fail/service:web")
        until(lambda: host.get("health/service/web?passing&stale") == [])
        assert voter.get("kv/held?stale&raw") == 1
        others[0].program.start()
        assert until(lambda: host.get("kv/held"))[0]["Session"] == session


def test_an_outside_node_does_not_stay_under_its_old_name(cluster):
    node = cluster.nodes[0]
    registration = {"ID": "40e4a748-2192-161a-0510-9bf59fe950b5", "Address": "192.0.2.5", "Service": {"Service": "renamed", "Port": 5}}
    node.put("catalog/register", registration | {"Node": "old"})
    until(lambda: node.get("catalog/service/renamed"))
    assert node.send("PUT", "catalog/register", registration | {"Node": "new"}).status == 400
    node.put("catalog/deregister", {"Node": "old"})
    until(lambda: node.put("catalog/register", registration | {"Node": "new"}))
    until(lambda: [instance["Node"] for instance in node.get("catalog/service/renamed")] == ["new"])
    node.put("catalog/deregister", {"Node": "new"})
