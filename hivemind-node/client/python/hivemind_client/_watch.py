"""Lists the keys with a prefix, and follows their changes."""

from collections import deque
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from typing import Any

from ._connection import WAIT, Connection, Request, segment
from ._errors import Conflict
from ._records import Record, record_of

PAGE = 1000


@dataclass(frozen=True)
class Keys:
    connection: Connection
    region: str | None
    table: str
    prefix: str

    async def read(self) -> tuple[list[Record], int]:
        """All keys, and the revision of the first page. Later pages are newer only if the table has dropped that revision meanwhile."""
        query: dict[str, str | int | None] = {"region": self.region, "table": self.table, "prefix": self.prefix, "limit": PAGE}
        page = await self._page(query)
        revision = page["revision"]
        wanted: int | None = revision
        found = page["records"]
        while "next" in page:
            try:
                page = await self._page(query | {"after": page["next"], "revision": wanted})
            except Conflict:
                if wanted is None:
                    raise
                wanted = None
                continue
            found += page["records"]
        return [record_of(fields) for fields in found], revision

    async def _page(self, query: dict[str, str | int | None]) -> Any:
        return (await self.connection.send(Request("GET", "/api/v1/kv", query))).json()

    async def wait_for_changes(self, position: int) -> Any:
        """A page of changes. It can also have other keys of the folder of the prefix."""
        folder, slash, _ = self.prefix.rpartition("/")
        query: dict[str, str | int | None] = {"region": self.region, "filter": f"{folder}{slash}>", "limit": PAGE, "consistency": "local"}
        request = Request("GET", f"/api/v1/streams/{segment(self.table)}/records", query | {"from": position}, wait=WAIT)
        return (await self.connection.send(request)).json()


class Watch(AsyncIterator[Record]):
    """Unlike a generator, it can continue after a cancellation, such as that of a timeout."""

    def __init__(self, keys: Keys) -> None:
        self._keys = keys
        self._ready: deque[Record] = deque()
        #: Where the changes continue. `None`: the keys must be listed first.
        self._position: int | None = None
        #: The revisions of the keys, as the program knows them.
        self._known: dict[str, int] = {}
        #: Those of the last listing, whose later pages can be newer than its position.
        self._listed: dict[str, int] = {}
        self._follows_gap = False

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
        else:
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
