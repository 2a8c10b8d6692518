"""An instance of a service that renews itself."""

import contextlib
import logging
import math

from ._connection import RETRY_DELAY, Connection, Request, duration, is_on_own_machine, segment
from ._errors import Conflict, Error, NotFound
from ._runtime import Flag
from ._sharers import Share

#: The lifetime of the entry in seconds.
TTL = 15.0


class OwnEntry:
    """An entry of the registry. One thread or task renews and removes it, so that no renewal overtakes the removal."""

    def __init__(self, connection: Connection, service: str, instance: str, endpoint: str) -> None:
        self.renewal_error: Error | None = None
        # Another node would take the endpoint to be on its own machine.
        self._connection = connection.first_only() if is_on_own_machine(endpoint) else connection
        self._runtime = connection.runtime
        self._lifecycle = connection.lifecycle
        body = {"name": instance, "endpoints": {"main": endpoint}}
        self._request = Request("PUT", f"/srv/{segment(service)}/{segment(instance)}", {"ttl": duration(TTL)}, body, timeout=TTL / 3)
        self._share = Share(self._runtime, service, instance, endpoint)
        self._revision = ""
        self._ending = Flag()
        self._ended = Flag()
        self._removal_error: Error | None = None

    async def register(self) -> None:
        request = self._request.with_key()
        try:
            await self._share.join(lambda: self._create(request))
            self._runtime.start(f"hivemind instance {request.path}", self._keep, self._ended)
            self._lifecycle.clean_ups.add(self._end_quietly)
        except Error:
            self._share.abandon()
            raise
        except BaseException:
            # After an interruption, the program has nothing with which it could end the entry.
            self._ending.set()
            await self._runtime.finish(lambda: self._undo(request))
            raise

    async def end(self) -> None:
        if self._lifecycle.is_inherited():
            return
        await self._runtime.finish(self._end_quietly)
        if error := self._removal_error:
            self._removal_error = None
            raise error

    async def _create(self, request: Request) -> None:
        self._revision = (await self._connection.outlast_restart(lambda: self._connection.change(request))).headers["etag"]

    async def _end_quietly(self) -> None:
        self._ending.set()
        await self._runtime.wait(math.inf, self._ended)
        self._lifecycle.clean_ups.discard(self._end_quietly)

    async def _undo(self, request: Request) -> None:
        with contextlib.suppress(Error):
            self._revision = (await self._connection.send_repeatable(request)).headers["etag"]
            await self._leave()
        self._share.abandon()

    async def _keep(self) -> None:
        try:
            pause = TTL / 3
            while not await self._runtime.wait(pause, self._ending):
                await self._renew()
                pause = RETRY_DELAY if self.renewal_error and self.renewal_error.is_temporary else TTL / 3
        finally:
            # The end of `asyncio.run` also leads here.
            try:
                if not self._lifecycle.is_inherited():
                    await self._runtime.finish(self._leave)
            finally:
                self._ended.set()

    async def _renew(self) -> None:
        try:
            self._revision = (await self._connection.send(self._request)).headers["etag"]
            self.renewal_error = None
        except Error as error:
            if self.renewal_error is None:
                logging.getLogger("hivemind").warning("cannot renew %s: %s", self._request.path, error)
            self.renewal_error = error

    async def _leave(self) -> None:
        await self._share.leave(self._remove)

    async def _remove(self) -> None:
        request = Request("DELETE", self._request.path, headers={"If-Match": self._revision})
        try:
            # It has expired, or a successor has replaced it.
            with contextlib.suppress(Conflict, NotFound):
                await self._connection.outlast_restart(lambda: self._connection.change(request))
        except Error as error:
            logging.getLogger("hivemind").warning("cannot remove %s, which expires within %d s: %s", self._request.path, TTL, error)
            self._removal_error = error


class BaseRegistration:
    """The part of `Registration` and `AsyncRegistration` that does not wait."""

    def __init__(self, entry: OwnEntry) -> None:
        self._entry = entry

    @property
    def error(self) -> Error | None:
        """Why the last renewal has failed. The client continues to try."""
        return self._entry.renewal_error

    @error.setter
    def error(self, error: Error | None) -> None:
        self._entry.renewal_error = error
