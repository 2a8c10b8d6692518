"""One daemon: its set-up, its process, and its tool, HTTP API and DNS server."""

import contextlib
import json
import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .clock import Clock
from .disk import Disk
from .dns_client import lookup
from .http_client import send
from .network import Namespace, free_port
from .programs import Program, Sandbox, run
from .waiting import until

PROGRAMS = Path(os.environ["HIVEMIND_PROGRAMS"]).absolute()


@dataclass(frozen=True)
class Ports:
    """The defaults are those of the product."""

    peer: int = 6550
    http: int = 6553
    dns: int = 5300


class Node:
    """A node in a namespace has the default addresses and ports. Any other one is on loopback, by default with free ports.

    Change `roles`, `settings` and the options before `create`.
    """

    #: The process of the last `start`.
    program: Program

    def __init__(
        self, sandbox: Sandbox, name: str, namespace: Namespace | None = None, *, ports: Ports | None = None, programs: Path = PROGRAMS
    ) -> None:
        self._sandbox = sandbox
        self._namespace = namespace
        self.name = name
        self.programs = programs
        self.address = namespace.address if namespace else "127.0.0.1"
        self.ports = Ports() if namespace else ports or Ports(free_port(), free_port(), free_port())

        self.folder = sandbox.folder / name
        self.config = self.folder / "node.toml"
        self.data = self.folder / "data"
        self.disk = Disk(self.data)
        self.socket = self.data / "hivemind.sock"
        self.host_files = self.folder / "hosts.d"
        self.host_files.mkdir(parents=True)

        self.is_voter = False
        self.roles: list[str] = []
        self.grants: list[str] = []
        self.settings = {"http.anonymous": "write"}
        #: Further options of both its token and `join`, such as `--site`.
        self.admission_options: list[str] = []
        #: Further options of only `init` or `join`.
        self.own_options: list[str] = []
        #: The clock for the next start of the daemon. `None`: that of the machine.
        self.clock: Clock | None = None
        #: A command that runs the daemon, such as `unshare`.
        self.prefix: list[str] = []

    def entered(self) -> contextlib.AbstractContextManager[None]:
        """Sockets and processes that are created in this context have the network of the node."""
        return self._namespace.entered() if self._namespace else contextlib.nullcontext()

    def token_options(self) -> list[str]:
        """The options of `token create` that admit this node."""
        options = [*self._shared_options(), *(f"--grant={grant}" for grant in self.grants)]
        return [*options, "--voter"] if self.is_voter else options

    def _shared_options(self) -> list[str]:
        roles = ["--roles", ",".join(self.roles)] if self.roles else []
        return roles + self.admission_options

    def create(self, token: str | None = None) -> str:
        """Runs `join`, or without a token `init`, and returns the output."""
        command = ["join", token] if token else ["init"]
        if token and self.is_voter:
            command.append("--voter")
        if not self._namespace:
            command += ["--listen", f"127.0.0.1:{self.ports.peer}", "--http-listen", f"127.0.0.1:{self.ports.http}"]
            if "dns_processor" in self.roles:
                command.append(f"--set=dns_processor.listen=127.0.0.1:{self.ports.dns}")
        command += [f"--set={name}={value}" for name, value in self.settings.items()]
        return self.hivemind(*command, "--name", self.name, "--data-dir", self.data, *self._shared_options(), *self.own_options)

    def command(self) -> list[object]:
        return [*self.prefix, self.programs / "hivemind-node", "--config", self.config]

    def start(self) -> None:
        command = self.command()
        if self.clock:
            # The clock must be the last step before the daemon.
            command = [*self.prefix, *self.clock.command(command[len(self.prefix) :])]
        with self.entered():
            program = self._sandbox.spawn(self.name, *command)
        if self.clock:
            self.clock.attach(program)
        # Only now may other threads poll the process: they would take its stop for its end.
        self.program = program

    def kill(self) -> None:
        self.program.kill()

    def stop(self) -> None:
        self.program.process.terminate()
        self.program.process.wait(60)

    @contextlib.contextmanager
    def stopped(self, is_crash: bool = False) -> Iterator[None]:
        if is_crash:
            self.kill()
        else:
            self.stop()
        try:
            yield
        finally:
            self.start()

    def publish(self, file: str, text: str) -> None:
        (self.host_files / f"{file}.toml").write_text(text)

    def hivemind(self, *arguments: object, **options: Any) -> str:
        """Runs the tool. To poll, use `api`, which costs far less."""
        with self.entered():
            return run(self.programs / "hivemind", "--config", self.config, *arguments, **options).strip()

    def request(self, method: str, path: str, body: object = b"") -> str:
        """Sends an anonymous request to the HTTP port, or for logs and runs to the socket. Any status but success is an error."""
        is_private = path.startswith(("/api/v1/streams/events/", "/api/v1/streams/runs/", "/api/v1/runs"))
        address = self.socket if is_private else self.ports.http
        with self.entered():
            answer = send(address, method, path, body, {"Content-Type": "application/json"}, timeout=30)
        if answer.status >= 300:
            raise OSError(f"{self.name}: {method} {path}: {answer.status} {answer.text[:300]}")
        return answer.text

    def api(self, path: str) -> Any:
        return json.loads(self.request("GET", f"/api/v1/{path}"))

    def write(self, stream: str, records: list[tuple[str, str]]) -> None:
        """Each record is a subject with a text."""
        batch = [{"subject": subject, "text": text} for subject, text in records]
        self.request("POST", f"/api/v1/streams/{stream}/records", {"records": batch})

    def records(self, stream: str) -> Iterator[Any]:
        """All of them, in their order."""
        page = self.api(f"streams/{stream}/records?limit=1000&from=start")
        while page["records"]:
            yield from page["records"]
            page = self.api(f"streams/{stream}/records?limit=1000&from={page['next']}")

    def texts(self, stream: str) -> list[str]:
        return [record["text"] for record in self.records(stream)]

    def keys(self, prefix: str) -> Iterator[Any]:
        """The records of these keys, all as they were at one revision."""
        first = self.api(f"kv?prefix={prefix}")
        page = first
        yield from page["records"]
        while page.get("next"):
            page = self.api(f"kv?prefix={prefix}&revision={first['revision']}&after={page['next']}")
            yield from page["records"]

    def catch_up(self) -> None:
        """Waits until a voter has applied all that the control plane and the region `global` have acknowledged."""
        until(lambda: self.api("members?consistency=linearizable") and self.api("kv?limit=1"))

    def metric(self, name: str, *labels: str) -> float:
        """The sum of the samples that have all these values of labels."""
        lines = self.request("GET", "/metrics").splitlines()
        samples = [line for line in lines if line.startswith(f"hivemind_{name}{{") and all(f'"{label}"' in line for label in labels)]
        if not samples:
            raise OSError(f"{self.name} has no metric {name} with {labels}")
        return sum(float(sample.split()[-1]) for sample in samples)

    def addresses_of(self, name: str) -> set[str]:
        """The IPv4 addresses from the DNS server of this node."""
        with self.entered():
            return {record.data for record in lookup(self.ports.dns, name).answers}
