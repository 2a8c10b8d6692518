#!/usr/bin/env python3
"""Removes from the directory of a new release what the earlier releases already have.

    deduplicate.py NEW EARLIER...

EARLIER are the directories of the earlier releases, the oldest first. README.md says how each kind of file is compared.
"""

import re
import sys
from pathlib import Path


def new_lines(text: str, earlier: list[str]) -> str:
    known = {line for other in earlier for line in other.splitlines()}
    return "".join(f"{line}\n" for line in text.splitlines() if line not in known)


def enum_of(line: str) -> str | None:
    """The enum whose variant a line of an encoding describes."""
    variant = re.match(r"layout (\S+?)::", line)
    return variant[1] if variant else None


def new_encodings(text: str, earlier: list[str]) -> str:
    """An enum with a new variant stays whole, because the test takes each variant that a file lacks for a later addition."""
    added = set(new_lines(text, earlier).splitlines())
    grown_enums = {enum_of(line) for line in added} - {None}
    return "".join(f"{line}\n" for line in text.splitlines() if line in added or enum_of(line) in grown_enums)


def new_part(name: Path, text: str, earlier: list[str]) -> str:
    """What a text file adds to the earlier files with its name."""
    if name.parts[0] == "encodings":
        return new_encodings(text, earlier)
    # The tests replace a missing file with the latest one.
    return "" if text == earlier[-1] else text


def main(new: Path, *releases: Path) -> None:
    for file in sorted(new.rglob("*")):
        name = file.relative_to(new)
        if file.is_dir() or file.suffix == ".xz" or name.parts[0] == "code":
            continue
        earlier = [(release / name).read_text() for release in releases if (release / name).exists()]
        if not earlier:
            continue
        if text := new_part(name, file.read_text(), earlier):
            file.write_text(text)
        else:
            file.unlink()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*map(Path, sys.argv[1:]))
