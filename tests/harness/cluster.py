"""Admits nodes to one cluster, with the commands of the guides."""

import contextlib
from collections.abc import Iterator, Sequence
from pathlib import Path

from .disk import BLOCK, LIVE_LOG_BLOCKS
from .http_client import send
from .node import Node
from .programs import Sandbox
from .waiting import until


class Cluster(Sandbox):
    #: The node that has created the cluster.
    founder: Node
    recovery_key: str

    def __init__(self, folder: Path | None = None) -> None:
        super().__init__(folder)
        self._credential = self.folder / "admin-credential"
        #: With these options, the tool can change the cluster on a node that does not vote.
        self.as_admin = ["--credential-file", str(self._credential)]
        #: The nodes of `bootstrap`.
        self.voters: list[Node] = []

    def bootstrap(self, voters: Sequence[Node]) -> None:
        """Creates the cluster on the first node, and waits until all of them vote."""
        self.voters = list(voters)
        self.founder = voters[0]
        self._credential.touch(mode=0o600)
        credential, self.recovery_key = self.founder.create().splitlines()[:2]
        self._credential.write_text(credential)
        self.founder.start()
        until(lambda: self.founder.api("status").get("leader"))
        for voter in voters[1:]:
            voter.is_voter = True
            self.admit(voter)
        until(self.is_healthy, 180)

    def token_for(self, node: Node) -> str:
        # A busy machine can cost the cluster its leader for a moment.
        return until(lambda: self.founder.hivemind("token", "create", *self.as_admin, *node.token_options()))

    def admit(self, node: Node) -> None:
        """Joins and starts a node, and waits until it is a member."""
        node.create(self.token_for(node))
        node.start()
        until(lambda: node.api("status")["phase"] == "member")

    def is_healthy(self) -> bool:
        """Whether the control plane and the region `global` have a current copy for each of `voters`."""
        groups = [group for group in self.founder.api("voters")["groups"] if group.get("region") in (None, "global")]
        counts = [sum(copy["state"] == "current" for copy in group["copies"]) for group in groups]
        return counts == [len(self.voters)] * 2

    def verify(self) -> str:
        """Lets the voters compare their copies of the region `global` now. It raises an error unless all are equal."""
        return self.founder.hivemind("region", "verify", "global", "--json", timeout=3600)

    def has_equal_copies(self) -> bool:
        return self.is_healthy() and bool(self.verify()) and self.is_healthy()

    def write_to_logs(self) -> None:
        """Adds an entry to the log of the control plane, and several blocks to the log of the region `global`."""
        self.token_for(self.founder)
        for _ in range(LIVE_LOG_BLOCKS):
            until(lambda: send(self.founder.socket, "PUT", "/api/v1/kv/news", b"x" * BLOCK).json())

    def region_leader(self) -> Node:
        """That of the region `global`."""
        return until(lambda: next((voter for voter in self.voters if voter.metric("region_leader", "global")), None))

    def region_follower(self) -> Node:
        leader = self.region_leader()
        return next(voter for voter in reversed(self.voters) if voter is not leader)

    def make_region_leader(self, voter: Node) -> None:
        def leads() -> bool:
            if self.region_leader() is voter:
                return True
            voter.hivemind("leader", "transfer", "--region", "global", voter.name)
            return False

        until(leads)


@contextlib.contextmanager
def three_voters() -> Iterator[Cluster]:
    with Cluster() as cluster:
        cluster.bootstrap([Node(cluster, name) for name in ("v1", "v2", "v3")])
        yield cluster
