"""Measures what a piece of work costs a client and its servers."""

import contextlib
import itertools
import os
import select
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from harness import CommandError, Program, Sandbox

#: In seconds, for each command and response.
TIMEOUT = 120


@dataclass
class Sample:
    seconds: float = 0
    #: CPU seconds.
    client_cpu: float = 0
    server_cpu: float = 0
    #: The peak resident memory of the command, and of the largest server. It is 0 for a client in the benchmark's own process.
    client_megabytes: float = 0
    server_megabytes: float = 0


class System(Sandbox):
    """Three servers with their clients. A subclass starts them in `set_up`."""

    def __init__(self) -> None:
        super().__init__()
        #: The timed work adds its costs to this.
        self.sample = Sample()
        #: Whether commands run under GNU time, which takes a millisecond. A direct child would report the memory of this process.
        self.measures_memory = False
        self.environment = dict(os.environ, HOME=str(self.folder), PYTHONDONTWRITEBYTECODE="", PYTHONPYCACHEPREFIX=str(self.folder / "pyc"))
        #: The CLI with the options that select a server.
        self.cli: list[object] = []
        self._is_timing = False
        self._numbers = itertools.count()
        self._filled: dict[str, int] = {}

    def servers(self) -> list[Program]:
        raise NotImplementedError

    def new_name(self) -> str:
        return f"n{next(self._numbers):04}"

    def new_file(self, text: str) -> Path:
        file = self.folder / self.new_name()
        file.write_text(text)
        return file

    def missing(self, what: str, size: int) -> range:
        """The numbers of the items that the caller must add, so that there are `size` of them. Rows share such data."""
        numbers = range(self._filled.get(what, 0), size)
        self._filled[what] = max(numbers.start, size)
        return numbers

    def _server_cpu(self) -> dict[int, float]:
        return {server.process.pid: server.processor_seconds() for server in self.servers() if server.is_running()}

    def settle(self) -> None:
        """Waits for at most 3 s until the servers have finished their background work."""
        for _ in range(100):
            before = sum(self._server_cpu().values())
            time.sleep(0.03)
            if sum(self._server_cpu().values()) - before < 0.006:
                return

    @contextlib.contextmanager
    def timed(self) -> Iterator[None]:
        """Adds the costs of its block to `sample`."""
        if self._is_timing:
            yield
            return
        server_cpu = self._server_cpu()
        for pid in server_cpu:
            # This resets VmHWM.
            Path(f"/proc/{pid}/clear_refs").write_text("5")
        self._is_timing = True
        own_cpu, start = time.process_time(), time.perf_counter()
        try:
            yield
        finally:
            self._is_timing = False
        self.sample.seconds += time.perf_counter() - start
        self.sample.client_cpu += time.process_time() - own_cpu
        self.sample.server_cpu += sum(seconds - server_cpu.get(pid, 0) for pid, seconds in self._server_cpu().items())
        self.sample.server_megabytes = max(server.megabytes("VmHWM") for server in self.servers() if server.is_running())

    def prepare(self, *arguments: object, stdin: Path | None = None) -> str:
        """Runs the CLI without timing it, and returns its output."""
        return self._execute([*self.cli, *arguments], stdin).read_text()

    def call(self, *arguments: object, stdin: Path | None = None) -> str:
        """Times the CLI, and returns its output."""
        return self.command(*self.cli, *arguments, stdin=stdin)

    def command(self, *words: object, stdin: Path | None = None) -> str:
        """Times any command. Its output goes to a file, so that no reader competes with it."""
        memory = self.folder / "memory"
        prefix = ["time", "--format=%M", f"--output={memory}"] if self.measures_memory else []
        (self.folder / "stdout").unlink(missing_ok=True)
        with self.timed():
            output = self._execute([*prefix, *words], stdin)
        if self.measures_memory:
            self.sample.client_megabytes = max(self.sample.client_megabytes, int(memory.read_text()) * 1024 / 1e6)
        return output.read_text()

    def _execute(self, command: list[object], stdin: Path | None) -> Path:
        words = [str(word) for word in command]
        output, errors = self.folder / "stdout", self.folder / "stderr"
        new = os.O_WRONLY | os.O_CREAT | os.O_TRUNC
        files = [(0, stdin or os.devnull, os.O_RDONLY), (1, output, new), (2, errors, new)]
        actions = [(os.POSIX_SPAWN_OPEN, number, str(path), flags, 0o600) for number, path, flags in files]
        pid = os.posix_spawnp(words[0], words, self.environment, file_actions=actions, setpgroup=0)
        # The timeout of `subprocess` polls, which would add milliseconds.
        with open(os.pidfd_open(pid)) as ended:
            poll = select.poll()
            poll.register(ended, select.POLLIN)
            if not poll.poll(TIMEOUT * 1000):
                os.killpg(pid, signal.SIGKILL)
        _, status, usage = os.wait4(pid, 0)
        if status:
            code = os.waitstatus_to_exitcode(status)
            raise CommandError(subprocess.CompletedProcess(words, code, output.read_text()[-300:], errors.read_text()[-600:]))
        if self._is_timing:
            self.sample.client_cpu += usage.ru_utime + usage.ru_stime
        return output
