"""One host of the stock ledger."""

import os
import re
import socket
from collections.abc import Iterator
from datetime import datetime

from harness import PROGRAMS, Namespace, Node, Sandbox, send

PROGRAM = PROGRAMS / "examples/stock_ledger"
#: In seconds.
ATTEMPT = 4


class StockHost(Node):
    """The tool and the HTTP API work through the Unix socket of the program."""

    def __init__(self, sandbox: Sandbox, name: str, network: Namespace) -> None:
        super().__init__(sandbox, name, network)
        self.network = network
        #: That of the next start.
        self.version = 1
        #: Where it listens. Empty for the default.
        self.listen: list[str] = []
        self.admission_options = ["--regions", "ledger"]
        self.grants = ["write ledger/*", "write global/deliveries", "write global/kv/stock", "write global/registry/srv/ledger"]

    def create(self, token: str | None = None) -> str:
        assert token, "the program only joins"
        (self.folder / "token").write_text(token)
        self.config.write_text(f'name = "{self.name}"\ndata_dir = "{self.data}"\n')
        return ""

    def command(self) -> list[object]:
        return ["env", "--chdir", self.folder, PROGRAM, "run", self.name, self.version, *self.listen]

    def request(self, method: str, path: str, body: object = b"") -> str:
        answer = send(self.socket, method, path, body, timeout=30)
        if answer.status >= 300:
            raise OSError(f"{self.name}: {method} {path}: {answer.status} {answer.text[:300]}")
        return answer.text

    def ask(self, line: str) -> str:
        """Like `stock_ledger LINE`, without the cost of a process. After `OSError`, the outcome is unknown."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(ATTEMPT)
            connection.connect(os.fspath(self.data / "ledger.sock"))
            connection.sendall(f"{line}\n".encode())
            with connection.makefile() as answer:
                status, _, text = answer.read().partition("\n")
        if status != "ok":
            raise ConnectionError(f"{self.name}: {line}: {text or 'no answer'}")
        return text.strip()

    def counts(self) -> dict[str, int]:
        counts: dict[str, int] = {}
        while page := self.ask(f"list {max(counts, default='')}"):
            counts |= {item: int(count) for item, count, *_ in map(str.split, page.splitlines())}
        return counts

    def logged(self, pattern: str) -> Iterator[tuple[float, list[str]]]:
        """The Unix time and the groups of each such message, from all its starts."""
        for time, *groups in re.findall(rf"^(\S+) +INFO \S+ {pattern}$", self.program.log.read_text(), re.MULTILINE):
            yield datetime.fromisoformat(time).timestamp(), groups
