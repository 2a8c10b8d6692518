"""A wrong wall clock for one child process on x86-64. The clock of the machine stays as it is.

A static program ignores libfaketime. But each program asks the vDSO for the time, which is a small library that Linux maps into it.
Before the first instruction of the child, its private copy of that library gets a `clock_gettime` that adds an offset.
"""

import ctypes
import os
import platform
import struct
import sys
from collections.abc import Iterator
from pathlib import Path

from .network import LIBC
from .programs import Program

PTRACE_DETACH = 17
#: After PTRACE_TRACEME, a process stops as soon as it has loaded the next program.
STOP_AT_START = "import ctypes, os, sys; assert ctypes.CDLL(None).ptrace(0, 0, 0, 0) == 0; os.execv(sys.argv[1], sys.argv[1:])"
SHT_DYNSYM = 11
#: The new function and then the offset take the last bytes of the vDSO, which no program uses.
CODE_BYTES = 32
OFFSET = struct.Struct("<q")


class Clock:
    """It starts with the right time. The monotonic clock and the times of files always stay right."""

    def __init__(self) -> None:
        assert platform.machine() == "x86_64", "a wrong clock needs x86-64"
        self._seconds = 0
        self._program: Program | None = None

    def command(self, command: list[object]) -> list[object]:
        """The thread that starts this command must call `attach` next."""
        return [sys.executable, "-I", "-S", "-c", STOP_AT_START, *command]

    def attach(self, program: Program) -> None:
        pid = program.process.pid
        _, status = os.waitpid(pid, 0)
        assert os.WIFSTOPPED(status), f"a wrong clock needs ptrace; see {program.log}"
        vdso = _vdso_of(pid)
        with Path(f"/proc/{pid}/mem").open("r+b", buffering=0) as memory:
            image = os.pread(memory.fileno(), len(vdso), vdso.start)
            os.pwrite(memory.fileno(), _patched(image, self._seconds), vdso.start)
        if LIBC.ptrace(PTRACE_DETACH, pid, None, None) != 0:
            raise OSError(ctypes.get_errno(), "cannot continue the program")
        self._program = program

    def set(self, days_ahead: int) -> None:
        """It applies at once, and to later starts."""
        self.set_seconds(days_ahead * 86_400)

    def set_seconds(self, seconds_ahead: int) -> None:
        self._seconds = seconds_ahead
        if self._program and self._program.is_running():
            pid = self._program.process.pid
            with Path(f"/proc/{pid}/mem").open("r+b", buffering=0) as memory:
                os.pwrite(memory.fileno(), OFFSET.pack(self._seconds), _vdso_of(pid).stop - OFFSET.size)


def _vdso_of(pid: int) -> range:
    [line] = [line for line in Path(f"/proc/{pid}/maps").read_text().splitlines() if line.endswith("[vdso]")]
    start, end = line.split()[0].split("-")
    return range(int(start, 16), int(end, 16))


def _patched(image: bytes, seconds: int) -> bytes:
    place = len(image) - CODE_BYTES - OFFSET.size
    field = dict(_symbols(image))[b"__vdso_clock_gettime"]
    [original] = struct.unpack_from("<Q", image, field)
    instructions = [
        b"\x57\x56\x56",  # push rdi (the clock); push rsi (the result) twice, which aligns the stack
        b"\xe8" + struct.pack("<i", original - (place + 8)),  # call the original
        b"\x5e\x5e\x5f",  # pop rsi; pop rsi; pop rdi
        b"\x85\xff\x75\x0a",  # test edi, edi; jnz to `ret`, since CLOCK_REALTIME is 0
        b"\x48\x8b\x0d" + struct.pack("<i", CODE_BYTES - 22),  # mov rcx, [the offset]
        b"\x48\x01\x0e",  # add [rsi], rcx
        b"\xc3",  # ret
    ]
    patched = bytearray(image[:place] + b"".join(instructions).ljust(CODE_BYTES, b"\0") + OFFSET.pack(seconds))
    struct.pack_into("<Q", patched, field, place)
    return bytes(patched)


def _symbols(image: bytes) -> Iterator[tuple[bytes, int]]:
    """The name of each symbol, and the place in the image that has its address. See elf(5)."""
    headers, header_size, count = struct.unpack_from("<40xQ10xHH", image)
    sections = [struct.unpack_from("<4xI16xQQI12xQ", image, headers + number * header_size) for number in range(count)]
    for kind, start, size, link, entry_size in sections:
        if kind == SHT_DYNSYM:
            names = image[sections[link][1] :]
            for entry in range(start, start + size, entry_size):
                [name] = struct.unpack_from("<I", image, entry)
                yield names[name:].partition(b"\0")[0], entry + 8
