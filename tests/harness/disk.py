"""What a faulty disk does to the data folder of a voter. hivemind-node/storage/src/README.md describes the files."""

import contextlib
import os
import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from .programs import Program, Sandbox, run
from .waiting import wait_until

BLOCK = 4096
#: Only this many blocks at the end of a log count as live. A snapshot may cover the earlier ones.
LIVE_LOG_BLOCKS = 8


class Fault(StrEnum):
    #: The block has content that belongs to another place.
    MISPLACED = "misplaced"
    ZEROED = "zeroed"
    #: The disk has lost a write. The block has its earlier content, or that of a former file.
    OUTDATED = "outdated"


class Files(StrEnum):
    RECORDS = "records"
    LOG = "log"
    SNAPSHOT = "snapshot"
    CONTROL_LOG = "control-log"


PATTERNS = {
    Files.RECORDS: "records/*[0-9]",
    Files.LOG: "groups/raft/*.raftlog",
    Files.SNAPSHOT: "groups/snapshots-*/*.snapshot",
    Files.CONTROL_LOG: "raft/*.raftlog",
}


@dataclass(frozen=True)
class Damage:
    path: Path
    offset: int
    content: bytes

    def write(self) -> None:
        # A fault of a disk does not change the time of a file, which decides when a voter checks it.
        before = self.path.stat()
        with self.path.open("r+b") as file:
            os.pwrite(file.fileno(), self.content, self.offset)
        os.utime(self.path, ns=(before.st_atime_ns, before.st_mtime_ns))


class Disk:
    """The data folder of a voter with one small region. Stop or pause its daemon to remember or damage its files."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._remembered: dict[Files, dict[Path, bytes]] = {}

    def paths(self, files: Files) -> list[Path]:
        """The newest log or snapshot comes last."""
        return sorted(self._folder.glob(PATTERNS[files]))

    def await_new(self, files: Files, former: set[Path], seconds: float = 90) -> None:
        wait_until("the node has a new file", lambda: set(self.paths(files)) - former, seconds)

    def remember(self, files: Files) -> None:
        """Outdated blocks get their content from this moment."""
        self._remembered[files] = self._read(files)

    def damage(self, files: Files, fault: Fault, generator: random.Random) -> Damage:
        """Changes one live block."""
        present = self._read(files)
        places = _live_blocks(files, present)
        generator.shuffle(places)
        for path, offset in places:
            match fault:
                case Fault.MISPLACED:
                    sources = _foreign_blocks(present, path, offset) or self._first_blocks_of_logs()
                case Fault.ZEROED:
                    sources = [b""]
                case Fault.OUTDATED:
                    sources = _former_blocks(self._remembered[files], path, offset)
            right = _block(present[path], offset)
            candidates = [source.ljust(BLOCK, b"\0")[: len(right)] for source in sources]
            if wrong := [content for content in candidates if content != right]:
                damage = Damage(path, offset, generator.choice(wrong))
                damage.write()
                return damage
        raise AssertionError(f"{self._folder} has no block of its {files} that can be {fault}")

    def lose_end_of_log(self) -> None:
        """The last 4 KiB that were written read as zeros."""
        path = self.paths(Files.LOG)[-1]
        end = _written_length(path.read_bytes())
        length = min(BLOCK, end)
        Damage(path, end - length, bytes(length)).write()

    def mount(self, sandbox: Sandbox, size: int) -> None:
        """Gives the folder a file system of its own, in memory. The size is in bytes."""
        self._folder.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "disk", self._folder)
        sandbox.callback(run, "umount", "--lazy", self._folder)

    def leave_free(self, size: int) -> None:
        """Resizes a mounted disk, so that this many bytes are free."""
        disk = os.statvfs(self._folder)
        used = (disk.f_blocks - disk.f_bfree) * disk.f_frsize
        run("mount", "-o", f"remount,size={used + size}", self._folder)

    def _first_blocks_of_logs(self) -> list[bytes]:
        return [_block(content, 0) for files in (Files.LOG, Files.CONTROL_LOG) for content in self._read(files).values()]

    def _read(self, files: Files) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in self.paths(files)}


@contextlib.contextmanager
def slow_syncs(sandbox: Sandbox, daemons: Iterable[Program], seconds: float) -> Iterator[None]:
    """Delays each sync of these daemons. It needs strace."""
    delay = ["-e", "trace=fsync,fdatasync", "-e", f"inject=fsync,fdatasync:delay_enter={round(seconds * 1e6)}"]
    tracers = [sandbox.spawn("strace", "strace", "-qq", "-f", "-o", os.devnull, *delay, "-p", daemon.process.pid) for daemon in daemons]
    try:
        yield
        assert all(tracer.is_running() for tracer in tracers), "strace cannot delay the syncs"
    finally:
        for tracer in tracers:
            tracer.process.terminate()
            tracer.process.wait()


def _block(content: bytes, offset: int) -> bytes:
    return content[offset : offset + BLOCK]


def _written_length(content: bytes) -> int:
    """A log has zeros after its last record."""
    return len(content.rstrip(b"\0"))


def _offsets(content: bytes) -> range:
    return range(0, _written_length(content), BLOCK)


def _live_blocks(files: Files, present: dict[Path, bytes]) -> list[tuple[Path, int]]:
    if files is Files.RECORDS:
        # Each file gets the same chance. Otherwise, the small files of the indexes would rarely be hit.
        most = max((len(_offsets(content)) for content in present.values()), default=0)
        # The daemon may have been paused just after it created a file.
        offsets = {path: _offsets(content) for path, content in present.items() if _written_length(content)}
        return [(path, found[number % len(found)]) for path, found in offsets.items() for number in range(most)]
    paths = list(present)[-1:] if files is Files.SNAPSHOT else list(present)
    blocks = [(path, offset) for path in paths for offset in _offsets(present[path])]
    return blocks if files is Files.SNAPSHOT else blocks[-LIVE_LOG_BLOCKS:]


def _at_same_offset(contents: dict[Path, bytes], path: Path, offset: int) -> list[bytes]:
    """The written blocks of all other files."""
    blocks = [_block(content, offset) for other, content in contents.items() if other != path]
    return [block for block in blocks if any(block)]


def _foreign_blocks(present: dict[Path, bytes], path: Path, offset: int) -> list[bytes]:
    # At the same offset of a similar file, the checksums are most likely to be in the expected places.
    return _at_same_offset(present, path, offset) or [_block(present[path], other) for other in _offsets(present[path]) if other != offset]


def _former_blocks(remembered: dict[Path, bytes], path: Path, offset: int) -> list[bytes]:
    if path in remembered:
        return [_block(remembered[path], offset)]
    # Without a former file, the disk had zeros there.
    return _at_same_offset(remembered, path, offset) or [b""]
