"""Random testing with Hypothesis, on Paxos and its mutants."""

import os
import re
import subprocess
import sys
from collections.abc import Callable, Hashable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Annotated
from unittest import SkipTest

import pytest
from hypothesis import Phase, given, reject, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.model_check.explore.rerun import rerun, steps_of
from paxiom.model_check.explore.walks.schedule import Move, Schedule
from paxiom.model_check.model.environment import Delivery, Faults, Network, Requests
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.paxos.mutants import IgnoresReportedVotes
from paxiom.model_check.report.trace import files as trace_file
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    successors,
    violated_by_state,
    violated_by_step,
)
from paxiom.model_check.semantics.trace import Trace, replay
from paxiom.model_check.testing.stateful import RUNS_PER_EXAMPLE, RunStats, Violated, machine, run
from paxiom.spec.property import Subject, always
from support.command import Run
from support.mutants import mutant_named
from support.random.protocols import random_models

STORMY = Network(delivery=Delivery.DUPLICATING, lossy=True)


def taken_again(model: Model, trace: Trace) -> Trace:
    """Replay the steps through the real handlers."""

    def same(step: Transition) -> Callable[[GlobalState, Transition], bool]:
        key = step.node, step.event, step.outcome
        return lambda _, each: (each.node, each.event, each.outcome) == key

    return replay(model, trace.initial, [same(step) for step in trace.steps])


# --- a correct protocol ------------------------------------------------------------------------


@pytest.fixture(scope="module")
def storms() -> RunStats:
    """Sixty runs of five nodes with crashes, losses, duplicates, partitions and delays."""
    return run(paxos(nodes=5, network=STORMY, faults=Faults(crashes=1)), runs=60, seed=1)


@pytest.mark.thorough
def test_paxos_holds_and_most_runs_decide(storms: RunStats) -> None:
    assert storms.runs >= 60
    assert storms.share("some decision") > 0.6


@pytest.mark.thorough
def test_every_allowed_kind_of_fault_occurs(storms: RunStats) -> None:
    """Faults also occur between the effects of a step. Excluded faults never occur."""
    assert all(storms.moves[move] >= 5 for move in {*Move, "crash"} - {Move.RESET, Move.NOTICE})
    assert storms.moves["crash-stop"] == storms.moves["disk loss"] == 0
    assert any(name.startswith("receive ") and name.endswith("crash") for name in storms.actions)
    assert storms.moves["crash"] == sum(
        count for name, count in storms.actions.items() if name.endswith("crash")
    )


@pytest.mark.thorough
def test_most_moves_deliver(storms: RunStats) -> None:
    """Runs must make progress despite the faults."""
    assert storms.moves[Move.DELIVER] > storms.steps / 2


# --- bounds ------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_unbounded_runs_find_a_bug_that_the_bounds_hide() -> None:
    """One ballot cannot break agreement; the bound exists only for exhaustive search."""
    hidden = paxos(protocol=IgnoresReportedVotes, ballots=1, proposers=2)

    assert run(hidden, runs=30, seed=2, bounded=True).share("some decision") > 0.9
    with pytest.raises(Violated, match="No two decisions have different values"):
        run(hidden, runs=30, seed=2)


@pytest.mark.thorough
def test_bounded_runs_respect_the_budgets() -> None:
    """One crash and one loss in a run, and one request to each of two nodes."""
    model = paxos(faults=Faults(crashes=1), network=Network(lossy=True, drops=1))
    tally = run(model, runs=30, seed=1, bounded=True)

    assert 0 < tally.moves["crash"] <= tally.runs
    assert 0 < tally.moves[Move.DROP] <= tally.runs
    assert 0 < tally.moves[Move.REQUEST] <= 2 * tally.runs


def test_lifting_bounds_keeps_the_fault_assumptions() -> None:
    """The limit on disk losses and a lossless network are assumptions, not bounds."""
    free = unbounded(paxos(faults=Faults(disk_losses=1, crash_stops=2)), 50)

    assert free.faults == Faults(disk_losses=1, crash_stops=2)
    assert not free.network.lossy
    assert free.bounds == ()
    assert [each.per_node for each in free.workloads] == [None]


# --- mutants -----------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name",
    [
        "paxos.IgnoresReportedVotes",
        *(
            pytest.param(each, marks=pytest.mark.slow)
            for each in ("paxos.ForgetsVotes", "paxos.DisjointQuorums")
        ),
    ],
)
def test_a_mutant_is_found_and_its_trace_shrunk(name: str, tmp_path: Path) -> None:
    """No single step can be removed from the reported trace."""
    mutant = mutant_named(name)
    with pytest.raises(Violated) as caught:
        run(mutant.mutant_model(), runs=2000, seed=1, directory=tmp_path)
    found = caught.value
    trace = found.violation.trace

    assert found.violation.name == "agreement"
    assert mutant.length <= len(trace) <= 2 * mutant.length
    assert taken_again(found.model, trace) == trace
    for place in range(len(trace)):
        fewer = steps_of(trace)
        del fewer[place]
        assert rerun(found.model, fewer, "agreement").violation is None
    assert found.path is not None
    assert [found.path] == [*tmp_path.glob("paxos-*.json")]
    assert trace_file.load(found.path) == found.document()


@pytest.mark.thorough
def test_a_test_case_fails_with_the_trace_and_saves_it(tmp_path: Path) -> None:
    """Run it as unittest and pytest do, then show the saved file with the command."""
    made = machine(
        mutant_named("paxos.IgnoresReportedVotes").mutant_model(),
        runs=2000,
        directory=tmp_path / "new",
    )
    outcome = made.TestCase().run()
    assert outcome is not None
    ((_, failure),) = outcome.failures
    (path,) = (tmp_path / "new").glob("paxos-*.json")
    command = "from paxiom.model_check.cli.main import main; main()"
    shown = subprocess.run(  # noqa: S603 - our own interpreter
        [sys.executable, "-P", "-c", command, "show", str(path)],
        capture_output=True,
        text=True,
        check=True,
    ).stdout

    assert not outcome.errors
    assert f"Saved: paxiom show {path}" in failure
    assert "ExampleFailedError" not in failure
    steps = [line for line in shown.splitlines() if re.match(r" *\d+\. ", line)]
    assert len(steps) >= 18
    assert all(step in failure for step in steps)
    assert re.search(r"receives client request [ab]$", steps[0])
    assert re.search(r"receives Accepted\(Vote\(.*, [ab]\)\) from", steps[-1])


@pytest.mark.thorough
def test_a_correct_protocol_passes_as_a_test_case(tmp_path: Path) -> None:
    """Nothing is saved."""
    made = machine(paxos(), steps=30, directory=tmp_path)
    made.TestCase.settings = settings(made.TestCase.settings, max_examples=2, database=None)
    outcome = made.TestCase().run()

    assert outcome is not None
    assert outcome.wasSuccessful()
    assert made.stats.runs == 2 * RUNS_PER_EXAMPLE
    assert not list(tmp_path.iterdir())


@dataclass(frozen=True)
class Countdown(Protocol[int, str]):
    """A node counts its requests, and divides by zero when it has two."""

    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def receive(self, state: int, source: NodeId, message: str) -> Step[int] | None:
        return None

    def request(self, state: int, command: Hashable) -> Step[int]:
        return Step(state + 1 if 6 // (2 - state) else 0)


def test_a_handler_that_raises_is_reported_with_its_trace() -> None:
    """From 0 to 1, from 1 to 2, and then a division by 2 - 2."""
    model = Model(
        name="countdown",
        protocol=Countdown(),
        properties=(),
        requests=Requests(nodes=node_ids(2), commands=("up",), per_node=9),
    )
    with pytest.raises(Violated) as caught:
        run(model, runs=50, seed=1)
    found = caught.value

    assert found.violation.name == RAISED
    assert [step.outcome.action for step in found.violation.trace.steps] == ["request"] * 3
    assert found.violation.trace.steps[-1].outcome.error == (
        "ZeroDivisionError: integer division or modulo by zero"
    )
    assert "and its handler raises" in str(found)


# --- chance and order --------------------------------------------------------------------------

FIND = """
import sys
from paxiom.model_check.report.trace import files as trace_file
from paxiom.model_check.target import find
from paxiom.model_check.testing.stateful import Violated, run

try:
    run(find("paxos").given(["--mutant=IgnoresReportedVotes"]).model(), runs=2000, seed=3)
except Violated as found:
    sys.stdout.write(trace_file.dumps(found.document()))
"""


@pytest.mark.thorough
def test_the_same_seed_gives_the_same_run_whatever_the_hash_seed() -> None:
    found = [
        subprocess.run(  # noqa: S603 - our own interpreter
            [sys.executable, "-P", "-c", FIND],
            env=os.environ | {"PYTHONHASHSEED": hash_seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for hash_seed in ("0", "4242")
    ]

    assert found[0] == found[1]
    assert '"violated"' in found[0].lower()


# --- the same semantics ------------------------------------------------------------------------


@pytest.mark.thorough
@given(random_models(max_states=100), st.sampled_from([None, None, 1, 3]), st.integers(0, 999))
def test_a_run_agrees_with_the_reference_semantics(
    model: Model, capacity: int | None, seed: int
) -> None:
    """Its steps are enabled, and it ends early exactly at a violation or if nothing can change."""
    if not model.faults.byzantine:
        model = replace(model, network=replace(model.network, capacity=capacity))
    try:
        schedule = Schedule(model, Random(seed), 12)  # noqa: S311 - no secrets
    except ModelError:  # the initial messages exceed the capacity
        reject()
    state = schedule.initial
    is_violated = bool(violated_by_state(model, state))
    for step in schedule.steps:
        assert not is_violated
        assert step in successors(model, state)
        assert not step.pruned_by
        before, state = state, step.target or state
        is_violated = not step.target or any(
            (violated_by_state(model, state), violated_by_step(model, before, step))
        )

    assert is_violated == bool(schedule.violation)
    assert len(schedule.steps) <= 12
    if len(schedule.steps) < 12 and not is_violated:
        steps = successors(model, state)
        assert all(each.pruned_by or each.outcome.fault or each.target == state for each in steps)


def test_a_message_is_delivered_again_only_where_the_network_duplicates() -> None:
    for delivery, again in ((Delivery.ONCE, False), (Delivery.DUPLICATING, True)):
        model = replace(race(laps=2), network=Network(delivery=delivery))

        assert bool(run(model, runs=20, steps=10, seed=1).moves[Move.DUPLICATE]) == again


# --- model functions ---------------------------------------------------------------------------


@dataclass(frozen=True)
class Race(Protocol[int, str]):
    """The first node sends itself one slow message, and ``laps`` others one after another."""

    nodes: tuple[NodeId, ...]
    laps: int

    def start(self, node: NodeId) -> Step[int]:
        return Step(0, (Send(node, "slow"), Send(node, "lap")) if node == self.nodes[0] else ())

    def receive(self, state: int, source: NodeId, message: str) -> Step[int] | None:
        if message == "slow":
            return Step(-abs(state) - 1)
        return Step(state + 1, (Send(source, "lap"),)) if 0 <= state < self.laps else None

    def recover(self, node: NodeId, record: Hashable) -> Step[int]:
        return Step(0)


@always(Subject.NODE)
def rarely_overtaken(laps: int) -> bool:
    """The slow message is overtaken fewer than twenty times."""
    return laps < 20


def race(
    *,
    laps: Annotated[int, Vary(10, 20, 30)] = 10,
    nodes: Annotated[int, Vary(3, 2, 1)] = 3,
    faults: Annotated[Faults, Vary(crashes=range(2))] = Faults(),
) -> Model:
    """Return a model whose property a uniform choice of steps violates in one of 2**20 runs."""
    if nodes == 1:
        raise ModelError("a race needs two nodes")
    protocol = Race(node_ids(nodes), laps)
    return Model(
        name="race", protocol=protocol, properties=(rarely_overtaken,), faults=faults, observe=int
    )


@pytest.mark.thorough
def test_a_failure_names_the_smallest_configuration_and_replays(
    tmp_path: Path, paxiom: Run
) -> None:
    with pytest.raises(Violated) as caught:
        run(race, runs=400, seed=1, directory=tmp_path)
    path = str(caught.value.path)

    assert "Configuration: --laps 20 --nodes 2\n" in str(caught.value)
    assert str(caught.value).endswith("test_stateful.py:race --laps 20 --nodes 2")
    assert len(caught.value.violation.trace) == 20
    assert paxiom("replay", path, f"{__file__}:race").code == 1


@pytest.mark.thorough
def test_two_tests_of_one_model_keep_their_own_traces(tmp_path: Path) -> None:
    for laps in (20, 21):
        with pytest.raises(Violated):
            run(partial(race, laps=laps), runs=400, seed=1, directory=tmp_path)

    assert len([*tmp_path.iterdir()]) == 2


@pytest.mark.thorough
def test_a_partial_fixes_a_parameter_and_the_ranges_limit_the_faults() -> None:
    stats = run(partial(race, laps=19), runs=200, seed=1)

    assert 0 < stats.moves["crash"] <= stats.runs


def test_a_function_with_nothing_to_vary_is_called_with_its_defaults() -> None:
    with pytest.raises(Violated) as caught:
        run(lambda: race(laps=20), runs=200, seed=1, cpu_seconds=1e9)

    assert "Configuration" not in str(caught.value)


@pytest.mark.thorough
def test_the_example_database_replays_the_failure_of_each_test() -> None:
    """A test that passes in between must not delete it."""
    database = InMemoryExampleDatabase()

    def test(laps: int, *phases: Phase) -> None:
        case = machine(partial(race, laps=laps), directory=None).TestCase
        case.settings = settings(case.settings, derandomize=False, database=database, phases=phases)
        with suppress(SkipTest):  # raised if the database is empty and nothing is generated
            case().runTest()

    with pytest.raises(Violated):
        test(20, Phase.generate)
    test(19, Phase.reuse, Phase.generate)
    with pytest.raises(Violated):
        test(20, Phase.reuse)


@pytest.mark.thorough
def test_a_refinement_check_keeps_the_bounds_that_size_its_spec() -> None:
    stats = run(paxos(nodes=2, ballots=1, refinement=True), runs=20, seed=1)

    assert stats.moves[Move.REQUEST] == stats.runs


def test_the_time_limit_ends_a_test() -> None:
    assert run(race, runs=10**6, cpu_seconds=-1).runs == 0
