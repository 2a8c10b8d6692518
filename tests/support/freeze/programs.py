#!/usr/bin/env python3
"""Writes the programs that the user docs of a release show: its examples, and the Rust and Python code of its manual.

    programs.py SOURCES OUTPUT

SOURCES is the checkout of the release. The Rust files have no inner attributes, so that `include!` accepts them.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

EXAMPLES = {
    "client": "examples/client.rs",
    "custom_role": "examples/custom_role.rs",
    "embedded_node": "examples/embedded_node.rs",
    "haproxy_role": "examples/haproxy_role/src/lib.rs",
    "replicated_counter": "examples/replicated_counter.rs",
    "stock_ledger": "examples/stock_ledger/main.rs",
}
USER_DOCS = ["README.md", "docs/guides/*.md", "docs/reference/*.md", "hivemind-node/README.md", "roles/*/README.md"]
# The plain `rust` blocks of this guide are excerpts of an example, and do not compile alone.
GUIDE_WITH_EXCERPTS = "docs/guides/state-machines.md"


def example_code(file: Path) -> str:
    """An example as one file, with its modules inline."""

    def inline(declaration: re.Match[str]) -> str:
        code = example_code(file.with_stem(declaration[1])).replace("use crate::", "use super::")
        return f"mod {declaration[1]} {{\n{code}}}"

    text = re.sub(r"^//!", "//", file.read_text(), flags=re.MULTILINE)
    return re.sub(r"^mod (\w+);$", inline, text, flags=re.MULTILINE)


def blocks(sources: Path) -> Iterator[tuple[str, str, str]]:
    """The page, the language and the code of each block in the user docs."""
    for file in sorted(file for pattern in USER_DOCS for file in sources.glob(pattern)):
        for language, code in re.findall(r"^```([^\n]*)\n(.*?)^```$", file.read_text(), re.MULTILINE | re.DOTALL):
            yield str(file.relative_to(sources)), language, code


def rust_modules(sources: Path) -> Iterator[str]:
    """Each block that rustdoc compiles, in a module. A block that rustdoc also runs gets a test."""
    for number, (page, language, block) in enumerate(blocks(sources), 1):
        if language != "rust,no_run" and (language != "rust" or page == GUIDE_WITH_EXCERPTS):
            continue
        code = re.sub(r"^(\s*)#( |$)", r"\1", block, flags=re.MULTILINE).replace('#[cfg(feature = "io")]\n', "")
        if "fn main" not in code:
            has_result = re.search(r"Ok::<\(\), (.*)>\(\(\)\)\n$", code)
            result = f" -> Result<(), {has_result[1]}>" if has_result else ""
            code = f"fn main(){result} {{\n{code}}}\n"
        if language == "rust":
            code += "#[test]\nfn runs() -> impl std::process::Termination { main() }\n"
        name = re.sub(r"\W", "_", page.removesuffix(".md")).lower()
        yield f"mod {name}_{number} {{\n{code}}}\n"


def main(sources: Path, output: Path) -> None:
    output.mkdir(parents=True)
    for name, path in EXAMPLES.items():
        (output / f"{name}.rs").write_text(example_code(sources / path))
    (output / "manuals.rs").write_text("\n".join(rust_modules(sources)))
    for _, language, code in blocks(sources):
        # The first line names the file, as in `# tour.py on eu1`.
        if language == "python":
            (output / code.split()[1]).write_text(code)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*map(Path, sys.argv[1:]))
