"""The client libraries. Each round starts a program that times its calls itself, so only the CPU time includes its start."""

import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from harness import run
from key_rows import fill_keys
from rows import Row, Task
from servers import Consul, Hivemind, HttpSystem
from service_rows import fill_catalog
from stream_rows import BATCH, fill_stream, new_stream

RUST_PROGRAM = "everyday_calls"
PYTHON_PROGRAM = [sys.executable, Path(__file__).with_name("python_calls.py")]


class Call(NamedTuple):
    name: str
    size: int
    #: Creates the data for a size, and returns the name that the program uses.
    prepare: Callable[[Any, int], str]
    is_in_consul: bool


def one_key(system: HttpSystem, _: int) -> str:
    return f"{fill_keys(system, 1, 'one/')}{0:07}"


def new_name(system: HttpSystem, _: int) -> str:
    return system.new_name()


def service(system: Hivemind | Consul, size: int) -> str:
    fill_catalog(system, size)
    return "web"


CALLS = [
    Call("get", 100, one_key, True),
    Call("put", 30, new_name, True),
    Call("list", 2_000, fill_keys, True),
    Call("watch", 2_000, fill_keys, False),
    Call("transaction", 30, new_name, True),
    Call("lock", 10, new_name, True),
    Call("append", 30, lambda hive, _: new_stream(hive), False),
    Call("consume", 100, lambda hive, size: fill_stream(hive, size, "jobs", BATCH), False),
    Call("instances", 100, service, True),
]


def calls(call: Call, *program: object) -> Task[HttpSystem]:
    def task(system: HttpSystem, size: int) -> int:
        name = call.prepare(system, size)
        count, seconds = system.command(*program, system.port, call.name, size, name).split()
        system.sample.seconds = float(seconds)
        return int(count)

    return task


def python_row(call: Call) -> Row:
    peer = calls(call, *PYTHON_PROGRAM, "consul") if call.is_in_consul else None
    return Row(f"python-{call.name}", call.size, calls(call, *PYTHON_PROGRAM, "hivemind_client"), peer)


def imports(name: str, package: str) -> Task[HttpSystem]:
    """The first start compiles the package, as an installation does."""
    command = [sys.executable, "-c", f"from {package} import {name}; print({name})"]

    def task(system: HttpSystem, _: int) -> int:
        if system.missing("bytecode", 1):
            run(*command, env=system.environment)
        return name in system.command(*command)

    return task


ROWS = [
    Row("python-import", 1, imports("Client", "hivemind_client"), imports("Consul", "consul")),
    *map(python_row, CALLS),
    *(Row(f"rust-{call.name}", call.size, calls(call, RUST_PROGRAM)) for call in CALLS),
]
