"""What the programs of the bank were told, and what the voters and backups have."""

from dataclasses import dataclass, field
from enum import Enum, auto

from ..layout import Site
from ..span import Span

# The streams.
KEYS = "kv"
ORDERS = "orders"
ARCHIVE = "archive"

#: Each account opens with 0, and may go below that. So the sum of all is always 0.
ACCOUNTS = [f"bank/accounts/{name}" for name in ("anna", "ben", "cleo", "dag")]
#: Each transfer also writes a key in this folder, with the value `PAYER PAYEE AMOUNT`.
RECEIPTS = "bank/receipts/"
#: The seconds after which the consumer delivers an order again.
ACK_TIMEOUT = 10
#: An outage of the database lasts until an order has failed this often, and so is a problem.
MANY_ATTEMPTS = 10


@dataclass(frozen=True)
class Task:
    """One run of a work, with all its requests."""

    span: Span
    work: str
    site: Site
    #: Empty after a success.
    error: str = ""


@dataclass(frozen=True)
class Entry:
    """A key, or a record of a log. The bank writes each subject once, except for the accounts."""

    stream: str
    subject: str
    value: str


class Reply(Enum):
    NONE = auto()
    ACKNOWLEDGED = auto()
    REFUSED = auto()


@dataclass
class Write:
    entry: Entry
    #: It ends with the reply.
    span: Span
    reply: Reply = Reply.NONE


@dataclass(frozen=True)
class Reading:
    """One look at all accounts."""

    span: Span
    total: int
    #: That of the account that has changed last.
    revision: int


@dataclass(frozen=True)
class Hold:
    """A time during which a program may rely on its lock."""

    span: Span
    token: int


@dataclass
class Delivery:
    subject: str
    #: From the request for the order until its `done` is acknowledged.
    span: Span


@dataclass(frozen=True)
class Copy:
    """All data of the bank, on a voter or in a backup."""

    holder: str
    #: It must have all that was acknowledged before this time.
    time: float
    #: By their revisions.
    entries: dict[int, Entry]
    #: Why it could not be read or restored.
    error: str = ""


@dataclass
class Ledger:
    tasks: list[Task] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    readings: list[Reading] = field(default_factory=list)
    holds: list[Hold] = field(default_factory=list)
    #: Those of the lock on Consul's port. The token is its `LockIndex`.
    consul_holds: list[Hold] = field(default_factory=list)
    #: Those that a worker has processed.
    deliveries: list[Delivery] = field(default_factory=list)
    is_database_down: bool = False
    #: The last attempt of each order that has failed without the database.
    failed_attempts: dict[str, int] = field(default_factory=dict)
    #: Those that were read during events.
    copies: list[Copy] = field(default_factory=list)
    #: One for each voter, after the last write.
    final_copies: list[Copy] = field(default_factory=list)
    backups: list[Copy] = field(default_factory=list)

    def undelivered_orders(self) -> list[Write]:
        delivered = {delivery.subject for delivery in self.deliveries}
        orders = [write for write in self.writes if write.entry.stream == ORDERS and write.reply is Reply.ACKNOWLEDGED]
        return [write for write in orders if write.entry.subject not in delivered]
