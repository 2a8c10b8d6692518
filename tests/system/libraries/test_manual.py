"""The examples of the manual. `from-source` in tests/system/package runs this file with Rust programs that it has built from a git URL."""

import contextlib
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from drivers import PYTHONS, TIMEOUT
from harness import PROGRAMS, free_port, run, until

EXAMPLES = Path(os.environ.get("HIVEMIND_EXAMPLES", PROGRAMS / "examples"))


def blocks(page, language):
    return re.findall(rf"^```{language}\b.*?\n(.*?)^```", Path("docs/guides", page).read_text(), re.DOTALL | re.MULTILINE)


@pytest.fixture(scope="module")
def shop(started_site, tmp_path_factory):
    """A folder in which the commands of the guide have run."""
    folder = tmp_path_factory.mktemp("shop")
    tool = f'hivemind() {{ {PROGRAMS}/hivemind --config {started_site.nodes[0].folder}/node.toml "$@"; }}\n'
    started_site.until_healthy()
    run("sh", "-ec", tool + blocks("programs.md", "sh")[0], cwd=folder)
    return folder


def test_the_python_examples_work_with_the_package_from_a_git_url(site, shop):
    [url] = re.findall(r"pip install '(.*)'", blocks("programs.md", "sh")[1])
    run(sys.executable, "-m", "pip", "install", "--no-deps", "--target", shop / "lib", url.replace("/srv/hivemind", str(Path.cwd())))
    assert (shop / "lib/hivemind_client/py.typed").exists()
    tour, worker, leader, with_asyncio = (
        block.replace("Client(", f"Client({site.endpoints}, ") for block in blocks("programs.md", "python")
    )
    options = {"cwd": shop, "env": {"PYTHONPATH": shop / "lib"}}
    for name, python in PYTHONS.items():
        assert run(python, "-c", tour, **options).startswith("blue\n")
        for number, (source, output) in enumerate([(worker, "eu.created"), (leader, "leading"), (with_asyncio, "eu.created")]):
            program = site.spawn(f"example-{number}-{name}", python, "-uc", source, **options)
            until(lambda program=program, output=output: output in program.log.read_text())
            program.process.terminate()
            assert program.process.wait(TIMEOUT) == 0


def test_the_rust_example_works(site, shop):
    assert blocks("programs.md", "rust")[0] in Path("examples/client.rs").read_text()
    program = site.spawn("client", EXAMPLES / "client", *site.endpoints, cwd=shop)
    until(lambda: "eu.created" in program.log.read_text())
    program.kill()


def test_the_counter_survives_the_death_of_its_leader(tmp_path):
    source = Path("examples/replicated_counter.rs").read_text()
    assert blocks("state-machines.md", "rust")[0] in source and source.count("\n") < 60
    addresses = {name: f"127.0.0.1:{free_port()}" for name in ["eu1", "eu2", "eu3"]}
    programs = {}

    def start(name):
        command = [EXAMPLES / "replicated_counter", name, addresses[name]] + ["token"] * (name != "eu1")
        with (tmp_path / f"{name}.log").open("w") as log:
            programs[name] = at_end.enter_context(subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.PIPE, stdout=log, text=True))
        at_end.callback(programs[name].kill)

    def ask(name, line):
        log = tmp_path / f"{name}.log"
        known = len(log.read_text())
        print(line, file=programs[name].stdin, flush=True)
        return until(lambda: log.read_text()[known:].strip())

    with contextlib.ExitStack() as at_end:
        start("eu1")
        assert ask("eu1", 5) == "Ok(5)"
        (tmp_path / "token").write_text(ask("eu1", "token"))
        start("eu2")
        start("eu3")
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
