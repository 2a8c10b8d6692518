"""What the programs of the bank do all the time, in each data centre."""

import random
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus

from harness import until

from ..layout import Site
from ..span import Span
from .client import PATIENCE, Client, ConsulClient
from .ledger import ACCOUNTS, KEYS, ORDERS, RECEIPTS, Delivery, Entry, Hold, Ledger, Reading, Reply, Task, Write

CONSUMER = f"/api/v1/streams/{ORDERS}/consumers/billing"
LOCK = "/srv/closing/leader"
CONSUL_LOCK = "/v1/kv/database/leader"
# In seconds.
SESSION_TTL = 15
LOCK_LIFETIME = 5
LOCK_HELD = 0.5
#: One run of the work fetches at most this often.
MAX_FETCHES = 30


@dataclass(frozen=True)
class Branch:
    site: Site
    ledger: Ledger
    now: Callable[[], float]

    def do(self, work: "Work", client: Client) -> None:
        start = self.now()
        failure = ""
        try:
            work.do(self, client)
        except (TimeoutError, AssertionError) as error:
            failure = repr(error)
        self.ledger.tasks.append(Task(Span(start, self.now()), work.name, self.site, failure))

    def transfer(self, client: Client) -> None:
        """Moves an amount between two accounts, unless another branch has changed one of them meanwhile."""
        start = self.now()
        records = client.send("GET", "/api/v1/kv?prefix=bank/accounts/").json()["records"]
        balances = {record["subject"]: int(record["text"]) for record in records}
        revisions = {record["subject"]: record["revision"] for record in records}
        self.ledger.readings.append(Reading(Span(start, self.now()), sum(balances.values()), max(revisions.values(), default=0)))

        payer, payee = random.sample(ACCOUNTS, 2)
        amount = random.randint(1, 1000)
        receipt = Entry(KEYS, RECEIPTS + uuid.uuid4().hex, f"{payer} {payee} {amount}")
        steps = [{"action": "set", "key": receipt.subject, "value": receipt.value}]
        for account, change in ((payer, -amount), (payee, amount)):
            steps.append({"action": "check", "key": account, "revision": revisions.get(account, 0)})
            steps.append({"action": "set", "key": account, "value": str(balances.get(account, 0) + change)})
        self._write(client, receipt, "/api/v1/transactions", {"steps": steps})

    def hold_lock(self, client: Client) -> None:
        def acquire() -> Hold:
            # The lifetime counts from the moment before the request.
            end = self.now() + LOCK_LIFETIME
            token = client.send("POST", f"{LOCK}?ttl={LOCK_LIFETIME}s&wait=2s", {"name": self.site.name}).json()["token"]
            return Hold(Span(self.now(), end), token)

        # The other branch may have lost its link while it held the lock.
        hold = until(acquire, PATIENCE + LOCK_LIFETIME)
        expiry = hold.span.end
        time.sleep(LOCK_HELD)
        hold.span.end = min(expiry, self.now())
        # A late answer can bring a lock that has ended already.
        if hold.span.start < hold.span.end:
            self.ledger.holds.append(hold)
        answer = client.send("DELETE", LOCK, headers={"If-Match": f'"{hold.token}"'})
        assert answer.status < 300 or self.now() > expiry, f"the lock has ended before its lifetime: {answer}"

    def lead_database(self, client: Client) -> None:
        """Takes part in an election as Patroni does, with a session and a key on Consul's port."""
        expiry = self.now() + SESSION_TTL
        session = client.send("PUT", "/v1/session/create", {"TTL": f"{SESSION_TTL}s", "Checks": [], "LockDelay": "0s"}).json()["ID"]
        is_leader = client.send("PUT", f"{CONSUL_LOCK}?acquire={session}", self.site.name.encode()).json()
        start = self.now()
        if is_leader:
            time.sleep(LOCK_HELD)
            [key] = client.send("GET", CONSUL_LOCK).json()
            end = self.now()
            if end < expiry:
                assert key.get("Session") == session, f"the lock has ended before its session: {key}"
                self.ledger.consul_holds.append(Hold(Span(start, end), key["LockIndex"]))
        client.send("PUT", f"/v1/session/destroy/{session}").json()

    def miss_turn(self, client: Client) -> None:
        """Stands in the line for the lock, and never takes it, like a program that is killed. The others must still get it."""
        client.send("GET", f"{LOCK}/turn?waiter={uuid.uuid4().hex}&wait=1s").json()

    def order(self, client: Client) -> None:
        self.append(client, Entry(ORDERS, uuid.uuid4().hex, self.site.name))

    def consume(self, client: Client) -> None:
        """The branches share one consumer, with its default limit of attempts. Retries have no pauses, so seconds stand for hours."""
        reader = {"reader": self.site.name}
        for _ in range(MAX_FETCHES):
            span = Span(self.now())
            records = client.send("POST", f"{CONSUMER}/fetch?wait=1s", {**reader, "max": 100}).json()["records"]
            if not records:
                return
            result = "failed" if self.ledger.is_database_down else "done"
            if result == "failed":
                self.ledger.failed_attempts.update({record["subject"]: record["attempt"] for record in records})
            else:
                self.ledger.deliveries.extend([Delivery(record["subject"], span) for record in records])
            client.send("POST", f"{CONSUMER}/fetch", {**reader, "max": 0, result: [record["revision"] for record in records]}).json()
            span.end = self.now()
            # Retried orders come in small batches, so more of them may wait.
            if result == "done" and all(record["attempt"] == 1 for record in records):
                return

    def append(self, client: Client, entry: Entry) -> None:
        self._write(client, entry, f"/api/v1/streams/{entry.stream}/records/{entry.subject}", entry.value.encode())

    def _write(self, client: Client, entry: Entry, path: str, body: object) -> None:
        write = Write(entry, Span(self.now()))
        self.ledger.writes.append(write)
        answer = client.send("POST", path, body)
        assert answer.status in (HTTPStatus.OK, HTTPStatus.PRECONDITION_FAILED), answer
        write.span.end = self.now()
        write.reply = Reply.ACKNOWLEDGED if answer.status == HTTPStatus.OK else Reply.REFUSED


@dataclass(frozen=True)
class Work:
    #: Also the label of its credential.
    name: str
    do: Callable[[Branch, Client], None]
    #: The only one of its credential.
    grant: str
    client: type[Client] = Client


BILLING = Work("fetches", Branch.consume, f"write global/{ORDERS}")
WORKS = [
    Work("transfers", Branch.transfer, f"write global/{KEYS}/bank"),
    Work("locks", Branch.hold_lock, "write global/registry"),
    Work("waiters", Branch.miss_turn, "write global/registry/srv/closing"),
    Work("elections", Branch.lead_database, f"write global/{KEYS}/database", ConsulClient),
    Work("orders", Branch.order, f"write global/{ORDERS}"),
    BILLING,
]


def summary(tasks: list[Task]) -> str:
    """Counts the failures of each work, also those that an event may cost."""
    parts = []
    for work in WORKS:
        errors = [task.error for task in tasks if task.work == work.name]
        parts.append(f"{sum(map(bool, errors))} of {len(errors)} {work.name}")
    return ", ".join(parts) + " have failed"
