"""Records, and the values that programs write."""

import base64
import json
from dataclasses import dataclass
from typing import Any

from ._errors import TooLarge

MAX_VALUE_BYTES = 512 << 10


@dataclass(frozen=True)
class Record:
    """A key with its value, or a record of a stream."""

    #: In a table, the key.
    subject: str
    value: bytes
    revision: int
    deleted: bool = False
    author: str = ""
    #: When it was written, in milliseconds since 1970.
    time_ms: int = 0
    #: For a worker: how often it was delivered, including this time.
    attempt: int = 1
    #: For a worker or a watcher: whether the limits of the stream have removed records before this one that it did not get.
    follows_gap: bool = False
    #: Whether it is from the node's cache because there was no quorum. A newer value may exist.
    stale: bool = False
    #: For a watch with `mark_listed`: this is not a key, but says that all keys of the first listing have come.
    ends_listing: bool = False

    @property
    def text(self) -> str:
        """The value as UTF-8."""
        return self.value.decode()

    def json(self) -> Any:
        """The value, parsed as JSON."""
        return json.loads(self.value)


class Listing(list[Record]):
    """The keys with a prefix."""

    #: Like `Record.stale`. An empty listing has it too.
    stale = False


def record_of(fields: dict[str, Any], *, follows_gap: bool = False, stale: bool = False) -> Record:
    return Record(
        subject=fields["subject"],
        value=base64.b64decode(fields["base64"]) if "base64" in fields else fields.get("text", "").encode(),
        revision=fields["revision"],
        deleted=fields.get("deleted", False),
        author=fields["author"],
        time_ms=fields["time_ms"],
        attempt=fields.get("attempt", 1),
        follows_gap=follows_gap,
        stale=stale,
    )


def bytes_of(value: str | bytes) -> bytes:
    if not isinstance(value, str | bytes):
        raise TypeError(f"a value is a str or bytes, not {type(value).__name__}; convert it, for example with json.dumps")
    content = value.encode() if isinstance(value, str) else value
    if len(content) > MAX_VALUE_BYTES:
        raise TooLarge(f"the value has {len(content)} bytes; the limit is {MAX_VALUE_BYTES}", "too-large")
    return content
