"""The examples of the manual. `from-source` in tests/system/package runs this file with Rust programs that it has built from a git URL."""

import contextlib
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from drivers import PYTHONS, TIMEOUT
from harness import PROGRAMS, free_port, until
from harness.manual import File, blocks_of, commands_of, steps_of
from harness.release import LAST_RELEASE

EXAMPLES = Path(os.environ.get("HIVEMIND_EXAMPLES", PROGRAMS / "examples"))
CLIENTS = "docs/guides/programs.md"
COUNTER = "docs/guides/state-machines.md"
CREATE_STREAM, CREATE_CREDENTIAL, INSTALL, TOUR, *RUN_UNTIL_STOPPED, RUN_RUST = commands_of(CLIENTS)
FENCING_TOKEN = r"(?<=the token )\d+"


def type_in(folder, preparation, command):
    script = f"exec 2>&1; {preparation}\n{command.line}".replace("/srv/hivemind", str(Path.cwd()))
    done = subprocess.run(["sh", "-c", script], cwd=folder, stdout=subprocess.PIPE, text=True, timeout=TIMEOUT, check=False)
    command.check(done.stdout, done.returncode)


def stop_after_output(program, command, stop):
    until(lambda: command.check(program.log.read_text(), 0, [FENCING_TOKEN]))
    program.process.send_signal(stop)
    assert program.process.wait(TIMEOUT) == 0


@pytest.fixture(scope="module")
def shop(started_site, tmp_path_factory):
    """A folder in which the first commands of the guide have run."""
    folder = tmp_path_factory.mktemp("shop")
    tool = f'hivemind() {{ {PROGRAMS}/hivemind --config {started_site.nodes[0].folder}/node.toml "$@"; }}'
    started_site.until_healthy()
    type_in(folder, tool, CREATE_STREAM)
    type_in(folder, tool, CREATE_CREDENTIAL)
    return folder


def run_programs(site, shop, programs, name, python):
    for path, text in programs.items():
        # These daemons do not have the default port.
        (shop / path).write_text(text.replace("Client(", f"Client({site.endpoints}, "))
    function = f'python3() {{ exec env -i PYTHONPATH=lib {python} -u "$@"; }}'
    type_in(shop, function, TOUR)
    for number, command in enumerate(RUN_UNTIL_STOPPED):
        program = site.spawn(f"example-{number}-{name}", "sh", "-c", f"{function}; {command.line}", cwd=shop)
        stop_after_output(program, command, signal.SIGTERM)


def test_the_python_examples_work_with_the_package_from_a_git_url(site, shop):
    type_in(shop, f'pip() {{ {sys.executable} -m pip "$@" --no-deps --target lib; }}', INSTALL)
    assert (shop / "lib/hivemind_client/py.typed").exists()
    for step in steps_of(CLIENTS):
        if isinstance(step, File) and step.path.endswith(".toml"):
            host_file = shop / Path(step.path).name
            host_file.write_text(step.text)
            site.tool("check", host_file, "--host", step.machine)
    todays = {step.path: step.text for step in steps_of(CLIENTS) if isinstance(step, File) and step.path.endswith(".py")}
    for name, python in PYTHONS.items():
        run_programs(site, shop, todays, name, python)

    # The programs of the last release have the same names and output.
    released = {file.name: file.read_text() for file in Path("tests/released", LAST_RELEASE, "code").glob("*.py")}
    assert released.keys() == todays.keys()
    run_programs(site, shop, released, "released", sys.executable)


def test_the_rust_example_works(site, shop):
    assert blocks_of(CLIENTS, "rust")[0] in Path("examples/client.rs").read_text()
    arguments = RUN_RUST.line.removeprefix("cargo run --quiet").replace("http://127.0.0.1:6553", " ".join(site.endpoints))
    program = site.spawn("client", EXAMPLES / "client", *arguments.split(), cwd=shop)
    stop_after_output(program, RUN_RUST, signal.SIGINT)


def test_the_counter_survives_the_death_of_its_leader(tmp_path):
    source = Path("examples/replicated_counter.rs").read_text()
    assert blocks_of(COUNTER, "rust")[0] in source and source.count("\n") < 80
    addresses = {name: f"127.0.0.1:{free_port()}" for name in ["eu1", "eu2", "eu3"]}
    commands = dict(zip(addresses, commands_of(COUNTER), strict=True))
    programs = {}

    def start(name):
        arguments = re.sub(r"127\S+", addresses[name], commands[name].line.removeprefix("cargo run --quiet"))
        command = [EXAMPLES / "replicated_counter", *arguments.split()]
        with (tmp_path / f"{name}.log").open("w") as log:
            programs[name] = at_end.enter_context(subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.PIPE, stdout=log, text=True))
        at_end.callback(programs[name].kill)

    def ask(name, line):
        log = tmp_path / f"{name}.log"
        known = len(log.read_text())
        print(line, file=programs[name].stdin, flush=True)
        return until(lambda: log.read_text()[known:].strip())

    def converse(name):
        """In the guide, the typed lines alternate with their answers. Returns the last answer."""
        session = [text for line in commands[name].output.splitlines()[::2] for text in (line, ask(name, line))]
        commands[name].check("\n".join(session), 0, varying=[r"eu\d"])
        return session[-1]

    with contextlib.ExitStack() as at_end:
        start("eu1")
        (tmp_path / "token").write_text(converse("eu1"))
        start("eu2")
        start("eu3")
        until(lambda: converse("eu3"))
        for total in [7, 9]:
            until(lambda: all(ask(name, "voters").count("eu") == 4 for name in programs))
            until(lambda: all(ask(name, 0).startswith("Ok") for name in programs))
            leader = re.findall(r"eu\d", ask("eu1", "voters"))[0]
            programs[leader].kill()
            programs[leader].wait()
            first, second = programs.keys() - {leader}
            assert ask(first, 2) == ask(second, "") == f"Ok({total})"
            start(leader)
            until(lambda leader=leader, total=total: ask(leader, "") == f"Ok({total})")
