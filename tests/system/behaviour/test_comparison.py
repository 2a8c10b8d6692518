"""The comparison finds each kind of change, and passes only additions and listed differences."""

import pytest

from comparison import Outcome, faults
from steps import Step

TAKEN = Outcome(200, True)
REFUSED = Outcome(400, False)


@pytest.mark.parametrize(
    ("old", "new", "passes"),
    [
        ({"a": [{"b": 1}]}, {"a": [{"b": 1, "c": 2}]}, True),
        ({"revision": 1}, {"revision": 2}, True),
        ({"revision": 1}, {"revision": "1"}, False),
        ({"a": None}, {}, False),
        ({"a": 1}, {"a": True}, False),
        ([1], [1, 2], False),
        ([1, 2], [2, 1], False),
        ("blue", "blue\n", False),
    ],
)
def test_an_answer_may_only_get_new_fields(old: object, new: object, passes: bool) -> None:
    found = faults(Step("", "GET", "/"), Outcome(200, True, old), Outcome(200, True, new))
    assert (not found) == passes


@pytest.mark.parametrize(
    ("mark", "old", "new", "passes"),
    [
        ("~", REFUSED, TAKEN, True),
        ("~", REFUSED, REFUSED, True),
        ("~", TAKEN, REFUSED, False),
        ("!", REFUSED, TAKEN, False),
        ("!", REFUSED, Outcome(404, False), False),
        (None, REFUSED, REFUSED, False),
    ],
)
def test_only_a_refusal_that_the_script_does_not_demand_may_end(mark: str | None, old: Outcome, new: Outcome, passes: bool) -> None:
    assert (not faults(Step("", "GET", "/", mark), old, new)) == passes


def test_a_step_that_is_marked_as_changed_must_differ() -> None:
    step = Step("", "GET", "/", "!", change="a text")
    assert not faults(step, TAKEN, REFUSED)
    assert faults(step, REFUSED, REFUSED)
    assert faults(Step("", "GET", "/", "!"), TAKEN, REFUSED)
