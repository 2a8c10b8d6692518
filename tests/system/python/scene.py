"""What a test of stopping needs, and what the cluster knows about it."""

import threading
import uuid
from collections.abc import Callable

from harness import send
from harness.relay import Relay

#: No lock, record or request of these tests times out by itself. In seconds.
LONG = 600
TIMEOUT = 60
ENDPOINT = "http://192.0.2.1:8080"


class Scene:
    """One name for a lock, a service, and a stream with the records `first` and `second` and the consumer `work`."""

    def __init__(self, relay: Relay) -> None:
        self.relay = relay
        self.node = relay.node
        self.url = relay.url
        self.name = f"s{uuid.uuid4().hex[:12]}"
        self._consumer = f"/api/v1/streams/{self.name}/consumers/work"
        self.node.request("PUT", f"/api/v1/streams/{self.name}", {})
        self.node.request("PUT", self._consumer, {"ack_timeout_s": LONG})
        self.node.write(self.name, [("job", "first"), ("job", "second")])

    def is_locked(self) -> bool:
        return self._exists(f"/srv/{self.name}/leader")

    def is_registered(self) -> bool:
        return self._exists(f"/srv/{self.name}/one")

    def next_record(self) -> tuple[str, int] | None:
        """The text and the attempt that another worker gets now."""
        answer = send(self.node.ports.http, "POST", f"{self._consumer}/fetch", {}, {"Content-Type": "application/json"})
        return next(((record["text"], record["attempt"]) for record in answer.json()["records"]), None)

    def assert_released(self, next_text: str) -> None:
        assert not self.is_locked()
        assert not self.is_registered()
        assert self.next_record() == (next_text, 1)

    def interrupt_request(self, number: int, interrupt: Callable[[], object], *, arrives: bool) -> None:
        """Calls `interrupt` during the request with this number, which gets no answer. `arrives`: after the node has carried it out."""
        remaining = iter(range(number, -1, -1))

        def is_chosen(*_: object) -> bool:
            if next(remaining, None) != 0:
                return False
            interrupt()
            return self.relay.ended.wait()

        if arrives:
            self.relay.loses = is_chosen
        else:
            self.relay.hangs = is_chosen

    def hang_waits(self) -> threading.Semaphore:
        """Requests that wait never end. The result counts them."""
        waits = threading.Semaphore(0)

        def hangs(path: str) -> bool:
            if "wait=" in path:
                waits.release()
            return "wait=" in path

        self.relay.hangs = hangs
        return waits

    def _exists(self, path: str) -> bool:
        status = send(self.node.ports.http, "GET", path).status
        assert status in (200, 404)
        return status == 200
