"""Keys, locks, streams and services of a hivemind cluster. Start at `Client`, or at `AsyncClient` for asyncio."""

from ._async_client import AsyncClient, AsyncLock, AsyncRegistration, AsyncTransaction
from ._client import Client, Lock, Registration, Transaction
from ._errors import (
    Closed,
    Conflict,
    Denied,
    Error,
    LockHeld,
    LockLost,
    LostRecords,
    NotFound,
    OutcomeUnknown,
    TooLarge,
    Unavailable,
    Unreachable,
)
from ._records import Listing, Record
from ._services import Instance

__all__ = [
    "AsyncClient",
    "AsyncLock",
    "AsyncRegistration",
    "AsyncTransaction",
    "Client",
    "Closed",
    "Conflict",
    "Denied",
    "Error",
    "Instance",
    "Listing",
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
