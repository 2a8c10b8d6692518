"""The calls that both clients offer. `Client` documents them."""

import re
import socket
from collections.abc import Callable
from dataclasses import dataclass
from typing import NoReturn

from ._connection import Connection, Request, duration, segment
from ._errors import Error, NotFound
from ._http import Response
from ._lock import Contender, Lease
from ._records import Listing, Record, bytes_of
from ._registration import OwnEntry
from ._services import Instance, find_instances
from ._watch import Keys, Watch
from ._worker import Worker


@dataclass(frozen=True)
class Calls:
    connection: Connection
    #: `None` is the region `global`.
    region: str | None
    table: str

    async def get(self, key: str, allow_stale: bool) -> Record | None:
        return await self.connection.call(self._keys(key, allow_stale, allow_partial=False).get)

    async def put(self, key: str, value: str | bytes, ttl: float | None) -> int:
        lifetime = None if ttl is None else duration(ttl)
        path = f"/api/v1/kv/{segment(key)}"
        response = await self._change(Request("PUT", path, {"region": self.region, "table": self.table, "ttl": lifetime}, bytes_of(value)))
        return int(response.json()["revision"])

    async def delete(self, key: str) -> bool:
        body = {"records": [{"subject": key, "deleted": True}]}
        try:
            await self._change(Request("POST", f"/api/v1/streams/{segment(self.table)}/records", {"region": self.region}, body))
        except NotFound as error:
            if error.revision is None:
                raise
            return False
        return True

    async def list_keys(self, prefix: str, allow_stale: bool, allow_partial: bool) -> Listing:
        records, _ = await self.connection.call(self._keys(prefix, allow_stale, allow_partial).read)
        return records

    def watch(self, prefix: str, allow_stale: bool, allow_partial: bool, mark_listed: bool) -> Watch:
        return Watch(self._keys(prefix, allow_stale, allow_partial), mark_listed)

    def lease(self, name: str, ttl: float, holder: str | None) -> Lease:
        return Lease(self.connection, Contender(self.region, name, holder or socket.gethostname(), ttl))

    async def register(self, service: str, instance: str, endpoint: str) -> OwnEntry:
        entry = OwnEntry(self.connection, service, instance, endpoint)
        async with self.connection.use():
            await entry.register()
        return entry

    async def instances(self, service: str) -> list[Instance]:
        return await self.connection.call(lambda: find_instances(self.connection, service))

    async def append(self, stream: str, subject: str, value: str | bytes) -> int:
        path = f"/api/v1/streams/{segment(stream)}/records/{segment(subject)}"
        response = await self._change(Request("POST", path, {"region": self.region}, bytes_of(value)))
        return int(response.json()["revision"])

    async def queue(self, stream: str, subject: str, value: str | bytes, key: str | None) -> None:
        # It becomes a header, which a line break would end.
        if key is not None and not (re.fullmatch("[ -~]{1,255}", key) and key == key.strip()):
            raise Error("an idempotency key has 1 to 255 printable characters of ASCII, and no space at an end", "bad-request")
        request = Request("POST", f"/api/v1/host/queue/{segment(stream)}/{segment(subject)}", {"region": self.region}, bytes_of(value))
        # Each host has its own queue, so another one would not recognize a repetition.
        first = self.connection.first_only()
        await first.call(lambda: first.change(request.with_key(key)))

    async def consume(self, stream: str, consumer: str, work: Callable[[Record], object]) -> NoReturn:
        await Worker(self.connection, self.region, stream, consumer).run(work)

    async def _change(self, request: Request) -> Response:
        return await self.connection.call(lambda: self.connection.change(request))

    def _keys(self, prefix: str, allow_stale: bool, allow_partial: bool) -> Keys:
        return Keys(self.connection, self.region, self.table, prefix, allow_stale, allow_partial)
