"""Shrinking the bounds of a counterexample."""

import json
import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.analyses.minimise_bounds import AXES, Shrinker
from paxiom.model_check.analyses.replay import replay
from paxiom.model_check.analyses.saved_model import family_of
from paxiom.model_check.explore import reference
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import INTERRUPTED, Result, Verdict, Violation
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.model import Fault, Faults, Model, Network
from paxiom.model_check.model.options import options_of
from paxiom.model_check.protocols import zoo
from paxiom.model_check.targets.models import built_in
from paxiom.model_check.targets.search import SearchOptions, empty_result
from paxiom.model_check.traces.files import parse
from paxiom.model_check.traces.format import Origin
from support.agreement import no_violation
from support.command import Run, refused
from support.fault_free import paxos
from support.traces import read
from support.zoo_runs import zoo_run

pytestmark = pytest.mark.thorough

# A user's model: a bug whose bounds are options.
MINE = """
from paxiom.model_check.protocols import zoo
from paxiom.model_check.model.model import Faults, Network
from paxiom.model_check.protocols.raft.model import raft

def model(nodes: int = 4, terms: int = 3, max_log: int = 2, requests: int = 1,
          network: Network = Network(lossy=True), faults: Faults = Faults(crashes=2)):
    return raft(protocol=zoo.bug("R05").protocol, nodes=nodes, terms=terms, max_log=max_log,
                requests=requests, noop=True, network=network, faults=faults)

fixed = zoo.bug("R05").mutant_model()
"""
Find = Callable[..., None]
SMALL = ("--nodes=3", "--terms=2", "--max-log=1", "--requests=0", "--no-lossy", "--capacity=2")


def search(model: Model) -> Result:
    return explore(model, max_states=200_000)


def shrunk(origin: Origin | None, violation: Violation, *words: str) -> Shrinker:
    done = Shrinker(family_of(origin, words), search, violation)
    done.run()
    return done


def values_of(done: Shrinker) -> dict[str, object]:
    return {option.name: value for option, value in done.values.items()}


def alone(model: Model, name: str) -> Model:
    return replace(model, properties=tuple(p for p in model.properties if p.name == name))


# Weak quorums at bounds far larger than the disagreement needs.
WIDE: dict[str, Any] = {"nodes": 3, "ballots": 3, "phase1": 1, "phase2": 1}


@pytest.fixture(scope="module")
def weak() -> tuple[Origin, Shrinker]:
    model = paxos(**WIDE, network=Network(lossy=True), faults=Faults(crashes=1), value_count=2)
    violation = simulate(model, walks=3000, depth=60, seed=1).violation
    assert violation is not None
    options = {**WIDE, "lossy": True, "crashes": 1}
    origin = Origin(target="paxos", options=options)
    return origin, shrunk(origin, violation)


@pytest.mark.thorough
def test_the_shrunk_bounds_are_minimal(
    weak: tuple[Origin, Shrinker],
) -> None:
    """Checked by the reference explorer, which is independent of the search that found them."""
    _, done = weak
    found, name = values_of(done), done.violation.name

    assert done.is_minimal
    assert done.is_shortest
    assert name == "agreement"
    assert (found["nodes"], found["ballots"], found["values"]) == (2, 2, 2)
    assert (found["lossy"], found["crashes"]) == (False, 0)
    assert (found["phase1"], found["phase2"]) == (1, 1)
    result = reference.explore(alone(done.model(), name))
    assert result.violation is not None
    assert len(result.violation.trace) == len(done.violation.trace)
    for option, values in done.values.items():
        for tried in done.attempts.get(option.name, ()):
            if tried.verdict is Verdict.HOLDS:
                less = done.family.make({**done.values, option: tried.value})
                assert no_violation(reference.explore(alone(less, name)))
        assert values is not None or option.nullable


@pytest.mark.thorough
def test_the_shrunk_trace_is_within_the_shrunk_bounds(
    weak: tuple[Origin, Shrinker],
) -> None:
    _, done = weak

    limited = [cost for cost, _ in done.violation.trace.initial.budgets.left]
    assert not any(isinstance(cost, Fault) for cost in limited)
    assert len(done.violation.trace.initial.locals) == 2


@pytest.mark.thorough
@pytest.mark.parametrize("number", ["P03", "R07", "R31b", "Q6"])
def test_the_bounds_of_the_zoo_cannot_be_lowered(number: str) -> None:
    """No mutant is found with one fault, term, node or entry fewer."""
    bug = zoo.bug(number)
    document = read(zoo_run(number))
    violation = replay(bug.mutant_model(), document)
    assert violation is not None
    done = shrunk(document.origin, violation)
    found = values_of(done)

    assert done.is_minimal
    assert len(done.violation.trace) == bug.length
    for axis in ("nodes", "terms", "ballots", "max_log", "crashes"):
        if axis in bug.found_at:
            assert found[axis.replace("_", "-")] == bug.found_at[axis]


@pytest.mark.thorough
def test_an_incomplete_search_proves_nothing(weak: tuple[Origin, Shrinker]) -> None:
    origin, wide = weak
    done = Shrinker(family_of(origin), lambda model: explore(model, max_states=50), wide.violation)
    done.run()

    assert not done.is_minimal
    assert not done.is_shortest
    tried = [each.verdict for values in done.attempts.values() for each in values]
    assert Verdict.INCOMPLETE in tried


def test_every_axis_is_an_option_of_a_built_in_model() -> None:
    names = {option.name for make in built_in().values() for option in options_of(make)}

    assert set(AXES) <= names


# --- the command -------------------------------------------------------------------------------


@pytest.fixture
def run_of(paxiom: Run) -> Callable[..., None]:
    """Search the user's model and save its counterexample."""

    def find(*words: str) -> None:
        Path("mine.py").write_text(MINE)
        assert paxiom("check", *words, "--trace=run", "-q").code == 1

    return find


@pytest.mark.thorough
def test_a_users_model_is_shrunk_along_its_options(paxiom: Run, run_of: Find) -> None:
    """The result has the bounds and length that the zoo records for the same bug."""
    run_of("mine.py", "--nodes=3", "--terms=3", "--capacity=3", "--crashes=1")
    told = paxiom("trace", "shrink", "run", "mine.py", "-q", "--trace", "small", "--max-states=20k")
    bug = zoo.bug("R05")
    small = parse("small", Path("small").read_bytes())

    assert told.code == 0, told.err
    for axis, was in {"terms": 3, "max_log": 2}.items():
        name = axis.replace("_", "-")
        assert re.search(rf"^  {name} +{was} -> {bug.found_at[axis]} ", told.out, re.MULTILINE)
    assert "Lowering any bound listed above hides the violation" in told.out
    assert len(small.steps) == bug.length
    assert small.origin is not None
    assert small.origin.options["nodes"] == bug.found_at["nodes"]
    assert paxiom("trace", "replay", "small", "mine.py").code == 1


def test_an_interrupted_search_ends_the_others(
    paxiom: Run, run_of: Find, monkeypatch: pytest.MonkeyPatch
) -> None:
    run_of("mine.py", *SMALL, "--crashes=0")
    asked: list[Model] = []

    def interrupted(model: Model, how: SearchOptions, *_: object) -> Result:
        asked.append(model)
        return empty_result(model, how, INTERRUPTED)

    monkeypatch.setattr("paxiom.model_check.targets.search.search", interrupted)

    assert paxiom("trace", "shrink", "run", "mine.py", "-q").code == 130
    assert len(asked) == 1


@pytest.mark.thorough
def test_a_single_axis_may_be_lowered(paxiom: Run, run_of: Find) -> None:
    run_of("mine.py", *SMALL, "--crashes=1")
    told = paxiom("trace", "shrink", "run", "mine.py", "-q", "--only=crashes")
    report, trace = told.out.split("\n\n", 1)

    assert re.search(r"^  crashes +1 -> 0 ", report, re.MULTILINE)
    assert "nodes" not in report
    assert "ounterexample to " in trace.splitlines()[0]


def test_a_model_without_options_only_loses_steps(paxiom: Run, run_of: Find) -> None:
    run_of("mine.py:fixed")
    told = paxiom("trace", "shrink", "run", "mine.py:fixed", "-q")

    assert "Only the trace was shortened" in told.out
    assert f"is violated after {zoo.bug('R05').length} steps" in told.out


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (["no_violation"], "no longer violates anything: there is nothing to shrink"),
        (["run"], "the trace names 'mine.py:model'"),
        (["run", "mine.py", "--only=colour"], "there is no bound 'colour'; the model has nodes"),
        (["run", "mine.py", "--terms=1"], "holds within the bounds of this model ("),
        (
            ["run", "mine.py", "--max-states=no"],
            "invalid value for --max-states: expected a positive number",
        ),
    ],
)
def test_a_trace_that_cannot_be_shrunk_is_rejected(
    paxiom: Run, run_of: Find, words: list[str], reason: str
) -> None:
    run_of("mine.py", *SMALL, "--crashes=0")
    document = zoo_run("R21")
    document["origin"] = {"target": "raft", "options": {}}
    Path("no_violation").write_text(json.dumps(document))

    assert reason in refused(paxiom("trace", "shrink", *words))
