"""No command of a guide is without a test, and the comparison finds what differs."""

import re
from pathlib import Path

import pytest

from harness.manual import HEADING_OR_BLOCK, Command, Event, commands_of, steps_in_session
from reader import Reader

GUIDES = sorted(Path("docs/guides").glob("*.md"))


def untyped_blocks(page: str) -> list[str]:
    """Blocks with commands or output that the parser passes over. A script names its file in the first line."""
    found = []
    for block in HEADING_OR_BLOCK.finditer(page):
        if block["title"] or block["language"] == "console" or re.match(r" *# (/|\S+ on )", block["text"]):
            continue
        if block["language"] in ("", "sh", "bash", "shell") or re.search(r"^ *(hivemind|[\w,]*\$) ", block["text"], re.MULTILINE):
            found.append(block["text"])
    return found


@pytest.mark.parametrize("guide", GUIDES, ids=str)
def test_a_test_types_all_commands(guide: Path) -> None:
    assert untyped_blocks(guide.read_text()) == [], "use a `console` block, as tests/system/guides/README.md describes"
    tests = [path.read_text() for path in Path("tests/system").glob("*/*.py") if not path.samefile(__file__)]
    is_typed = any(f'"{guide}"' in test and re.search(r"\b(Reader|commands_of)\(", test) for test in tests)
    assert is_typed or not commands_of(guide), "add a test with a `Reader`"


def test_the_path_for_a_site_needs_no_word_of_larger_setups() -> None:
    path = Path("docs/README.md").read_text().partition("\n## Run a site")[2].partition("\n## ")[0]
    pages = re.findall(r"\]\((.*?)\)", path)
    assert len(pages) > 5
    for page in pages:
        text = re.sub(r"\]\(.*?\)", "", Path("docs", page).read_text())
        assert re.findall(r"\b(?:region|registry|ship|feature)s?\b", text, re.IGNORECASE) == [], page


@pytest.mark.parametrize("block", ["sh\nls", "\nsome output", "text\nhivemind members", "text\neu1$ ls"])
def test_commands_in_another_kind_of_block_are_found(block: str) -> None:
    assert untyped_blocks(f"```{block}\n```")


def test_a_reader_that_leaves_commands_out_fails() -> None:
    with pytest.raises(AssertionError, match="the test ends before"), Reader("docs/guides/hosts.md"):
        pass


def test_a_session_has_several_machines_long_commands_and_events() -> None:
    assert list(steps_in_session("a,b$ ls \\\n  -l\nfile\n# b is lost.\na$ cat <<'END'\nb$ text\nEND\n")) == [
        Command("a", "ls \\\n  -l", "file"),
        Command("b", "ls \\\n  -l", "file"),
        Event("b is lost."),
        Command("a", "cat <<'END'\nb$ text\nEND", ""),
    ]


@pytest.mark.parametrize(
    ("shown", "equal", "different"),
    [
        ("", "\n", "a warning"),
        ("a\n…\nc", "a\nc", "a\nc\nd"),
        ("2 hosts, 3 s ago", "2  hosts, 1 min 4 s ago", "1 hosts, 3 s ago"),
        ("192.0.2.1:80, revision 7", "192.0.2.1:80, revision 12", "192.0.2.2:80, revision 7"),
        ("at 2027-01-01T12:00:00Z", "at 2031-12-24T01:02:03Z", "at never"),
        ("a | 1\na | 2\nb | 1", "b | 1\na | 1\na | 2", "a | 2\na | 1\nb | 1"),
    ],
)
def test_only_what_varies_may_differ(shown: str, equal: str, different: str) -> None:
    command = Command("eu1", "true", shown)
    assert command.check(equal, 0)
    for output, status in [(different, 0), (equal, 1)]:
        with pytest.raises(AssertionError):
            command.check(output, status)


@pytest.mark.parametrize("line", ["hivemind kv set a list", "hivemind voters add eu2", "curl -d 1 url", "cat a >> b", "cat a | sh"])
def test_a_write_is_never_repeated(line: str) -> None:
    assert not Command("eu1", line, "").only_reads
