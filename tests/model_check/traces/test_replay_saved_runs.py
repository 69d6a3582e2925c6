"""A replay checks every property, and trusts neither the text nor the defaults of a trace."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

import paxiom as package
from paxiom import Subject, Verdict, after_gst, always, check, replay, step
from paxiom.spec.property import Kind, Property
from support.helpers.command import Run, refused, write
from support.models.from_functions import model_of
from support.models.transition_tables import Automata, temporal, to

CHAIN = model_of(Automata((to("a"),), {"a": to("b"), "b": to("c"), "c": to("done")}))


def saved(steps: int) -> package.Run:
    run = package.Run(CHAIN)
    for _ in range(steps):
        run.fire("n1")
    return run


@pytest.mark.parametrize(
    ("prop", "steps", "verdict"),
    [
        (temporal(Kind.ALWAYS, "a".__ne__), 2, Verdict.VIOLATED),
        (temporal(Kind.ALWAYS, "b".__ne__), 2, Verdict.VIOLATED),
        (temporal(Kind.ALWAYS, "done".__ne__), 2, Verdict.PASSED),
        (step(Subject.NODE)(lambda before, _: before != "a"), 2, Verdict.VIOLATED),
        (temporal(Kind.EVENTUALLY), 2, Verdict.INCOMPLETE),
        (temporal(Kind.EVENTUALLY), 3, Verdict.PASSED),
        (temporal(Kind.EVENTUALLY, "b".__eq__), 2, Verdict.PASSED),
        (temporal(Kind.EVENTUALLY, "never".__eq__), 3, Verdict.VIOLATED),
        (temporal(Kind.LEADS_TO, after="b".__eq__), 2, Verdict.INCOMPLETE),
        (temporal(Kind.AT_TERMINAL_STATES, "never".__eq__), 2, Verdict.PASSED),
        (temporal(Kind.AT_TERMINAL_STATES, "never".__eq__), 3, Verdict.VIOLATED),
        (temporal(Kind.STAYS_REACHABLE), 2, Verdict.INCOMPLETE),
    ],
)
def test_a_saved_run_meets_a_new_property(prop: Property, steps: int, verdict: Verdict) -> None:
    assert replay(replace(CHAIN, properties=(prop,)), saved(steps).trace).verdict is verdict


def test_a_run_that_ends_before_gst_is_undecided() -> None:
    model = after_gst(CHAIN, temporal(Kind.EVENTUALLY))

    assert replay(model, saved(1).trace).verdict is Verdict.INCOMPLETE


def test_a_fix_that_breaks_another_property_does_not_pass() -> None:
    @always(Subject.NODE)
    def not_worse(state: str) -> bool:
        return state != "worse"

    model = model_of(Automata((to("a"),), {"a": to("bad")}), *CHAIN.properties, not_worse)
    trace = check(model).trace
    assert trace
    edited = replace(model, protocol=Automata((to("a"),), {"a": to("worse")}))

    assert replay(edited, trace).violated == "not worse"


OPTIONS = """
from dataclasses import dataclass
from pathlib import Path
from typing import Literal
from support.models.from_functions import Scripted, model_of

@dataclass(frozen=True)
class Settings:
    folder: str = "."

def model(size: int = 2, tool: str = "ls", extra=None, mode: Literal["a", "b"] = "a",
          settings: Settings = Settings()):
    Path("received").write_text(repr(locals()))
    return model_of(Scripted(lambda *_: "bad" if size > 1 else "good"))
"""


def trace_with(paxiom: Run, **options: object) -> tuple[str, ...]:
    """Save a counterexample with forged options, and return the command that replays it."""
    paxiom("check", write("options.py", OPTIONS), "--trace=bug.json")
    trace = json.loads(Path("bug.json").read_text())
    trace["origin"]["options"] = options
    return "replay", write("bug.json", json.dumps(trace)), "options.py"


@pytest.mark.parametrize("option", ["tool", "extra", "folder"])
def test_text_from_a_trace_needs_the_consent_of_the_user(paxiom: Run, option: str) -> None:
    command = trace_with(paxiom, **{option: "evil"})

    assert f"--{option}" in refused(paxiom(*command))
    assert "evil" not in Path("received").read_text()
    assert paxiom(*command, f"--{option}=evil").code == 1


def test_numbers_choices_and_default_text_need_no_consent(paxiom: Run) -> None:
    assert paxiom(*trace_with(paxiom, size=3, mode="b", tool="ls")).code == 1


def test_a_changed_default_is_named_and_does_not_pass(paxiom: Run) -> None:
    command = trace_with(paxiom)
    write("options.py", OPTIONS.replace("int = 2", "int = 1"))
    ran = paxiom(*command)

    assert ran.code == 3
    assert "--size 2" in " ".join(ran.out.split())
    assert [paxiom(*command, f"--size={size}").code for size in (1, 2)] == [0, 1]
