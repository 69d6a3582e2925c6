"""``simulate --itf`` writes each walk as a test case, from which its steps can be taken again."""

import json
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path
from typing import Any, NamedTuple

import itf_py
import pytest
from frozendict import frozendict
from inline_snapshot import snapshot

from paxiom import Model, Run, TransitionSystem, Verdict, action, simulate
from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.semantics.execution import all_boots
from paxiom.model_check.traces.export.itf import to_itf
from paxiom.model_check.traces.export.itf_values import Encoder
from paxiom.model_check.traces.unions import unions_in
from paxiom.spec.property import Kind
from support.helpers import command
from support.helpers.command import refused, spawn, write
from support.helpers.sample_sizes import seeds_by_tier
from support.models.counter_file import COUNTER
from support.models.logged_lock import LOCK
from support.models.random.descriptions import describe
from support.models.random.renderings import render
from support.models.random.systems import random_system
from support.models.transition_tables import Automata, temporal, to

ACTION, PICKS = "mbt::actionTaken", "mbt::nondetPicks"
SHORT = "--walks", "3", "--depth", "8"


def runs_in(directory: Path | str) -> list[Any]:
    return [json.loads(path.read_text()) for path in sorted(Path(directory).iterdir())]


def picks_of(state: Any) -> dict[str, Any]:
    """Return the arguments of the step that led to a state."""
    return {name: pick["value"] for name, pick in state[PICKS].items() if pick["tag"] == "Some"}


def in_itf(value: object) -> Any:
    return Encoder(unions_in([value])).expression(to_json(value))


def variables_of(state: Any) -> tuple[Any, ...]:
    return state["nodes"], state["flight"], state["history"]


def variables_now(run: Run) -> tuple[Any, ...]:
    return variables_of(to_itf(run.trace)["states"][-1])


def started_as(model: Model, state: Any) -> Run:
    numbers = (range(1, len(all_boots(model, node)) + 1) for node in model.nodes)
    starts = (dict[str, int](zip(model.nodes, chosen, strict=True)) for chosen in product(*numbers))
    runs = (Run(model, start=start) for start in starts)
    return next(run for run in runs if variables_now(run) == variables_of(state))


def retake_at_node(run: Run, state: Any) -> None:
    """Call the method of Run that a state names, with its picks."""
    picks = picks_of(state)
    events: list[Any] = [step._transition.event for step in run.enabled]
    values = [event.envelope.message for event in events if hasattr(event, "envelope")]
    values += [getattr(event, "timer", getattr(event, "command", None)) for event in events]
    arguments = [picks.pop("node")]
    if "source" in picks:
        source = picks.pop("source")
        arguments.insert(0, None if source == {"tag": "None"} else source)
    for name in picks.keys() & {"message", "timer", "command"}:
        written = picks.pop(name)
        arguments.append(next(value for value in values if in_itf(value) == written))
    if "peer" in picks:
        arguments.append(picks.pop("peer"))
    options = {name: itf_py.value_from_json(pick) for name, pick in picks.items()}
    getattr(run, state[ACTION])(*arguments, **options)


@seeds_by_tier(thorough=12, slow=100)
def test_the_steps_of_nodes_can_be_retaken_from_the_picks(seeds: range, tmp_path: Path) -> None:
    actions = set()
    for seed in seeds:
        model = render(replace(describe(seed), is_system=False, properties=(), gst=None))
        assert simulate(model, itf=tmp_path, walks=2, depth=6, seed=seed).violated is None
        runs = runs_in(tmp_path)
        assert len(runs) == 2, seed
        for first, *later in (written["states"] for written in runs):
            run = started_as(model, first)
            for state in later:
                retake_at_node(run, state)
                actions.add(state[ACTION])
            assert to_itf(run.trace)["states"] == [first, *later], seed

    assert actions >= {"deliver", "fire", "crash"}


@seeds_by_tier(thorough=20, slow=200)
def test_each_step_of_a_system_is_in_the_table_of_its_action(seeds: range, tmp_path: Path) -> None:
    steps = 0
    for seed in seeds:
        model: Any = replace(random_system(seed, Kind.ALWAYS), properties=())
        tables = dict(
            zip(["weak 0", "weak 1", "strong", "unfair"], model.protocol.tables, strict=True)
        )
        assert simulate(model, itf=tmp_path, walks=3, depth=8, seed=seed).violated is None
        runs = runs_in(tmp_path)
        assert len(runs) == 3, seed
        for first, *later in (written["states"] for written in runs):
            before = int(first["state"]["#bigint"])
            assert before in model.protocol.starts
            assert (first[ACTION], picks_of(first)) == ("init", {})
            assert len(later) <= 8
            for state in later:
                name = " ".join([state[ACTION], *(i["#bigint"] for i in picks_of(state).values())])
                after = int(state["state"]["#bigint"])
                assert after in tables[name][before], seed
                assert all(bound.within(after) for bound in model.bounds), seed
                before = after
                steps += 1

    assert steps > len(seeds)


# --- variables ---------------------------------------------------------------------------------


@dataclass(frozen=True)
class Cycle(TransitionSystem[Hashable]):
    """Alternates between two states."""

    first: Hashable
    second: Hashable

    def initial(self) -> Iterator[Hashable]:
        yield self.first

    @action(times=(7,))
    def turn(self, state: Hashable, times: int) -> Iterator[Hashable]:
        yield self.second if state == self.first else self.first


@dataclass(frozen=True)
class Clashing:
    """Two of its fields have the names of variables that every trace has."""

    nodes: str
    action: str
    other: bool


class Named(NamedTuple):
    """A record that is also a tuple."""

    left: str
    right: bool


def turns(first: Hashable, second: Hashable, directory: Path) -> Any:
    simulate(Model(protocol=Cycle(first, second), properties=()), itf=directory, walks=1, depth=2)
    (written,) = runs_in(directory)
    return written


@pytest.mark.parametrize(
    ("first", "second", "variables"),
    [
        (
            Clashing("a", "b", other=False),
            Clashing("c", "d", other=True),
            {"state::nodes": "c", "state::action": "d", "other": True},
        ),
        (Named("a", right=False), Named("b", right=True), {"left": "b", "right": True}),
        (0, 1, {"state": {"#bigint": "1"}}),
        ("a", "b", {"state": "b"}),
        (("a",), ("a", "b"), {"state": {"#tup": ["a", "b"]}}),
        (frozenset(), frozenset("a"), {"state": {"#set": ["a"]}}),
        (frozendict(a="b"), frozendict(a="c"), {"state": {"#map": [["a", "c"]]}}),
    ],
)
def test_a_system_has_its_own_variables_beside_those_of_every_trace(
    first: Hashable, second: Hashable, variables: dict[str, Any], tmp_path: Path
) -> None:
    written = turns(first, second, tmp_path)
    state = written["states"][1]

    assert set(written["vars"]) == {
        "action",
        "flight",
        "history",
        "nodes",
        ACTION,
        PICKS,
        *variables,
    }
    assert variables.items() <= state.items()
    assert (state[ACTION], picks_of(state)) == ("turn", {"times": {"#bigint": "7"}})
    assert state["nodes"] == {
        "#map": [["state", {"status": "up", "state": in_itf(second), "disk": {"tag": "None"}}]]
    }


def test_each_state_has_each_variable_although_the_states_differ_in_class(tmp_path: Path) -> None:
    written = turns(None, Named("a", right=True), tmp_path)

    assert all(state.keys() == {"#meta", *written["vars"]} for state in written["states"])


def test_itf_py_reads_a_run(tmp_path: Path) -> None:
    trace = itf_py.trace_from_json(turns(Named("a", right=False), Named("b", right=True), tmp_path))

    assert [state.values["left"] for state in trace.states] == ["a", "b", "a"]


def test_a_liveness_property_is_named_as_unchecked(tmp_path: Path) -> None:
    protocol = Automata((to("a"),), {"a": to("b"), "b": to("a")})
    report = simulate(
        Model(protocol=protocol, properties=(temporal(Kind.EVENTUALLY),)),
        itf=tmp_path,
        walks=2,
        depth=4,
    )

    assert report.verdict is not Verdict.VIOLATED
    assert "eventually" in report.text()
    assert len(runs_in(tmp_path)) == 2


# --- the command -------------------------------------------------------------------------------


@pytest.fixture
def paxiom(paxiom: command.Run) -> command.Run:
    write("lock.py", LOCK)
    write("counter.py", COUNTER)
    return paxiom


@pytest.mark.thorough
def test_the_command_writes_a_hundred_runs_and_says_so(paxiom: command.Run) -> None:
    ran = paxiom("simulate", "lock.py", "--depth", "4", "--itf", "new/runs")

    assert ran.code == 0
    assert "100 runs in ITF, to new/runs" in ran.out
    assert {path.name for path in Path("new/runs").iterdir()} == {
        f"run-{number:03}.itf.json" for number in range(1, 101)
    }


@pytest.mark.thorough
@pytest.mark.parametrize("model", ["lock.py", "counter.py"])
def test_the_files_depend_on_the_seed_and_not_on_the_hash_seed(
    paxiom: command.Run, model: str
) -> None:
    words = "simulate", model, *SHORT, "--itf"
    paxiom(*words, "first")
    paxiom(*words, "other", "--seed", "1")
    spawn(*words, "again", cwd=Path.cwd(), PYTHONHASHSEED="7")

    assert runs_in("first") == runs_in("again") != runs_in("other")


def test_the_runs_of_an_earlier_command_are_removed_and_other_files_kept(
    paxiom: command.Run,
) -> None:
    others = {"notes.txt", "run-best.itf.json", "run-1.itf.json.bak"}
    Path("runs").mkdir()
    for name in (*others, "run-4.itf.json", "run-001.itf.json"):
        write(f"runs/{name}", "")

    assert paxiom("simulate", "lock.py", *SHORT, "--itf", "runs").code == 0
    assert {path.name for path in Path("runs").iterdir()} == others | {
        f"run-00{number}.itf.json" for number in (1, 2, 3)
    }


def test_a_violation_ends_the_walks_and_is_no_test_case(paxiom: command.Run) -> None:
    ran = paxiom("simulate", "lock.py", "--seats=2", "--depth=4", "--itf=runs", "--trace=bug.json")
    shown = json.loads(paxiom("show", "bug.json", "--format=itf").out)["states"]
    holders = [state["holders"]["#set"] for run in runs_in("runs") for state in run["states"]]

    assert ran.code == 1
    assert ["ann", "bob"] not in holders
    assert (shown[-1][ACTION], shown[-1]["holders"]) == ("acquire", {"#set": ["ann", "bob"]})
    assert {picks_of(state)["client"] for state in shown[1:]} == {"ann", "bob"}


@pytest.mark.parametrize(
    ("words", "wording"),
    [
        ("--itf lock.py", snapshot("error: cannot write to the directory lock.py: File exists")),
        (
            "--itf lock.py/runs",
            snapshot("error: cannot write to the directory lock.py/runs: Not a directory"),
        ),
        (
            "--itf runs --workers 2",
            snapshot(
                "error: --itf takes weighted walks on one core: omit --fault-one-in and --workers"
            ),
        ),
        (
            "--itf runs --fault-one-in 5",
            snapshot(
                "error: --itf takes weighted walks on one core: omit --fault-one-in and --workers"
            ),
        ),
        (
            "--itf runs --walks 0",
            snapshot(
                "error: invalid value for --walks: expected a positive number such as 1000000, 10M or 4GB, not '0'"
            ),
        ),
    ],
)
def test_a_refused_command_removes_no_run(paxiom: command.Run, words: str, wording: str) -> None:
    Path("runs").mkdir()
    old = write("runs/run-1.itf.json", "")

    error, _, _ = refused(paxiom("simulate", "lock.py", *words.split())).partition(" no run was")

    assert error == wording
    assert Path(old).exists()


def test_trace_says_why_it_has_written_nothing(paxiom: command.Run) -> None:
    ran = paxiom("simulate", "lock.py", *SHORT, "--trace", "run.json")

    assert not Path("run.json").exists()
    assert " ".join(ran.err.split()) == snapshot(
        "no counterexample: run.json was not written to save the walks themselves, give --itf DIRECTORY"
    )
