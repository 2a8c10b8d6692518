"""Records what the programs of a release answer when they open an archive."""

import json
from pathlib import Path

from machine import clear, sh, start, until

# Fields that depend on the moment of the request, on what the nodes did after their start, or on their version.
VOLATILE = {"last_seen_ms", "last_seen", "last_use", "expires_at", "restarting_until_ms", "bytes", "features", "version"}


def without_fields(value: object, names: set[str]) -> object:
    if isinstance(value, dict):
        return {name: without_fields(inner, names) for name, inner in value.items() if name not in names}
    if isinstance(value, list):
        return [without_fields(inner, names) for inner in value]
    return value


class Scenario:
    """Performs steps on a copy of the archive in a folder.

    The output of a step must contain the `expected` texts. It is recorded without the JSON fields that `ignored` names.
    """

    def __init__(self, folder: Path) -> None:
        clear()
        sh(f"tar -xf {folder}/cluster.tar.xz")
        self.folder = folder
        self.steps: list[dict[str, object]] = []

    def start(self, host: str) -> None:
        start(host)
        self.steps.append({"start": host})

    def run(self, command: str, *expected: str, ignored: str = "") -> None:
        output = sh(command)
        assert all(text in output for text in expected), f"{command}: {output}"
        self.record("run", command, output, ignored)

    def poll(self, command: str, *expected: str, ignored: str = "") -> None:
        self.record("poll", command, until(command, *expected), ignored)

    def record(self, mode: str, command: str, text: str, ignored: str) -> None:
        try:
            output = without_fields(json.loads(text), VOLATILE | set(ignored.split()))
        except ValueError:
            output = text
        if isinstance(output, dict) and isinstance(output.get("records"), list):
            # The revision of the region rises when the hosts start, and lifetimes do not pass while it has no leader.
            output = {"records": without_fields(output["records"], {"expires_ms"})}
        self.steps.append({mode: command, "output": output})

    def save(self, name: str) -> None:
        file = self.folder / "scenarios" / f"{name}.jsonl"
        file.parent.mkdir(exist_ok=True)
        file.write_text("".join(json.dumps(step, ensure_ascii=False) + "\n" for step in self.steps))
