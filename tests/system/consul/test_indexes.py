"""Some clients compare the indexes of single objects, or look for those above the index of their last response."""

from harness import until
from harness.consul import Agent, HivemindCluster

Indexes = dict[str, tuple[int, int]]


def read(host: Agent, service: str) -> tuple[int, Indexes]:
    """The index of the response, and those of the objects of a service."""
    answer = host.send("GET", f"health/service/{service}")
    objects = {}
    for entry in answer.json():
        objects["node"] = entry["Node"]
        objects[entry["Service"]["ID"]] = entry["Service"]
        objects |= {check["CheckID"]: check for check in entry["Checks"]}
    return answer.index, {name: (one["CreateIndex"], one["ModifyIndex"]) for name, one in objects.items()}


def assert_changes(host: Agent, service: str, path: str, body: object, modified: set[str], created: set[str]) -> None:
    known, before = read(host, service)
    host.put(path, body)
    until(lambda: {name for name, (_, index) in read(host, service)[1].items() if index > known} == modified | created)
    last, after = read(host, service)
    assert {name for name in after if after[name] != before.get(name)} == modified | created
    assert {name for name, (index, _) in after.items() if index > known} == created
    assert all(0 < create <= modify <= last < 10**14 for create, modify in after.values())


def test_only_the_objects_that_change_get_a_new_index(cluster: HivemindCluster) -> None:
    host = cluster.nodes[0]
    first = {"Name": "indexed", "ID": "a", "Port": 1, "Check": {"TTL": "1h", "Status": "passing"}}
    host.put("agent/service/register", first)
    until(lambda: "service:a" in read(host, "indexed")[1])
    steps: list[tuple[str, object, set[str], set[str]]] = [
        ("service/register", {"Name": "indexed", "ID": "b", "Port": 2}, set(), {"b"}),
        ("service/register", {"Name": "indexed", "ID": "b", "Port": 3}, {"b"}, set()),
        ("service/register", {"Name": "indexed", "ID": "b", "Port": 3}, set(), set()),
        ("service/register", {"Name": "unrelated", "Port": 4}, set(), set()),
        ("check/fail/service:a", b"", {"service:a"}, set()),
        ("service/maintenance/b?enable=true", b"", set(), {"_service_maintenance:b"}),
    ]
    for path, body, modified, created in steps:
        print(path, body)
        assert_changes(host, "indexed", f"agent/{path}", body, modified, created)

    # Each route has the same indexes for an object.
    _, expected = read(host, "indexed")
    listed = host.get(f"catalog/node-services/{host.name}")
    for name, one in [
        ("node", listed["Node"]),
        ("node", next(node for node in host.get("catalog/nodes") if node["Node"] == host.name)),
        ("b", next(service for service in listed["Services"] if service["ID"] == "b")),
        ("b", host.get(f"catalog/node/{host.name}")["Services"]["b"]),
        ("b", next(row for row in host.get("catalog/service/indexed") if row["ServiceID"] == "b")),
        ("service:a", next(check for check in host.get("health/state/critical") if check["CheckID"] == "service:a")),
    ]:
        assert (one["CreateIndex"], one["ModifyIndex"]) == expected[name], name

    host.put("agent/service/deregister/b")
    until(lambda: "b" not in read(host, "indexed")[1])
    assert_changes(host, "indexed", "agent/service/register", {"Name": "indexed", "ID": "b", "Port": 3}, set(), {"b"})
    for instance in ["a", "b", "unrelated"]:
        host.put(f"agent/service/deregister/{instance}")


def test_a_node_that_moves_gets_a_new_index(cluster: HivemindCluster) -> None:
    host = cluster.nodes[0]
    far = {"Node": "moving", "Address": "192.0.2.5", "Service": {"Service": "moved", "Port": 5}}
    host.put("catalog/register", far)
    until(lambda: read(host, "moved")[1])
    [before] = host.get("catalog/service/moved")
    assert_changes(host, "moved", "catalog/register", far | {"Address": "192.0.2.6"}, {"node"}, set())
    [after] = host.get("catalog/service/moved")
    assert after["CreateIndex"] == before["CreateIndex"]
    assert after["ModifyIndex"] > before["ModifyIndex"]
    host.put("catalog/deregister", {"Node": "moving"})


def test_a_renewal_keeps_the_indexes_of_a_session(cluster: HivemindCluster) -> None:
    host = cluster.nodes[0]
    session = host.put("session/create", {"TTL": "60s"})["ID"]
    [created] = host.get(f"session/info/{session}")
    assert host.put(f"session/renew/{session}") == [created] == host.get(f"session/info/{session}")
    assert created["CreateIndex"] == created["ModifyIndex"] > 1
    host.put(f"session/destroy/{session}")
