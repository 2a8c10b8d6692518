"""Reads the script. Each file in `script` gets a new cluster, and each line is a step: `[then] [!|~] [until /PATTERN/] ACTION`.

    $ COMMAND                  a shell command, with the functions of `functions.sh`. Its exit status and its output are compared
    ? COMMAND                  the same, but its output is for people, and may change
    PUT /PATH [NAME:VALUE]... [BODY]   a request with headers. A path below /v1 goes to Consul's port, and socket:/PATH to the Unix socket
    DNS NAME TYPE              a query
    keep NAME FIELD            from now on, <NAME> is this field of the last answer, such as `records.0.revision`
    on NAME                    continues on this host. The voter is eu1, and any other name joins as a plain host

Today's programs must take each step, unless it has a mark:

    !                          they must refuse it
    ~                          it is sloppy: they may refuse it if the release did
    then                       it shows the effect of the step before, so it runs only if both versions took that one
    until /PATTERN/            it is repeated until its answer matches. Use it for an effect that comes later

An indented line continues its step. The line `changed: TEXT` says that the step above differs from the last release.
The changelog must have that text in a row of its table of changes, which also says what to do.
"""

import re
from dataclasses import dataclass
from pathlib import Path

STEP = re.compile(r"(?P<then>then )?(?:(?P<mark>[!~]) )?(?:until /(?P<pattern>.+?)/ )?(?P<verb>[$?]|[A-Z]+|keep|on) (?P<rest>.+)")
CHANGE = re.compile(r"changed: (.+)")
INDENT = "    "


@dataclass
class Step:
    place: str
    verb: str
    argument: str
    mark: str | None = None
    shows_effect: bool = False
    awaited: str | None = None
    change: str | None = None


def read_steps(file: Path) -> list[Step]:
    steps: list[Step] = []
    for number, line in enumerate(file.read_text().splitlines(), start=1):
        place = f"{file.name}:{number}"
        if line.startswith(INDENT):
            steps[-1].argument += "\n" + line.removeprefix(INDENT)
        elif found := CHANGE.fullmatch(line):
            steps[-1].change = found[1]
        elif found := STEP.fullmatch(line):
            steps.append(Step(place, found["verb"], found["rest"], found["mark"], bool(found["then"]), found["pattern"]))
        elif line and not line.startswith("#"):
            raise ValueError(f"{place} is not a step: {line}")
    return steps
