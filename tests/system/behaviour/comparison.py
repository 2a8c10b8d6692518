"""Decides whether today's outcome of a step keeps the promise of the release."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from steps import Step

# Of these fields, only the type is compared. They have prose, or depend on time, chance or the build.
PROSE = {"detail", "title", "message", "reason", "What"}
POSITIONS = {"revision", "created", "next", "term", "joined_index", "ETag", "X-Consul-Index", "CreateIndex", "ModifyIndex"}
CIRCUMSTANCES = {"secret", "fingerprint", "token", "request_id", "leader_last_contact_ms"}
UNSTABLE_FIELDS = PROSE | POSITIONS | CIRCUMSTANCES
UNSTABLE_TEXTS = {
    "UUID": re.compile(r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b"),
    "ID": re.compile(r"\b([0-9a-f]{16})+\b"),
    "DATE": re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z"),
    "DATE OF THE REGISTRY": re.compile(r"\d{4}-\d\d-\d\d [\d:]{8}\.\d{6}"),
    "MILLISECONDS": re.compile(r"\b[12]\d{12}\b"),
}


@dataclass(frozen=True)
class Outcome:
    #: An exit status, or a status of HTTP or DNS.
    status: int | str
    is_taken: bool
    answer: Any = ""
    headers: dict[str, str] = field(default_factory=dict)
    #: It explains a failure, and is not compared.
    message: str = ""

    def matches(self, pattern: str | None) -> bool:
        return pattern is None or bool(re.search(pattern, f"{self.status} {json.dumps(self.answer)}"))


def faults(step: Step, old: Outcome, new: Outcome) -> list[str]:
    found = list(_changes(old, new))
    if step.change:
        found = [] if found else ["it is marked as changed, but both versions behave alike"]
    # Without these rules, a mistake in the script would make both versions fail alike, and pass.
    if step.mark is None and not new.is_taken:
        found.append(f"it must be taken, but has status {new.status}: {new.message.strip()}")
    if step.mark == "!" and new.is_taken:
        found.append("it must be refused")
    if not new.matches(step.awaited):
        found.append(f"the answer never matched: {new.answer}")
    return found


def _changes(old: Outcome, new: Outcome) -> Iterator[str]:
    is_addition = new.is_taken and not old.is_taken
    if is_addition:
        return
    if old.status != new.status:
        yield f"status {old.status} became {new.status}: {new.message.strip()}"
        return
    yield from _differences("headers", old.headers, new.headers)
    yield from _differences("answer", old.answer, new.answer)


def _differences(path: str, old: Any, new: Any) -> Iterator[str]:
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            if name not in new:
                yield f"{path}.{name} is gone"
            elif not _is_unstable(name, value, new[name]):
                yield from _differences(f"{path}.{name}", value, new[name])
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, pair in enumerate(zip(old, new, strict=True)):
            yield from _differences(f"{path}.{index}", *pair)
    elif _stable_text(old) != _stable_text(new):
        yield f"{path}: {_stable_text(old)} became {_stable_text(new)}"


def _is_unstable(name: str, old: object, new: object) -> bool:
    return name in UNSTABLE_FIELDS and type(old) is type(new) and not isinstance(old, dict | list)


def _stable_text(value: object) -> str:
    text = json.dumps(value)
    for name, pattern in UNSTABLE_TEXTS.items():
        text = pattern.sub(name, text)
    return text
