"""What proxies and monitoring conclude from the catalog. These tests send the requests of Fabio and consul_exporter, and apply their rules."""

import http.client
import json
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import until


@pytest.fixture(scope="module")
def host(cluster):
    node = cluster.add(name="db1-example-org", dns=True, settings={"labels": "rack=b1"})
    until(lambda: node.get("catalog/nodes?node-meta=rack:b1") and node.put("kv/ready"))
    return node


class Fabio:
    """Reads the instances of a service only when the index of all checks changes."""

    def __init__(self, node, service):
        self.node, self.service, self.index = node, service, 0

    def next_ports(self):
        answer = self.node.send("GET", f"health/state/any?consistent=&index={self.index}&wait=80s")
        assert answer.index != self.index, "Fabio keeps its routes"
        self.index, checks = answer.index, answer.json()
        down = {check["Node"] for check in checks if check["CheckID"] == "serfHealth" and check["Status"] == "critical"}
        passing = {(check["Node"], check["ServiceID"]) for check in checks if check["Status"] == "passing" and check["Node"] not in down}
        rows = self.node.get(f"catalog/service/{self.service}?consistent=")
        return [row["ServicePort"] for row in rows if (row["Node"], row["ServiceID"]) in passing]

    def follow_until(self, ports):
        until(lambda: self.next_ports() == ports)


def test_a_proxy_follows_moves_and_drops_a_host_whose_daemon_is_off(cluster, host):
    other, fabio = cluster.add(), Fabio(host, "moving")
    for port in range(8001, 8005):
        service = {"Name": "moving", "Port": port, "Tags": ["urlprefix-/"], "Check": {"TTL": "1h", "Status": "passing"}}
        until(lambda service=service: other.send("PUT", "agent/service/register", service).status == 200)
        fabio.follow_until([port])
    until(lambda: host.resolve("moving.service.consul SRV")[1])
    before = other.send("GET", "catalog/services").index
    other.program.process.send_signal(signal.SIGTERM)
    other.program.process.wait(90)
    fabio.follow_until([])
    # The host is still a member, so it was not the end of its grace that has removed the instance.
    until(lambda: not host.resolve("moving.service.consul SRV")[1])
    assert host.resolve("moving.service.hive SRV")[1]
    other.program.start()
    fabio.follow_until([8004])
    assert before < until(lambda: other.send("GET", "catalog/services").index) < 10**14


def test_a_proxy_registers_itself_with_brackets_around_its_ipv4_address(host):
    checks = [{"HTTP": f"http://[127.0.0.1]:{host.port}/", "Interval": "1s"}, {"TCP": f"[127.0.0.1]:{host.port}", "Interval": "1s"}]
    host.put("agent/service/register", {"Name": "fabio", "Port": 9998, "Checks": checks})
    until(lambda: host.get("health/service/fabio?passing"))


def test_an_exporter_reads_all_that_it_needs_on_a_plain_host(cluster, host):
    host.put("agent/service/register", {"Name": "exported", "Check": {"TTL": "1h", "Status": "passing"}})
    assert host.get("status/leader") in host.get("status/peers") and len(host.get("agent/members?wan=1")) == len(cluster.voters)
    assert {member["Name"] for member in host.get("agent/members")} <= {node["Node"] for node in host.get("catalog/nodes?stale=")}
    assert all(host.get(f"health/service/{name}?stale=") for name in host.get("catalog/services?stale="))
    (own,) = host.get("agent/health/service/name/exported?format=json")
    assert own["Service"]["ID"] == "exported" and [check["Status"] for check in own["Checks"]] == ["passing"]


def test_a_check_of_the_host_counts_for_all_its_services_in_the_zones_of_consul(host):
    host.hivemind("service", "create", "unchecked", "--port", "80")
    host.put("agent/service/register", {"Name": "unchecked", "Port": 81})
    cluster_wide = {"Node": "spare", "Address": "192.0.2.3", "Service": {"Service": "unchecked", "Port": 82}}
    host.put("catalog/register", cluster_wide)

    def ports(zone):
        return sorted(record.split()[2] for record in host.resolve(f"unchecked.service.{zone} SRV")[1])

    until(lambda: ports("consul") == ["80", "81", "82"])
    host.put("agent/check/register", {"Name": "disk", "TTL": "1h"})
    until(lambda: ports("consul") == ["82"] and ports("hive") == ["80", "82"])
    assert [row["Checks"] for row in host.get("health/service/unchecked?passing")] == [[]]
    host.put("agent/check/deregister/disk")


def test_a_query_with_the_hash_of_an_instance_waits_for_its_change(host):
    host.put("agent/service/register", {"Name": "hashed", "Port": 1})
    connection = http.client.HTTPConnection("127.0.0.1", host.port, timeout=90)
    connection.request("GET", "/v1/agent/service/hashed")
    response = connection.getresponse()
    known = response.getheader("X-Consul-ContentHash")
    assert json.load(response)["ContentHash"] == known == host.get(f"agent/service/hashed?hash={known}&wait=10ms")["ContentHash"]
    connection.request("GET", f"/v1/agent/service/hashed?hash={known}")
    host.put("agent/service/register", {"Name": "unrelated"})
    host.put("agent/service/register", {"Name": "hashed", "Port": 2})
    assert json.load(connection.getresponse())["Port"] == 2
    connection.close()


def test_a_node_name_with_dots_finds_its_host(host):
    for name, own in [("DB1.example.org", host.name), ("n1.example.org", "n1")]:
        session = host.put("session/create", {"Node": name})["ID"]
        assert session in [found["ID"] for found in host.get(f"session/node/{name}")]
        assert host.get(f"catalog/node/{name}")["Node"]["Node"] == own
    assert host.resolve("db1.example.org.node.consul A") == host.resolve(f"{host.name}.node.hive A") != ("NXDOMAIN", [])
    assert host.send("PUT", "catalog/register", {"Node": "db1.example.org", "Address": "192.0.2.1"}).status == 400


def test_a_reload_changes_the_metadata_of_a_node(cluster, host):
    settings = host.folder / "node.toml"
    settings.write_text(settings.read_text().replace('"rack=b1"', '"rack=b2", "edge"'))
    host.hivemind("reload")
    until(lambda: cluster.nodes[0].get(f"catalog/node/{host.name}")["Node"]["Meta"] == {"rack": "b2", "edge": ""})


def test_a_write_to_the_catalog_needs_a_grant_for_each_service_that_it_changes(cluster, host):
    token = cluster.nodes[0].hivemind("credential", "create", "outside", "--grant", "write global/registry/srv/own")

    def status(service, address="192.0.2.4"):
        body = {"Node": "shared", "Address": address, "Service": {"Service": service}}
        return host.send("PUT", f"catalog/register?token={token}", body).status

    host.put("catalog/register", {"Node": "shared", "Address": "192.0.2.4", "Service": {"Service": "foreign"}})
    until(lambda: status("own") == 200)
    assert [status("foreign"), status("own", "192.0.2.5")] == [403, 403]
    assert host.send("PUT", f"catalog/deregister?token={token}", {"Node": "shared"}).status == 403
    until(lambda: sorted(host.get("catalog/node/shared")["Services"]) == ["foreign", "own"])
    assert "srv/own/shared" in cluster.nodes[0].hivemind("kv", "--table", "registry", "list", "srv/own")


def test_writes_to_one_node_at_the_same_time_lose_nothing(cluster, host):
    def register(number):
        body = {"Node": "busy", "Address": "192.0.2.6", "SkipNodeUpdate": True, "Service": {"Service": "busy", "ID": str(number)}}
        return cluster.nodes[number % 3].put("catalog/register", body)

    with ThreadPoolExecutor(6) as pool:
        assert all(pool.map(register, range(6)))
    until(lambda: len(host.get("catalog/service/busy")) == 6)
