"""Sets the bank up, and reads whole copies of its data."""

import contextlib
import secrets
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from harness import Cluster, Node, until

from ..layout import Site
from .branch import BILLING, CONSUMER, WORKS, Branch
from .client import Client
from .ledger import ACK_TIMEOUT, ARCHIVE, KEYS, ORDERS, Copy, Entry, Ledger

DOCUMENT_BYTES = 250_000
#: Together, they exceed the 8 MiB that a voter keeps in memory.
DOCUMENTS = 36


class HeadOffice:
    def __init__(self, cluster: Cluster, nodes: Mapping[Site, Sequence[Node]], ledger: Ledger, now: Callable[[], float]) -> None:
        """Each site in `nodes` gets a branch, which uses these nodes."""
        self.ledger = ledger
        self.now = now
        self._cluster = cluster
        self._nodes = nodes
        self._branches = [Branch(site, ledger, now) for site in nodes]
        self._credentials: dict[str, str] = {}

    def open(self) -> None:
        voter = self._cluster.founder
        # A clock that jumps by a month would end this time.
        voter.hivemind("stream", "create", ORDERS, "--keep", "7d")
        voter.hivemind("stream", "create", ARCHIVE, "--keep", "7d")
        grants = {work.name: work.grant for work in WORKS} | {ARCHIVE: f"write global/{ARCHIVE}"}
        for label, grant in grants.items():
            self._credentials[label] = voter.hivemind("credential", "create", label, "--grant", grant)
        settings = {"from": "start", "ack_timeout_s": ACK_TIMEOUT}
        self._client(self._branches[0], BILLING.name).send("PUT", CONSUMER, settings).json()

    def works_in(self, site: Site) -> list[Callable[[], None]]:
        branches = [branch for branch in self._branches if branch.site == site]
        return [partial(branch.do, work, self._client(branch, work.name, work.client)) for branch in branches for work in WORKS]

    def archive_documents(self) -> None:
        """Writes so much that each voter needs a new file of records, and usually a new snapshot."""
        branch = self._branches[0]
        client = self._client(branch, ARCHIVE)
        for _ in range(DOCUMENTS):
            branch.append(client, Entry(ARCHIVE, uuid.uuid4().hex, secrets.token_hex(DOCUMENT_BYTES // 2)))

    def close(self) -> None:
        """After the works have ended: takes the last orders from the consumer, and reads the copies of all voters."""
        branch = self._branches[0]
        client = self._client(branch, BILLING.name)

        def has_all_orders() -> bool:
            branch.consume(client)
            return not self.ledger.undelivered_orders()

        # A judge reports those that are left.
        with contextlib.suppress(TimeoutError):
            until(has_all_orders)
        self.ledger.final_copies = [self.copy_on(voter) for voter in self._cluster.voters]

    def copy_on(self, voter: Node) -> Copy:
        """A voter answers from its own copy, unless it knows that this is damaged."""
        start = self.now()
        try:
            return until(lambda: Copy(voter.name, start, _entries_on(voter)))
        except TimeoutError as error:
            return Copy(voter.name, start, {}, str(error))

    def _client(self, branch: Branch, label: str, kind: type[Client] = Client) -> Client:
        return kind(self._nodes[branch.site], self._credentials[label])


def _entries_on(node: Node) -> dict[int, Entry]:
    streams: dict[str, Iterator[Any]] = {KEYS: node.keys("bank/"), ORDERS: node.records(ORDERS), ARCHIVE: node.records(ARCHIVE)}
    entries = {}
    for stream, records in streams.items():
        for record in records:
            # A wrong value need not be text.
            entries[record["revision"]] = Entry(stream, record["subject"], record.get("text", ""))
    return entries
