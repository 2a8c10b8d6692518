"""The Python package keeps the names and signatures of each release."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
PACKAGE = ROOT / "hivemind-node/client/python/hivemind_client"


def missing_facts(package: Path) -> list[str]:
    """The lines of the frozen lists that are not true for this package."""
    frozen = {line for file in ROOT.glob("tests/released/*/python.txt") for line in file.read_text().splitlines()}
    assert frozen
    command = [sys.executable, str(ROOT / "tests/support/freeze/python_package.py")]
    search_path = os.pathsep.join([str(package.parent), *sys.path])
    today = subprocess.check_output(command, env=os.environ | {"PYTHONPATH": search_path}, text=True, timeout=120)
    return sorted(frozen - set(today.splitlines()))


def test_all_released_names_and_signatures_exist() -> None:
    assert missing_facts(PACKAGE) == []


@pytest.mark.parametrize(
    ("parameters", "missing"),
    [
        ("prefix: str | bytes = '', limit: int = 0", []),
        ("prefix: str = '', *, limit: int", ["Client.list()", "Client.list(prefix)"]),
        ("limit: int = 0, prefix: str = ''", ["Client.list(prefix)"]),
        ("prefix: bytes = b''", ["Client.list parameter prefix = ''", "Client.list parameter prefix: str"]),
    ],
)
def test_a_signature_may_only_accept_more(tmp_path: Path, parameters: str, missing: list[str]) -> None:
    package = tmp_path / PACKAGE.name
    shutil.copytree(PACKAGE, package)
    with (package / "__init__.py").open("a") as file:
        file.write(f"from collections.abc import Sequence\ndef changed(self, {parameters}) -> Sequence[Record]: ...\n")
        file.write("Client.list = changed\n")
    assert missing_facts(package) == missing
