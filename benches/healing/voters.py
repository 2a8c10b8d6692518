"""Three real voters on loopback, and a client that writes to them all the time."""

import contextlib
import hashlib
import http.client
import itertools
import json
import os
import re
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Self

PROGRAMS = Path(os.environ["HIVEMIND_PROGRAMS"])
NUMBERS = itertools.count(1)
CONSUL_ROLES = ["--roles", "host,consul_api"]
CONSUL_PORT = 8500


def wait_until(what: str, condition: Callable[[], object], seconds: float = 180) -> float:
    """Returns the seconds that it took."""
    start = time.monotonic()
    while time.monotonic() - start < seconds:
        with contextlib.suppress(OSError, subprocess.CalledProcessError):
            if condition():
                return time.monotonic() - start
        time.sleep(0.2)
    raise TimeoutError(f"waited {seconds} s until {what}")


class Voter:
    def __init__(self, parent: Path) -> None:
        self.number = next(NUMBERS)
        self.folder = parent / f"v{self.number}"
        self.data = self.folder / "data"
        self.data.mkdir(mode=0o700, parents=True)

    def tool(self, *arguments: str) -> str:
        command = [str(PROGRAMS / "hivemind"), "--config", str(self.folder / "node.toml"), *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=600).stdout

    def create(self, *command: str) -> None:
        addresses = ["--listen", f"127.0.0.1:{7000 + self.number}", "--http-listen", f"127.0.0.1:{9000 + self.number}"]
        self.tool(*command, "--name", self.folder.name, "--data-dir", str(self.data), *addresses)
        settings = self.folder / "node.toml"
        settings.write_text(settings.read_text().replace("[http]\n", '[http]\nanonymous = "write"\nmax_rate = 1000000\n', 1))

    def consul_options(self) -> list[str]:
        return [*CONSUL_ROLES, "--set", f"consul_api.listen=127.0.0.1:{CONSUL_PORT + self.number}"]

    def start(self) -> None:
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen([PROGRAMS / "hivemind-node", "--config", self.folder / "node.toml"], stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def request(self, method: str, path: str, body: object = None) -> bytes:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 9000 + self.number, timeout=30)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            content = response.read()
        if response.status >= 300:
            raise OSError(f"{method} {path}: {response.status} {content[:300]!r}")
        return content

    def get(self, path: str) -> Any:
        return json.loads(self.request("GET", f"/api/v1/{path}"))

    def write(self, stream: str, records: list[tuple[str, str]]) -> None:
        batch = [{"subject": subject, "text": text} for subject, text in records]
        self.request("POST", f"/api/v1/streams/{stream}/records", {"records": batch})

    def metric(self, name: str, *labels: str) -> float:
        """The sum of the samples that have all these values of labels."""
        lines = self.request("GET", "/metrics").decode().splitlines()
        samples = [line for line in lines if line.startswith(f"hivemind_{name}{{") and all(f'"{label}"' in line for label in labels)]
        if not samples:
            raise OSError(f"no metric {name} with {labels}")
        return sum(float(sample.split()[-1]) for sample in samples)

    def processor_seconds(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def files(self) -> list[Path]:
        return [path for path in (self.data / "records").iterdir() if path.suffix != ".tmp"]


def is_damaged(path: Path) -> bool:
    """The name of a file of records begins with its hash."""
    try:
        return not path.name.startswith(hashlib.sha256(path.read_bytes()).hexdigest())
    except FileNotFoundError:
        return False


def is_healthy(voters: list[Voter]) -> bool:
    return "global survives 1 more" in voters[0].tool("voters")


@contextlib.contextmanager
def cluster(has_own_disk: bool = False, has_consul_api: bool = False) -> Iterator[list[Voter]]:
    """With `has_own_disk`, the data folder of the last voter is a tmpfs."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        voters = [Voter(folder) for _ in range(3)]
        if has_own_disk:
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8g,mode=700", "disk", voters[2].data], check=True)
            stack.callback(lambda: subprocess.run(["umount", voters[2].data], check=True))
        roles = CONSUL_ROLES if has_consul_api else []
        command = ["init"]
        for voter in voters:
            voter.create(*command, *(voter.consul_options() if has_consul_api else []))
            voter.start()
            stack.callback(voter.kill)
            wait_until("the first voter runs", lambda: voters[0].request("GET", "/readyz"))
            command = ["join", re.findall(r"hm1-\S+", voters[0].tool("token", "create", "--voter", *roles))[0], "--voter"]
        wait_until("all three vote", lambda: is_healthy(voters))
        try:
            yield voters
        except Exception:
            for voter in voters:
                print(voter.folder.name, *(voter.folder / "log").read_text().splitlines()[-15:], sep="\n")
            raise


class Writer(threading.Thread):
    """Writes a key every 10 ms while its block runs. Afterwards, each acknowledged one must be there."""

    def __init__(self, voter: Voter) -> None:
        super().__init__(daemon=True)
        self.voter = voter
        self.prefix = f"probe/{time.monotonic_ns()}"
        self.ends = threading.Event()
        self.written = 0
        self.longest = 0.0

    def run(self) -> None:
        start = time.monotonic()
        while not self.ends.is_set():
            # A write that fails is repeated, and its time goes on.
            with contextlib.suppress(OSError):
                self.voter.request("PUT", f"/api/v1/kv/{self.prefix}/{self.written}", self.written)
                self.written += 1
                self.longest = max(self.longest, time.monotonic() - start)
                start = time.monotonic() + 0.01
            time.sleep(0.01)
        self.longest = max(self.longest, time.monotonic() - start)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.ends.set()
        self.join()
        if error is None:
            assert self.written and all(self.voter.get(f"kv/{self.prefix}/{number}") == number for number in range(self.written))
