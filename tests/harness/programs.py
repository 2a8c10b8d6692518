"""Commands, programs in the background, and the sandbox that ends them."""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Self

LOG_LINES = 10


class CommandError(ChildProcessError):
    """A command has ended with another status than 0."""

    def __init__(self, done: subprocess.CompletedProcess[str]) -> None:
        super().__init__(f"{' '.join(done.args)}: status {done.returncode}\n{done.stdout}{done.stderr}")
        self.stdout = done.stdout
        self.stderr = done.stderr


def run(*command: object, timeout: float = 180, **options: Any) -> str:
    """Returns the standard output. The options are those of `subprocess.run`."""
    words = [str(word) for word in command]
    done: subprocess.CompletedProcess[str] = subprocess.run(words, capture_output=True, text=True, timeout=timeout, check=False, **options)
    if done.returncode != 0:
        raise CommandError(done)
    return done.stdout


def processor_seconds(pid: int) -> float:
    # This is the id that clock_getcpuclockid returns on Linux. That clock is more exact than /proc.
    return time.clock_gettime(~pid << 3 | 2)


class Program:
    """A process in the background, with its output in a file. The options are those of `subprocess.Popen`."""

    def __init__(self, log: Path, *command: object, **options: Any) -> None:
        self.log = log
        self._command = [str(word) for word in command]
        self._options = options
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            options: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": subprocess.STDOUT} | self._options
            # Linux shares a busy CPU by session. In ours, many daemons would delay the thread that passes their packets on.
            self.process = subprocess.Popen(self._command, start_new_session=True, **options)

    def is_running(self) -> bool:
        return self.process.poll() is None

    def kill(self) -> None:
        """Also kills its children."""
        if self.is_running():
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def processor_seconds(self) -> float:
        return processor_seconds(self.process.pid)

    def megabytes(self, field: str, file: str = "status") -> float:
        """A figure about memory from a file in /proc/PID, such as `VmRSS`."""
        text = Path(f"/proc/{self.process.pid}/{file}").read_text()
        return int(text.split(f"\n{field}:")[1].split()[0]) * 1024 / 1e6


@contextlib.contextmanager
def paused(*processes: subprocess.Popen[Any]) -> Iterator[None]:
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


class Sandbox(contextlib.ExitStack):
    """A folder and programs, which end with the context. A folder that the caller names stays."""

    def __init__(self, folder: Path | None = None) -> None:
        super().__init__()
        self.folder = folder or Path(self.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        self.push(self._explain_error)

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as on_error:
            on_error.push(self)
            self.set_up()
            on_error.pop_all()
        return self

    def set_up(self) -> None:
        """A subclass starts its programs here, so that an error ends those that already run."""

    def spawn(self, name: str, *command: object, **options: Any) -> Program:
        program = Program(self.folder / f"{name}.log", *command, **options)
        self.callback(program.kill)
        return program

    def print_logs(self) -> None:
        for log in sorted(self.folder.glob("*.log")):
            if lines := log.read_text(errors="replace").splitlines():
                print(f"== {log.stem}", *lines[-LOG_LINES:], sep="\n", file=sys.stderr)

    def _explain_error(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, Exception):
            self.print_logs()
