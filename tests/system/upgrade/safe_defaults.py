"""A cluster that the last release has set up with default settings has today's safe defaults after its upgrade."""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest

from harness import PROGRAMS, Cluster, CommandError, Node, send, until
from harness.release import NEWEST_FEATURE, released_programs

JSON = {"Content-Type": "application/json"}
CONSUMER = "/api/v1/streams/orders/consumers/billing"
#: In the last release, a job failed for good after this many attempts.
FORMER_ATTEMPTS = 10
SCRIPT = "echo secret-in-script"


class Upgraded(Cluster):
    """Five hosts that may vote, and one that runs commands."""

    def set_up(self) -> None:
        self.candidates = [self._released_node(f"eu{number}") for number in range(1, 6)]
        self.bootstrap(self.candidates[:3])
        for node in self.candidates[3:]:
            node.is_voter = True
            self.admit(node)
        self.signing = ["--signing-key-file", str(self.folder / "signing-key")]
        self.web = self._released_node("web1")
        self.web.roles.append("host")
        self.web.settings["commands.allow"] = f"shellcommand={self.founder.hivemind('signing-key', *self.signing)}"
        self.admit(self.web)
        self._store_data()

        #: What the last release has let an anonymous user of the non-voter read.
        self.formerly_public = until(lambda: send(self.web.ports.http, "GET", "/api/v1/runs").json())
        for node in [self.web, *reversed(self.candidates)]:
            until(lambda: [self.founder.hivemind("voters", "--can-stop", node.name)])  # noqa: B023
            with node.stopped():
                node.programs = PROGRAMS
            until(lambda: node.api("status")["phase"] == "member")  # noqa: B023
        until(self.is_healthy)
        self.votes_without_feature = self.votes()
        until(lambda: self.founder.hivemind("features", "enable", NEWEST_FEATURE, "--yes"))

    def _released_node(self, name: str) -> Node:
        node = Node(self, name, programs=released_programs())
        node.settings.clear()
        return node

    def _store_data(self) -> None:
        voter = self.founder
        voter.hivemind("stream", "create", "orders")
        voter.hivemind("consumer", "create", "orders", "billing")
        voter.hivemind("kv", "set", "shop/env/PGHOST", "db1")
        voter.hivemind("kv", "set", "shop/env/PGPASSWORD", "secret")
        voter.hivemind("kv", "protect", "shop/env/PGPASSWORD")
        self.writer = self.folder / "writer"
        self.writer.write_text(re.findall(r"hmc1-\S+", voter.hivemind("credential", "create", "anna", "--right", "write"))[0])
        until(lambda: "shellcommand" in voter.hivemind("runs", "hosts", "web1"))
        voter.hivemind("run", "--on", "web1", *self.signing, "--", "sh", "-c", SCRIPT)

    def votes(self) -> list[int]:
        """The number of working voters of the control plane, and of the region `global`."""
        return [sum(copy["state"] == "current" for copy in group["copies"]) for group in self.founder.api("voters")["groups"]]

    def post(self, path: str, body: object) -> Any:
        return send(self.founder.socket, "POST", path, body, JSON).json()


@pytest.fixture(scope="module")
def cluster() -> Iterator[Upgraded]:
    with Upgraded() as upgraded:
        yield upgraded


def test_the_default_consumer_retries_a_job_until_it_is_done(cluster: Upgraded) -> None:
    until(lambda: cluster.founder.api(CONSUMER.removeprefix("/api/v1/"))["max_attempts"] == 0)
    cluster.post("/api/v1/streams/orders/records", {"records": [{"subject": "order.1", "text": "x"}]})
    failed: list[int] = []
    for _ in range(2 * FORMER_ATTEMPTS):
        [job] = cluster.post(f"{CONSUMER}/fetch?wait=30s", {"failed": failed, "max": 1})["records"]
        failed = [job["revision"]]
    until(lambda: "billing" in json.dumps(cluster.founder.api("problems")))


def test_runs_and_logs_need_a_credential_on_a_non_voter(cluster: Upgraded) -> None:
    assert SCRIPT in json.dumps(cluster.formerly_public)
    for path in ["runs", "streams/runs/records?from=start", "streams/events/records?from=start"]:
        for target in (cluster.web.ports.http, cluster.web.socket):
            assert send(target, "GET", f"/api/v1/{path}").status in (401, 403), (target, path)
    assert SCRIPT in json.dumps(send(cluster.founder.socket, "GET", "/api/v1/runs").json())
    output = cluster.web.hivemind("run", "--on", "web1", *cluster.signing, *cluster.as_admin, "--", "echo", "still received")
    assert "still received" in output


def test_a_partial_export_is_an_error(cluster: Upgraded) -> None:
    with pytest.raises(CommandError, match="PGPASSWORD"):
        cluster.web.hivemind("kv", "export", "shop/")


def test_a_demoted_credential_no_longer_writes(cluster: Upgraded) -> None:
    write = ["kv", "set", "colour", "blue", "--credential-file", cluster.writer]
    cluster.founder.hivemind(*write)
    cluster.founder.hivemind("credential", "set", "anna", "--right", "read")
    with pytest.raises(CommandError, match="grant"):
        cluster.founder.hivemind(*write)


def test_five_hosts_vote_with_the_feature_and_survive_two_failures(cluster: Upgraded) -> None:
    assert cluster.votes_without_feature == [3, 3]
    until(lambda: cluster.votes() == [5, 5])
    first, second, third = cluster.candidates[:3]
    with first.stopped(is_crash=True), second.stopped(is_crash=True):
        until(lambda: third.hivemind("kv", "set", "colour", "red", "--json"))
        until(lambda: third.hivemind("token", "create"))
