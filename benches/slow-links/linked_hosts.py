"""Real daemons whose packets pass the relay."""

import contextlib
import os
from collections.abc import Iterator

from harness import Cluster, Node, Sandbox, free_port, wait_until
from harness.links import Link, Shape
from relay import Relay

SYSLOG_PORT = 5514


class Host(Node):
    def __init__(self, sandbox: Sandbox, name: str, relay: Relay, is_behind_nat: bool = False) -> None:
        super().__init__(sandbox, name)
        self.link = Link()
        self.relay = relay
        public_port = free_port()
        self.own_options = ["--behind-nat"] if is_behind_nat else ["--address", f"127.0.0.1:{public_port}"]
        relay.add(self.ports.peer, public_port, self.link)

    @contextlib.contextmanager
    def owning_new_ports(self) -> Iterator[None]:
        """For a command that sends packets itself."""
        self.relay.link_of_new_ports = self.link
        try:
            yield
        finally:
            self.relay.link_of_new_ports = Link()

    def create(self, token: str | None = None) -> str:
        with self.owning_new_ports():
            return super().create(token)


@contextlib.contextmanager
def cluster(shape: Shape | None = None, is_behind_nat: bool = True, voter_count: int = 3) -> Iterator[tuple[list[Host], Host]]:
    """Voters, and a plain host that has joined over a link of this shape. It accepts commands and syslog messages."""
    with Cluster() as linked:
        os.environ["HIVEMIND_SIGNING_KEY_FILE"] = str(linked.folder / "signing-key")
        relay = Relay()
        relay.start()
        linked.callback(relay.ends.set)
        voters = [Host(linked, f"v{number + 1}", relay) for number in range(voter_count)]
        linked.bootstrap(voters)

        ship = Host(linked, "ship", relay, is_behind_nat)
        ship.link.set(shape or Shape())
        ship.grants = ["write */*"]
        ship.settings["commands.allow"] = f"shellcommand={ship.hivemind('signing-key')}"
        ship.settings["syslog.listen"] = f"app=127.0.0.1:{SYSLOG_PORT}"
        linked.admit(ship)
        wait_until("the host is ready", lambda: ship.request("GET", "/readyz"))
        yield voters, ship
