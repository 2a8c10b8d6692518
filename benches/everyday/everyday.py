"""Times everyday calls through each interface, at a usual size and at ten times that, beside Consul, etcd and JetStream.

It fails if a row is slower than the faster peer, or than its own lower limit: 0.4 times for `kv get`, `kv put` and `members`, and 0.6
times for `lock`. It also fails if ten times the size takes more than 12 times the real time, the CPU time or the memory.
"""

import argparse
import contextlib
import fnmatch
import resource
import subprocess
import sys
import time
from pathlib import Path

import backup_rows
import basic_rows
import command_rows
import key_rows
import library_rows
import registry_rows
import service_rows
import stream_rows
from measuring import Sample, System
from rows import Row, Task
from servers import Consul, Etcd, Hivemind, JetStream, require
from table import OLD, OURS, PEERS, SCALE, Limits, Result, print_table

#: Each subject gets new servers. Its rows all run at the usual size first, because they share data that only grows.
SUBJECTS = {
    "basics": basic_rows.ROWS,
    "keys": key_rows.ROWS,
    "streams": stream_rows.ROWS,
    "libraries": library_rows.ROWS,
    "services": service_rows.ROWS,
    "registry": registry_rows.ROWS,
    "commands": command_rows.ROWS,
    "syslog": command_rows.SYSLOG_ROWS,
    "backups": backup_rows.ROWS,
}
PEER_SYSTEMS: dict[str, type[Consul | Etcd | JetStream]] = {"consul": Consul, "etcd": Etcd, "jetstream": JetStream}
LIMITS = Limits(growth=12, judges_time=True)
#: These hold for a debug build on a busy machine, and still catch quadratic work.
LOOSE_LIMITS = Limits(growth=20, judges_time=False)
MAX_ROUNDS = 41
#: A row that has a limit of its own, or is beyond a limit, is repeated this many times as long, so that noise does not decide.
LONGER = 4


def task_of(row: Row, system: str) -> Task[System] | None:
    task: Task[System] | None = getattr(row, OURS if system == OLD else system)
    return task


def take_turn(result: Result, name: str, system: System, task: Task[System]) -> None:
    is_first = not result.samples[name]
    if is_first:
        system.settle()
    system.sample, system.measures_memory = Sample(), is_first
    try:
        found = task(system, result.size)
        assert found == result.size, f"the result has {found} items instead of {result.size}"
        result.samples[name].append(system.sample)
    except (OSError, AssertionError, LookupError, ValueError, subprocess.SubprocessError) as error:
        result.errors[name] = f"{type(error).__name__}: {error}"


def measure(result: Result, systems: dict[str, System], seconds: float, limits: Limits) -> None:
    """The systems take turns until the time is used up, for an odd number of rounds."""
    tasks = {name: task for name in systems if (task := task_of(result.row, name))}
    if result.usual:
        # After an error, a system would probably fail again, and perhaps only after a timeout.
        left_out = [*result.usual.errors, *([] if result.row.has_large_peers else PEERS)]
        tasks = {name: task for name, task in tasks.items() if name not in left_out}
    start = 0.0
    for rounds in range(1, MAX_ROUNDS + 1):
        for name, task in tasks.items():
            if name not in result.errors:
                take_turn(result, name, systems[name], task)
        # The first round also creates the data, which does not count.
        start = start or time.monotonic() - sum(sample.seconds for samples in result.samples.values() for sample in samples)
        is_critical = result.row.limit < 1 or result.failures(limits)
        if rounds % 2 and time.monotonic() - start > seconds * (LONGER if is_critical else 1):
            return


def measure_subject(rows: list[Row], options: argparse.Namespace, limits: Limits) -> list[Result]:
    results: dict[tuple[str, int], Result] = {}
    with contextlib.ExitStack() as stack:
        systems: dict[str, System] = {OURS: stack.enter_context(Hivemind())}
        if options.compare_with:
            systems[OLD] = stack.enter_context(Hivemind(options.compare_with.absolute()))
        for peer in options.peers:
            if any(task_of(row, peer) for row in rows):
                systems[peer] = stack.enter_context(PEER_SYSTEMS[peer]())
        for row, scale in [(row, 1) for row in rows] + [(row, SCALE) for row in rows if row.size > 1]:
            start = time.monotonic()
            result = results[row.name, scale] = Result(row, row.size * scale, usual=results.get((row.name, 1)))
            measure(result, systems, options.seconds, limits)
            times = ", ".join(f"{name} {median.seconds:.4f} s" for name in systems if (median := result.median(name)))
            print(f"{time.monotonic() - start:5.1f} s  {row.name}, {result.size}: {times}", file=sys.stderr)
            for name, error in result.errors.items():
                print(f"         {name}: {error}", file=sys.stderr)
    return list(results.values())


def parse_options() -> argparse.Namespace:
    listing = "\n\n".join(f"{subject}: {' '.join(row.name for row in rows)}" for subject, rows in SUBJECTS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=listing, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", default=["*"], metavar="NAME", help="subjects or rows, with wildcards: keys 'cli-*'")
    parser.add_argument("--skip", nargs="+", default=[], metavar="NAME", help="those to leave out")
    parser.add_argument("--peers", nargs="*", choices=PEERS, default=PEERS, help="default: all")
    parser.add_argument("--seconds", type=float, default=0.5, help="how long to repeat a row at each size; default: %(default)s")
    parser.add_argument("--growth", action="store_true", help="only rows with a size, without peers; CPU time and memory may grow 20 times")
    old = "the binaries of version 0.1.5. The CLI must read 200,000 records in 0.15 of its time, and append them in 0.5"
    parser.add_argument("--compare-with", type=Path, metavar="DIRECTORY", help=old)
    options = parser.parse_args()
    names = [*SUBJECTS, *(row.name for rows in SUBJECTS.values() for row in rows)]
    for pattern in options.only + options.skip:
        if not fnmatch.filter(names, pattern):
            parser.error(f"no subject or row matches {pattern}; --help lists them")
    if options.growth:
        options.peers = []
    return options


def is_selected(subject: str, row: Row, options: argparse.Namespace) -> bool:
    def matches(patterns: list[str]) -> bool:
        return any(fnmatch.filter([subject, row.name], pattern) for pattern in patterns)

    return matches(options.only) and not matches(options.skip) and (row.size > 1 or not options.growth)


def check_installed(rows: list[Row], peers: list[str]) -> None:
    require("time", "install the Debian package time")
    for peer in peers:
        if any(task_of(row, peer) for row in rows):
            PEER_SYSTEMS[peer].check_installed()
    interfaces = {row.name.split("-")[0] for row in rows}
    if "console" in interfaces:
        require("chromium", "run tests/system/install, or pass --skip 'console-*'")
    if "rust" in interfaces:
        require(library_rows.RUST_PROGRAM, "run cargo build --release --workspace and add target/release to PATH, or pass --skip 'rust-*'")


def main() -> int:
    options = parse_options()
    subjects = [[row for row in rows if is_selected(subject, row, options)] for subject, rows in SUBJECTS.items()]
    if not any(subjects):
        sys.exit("these options select no row")
    check_installed([row for rows in subjects for row in rows], options.peers)
    # Each of many watchers has a connection.
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    limits = LOOSE_LIMITS if options.growth else LIMITS
    results = [result for rows in subjects if rows for result in measure_subject(rows, options, limits)]
    print_table(results, limits)
    return any(result.failures(limits) for result in results)


if __name__ == "__main__":
    sys.exit(main())
