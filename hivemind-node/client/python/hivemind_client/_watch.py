"""Reads keys, and follows their changes."""

import logging
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Any, TypeVar

from ._connection import WAIT, Connection, Request, segment
from ._errors import Conflict, Denied, Unavailable
from ._records import Listing, Record, record_of

T = TypeVar("T")

PAGE = 1000
#: While changes arrive, a watch checks this often that it still gets all of them. In seconds.
GRANT_CHECK_INTERVAL = 1
#: A list after this key is empty, but the node still checks it.
LAST_KEY = "\U0010ffff"


@dataclass(frozen=True)
class Keys:
    connection: Connection
    region: str | None
    table: str
    #: For `get`, the whole key.
    prefix: str
    #: Whether the node's cache may respond if there is no quorum.
    allow_stale: bool
    #: Whether a list may omit the keys for which the client has no grant.
    allow_partial: bool

    async def get(self) -> Record | None:
        return await self._with_fallback(self._get)

    async def read(self) -> tuple[Listing, int]:
        """All keys, and the revision of the oldest page. The pages differ only in the cache, or if the table has dropped a revision."""
        return await self._with_fallback(self._read)

    async def _with_fallback(self, read: Callable[[bool], Awaitable[T]]) -> T:
        """The argument of `read` says whether to use the cache."""
        try:
            return await read(False)
        except Unavailable as error:
            # The other kinds come from a working region, which has newer data than the cache.
            if not self.allow_stale or error.kind not in ("no-quorum", "unavailable"):
                raise
        found = await read(True)
        logging.getLogger("hivemind").warning("there is no quorum, so %r is from the node's cache, and may be stale", self.prefix)
        return found

    async def _get(self, stale: bool) -> Record | None:
        # Unlike the route of one key, this tells a missing key from a missing table.
        found = (await self._page({"filter": self.prefix, "limit": 1}, stale))["records"]
        return record_of(found[0], stale=stale) if found and found[0]["subject"] == self.prefix else None

    async def _read(self, stale: bool) -> tuple[Listing, int]:
        query: dict[str, str | int | None] = {"prefix": self.prefix, "limit": PAGE}
        page = await self._list(query, stale)
        revision = page["revision"]
        # Only a voter has former revisions.
        wanted: int | None = None if stale else revision
        found = page["records"]
        while "next" in page:
            try:
                page = await self._list(query | {"after": page["next"], "revision": wanted}, stale)
            except Conflict:
                if wanted is None:
                    raise
                wanted = None
                continue
            found += page["records"]
            # A later page can be from a replica that is behind.
            revision = min(revision, page["revision"])
        listing = Listing(record_of(fields, stale=stale) for fields in found)
        listing.stale = stale
        return listing, revision

    async def check_grants(self) -> None:
        """Raises `Denied` if a list would be partial now, and that is not allowed."""
        if not self.allow_partial:
            await self._list({"prefix": self.prefix, "after": LAST_KEY}, True)

    async def _list(self, query: dict[str, str | int | None], stale: bool) -> Any:
        page = await self._page(query, stale)
        if "left_out" in page and not self.allow_partial:
            # A node of version 0.1.5 gives no reason.
            reason = page["left_out"].get("reason", "this client has no grant for some keys")
            raise Denied(f"the result would be partial, which needs `allow_partial`: {reason}", "forbidden")
        return page

    async def _page(self, query: dict[str, str | int | None], stale: bool) -> Any:
        query = query | {"region": self.region, "table": self.table, "consistency": "local" if stale else None}
        # A node that knows that it is offline then does not wait for the voters.
        headers = {"Hivemind-Fail-Fast": "true"} if self.allow_stale else {}
        return (await self.connection.send(Request("GET", "/api/v1/kv", query, headers=headers))).json()

    async def wait_for_changes(self, position: int) -> Any:
        """A page of changes. It can also have other keys of the folder of the prefix."""
        folder, slash, _ = self.prefix.rpartition("/")
        query: dict[str, str | int | None] = {"region": self.region, "filter": f"{folder}{slash}>", "limit": PAGE, "consistency": "local"}
        request = Request("GET", f"/api/v1/streams/{segment(self.table)}/records", query | {"from": position}, wait=WAIT)
        return (await self.connection.send(request)).json()


class Watch(AsyncIterator[Record]):
    """Unlike a generator, it can continue after a cancellation, such as that of a timeout."""

    def __init__(self, keys: Keys, mark_listed: bool) -> None:
        self._keys = keys
        #: Whether the mark for the end of the first listing is still to come.
        self._owes_mark = mark_listed
        self._ready: deque[Record] = deque()
        #: Where the changes continue. `None`: the keys must be listed first.
        self._position: int | None = None
        #: The revisions of the keys, as the program knows them.
        self._known: dict[str, int] = {}
        #: Those of the last listing, whose later pages can be newer than its position.
        self._listed: dict[str, int] = {}
        self._follows_gap = False
        self._grants_checked = time.monotonic()

    async def __anext__(self) -> Record:
        return await self.next()

    async def next(self) -> Record:
        while not self._ready:
            async with self._keys.connection.use():
                await self._keys.connection.patiently(self._read)
        record = replace(self._ready.popleft(), follows_gap=self._follows_gap)
        self._follows_gap = False
        if record.deleted:
            self._known.pop(record.subject, None)
        elif not record.ends_listing:
            self._known[record.subject] = record.revision
        return record

    async def _read(self) -> None:
        if self._position is None:
            return await self._read_differences()
        page = await self._keys.wait_for_changes(self._position)
        if "gap" in page:
            self._position = None
            self._follows_gap = True
            return
        # The region only omits the changes of keys whose grant the client has lost, so the watch would fall silent.
        if not page["records"] or time.monotonic() - self._grants_checked >= GRANT_CHECK_INTERVAL:
            await self._keys.check_grants()
            self._grants_checked = time.monotonic()
        for record in map(record_of, page["records"]):
            if record.subject.startswith(self._keys.prefix) and record.revision > self._listed.get(record.subject, 0):
                self._ready.append(record)
        self._position = page["next"]

    async def _read_differences(self) -> None:
        records, position = await self._keys.read()
        self._position = position
        self._listed = {record.subject: record.revision for record in records}
        self._ready.extend(Record(key, b"", position, deleted=True) for key in sorted(self._known.keys() - self._listed.keys()))
        self._ready.extend(record for record in records if self._known.get(record.subject) != record.revision)
        if self._owes_mark:
            self._owes_mark = False
            self._ready.append(Record("", b"", position, stale=records.stale, ends_listing=True))
        # After a gap, the cache could be older than what the program knows.
        self._keys = replace(self._keys, allow_stale=False)
