"""Runs one script against the last release and today's programs. `steps.py` describes its lines."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from comparison import faults
from harness import PROGRAMS, Cluster, CommandError, Node, run, until
from harness.release import released_programs
from installation import Installation
from steps import read_steps

FILES = sorted(Path(__file__).with_name("script").iterdir())
CHANGELOG = Path("CHANGELOG.md")


@pytest.fixture(scope="module")
def old_programs() -> Path:
    return released_programs()


@pytest.mark.parametrize("file", FILES, ids=[file.stem for file in FILES])
def test_todays_programs_behave_like_the_release(old_programs: Path, file: Path) -> None:
    report = []
    have_both_taken = True
    with Installation(old_programs) as released, Installation(PROGRAMS) as todays, ThreadPoolExecutor(2) as pool:
        for step in read_steps(file):
            if step.shows_effect and not have_both_taken:
                continue
            old, new = pool.map(Installation.carry_out, [released, todays], [step, step])
            if not step.shows_effect:
                have_both_taken = old.is_taken and new.is_taken
            if found := faults(step, old, new):
                report.append("\n    ".join([f"{step.place}: {step.verb} {step.argument}", *found]))
    if report:
        pytest.fail("\n".join(report), pytrace=False)


def test_the_released_tool_saves_a_whole_backup_or_says_what_it_lacks(old_programs: Path) -> None:
    with Cluster() as cluster:
        voter = Node(cluster, "eu1")
        cluster.bootstrap([voter])
        file = cluster.folder / "backup"

        def old_tool(*arguments: object) -> str:
            return run(old_programs / "hivemind", "--config", voter.config, *arguments)

        def has_file_of_records() -> bool:
            voter.request("PUT", f"/api/v1/kv/{os.urandom(8).hex()}", os.urandom(500_000))
            voter.hivemind("backup", "--force", file)
            return b"hm:recrd" in file.read_bytes()

        # The tool rewrites a download that it continues, and would drop the files of snapshots that it cannot decode.
        until(has_file_of_records, 180)
        partial = file.rename(file.with_suffix(".partial"))
        with pytest.raises(CommandError, match="older than the node"):
            old_tool("backup", file)
        assert not file.exists()
        partial.unlink()
        until(lambda: old_tool("backup", file))
        assert b"hm:recrd" in file.read_bytes()
        voter.hivemind("backup", "verify", file)
        with pytest.raises(CommandError, match="newer version"):
            old_tool("backup", "verify", file)

        host = Node(cluster, "us1")
        host.admission_options = ["--regions", "us"]
        host.grants = ["append global/orders"]
        cluster.admit(host)
        until(lambda: voter.hivemind("region", "create", "us", "--voters", "1", "--ensure"))
        until(lambda: voter.hivemind("kv", "set", "--region", "us", "a", "1", "--json"))

        def has_saved_the_region() -> bool:
            old_tool("backup", "--force", file)
            summary = json.loads(voter.hivemind("backup", "verify", file, "--json"))
            return any(stream["region"] == "us" and stream["records"] > 0 for stream in summary["streams"])

        until(has_saved_the_region)
        host.kill()
        with pytest.raises(CommandError, match="the regions us"):
            old_tool("backup", "--force", file)


def test_the_changelog_lists_each_difference_with_its_step() -> None:
    newest_version = CHANGELOG.read_text().split("\n## ")[1]
    rows = [line.strip("| ").split(" | ") for line in newest_version.splitlines() if line.startswith("| ")]
    with_step = [row[0] for row in rows if len(row) == len(["what changes", "who notices", "what to do"])]
    changed = [step for file in FILES for step in read_steps(file) if step.change]
    assert [step.place for step in changed if not any(step.change and step.change in text for text in with_step)] == []
