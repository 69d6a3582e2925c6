"""The line below a violation that names the steps that produced its values."""

from typing import Any

import pytest

from paxiom.model_check.base.layout import as_text
from paxiom.model_check.traces.text import trace_lines
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json, read
from support.models.non_raft_log import counterexample, journal


def last_line(document: dict[str, Any]) -> str:
    return as_text(trace_lines(read(document), 100)).splitlines()[-1].strip()


def test_the_last_change_of_each_node_is_named_unless_it_is_only_the_last_step() -> None:
    model = journal(lambda state: state.log, lambda one, other: not (one and other))
    document = as_json(counterexample(model))

    assert last_line(document) == "n1 changed in step 1, n2 in step 2."
    assert last_line(document | {"evidence": document["evidence"][1:]}) == "n2  (7,)"


@pytest.mark.parametrize(
    ("explanation", "parts", "line"),
    [
        (None, [], "The history changed in steps 10, 15 and 18."),
        ("It is wrong.", [5, 18], "The history changed in steps 5 and 18."),
        ("Step 1 and step 2 are wrong.", [], "Step 1 and step 2 are wrong."),
    ],
)
def test_the_changes_of_the_history_are_named(
    explanation: str | None, parts: list[int], line: str
) -> None:
    document = mutant_trace("paxos.VotesDespitePromise")
    document["property"] |= {"explanation": explanation, "parts": parts}
    for step in document["steps"]:
        step["history"] = [each for each in (2, 5, 10, 15, 18) if each <= step["number"]]
        step["quorums"] = []

    assert last_line(document) == line
