"""The commands in a page of the manual, and the comparison of what they print with what the page shows.

tests/system/guides/README.md describes the format.
"""

import itertools
import re
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

#: These change nothing, so a reader repeats them until the cluster has caught up. All others get one attempt.
READS = [
    r"hivemind (acme|members|voters|services|problems|doctor|status|runs|timeline|config)( -.*)?",
    r"hivemind (explain|logs|history|check|services|runs logs|consul status|[a-z]+ show|[a-z]+ list)( .*)?",
    r"curl (?!.*(-X|-d|-T|--data\S*|--json) ).*",
    r"(dig|cat|ls|grep|jq|head|tail|sort|getent|journalctl|resolvectl query|systemctl status|systemctl is-active)( .*)?",
    r"stock_ledger (list|version)",
]
#: What a reader copies from the output into a later command: the id of a run, and hexadecimal ids.
IDS = [r"(?<![\w.])\d+\.\d+(?=:| on | \d{4}-)", r"\b[0-9a-f]{8,}\b"]
#: Text that matches one of these may differ from the page, if it matches the same one.
VARYING = [
    r"\b\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?)?",
    r"\b\d\d:\d\d:\d\d(?:\.\d+)?",
    r"(?<![\w.])\d+(?:\.\d+)? (?:ms|s|min|h|d)\b(?: \d+ (?:s|min|h)\b)?",
    r"(?<![\w.])\d+(?:\.\d+)? (?:bytes|B|KiB|MiB|GiB)\b",
    r"\d+\.\d+(?= reachable)",
    r"(?<=revision )\d+",
    r'(?<="revision":) ?\d+',
]

HEADING_OR_BLOCK = re.compile(r"^#+ (?P<title>[^\n]+)|^ *```(?P<language>\w*)[^\n]*\n(?P<text>.*?)^ *```", re.DOTALL | re.MULTILINE)
PROMPT = re.compile(r"([\w,-]*)\$ (.*)")
EVENT = re.compile(r"# (.+\.)")
FILE = re.compile(r"# (\S+) on ([\w-]+(?:(?:, | and )[\w-]+)*)\n")


@dataclass(frozen=True)
class Heading:
    title: str


@dataclass(frozen=True)
class Event:
    """Something that happens without a command, such as the loss of a machine."""

    sentence: str


@dataclass(frozen=True)
class File:
    machine: str
    path: str
    text: str


@dataclass(frozen=True)
class Command:
    machine: str
    line: str
    output: str

    @property
    def only_reads(self) -> bool:
        bare = re.sub(r"""'[^']*'|"[^"]*"|\\\n| +# .*""", "", self.line)
        if re.search(r"[;&>\n]", bare):
            return False
        return all(re.fullmatch("|".join(READS), part.strip()) for part in bare.split("|"))

    @property
    def is_interrupted(self) -> bool:
        return self.output.endswith("^C")

    def check(self, output: str, status: int, varying: Sequence[str] = ()) -> bool:
        """Asserts that the command has done what the page shows. Returns true, for `until`."""
        session = f"{self.machine}$ {self.line}\n{output}"
        assert self.match(output, varying) is not None, f"{session}\n-- but the page shows:\n{self.output}"
        must_fail = self.line.endswith("# fails") or self.output.startswith(("error:", "hivemind: "))
        assert self.is_interrupted or (status != 0) == must_fail, f"{session}\n-- has the status {status}"
        return True

    def match(self, output: str, varying: Sequence[str] = ()) -> dict[str, str] | None:
        """If the page shows this output, returns the real id for each id of the page."""
        shown = self.output.removesuffix("^C")
        if (ids := _match(shown, output, varying)) is not None:
            return ids
        return _match(_sorted_by_host(shown), _sorted_by_host(output), varying)


Step = Heading | Event | File | Command


def _match(shown: str, output: str, varying: Sequence[str]) -> dict[str, str] | None:
    gap = "(?: ?…)+ ?"
    kinds = [gap, *varying, *VARYING, *IDS]
    # The widths of columns vary.
    shown = " ".join(shown.split())
    pattern = ""
    ids: list[str] = []
    end = 0
    for found in re.finditer("|".join(f"(?P<kind{number}>{kind})" for number, kind in enumerate(kinds)), shown):
        pattern += re.escape(shown[end : found.start()])
        end = found.end()
        kind = kinds[int(str(found.lastgroup).removeprefix("kind"))]
        if kind == gap:
            pattern += ".*"
        elif kind in IDS:
            pattern += f"(?P<id{len(ids)}>{kind})"
            ids.append(found[0])
        else:
            pattern += f"(?:{kind})"
    real = re.fullmatch(pattern + re.escape(shown[end:]), " ".join(output.split()))
    if real is None:
        return None
    return {name: real[f"id{number}"] for number, name in enumerate(ids)}


def _sorted_by_host(output: str) -> str:
    """Hosts run a command at the same time. The lines of each one keep their order."""
    lines: list[str] = []
    for from_hosts, group in itertools.groupby(output.splitlines(), lambda line: bool(re.match(r"\S+ +\| ", line))):
        neighbours = list(group)
        if from_hosts:
            neighbours.sort(key=lambda line: line.split()[0])
        lines += neighbours
    return "\n".join(lines)


def names_in(text: str) -> list[str]:
    return re.split(", | and ", text)


def steps_in_session(text: str) -> Iterator[Command | Event]:
    """Parses the text of one `console` block."""
    lines = text.strip().splitlines()
    while lines:
        first = lines.pop(0)
        if event := EVENT.fullmatch(first):
            yield Event(event[1])
            continue
        prompt = PROMPT.fullmatch(first)
        assert prompt, f"this line needs a prompt, such as `eu1$ `: {first}"
        typed = [prompt[2]]
        while typed[-1].endswith("\\"):
            typed.append(lines.pop(0))
        if document := re.search(r"<<'?([A-Z]+)", typed[-1]):
            while typed[-1] != document[1]:
                typed.append(lines.pop(0))
        output = []
        while lines and not PROMPT.fullmatch(lines[0]) and not EVENT.fullmatch(lines[0]):
            output.append(lines.pop(0))
        for machine in prompt[1].split(","):
            yield Command(machine, "\n".join(typed), "\n".join(output).rstrip())


def steps_of(page: str | Path) -> Iterator[Step]:
    for part in HEADING_OR_BLOCK.finditer(Path(page).read_text()):
        text = textwrap.dedent(part["text"] or "")
        if part["title"]:
            yield Heading(part["title"])
        elif part["language"] == "console":
            yield from steps_in_session(text)
        elif file := FILE.match(text):
            yield from (File(machine, file[1], text) for machine in names_in(file[2]))


def commands_of(page: str | Path) -> list[Command]:
    return [step for step in steps_of(page) if isinstance(step, Command)]


def blocks_of(page: str | Path, language: str) -> list[str]:
    parts = HEADING_OR_BLOCK.finditer(Path(page).read_text())
    return [textwrap.dedent(part["text"]) for part in parts if part["language"] == language]
