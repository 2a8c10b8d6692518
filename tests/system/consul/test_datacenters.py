"""Two sites with different names as datacenters."""

from harness import Cluster, until
from harness.consul import HivemindAgent


def host_in(cluster: Cluster, name: str, site: str, datacenter: str) -> HivemindAgent:
    host = HivemindAgent(cluster, name)
    host.admission_options += ["--site", site]
    host.grants = ["write */*"]
    host.settings["consul_api.datacenter"] = datacenter
    return host


def test_each_datacenter_has_its_own_nodes_and_keys() -> None:
    with Cluster() as cluster:
        oslo = host_in(cluster, "oslo1", "oslo", "dc1")
        bergen = host_in(cluster, "bergen1", "bergen", "dc2")
        bergen.admission_options += ["--regions", "west"]
        bergen.settings["consul_api.region"] = "west"
        cluster.bootstrap([oslo])
        cluster.admit(bergen)
        oslo.hivemind("region", "create", "west", "--voters", "1")
        until(lambda: oslo.get("catalog/datacenters") == ["dc1", "dc2"] and bergen.get("catalog/datacenters") == ["dc2", "dc1"])
        until(lambda: bergen.put("kv/leader", b"bergen1"))
        oslo.put("kv/leader", b"oslo1")
        for number, host in enumerate((oslo, bergen), start=1):
            host.put("agent/service/register", {"Name": "db", "Port": number})
            host.put("catalog/register", {"Node": "archive", "Address": f"192.0.2.{number}", "Service": {"Service": "db", "Port": number}})

        def instances(host: HivemindAgent, query: str) -> list[str]:
            return [f"{row['Node']}.{row['Datacenter']}:{row['ServicePort']}" for row in host.get(f"catalog/service/db?{query}")]

        until(lambda: instances(oslo, "dc=dc2") == instances(bergen, "") == ["archive.dc2:2", "bergen1.dc2:2"])
        until(lambda: instances(oslo, "") == instances(bergen, "dc=dc1") == ["archive.dc1:1", "oslo1.dc1:1"])
        assert instances(oslo, "near=_agent") == ["oslo1.dc1:1", "archive.dc1:1"]
        assert [member["Name"] for member in bergen.get("agent/members")] == ["bergen1"]
        until(lambda: oslo.send("GET", "kv/leader?raw&dc=dc2").text == "bergen1")
        assert oslo.send("GET", "kv/leader?raw&datacenter=dc2").text == "bergen1"
        assert instances(oslo, "datacenter=dc2") == instances(oslo, "dc=dc2")
        assert oslo.send("GET", "kv/leader?raw").text == "oslo1"
        assert oslo.send("GET", "catalog/nodes?dc=dc3").status == 500

        for number, host in enumerate((oslo, bergen), start=1):
            host.hivemind("srv", "set", "mail", f"relay{number}", f"smtp=192.0.2.9:{number}")
        until(lambda: [[row["ServicePort"] for row in oslo.get(f"catalog/service/mail?dc={dc}")] for dc in ("dc1", "dc2")] == [[1], [2]])

        oslo.hivemind("kv", "protect", "--all", "--region", "west")
        assert bergen.send("GET", "kv/leader").status == 403
