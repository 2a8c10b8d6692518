"""Grants that cover later names, and entries that must not reach beyond their grant."""

import json

import pytest

from harness import Cluster, send, until
from harness.consul import HivemindAgent, HivemindCluster

SECRET = "hunter222"


@pytest.fixture(scope="module")
def site():
    with HivemindCluster(voters=1) as started:
        started.add(dns=True)
        yield started


def bearer(site, name, *grants):
    """The header for a new credential, as soon as all nodes know it."""
    secret = site.nodes[0].hivemind("credential", "create", name, *(f"--grant={grant}" for grant in grants))
    headers = {"Authorization": f"Bearer {secret}"}
    until(lambda: all(node.send("GET", "catalog/nodes", headers=headers).status == 200 for node in site.nodes))
    return headers


def test_a_closed_table_opens_only_to_grants_on_its_paths(site):
    voter, host = site.nodes
    reader = bearer(site, "reader", "read global/kv/*")
    shop = bearer(site, "shop", "write global/kv/shop")
    former = bearer(site, "former", "write */*")
    for key in ["shop/a", "other/a", "db/a"]:
        voter.put(f"kv/{key}", SECRET.encode())
    until(lambda: SECRET in host.request("GET", "/api/v1/kv/other/a?consistency=local"))
    voter.hivemind("kv", "protect", "db")
    voter.hivemind("kv", "protect", "--all")
    until(lambda: send(host.ports.http, "GET", "/api/v1/kv/other/a?consistency=local").status == 403)

    for node in site.nodes:
        for headers in [{}, former]:
            for path in ["kv", "kv/other/a", "kv?consistency=local", "entries", "folder", "streams/kv/records?from=start"]:
                assert send(node.ports.http, "GET", f"/api/v1/{path}", headers=headers).status == 403, path
            for line in ["GET kv/other/a?stale", "GET kv/?recurse", "GET kv/?keys", "PUT kv/later", "DELETE kv/?recurse"]:
                assert node.send(*line.split(), headers=headers).status == 403, line
    assert host.send("PUT", "kv/shop/later", b"1", shop).json()
    assert host.send("GET", "kv/?keys", headers=shop).json() == ["shop/a", "shop/later"]
    assert host.send("GET", "kv/?keys", headers=reader).json() == ["other/a", "shop/a", "shop/later"]

    file = site.folder / "shop"
    file.write_text(shop["Authorization"].split()[1])
    voter.hivemind("stream", "create", "moved", "--table")
    voter.hivemind("kv", "import", "--table", "moved", input=voter.hivemind("kv", "export", "shop/", "--credential-file", file))
    assert send(voter.ports.http, "GET", "/api/v1/kv/shop/a?table=moved").status == 403


def test_a_grant_for_many_services_changes_nothing_of_the_host(site):
    host = site.nodes[1]
    for name, grant, statuses in [("jobs", "register job-*", [200, 403, 403]), ("scheduler", "register service/*", [200, 200, 200])]:
        headers = bearer(site, name, grant)
        found = [host.send("PUT", "agent/service/register", {"Name": service}, headers).status for service in ["job-1", "job-", "*"]]
        assert found == statuses
        assert host.send("PUT", "agent/maintenance?enable=true", headers=headers).status == 403
        assert host.send("PUT", "agent/check/register", {"Name": "disk", "TTL": "1h"}, headers).status == 403


def test_the_entry_of_one_outside_service_neither_moves_nor_stops_nor_blocks_another(site):
    host = site.nodes[1]
    node = {"Node": "legacy", "Address": "192.0.2.20", "NodeMeta": {"rack": "1"}}
    teams = {name: bearer(site, name, f"write global/registry/srv/{name}") for name in ["pay", "web"]}
    # The first of these creates the registry.
    for name, headers in teams.items():
        assert host.send("PUT", "catalog/register", node | {"Service": {"Service": name, "Port": 80}}, headers).json()
    until(lambda: host.get("health/service/web?passing"))
    ((name, entry),) = json.loads(site.nodes[0].request("GET", "/srv/web")).items()
    failing = {"name": "alive", "notes": "", "kind": "", "instance": "pay", "health": {"status": "failing"}}
    entry["outside"]["node"] |= {"address": "192.0.2.66", "meta": {}, "checks": {"ping": failing}}
    assert send(host.ports.http, "PUT", f"/srv/web/{name}", entry, teams["web"]).status < 300
    until(lambda: not host.get("health/service/web?passing"))

    report = node | {"Check": {"Name": "alive", "ServiceID": "pay", "Status": "passing"}}
    assert host.send("PUT", "catalog/register", report, teams["pay"]).json()
    until(lambda: host.get("health/checks/pay"))
    (pay,) = host.get("health/service/pay?passing&node-meta=rack:1")
    assert pay["Node"]["Address"] == "192.0.2.20"
    until(lambda: host.resolve("pay.service.consul A")[1] == ["192.0.2.20"])
    assert host.resolve("legacy.node.hive A")[1] != ["192.0.2.66"]


def test_the_grant_for_all_instances_includes_no_lock(site):
    host = site.nodes[1]
    headers = bearer(site, "monitor", "write global/registry/srv/*")
    registration = {"Node": "archive", "Address": "192.0.2.30", "Service": {"Service": "ftp", "Port": 21}}
    assert host.send("PUT", "catalog/register", registration, headers).json()
    for lock in ["ftp", "jobs%2Fimport"]:
        assert send(host.ports.http, "POST", f"/srv/{lock}/leader?ttl=15s", {"name": "a"}, headers).status == 403
    assert host.send("PUT", "catalog/deregister", {"Node": "archive"}, headers).json()


def test_only_an_administrator_writes_the_decision_of_the_switch(site):
    voter = site.nodes[0]
    voter.hivemind("stream", "create", "consul-switch", "--table")
    path = "/api/v1/kv/sites?table=consul-switch"
    assert send(voter.ports.http, "PUT", path, b"{}", bearer(site, "writer", "write */*")).status == 403
    assert "anonymous client" in send(voter.ports.http, "PUT", path, b"{}").text
    assert send(voter.socket, "GET", path).status == 404
    assert send(voter.socket, "PUT", path, b"{}").status < 300


def test_only_their_own_grants_open_the_routes_of_an_agent():
    with Cluster() as cluster:
        node = HivemindAgent(cluster, "n1")
        cluster.bootstrap([node])

        def create(name, *options):
            return {"X-Consul-Token": node.hivemind("credential", "create", name, *options)}

        # An import leaves this one.
        create("anonymous 00000000-0000-0000-0000-000000000002", "--right=read")
        former = create("former", "--grant=write */*", "--grant=register web")
        adopted = create("adopted", "--grant=read agent/self", "--grant=read agent/services")
        with node.stopped():
            node.config.write_text(node.config.read_text().replace('anonymous = "write"', 'anonymous = "none"'))
        for path in ["agent/self", "agent/services"]:
            until(lambda path=path: node.send("GET", path, headers=adopted).status == 200)
            assert node.send("GET", path, headers=former).status == 403
        assert node.send("GET", "catalog/nodes", headers=adopted).status == 403
