#!/usr/bin/env python3
"""Checks the API of `hivemind-node` and `hivemind-client` against rustdoc's JSON.

Each type of the workspace that a public signature names must be exported, and together the two crates have at most 300 items.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TARGET = ROOT / "target/public-api"
LIBRARIES = ["hivemind_node", "hivemind_client"]
MAX_ITEMS = 300

Json = dict[str, Any]
# The path at which an item is defined. It starts with the crate.
Definition = tuple[str, ...]


class Workspace:
    """The documented items of all crates."""

    def __init__(self) -> None:
        command = ["cargo", "doc", "--locked", "--quiet", "--workspace", "--lib", "--no-deps", "--target-dir", str(TARGET)]
        # Rustdoc has JSON only as an unstable option. A visible signature can name a hidden item.
        flags = "-Z unstable-options --output-format json --document-hidden-items --cap-lints allow"
        subprocess.run(command, cwd=ROOT, check=True, env=os.environ | {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": flags})
        self.crates: dict[str, Json] = {file.stem: json.loads(file.read_text()) for file in (TARGET / "doc").glob("hivemind_*.json")}
        self.items = {
            tuple(summary["path"]): crate["index"][key]
            for crate in self.crates.values()
            for key, summary in crate["paths"].items()
            if summary["crate_id"] == 0 and key in crate["index"]
        }

    def definition(self, crate: str, item: int) -> Definition:
        return tuple(self.crates[crate]["paths"].get(str(item), {}).get("path", ()))

    def visible(self, crate: str, ids: list[int | None]) -> Iterator[Json]:
        items = (self.crates[crate]["index"].get(str(item)) for item in ids)
        return (item for item in items if item and "doc(hidden)" not in str(item["attrs"]))

    def exports(self, module: Definition) -> Iterator[Definition]:
        """The items of a module and of those within it."""
        for item in self.visible(module[0], self.items[module]["inner"]["module"]["items"]):
            definition = self.definition(module[0], item["inner"].get("use", item)["id"])
            yield definition
            if "module" in self.items.get(definition, {}).get("inner", {}):
                yield from self.exports(definition)

    def named_by(self, crate: str, value: Any) -> Iterator[Definition]:
        """The types and traits in the signatures of an item, of its fields and of its inherent methods."""
        if isinstance(value, list):
            for element in value:
                yield from self.named_by(crate, element)
        if not isinstance(value, dict):
            return
        if "path" in value and "id" in value:
            yield self.definition(crate, value["id"])
        for key, child in value.items():
            if key in ("fields", "variants", "items", "impls", "tuple") and all(not isinstance(element, dict) for element in child):
                members = (member["inner"] for member in self.visible(crate, child))
                yield from self.named_by(crate, [member for member in members if not member.get("impl", {}).get("trait")])
            else:
                yield from self.named_by(crate, child)


def main() -> int:
    workspace = Workspace()
    exports = {library: list(workspace.exports((library,))) for library in LIBRARIES}
    faults = set()
    for library, exported in exports.items():
        for definition in filter(workspace.items.__contains__, exported):
            inner = workspace.items[definition]["inner"]
            if "module" in inner:
                continue
            for named in workspace.named_by(definition[0], inner):
                if named and named[0] in workspace.crates and named not in exported:
                    faults.add(f"{library}: {definition[-1]} names {'::'.join(named)}; export that, or change the signature")
    # `hivemind_node::client` only links to the other crate.
    count = len(exports["hivemind_node"])
    print(f"{count} items, {len(exports['hivemind_client'])} of them in hivemind_client")
    if count > MAX_ITEMS:
        faults.add(f"that is more than {MAX_ITEMS}")
    for fault in sorted(faults):
        print(fault)
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
