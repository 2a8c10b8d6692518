"""Lists the keys with a prefix, and follows their changes."""

import functools
from collections.abc import Iterator
from dataclasses import dataclass, replace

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

    def read(self) -> tuple[list[Record], int]:
        """All keys, and the revision of the first page. Later pages are newer only if the table has dropped that revision meanwhile."""
        query: dict[str, str | int | None] = {"region": self.region, "table": self.table, "prefix": self.prefix, "limit": PAGE}
        page = self.connection.send(Request("GET", "/api/v1/kv", query)).json()
        revision = page["revision"]
        wanted: int | None = revision
        found = page["records"]
        while "next" in page:
            try:
                page = self.connection.send(Request("GET", "/api/v1/kv", query | {"after": page["next"], "revision": wanted})).json()
            except Conflict:
                if wanted is None:
                    raise
                wanted = None
                continue
            found += page["records"]
        return [record_of(fields) for fields in found], revision

    def watch(self) -> Iterator[Record]:
        revisions: dict[str, int] = {}
        follows_gap = False
        while True:
            for record in self._until_gap(dict(revisions)):
                if record.deleted:
                    revisions.pop(record.subject, None)
                else:
                    revisions[record.subject] = record.revision
                yield replace(record, follows_gap=follows_gap)
                follows_gap = False
            follows_gap = True

    def _until_gap(self, known: dict[str, int]) -> Iterator[Record]:
        """The differences from the known keys, and then each change."""
        records, position = self.connection.patiently(self.read)
        listed = {record.subject: record.revision for record in records}
        for key in sorted(known.keys() - listed.keys()):
            yield Record(key, b"", position, deleted=True)
        yield from (record for record in records if known.get(record.subject) != record.revision)

        folder, slash, _ = self.prefix.rpartition("/")
        query: dict[str, str | int | None] = {"region": self.region, "filter": f"{folder}{slash}>", "limit": PAGE, "consistency": "local"}
        while True:
            request = Request("GET", f"/api/v1/streams/{segment(self.table)}/records", query | {"from": position}, wait=WAIT)
            page = self.connection.patiently(functools.partial(self.connection.send, request)).json()
            if "gap" in page:
                return
            for record in map(record_of, page["records"]):
                if record.subject.startswith(self.prefix) and record.revision > listed.get(record.subject, 0):
                    yield record
            position = page["next"]
