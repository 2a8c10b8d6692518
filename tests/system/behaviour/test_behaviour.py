"""Runs one script against the last release and today's programs. `steps.py` describes its lines.

HIVEMIND_OLD_PROGRAMS names a folder with the programs of a release. Without it, the last one is built from git.
"""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from comparison import faults
from harness import PROGRAMS, run
from installation import Installation
from steps import read_steps, version_in

LAST_RELEASE = "a46b41d6"
FILES = sorted(Path(__file__).with_name("script").iterdir())
GUIDE = Path("docs/reference/upgrading.md")


@pytest.fixture(scope="module")
def old_programs() -> Path:
    folder = os.environ.get("HIVEMIND_OLD_PROGRAMS") or run("benches/build-released", LAST_RELEASE, "debug", timeout=3_600)
    return Path(folder.strip()).absolute()


@pytest.mark.parametrize("file", FILES, ids=[file.stem for file in FILES])
def test_todays_programs_behave_like_the_release(old_programs: Path, file: Path) -> None:
    release = version_in(run(old_programs / "hivemind", "--version"))
    report = []
    have_both_taken = True
    with Installation(old_programs) as released, Installation(PROGRAMS) as todays, ThreadPoolExecutor(2) as pool:
        for step in read_steps(file):
            if step.shows_effect and not have_both_taken:
                continue
            old, new = pool.map(Installation.carry_out, [released, todays], [step, step])
            if not step.shows_effect:
                have_both_taken = old.is_taken and new.is_taken
            if found := faults(step, release, old, new):
                report.append("\n    ".join([f"{step.place}: {step.verb} {step.argument}", *found]))
    if report:
        pytest.fail("\n".join(report), pytrace=False)


def test_the_upgrade_guide_lists_each_corrected_result() -> None:
    guide = GUIDE.read_text()
    steps = [step for file in FILES for step in read_steps(file)]
    assert [step.place for step in steps if step.correction and step.correction.text not in guide] == []
