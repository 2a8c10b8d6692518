"""An instance of a service that renews itself."""

import contextlib
import logging
import threading
from typing import Self

from ._connection import RETRY_DELAY, Connection, Request, duration, is_on_own_machine, segment
from ._errors import Conflict, Error, NotFound

#: The lifetime of the entry in seconds.
TTL = 15.0


class Registration:
    """A registered instance. A thread renews it, and registers it again after an outage. Leaving a `with` block ends it."""

    def __init__(self, connection: Connection, service: str, instance: str, endpoint: str) -> None:
        #: Why the last renewal has failed. The thread continues to try.
        self.error: Error | None = None
        # Another node would take the endpoint to be on its own machine.
        self._connection = connection.first_only() if is_on_own_machine(endpoint) else connection
        body = {"name": instance, "endpoints": {"main": endpoint}}
        self._request = Request("PUT", f"/srv/{segment(service)}/{segment(instance)}", {"ttl": duration(TTL)}, body, timeout=TTL / 3)
        self._revision = self._connection.change(self._request).headers["ETag"]
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._keep, name=f"hivemind service {service}", daemon=True)
        self._thread.start()

    def end(self) -> None:
        """Removes the instance."""
        self._ended.set()
        # A renewal must not overtake the deletion.
        self._thread.join()
        # It has expired, or a successor has replaced it.
        with contextlib.suppress(Conflict, NotFound):
            self._connection.change(Request("DELETE", self._request.path, headers={"If-Match": self._revision}))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def _keep(self) -> None:
        pause = TTL / 3
        while not self._ended.wait(pause) and not self._connection.closed.is_set():
            try:
                self._revision = self._connection.send(self._request).headers["ETag"]
                self.error = None
            except Error as error:
                if self.error is None:
                    logging.getLogger("hivemind").warning("cannot renew %s: %s", self._request.path, error)
                self.error = error
            pause = RETRY_DELAY if self.error and self.error.is_temporary else TTL / 3
