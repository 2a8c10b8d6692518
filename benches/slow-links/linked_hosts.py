"""Real daemons whose packets pass the relay."""

import contextlib
import os
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

from relay import Link, Relay, Shape
from voters import Voter, is_healthy, wait_until

SYSLOG_PORT = 5514


class Host(Voter):
    def __init__(self, parent: Path, relay: Relay) -> None:
        super().__init__(parent)
        self.name = self.folder.name
        self.link = Link()
        self.relay = relay
        self.address = ["--address", f"127.0.0.1:{8000 + self.number}"]
        relay.add(7000 + self.number, 8000 + self.number, self.link)

    @contextlib.contextmanager
    def owning_new_ports(self) -> Iterator[None]:
        """For a command that sends packets itself."""
        self.relay.link_of_new_ports = self.link
        try:
            yield
        finally:
            self.relay.link_of_new_ports = Link()

    def token(self, *flags: str) -> str:
        return str(re.findall(r"hm1-\S+", self.tool("token", "create", *flags))[0])

    def run_in(self, stack: contextlib.ExitStack) -> None:
        self.start()
        stack.callback(self.kill)
        wait_until(f"{self.name} is ready", lambda: self.request("GET", "/readyz"), 90)


@contextlib.contextmanager
def cluster(shape: Shape | None = None, is_behind_nat: bool = True, voter_count: int = 3) -> Iterator[tuple[list[Host], Host]]:
    """Voters, and a plain host that has joined over a link of this shape. It accepts commands and syslog messages."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        os.environ["HIVEMIND_SIGNING_KEY_FILE"] = str(folder / "signing-key")
        relay = Relay()
        relay.start()
        stack.callback(relay.ends.set)
        voters = [Host(folder, relay) for _ in range(voter_count)]
        for voter in voters:
            command = ["init"] if voter is voters[0] else ["join", voters[0].token("--voter"), "--voter"]
            voter.create(*command, *voter.address)
            voter.run_in(stack)
        wait_until("all vote", lambda: voter_count == 1 or is_healthy([*voters]))

        ship = Host(folder, relay)
        ship.link.set(shape or Shape())
        flags = ["--behind-nat"] if is_behind_nat else [*ship.address]
        flags += ["--set", f"commands.allow=shellcommand={ship.tool('signing-key').strip()}"]
        flags += ["--set", f"syslog.listen=app=127.0.0.1:{SYSLOG_PORT}"]
        with ship.owning_new_ports():
            ship.create("join", voters[0].token("--grant", "write */*"), *flags)
        try:
            ship.run_in(stack)
            yield voters, ship
        except Exception:
            for host in (*voters, ship):
                print(host.name, *(host.folder / "log").read_text().splitlines()[-10:], sep="\n")
            raise
