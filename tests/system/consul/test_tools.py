"""Consul's own tool and Traefik, unmodified, against three daemons."""

import json
import sys

import pytest

from harness import free_port, send, until
from harness.consul import CLIENTS


def test_keys_are_those_of_hivemind_and_survive_export_and_import(cluster):
    one, other, *_ = cluster.nodes
    for key in ["tool/a b", "tool/dir/", "tool/plain"]:
        one.consul("kv", "put", f"-flags={2**64 - 1}", key, "blue")
    assert other.hivemind("kv", "show", "tool/plain") == "blue"
    other.hivemind("kv", "set", "tool/own", "red")
    assert one.consul("kv", "get", "tool/own") == "red"
    exported = one.consul("kv", "export", "tool/")
    one.consul("kv", "delete", "-recurse", "tool/")
    assert other.consul("kv", "get", "-keys", "tool/") == ""
    other.hivemind("kv", "import", input=exported)
    assert one.consul("kv", "export", "tool/") == exported
    assert json.loads(one.hivemind("kv", "export", "tool/")) == json.loads(exported)


def test_a_session_lasts_twice_its_ttl(cluster):
    session = cluster.nodes[0].put("session/create", {"ttl": "150.0s", "lockdelay": 3})["ID"]
    shown = json.loads(cluster.nodes[1].hivemind("session", "show", session, "--json"))
    assert (shown["ttl_ms"], shown["settings"]["lock_delay_ms"], shown["settings"]["host"]) == (300_000, 3_000, "n1")


@pytest.mark.parametrize("limit", [1, 2])
def test_a_lock_admits_no_more_than_its_limit(cluster, limit):
    trace = cluster.folder / f"trace{limit}"
    command = [CLIENTS / "consul", "lock", f"-n={limit}", f"locks/{limit}", f"printf + >>{trace}; sleep 0.3; printf - >>{trace}"]
    for program in [cluster.spawn("lock", *command, env=node.environment()) for node in cluster.nodes[:3]]:
        assert program.process.wait(90) == 0, program.log.read_text()
    assert len(trace.read_text()) == 6 and "+" * (limit + 1) not in trace.read_text()


def test_services_members_maintenance_and_watches(cluster):
    voter, host, seen = cluster.nodes[0], cluster.add(), cluster.folder / "seen"
    until(lambda: host.consul("members").count("alive") == len(cluster.nodes))
    cluster.spawn(
        "watch", CLIENTS / "consul", "watch", "-type=service", "-service=shop", "-passingonly=true", f"cat >{seen}", env=voter.environment()
    )
    host.consul("services", "register", "-name=shop", "-port=80", "-tag=v2", "-meta=env=prod", "-address=192.0.2.7")
    for selection in [["-service=shop"], []]:
        until(lambda: "192.0.2.7" in seen.read_text())
        host.consul("maint", "-enable", "-reason=new disk", *selection)
        until(lambda: seen.read_text().strip() == "[]")
        assert "new disk" in host.consul("maint") and "new disk" in voter.hivemind("service", "show", "shop")
        host.consul("maint", "-disable", *selection)
    assert "v2" in voter.consul("catalog", "services", "-tags") and host.name in voter.consul("catalog", "nodes", "-service=shop")
    assert voter.consul("catalog", "datacenters") == "dc1"
    host.consul("services", "deregister", "-id=shop")
    assert "shop" not in host.consul("catalog", "services")


def test_traefik_routes_by_tags_and_by_keys_and_follows_a_check(cluster):
    (proxy, host, _), front, back, health = cluster.nodes[:3], free_port(), free_port(), cluster.folder / "site/health"
    health.parent.mkdir()
    health.touch()
    cluster.spawn("site", sys.executable, "-m", "http.server", "--bind", "127.0.0.1", back, cwd=health.parent)
    proxy.put("kv/traefik/http/services/keyed/loadbalancer/servers/0/url", f"http://127.0.0.1:{back}".encode())
    catalog = [f"endpoint.address=127.0.0.1:{proxy.port}", "watch=true", "exposedByDefault=false"]
    options = [
        "--global.checkNewVersion=false",
        f"--entrypoints.web.address=127.0.0.1:{front}",
        "--providers.providersThrottleDuration=100ms",
        f"--providers.consul.endpoints=127.0.0.1:{proxy.port}",
    ]
    cluster.spawn("traefik", CLIENTS / "traefik", *options, *(f"--providers.consulcatalog.{option}" for option in catalog))

    def wait_for(name, status):
        until(lambda: send(front, "GET", "/", headers={"Host": name}).status == status)

    tags = ["traefik.enable=true", "traefik.http.routers.tagged.rule=Host(`tags.test`)"]
    check = {"HTTP": f"http://127.0.0.1:{back}/health", "Interval": "1s"}
    host.put("agent/service/register", {"Name": "site", "Port": back, "Tags": tags, "Check": check})
    wait_for("tags.test", 200)
    proxy.put("kv/traefik/http/routers/keyed/service", b"keyed")
    proxy.put("kv/traefik/http/routers/keyed/rule", b"Host(`keys.test`)")
    wait_for("keys.test", 200)
    health.unlink()
    wait_for("tags.test", 404)
    health.touch()
    wait_for("tags.test", 200)
