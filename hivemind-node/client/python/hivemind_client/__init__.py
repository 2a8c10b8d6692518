"""Keys, locks, streams and services of a hivemind cluster. Start at `Client`."""

from ._client import Client
from ._errors import Conflict, Denied, Error, LockHeld, LockLost, LostRecords, NotFound, OutcomeUnknown, TooLarge, Unavailable, Unreachable
from ._lock import Lock
from ._records import Record
from ._registration import Registration
from ._transaction import Transaction

__all__ = [
    "Client",
    "Conflict",
    "Denied",
    "Error",
    "Lock",
    "LockHeld",
    "LockLost",
    "LostRecords",
    "NotFound",
    "OutcomeUnknown",
    "Record",
    "Registration",
    "TooLarge",
    "Transaction",
    "Unavailable",
    "Unreachable",
]
