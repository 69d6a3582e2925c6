"""Traces in other formats: every mutant's counterexample, read by other tools."""

import copy
from typing import Any

import pytest

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.traces.export.formats import FORMATS
from paxiom.model_check.traces.export.mermaid import MAX_TEXT, to_mermaid
from paxiom.model_check.traces.format import TraceDocument
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.tools import mermaid_kinds
from support.helpers.trace_json import read

pytestmark = pytest.mark.thorough

HOSTILE = '\x1b[2J;end\n%%{init}%% "#lt;" <script>alert(1)</script>--> ]]>&amp; \u202e\ud800 é'


def hostile(mutant_name: str) -> TraceDocument:
    """A mutant's counterexample, with names that a format might parse as syntax."""
    names = {"n1": f"end {HOSTILE}", "n2": f"loop {HOSTILE}", "n3": "a b", "a": HOSTILE, "b": "#"}
    words = {"RequestVote": "end", "Prepare": "end\nend", "Leader": "<b>"}

    def renamed(value: Any) -> Any:
        match value:
            case str():
                return names.get(value, words.get(value, value))
            case list():
                return [renamed(each) for each in value]
            case dict():
                return {key: renamed(each) for key, each in value.items()}
            case _:
                return value

    found: dict[str, Any] = renamed(mutant_trace(mutant_name))
    return read(found)


@pytest.mark.parametrize("mutant_name", SAMPLE)
def test_a_counterexample_is_written_in_every_format(mutant_name: str) -> None:
    """The same every time, and whatever its names are."""
    document, renamed = read(mutant_trace(mutant_name)), hostile(mutant_name)

    for name, form in FORMATS.items():
        written = form.write(document)
        assert written, name
        assert written == form.write(copy.deepcopy(document)), name
        assert form.write(renamed), name


@pytest.mark.parametrize("form", FORMATS)
def test_no_format_contains_control_characters(form: str) -> None:
    written = FORMATS[form].write(hostile("raft.ForgetsVote")).decode()

    assert written.replace("\n", "").isprintable()


# --- Mermaid -----------------------------------------------------------------------------------


def test_mermaid_parses_a_counterexample() -> None:
    traces = [each for name in SAMPLE for each in (read(mutant_trace(name)), hostile(name))]
    diagrams = [to_mermaid(each) for each in traces]

    assert set(mermaid_kinds(*diagrams)) == {"sequence"}
    assert mermaid_kinds(b"sequenceDiagram\n  a->>b") != ["sequence"]


def long_run(steps: int) -> dict[str, Any]:
    """A counterexample that is padded with stuttering timer steps."""
    document = mutant_trace("raft.AppliesBeforePersisting")
    initial, (*_, last) = document["initial"], document["steps"]
    node = initial["nodes"][0]
    idle = last | {
        "node": node["node"],
        "event": {"$": "Fire", "timer": "x" * 50},
        "effects": [],
        "after": node,
        "shows": node["shows"],
        "history": initial["history"],
    }
    many = [idle | {"number": number} for number in range(1, steps)]
    return document | {"steps": [*many, last | {"number": steps}]}


def test_a_diagram_that_is_too_long_omits_irrelevant_steps() -> None:
    text = to_mermaid(read(long_run(1000))).decode()

    assert len(text) <= MAX_TEXT
    assert "999 steps omitted as irrelevant" in text


def test_a_diagram_that_is_still_too_long_is_rejected() -> None:
    document: dict[str, Any] = long_run(2000) | {
        "property": None,
        "verdict": "EXAMPLE",
        "evidence": [],
    }

    with pytest.raises(UserError, match=r"a trace of 2,000 steps exceeds Mermaid's size limit"):
        to_mermaid(read(document))
