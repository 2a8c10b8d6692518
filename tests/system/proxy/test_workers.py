"""No reader gives a worker to clients, in this version or in the last release."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from harness import PROGRAMS, Cluster, Node, send, until
from harness.dns_client import TYPES, lookup
from harness.network import free_port
from harness.nginx import Nginx, start_nginx
from harness.programs import CommandError
from harness.release import released_programs

JSON = {"Content-Type": "application/json"}
WEB_PORT = 9051
#: `mailer` passes its checks. All instances of `indexer` fail, which would serve any other service.
SERVICES = f"""
addresses = ["127.0.0.1"]
service = [
    {{ name = "web", port = {WEB_PORT}, check = "/" }},
    {{ name = "mailer", tags = ["v2"], check = "tcp://127.0.0.1:{WEB_PORT}" }},
    {{ name = "mailer", id = "mailer-2", check = "http://127.0.0.1:{WEB_PORT}/" }},
    {{ name = "indexer", check_ttl = 600 }},
]
http = [
    {{ names = ["web.test"], service = "web" }},
    {{ names = ["mailer.test"], service = "mailer" }},
    {{ names = ["indexer.test"], service = "indexer" }},
]
"""
WORKERS = ["mailer", "indexer"]
#: So many services need the compressed encoding.
FILLERS = "".join(f'[[service]]\nname = "filler"\nport = {port}\n' for port in range(1, 601))


class Fleet(Cluster):
    """A host with workers, and two nodes with all readers. The second one runs the given programs."""

    def __init__(self, programs: Path) -> None:
        super().__init__()
        self._programs = programs

    def set_up(self) -> None:
        start_nginx(self.folder / "application", f"server {{ listen {WEB_PORT}; return 200 web; }}")
        self.proxy_ports: dict[Node, int] = {}
        self.consul_ports: dict[Node, int] = {}
        self.proxies: dict[Node, Nginx] = {}
        self.new = self.reader("new", PROGRAMS)
        self.new.own_options.append("--hold-features")
        self.bootstrap([self.new])
        self.new.hivemind("features", "release", "--all")
        self.other = self.reader("other", self._programs)
        self.admit(self.other)
        self.host = Node(self, "host")
        self.host.roles.append("host")
        self.host.publish("services", SERVICES)
        self.admit(self.host)

    def reader(self, name: str, programs: Path) -> Node:
        node = Node(self, name, programs=programs)
        self.proxies[node] = Nginx(node)
        self.callback(self.proxies[node].stop)
        self.proxy_ports[node] = free_port()
        self.consul_ports[node] = free_port()
        node.roles += ["dns_processor", "consul_api", "hosts_file"]
        node.settings |= {
            "nginx.listen": f"127.0.0.1:{self.proxy_ports[node]}",
            "consul_api.listen": f"127.0.0.1:{self.consul_ports[node]}",
            "dns_processor.zones": "hive.,consul.",
            "hosts_file.path": str(node.folder / "hosts"),
        }
        return node

    def listed(self, node: Node, service: str) -> list[Any]:
        return [one for one in node.api("services?down=true&limit=1000")["services"] if one["name"] == service]

    def statuses(self, node: Node, service: str) -> list[str]:
        return [one["status"] for one in self.listed(node, service)]

    def proxy_status(self, node: Node, service: str) -> int:
        return send(self.proxy_ports[node], "GET", "/", headers={"Host": f"{service}.test"}).status

    def readers_with(self, node: Node, service: str) -> set[str]:
        """The readers on this node that give the service to clients."""
        forms = ["{}.service.hive", "v2.{}.service.hive", "_{}._tcp.service.hive", "{}.near.hive", "{}.service.consul"]
        replies = [lookup(node.ports.dns, form.format(service), kind) for form in forms for kind in TYPES]
        has_it = {
            "dns": any(reply.answers for reply in replies),
            "nginx": self.proxy_status(node, service) != 503,
            "consul": send(self.consul_ports[node], "GET", f"/v1/health/service/{service}").json(),
            "list": any(one["served"] or "address" in one for one in self.listed(node, service)),
            "prometheus": f'"{service}"' in json.dumps(node.api("prometheus/services")),
            "hosts_file": service in (node.folder / "hosts").read_text(),
        }
        return {reader for reader, found in has_it.items() if found}

    def assert_only_web_is_served(self) -> None:
        for node in (self.new, self.other):
            until(lambda: self.readers_with(node, "web") == {"dns", "nginx", "consul", "list", "prometheus"})  # noqa: B023
            until(lambda: self.proxy_status(node, "web") == 200)  # noqa: B023
            # After a reload by the last release, the former process of nginx still accepts requests for 100 ms.
            until(lambda: len(self.proxies[node].workers()) == 1)  # noqa: B023
            for worker in WORKERS:
                assert self.readers_with(node, worker) == set(), (node.name, worker)


@pytest.fixture(scope="module", params=["today", "last_release"])
def fleet(request: pytest.FixtureRequest) -> Iterator[Fleet]:
    with Fleet(PROGRAMS if request.param == "today" else released_programs()) as started:
        until(lambda: started.statuses(started.new, "mailer") == ["passing"] * 2)
        yield started


def test_no_reader_serves_a_worker_in_either_encoding(fleet: Fleet) -> None:
    fleet.assert_only_web_is_served()
    fleet.host.publish("fillers", FILLERS)
    until(lambda: all(len(fleet.listed(node, "filler")) == 600 for node in (fleet.new, fleet.other)))
    assert fleet.statuses(fleet.new, "mailer") == ["passing"] * 2
    fleet.assert_only_web_is_served()
    (fleet.host.host_files / "fillers.toml").unlink()
    until(lambda: not fleet.listed(fleet.new, "filler"))


def test_people_see_a_worker_without_a_port_and_its_failure_is_a_problem(fleet: Fleet) -> None:
    assert {(one["id"], one["worker"]) for one in fleet.listed(fleet.new, "mailer")} == {("mailer", True), ("mailer-2", True)}
    until(lambda: "indexer" in json.dumps(fleet.new.api("problems")))
    texts = [
        fleet.new.hivemind("services"),
        fleet.new.hivemind("explain", "mailer.service.hive"),
        fleet.new.hivemind("timeline", "--service", "mailer"),
        fleet.host.hivemind("service", "drain", "mailer"),
        fleet.host.hivemind("service", "resume", "mailer", "--wait"),
        json.dumps(fleet.new.api("problems")),
    ]
    for text in texts:
        assert not any(wrong in text for wrong in ("er:0", "host:0", "port 0", " 0 ", "no address")), text


def test_a_run_selects_the_hosts_of_a_worker(fleet: Fleet) -> None:
    until(lambda: fleet.new.hivemind("run", "--service", "mailer", "--dry-run").split() == ["host"], 10)


def test_a_silent_host_keeps_only_its_service_with_a_port(fleet: Fleet) -> None:
    with fleet.host.stopped(is_crash=True):
        until(lambda: fleet.statuses(fleet.new, "mailer") == ["unknown"] * 2)
        assert fleet.readers_with(fleet.new, "mailer") == set()
    until(lambda: fleet.statuses(fleet.new, "mailer") == ["passing"] * 2)


def test_the_cli_creates_and_deletes_workers() -> None:
    with Cluster() as cluster:
        node = Node(cluster, "one")
        node.roles += ["host", "dns_processor"]
        cluster.bootstrap([node])
        for mistake in ([], ["--check", "/health"], ["--check-ttl", "1min", "--address", "192.0.2.1"]):
            with pytest.raises(CommandError, match="--port"):
                node.hivemind("service", "create", "mailer", *mistake)
        zero = send(node.socket, "POST", "/api/v1/host/services", {"name": "mailer", "port": 0, "check_ttl": 60}, JSON)
        assert zero.status == 400
        until(lambda: node.hivemind("service", "create", "mailer", "--", "/usr/bin/true"))
        node.hivemind("service", "create", "mailer", "--id", "mailer-2", "--", "/usr/bin/true")

        def listed() -> list[tuple[str, bool]]:
            return [(one["status"], one.get("worker", False)) for one in node.api("services")["services"]]

        until(lambda: listed() == [("passing", True)] * 2)
        assert not node.addresses_of("mailer.service.hive")
        node.hivemind("service", "delete", "mailer")
        until(lambda: not listed())

        # Without `worker`, such an instance has always been in DNS.
        send(node.socket, "POST", "/api/v1/host/instances/plain/register", {"name": "plain", "address": "192.0.2.1"}, JSON).json()
        until(lambda: node.addresses_of("plain.service.hive") == {"192.0.2.1"})
