"""Stateful testing with Hypothesis, on Paxos and its mutants."""

import os
import re
import subprocess
import sys
from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from io import BytesIO
from pathlib import Path

import pytest
from hypothesis import given, reject, seed, settings
from hypothesis import strategies as st

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.explore.rerun import rerun, steps_of
from paxiom.model_check.explore.result import RAISED
from paxiom.model_check.model.model import (
    FAULTS,
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    Requests,
)
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.paxos.bugs import IgnoresReportedVotes
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.semantics.global_state import GlobalState, Transition, successors
from paxiom.model_check.semantics.trace import Trace, replay
from paxiom.model_check.testing.schedule import Move, Schedule
from paxiom.model_check.testing.stateful import RunStats, Violated, machine, run
from paxiom.model_check.traces import files as trace_file
from support.random.protocols import random_models

STORMY = Network(delivery=Delivery.DUPLICATING, lossy=True)


def taken_again(model: Model, trace: Trace) -> Trace:
    """Replay the steps through the real handlers."""

    def same(step: Transition) -> Callable[[GlobalState, Transition], bool]:
        key = step.node, step.event, step.outcome
        return lambda _, each: (each.node, each.event, each.outcome) == key

    return replay(model, [same(step) for step in trace.steps])


# --- a correct protocol ------------------------------------------------------------------------


@pytest.fixture(scope="module")
def storms() -> RunStats:
    """Sixty runs of five nodes with crashes, losses, duplicates, partitions and delays."""
    return run(paxos(nodes=5, network=STORMY, faults=Faults(crashes=1)), runs=60, seed=1)


@pytest.mark.thorough
def test_paxos_holds_and_most_runs_decide(storms: RunStats) -> None:
    """Measured: 49 of 63 runs."""
    assert storms.runs >= 60
    assert storms.share("some decision") > 0.6


@pytest.mark.thorough
def test_every_allowed_kind_of_fault_occurs(storms: RunStats) -> None:
    """Faults also occur between the effects of a step. Excluded faults never occur."""
    assert all(storms.moves[move] >= 5 for move in {*Move, "crash"})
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
    with pytest.raises(Violated, match="No two nodes decide different values"):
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
    assert free.requests is not None
    assert free.requests.per_node is None


# --- mutants -----------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(
    "number", ["P01", *(pytest.param(each, marks=pytest.mark.slow) for each in ("P06", "P13"))]
)
def test_a_mutant_is_found_and_its_trace_shrunk(number: str, tmp_path: Path) -> None:
    """Within 400 runs; measured with this seed: 17, 139 and 48."""
    bug = zoo.bug(number)
    with pytest.raises(Violated) as caught:
        run(bug.mutant_model(), runs=400, seed=1, directory=tmp_path)
    found = caught.value
    trace = found.violation.trace

    assert found.violation.name == "agreement"
    assert bug.length <= len(trace) <= 2 * bug.length
    assert taken_again(found.model, trace) == trace
    for place in range(len(trace)):
        fewer = steps_of(trace)
        del fewer[place]
        assert rerun(found.model, fewer, "agreement").violation is None
    assert found.path == tmp_path / "paxos.json"
    assert trace_file.load(found.path, BytesIO()) == found.document()


@pytest.mark.thorough
def test_a_test_case_fails_with_the_trace_and_saves_it(tmp_path: Path) -> None:
    """Run it as unittest and pytest do, then show the saved file with the command."""
    made = machine(zoo.bug("P01").mutant_model(), directory=tmp_path / "new")
    seed(2)(made)
    outcome = made.TestCase().run()
    assert outcome is not None
    ((_, failure),) = outcome.failures
    path = tmp_path / "new" / "paxos.json"
    command = "from paxiom.model_check.cli.main import main; main()"
    shown = subprocess.run(  # noqa: S603 - our own interpreter
        [sys.executable, "-P", "-c", command, "trace", "show", str(path)],
        capture_output=True,
        text=True,
        check=True,
    ).stdout

    assert not outcome.errors
    assert f"Saved: paxiom trace show {path}" in failure
    assert "state.step(" not in failure
    steps = [line for line in shown.splitlines() if re.match(r" *\d+\. ", line)]
    assert len(steps) >= 18
    assert all(step in failure for step in steps)
    assert re.search(r"receives client request [ab]$", steps[0])
    assert re.search(r"receives Accepted\(Vote\(.*, [ab]\)\) from", steps[-1])


@pytest.mark.thorough
def test_a_correct_protocol_passes_as_a_test_case(tmp_path: Path) -> None:
    """Nothing is saved."""
    made = machine(paxos(), steps=30, directory=tmp_path)
    made.TestCase.settings = settings(made.TestCase.settings, max_examples=10, database=None)
    outcome = made.TestCase().run()

    assert outcome is not None
    assert outcome.wasSuccessful()
    assert made.shared.stats.runs >= 10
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
from paxiom.model_check.traces import files as trace_file
from paxiom.model_check.protocols import zoo
from paxiom.model_check.testing.stateful import Violated, run

try:
    run(zoo.bug("P01").mutant_model(), runs=50, seed=3)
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

Key = tuple[object, object, object]
MOVES = (*Move, *(fault.label for fault in FAULTS))


def offered(schedule: Schedule) -> set[Key]:
    """List the choices of all moves at all nodes."""
    model, found = schedule.model, set[Key]()
    for place, node in enumerate(model.nodes):
        for move in MOVES:
            found |= {(node, *choice) for choice in schedule.choices(move, place)}
    return found


@pytest.mark.thorough
@given(
    random_models(max_states=100),
    st.sampled_from([None, None, 1, 3]),
    st.lists(st.tuples(st.sampled_from(MOVES), st.integers(0, 9), st.integers(0, 99)), max_size=12),
)
def test_moves_offer_exactly_the_steps_of_the_explorers(
    model: Model, capacity: int | None, draws: list[tuple[str, int, int]]
) -> None:
    """Every step taken is enabled, and with no message hidden every enabled step is offered."""
    if not model.faults.byzantine:
        model = replace(model, network=replace(model.network, capacity=capacity))
    try:
        schedule = Schedule(model)
    except ModelError:  # the initial messages exceed the capacity
        reject()
    for move, place, pick in draws:
        before, count = schedule.global_state, len(schedule.steps)
        allowed = [step for step in successors(model, before) if not step.pruned_by]
        if not schedule.isolated and not any(each.delayed for each in schedule.flight.values()):
            assert offered(schedule) == {(s.node, s.event, s.outcome) for s in allowed}
        schedule.make(move, place % len(model.nodes), pick)
        assert all(step in allowed for step in schedule.steps[count:])
        if schedule.failed:
            return


def test_a_partition_and_a_delay_hide_messages_until_healed() -> None:
    """The first node sends Prepare; pick 0 isolates the second node."""
    first, second = paxos(nodes=2).nodes
    schedule = Schedule(paxos(nodes=2))
    assert schedule.make(Move.REQUEST, 0, 0)

    def receivers() -> list[NodeId]:
        return [n for at, n in enumerate((first, second)) if schedule.choices(Move.DELIVER, at)]

    assert receivers() == [first, second]
    assert schedule.make(Move.PARTITION, 0, 0)
    assert receivers() == [first]
    assert schedule.make(Move.DELAY, 0, 0)
    assert receivers() == []
    assert not schedule.make(Move.DELIVER, 0, 0)
    assert schedule.make(Move.HEAL, 0, 0)
    assert receivers() == [first, second]
    assert not schedule.make(Move.HEAL, 0, 0)
    assert len(schedule.steps) == 1


def test_a_message_is_delivered_again_only_where_the_network_duplicates() -> None:
    for delivery, again in ((Delivery.ONCE, False), (Delivery.DUPLICATING, True)):
        schedule = Schedule(paxos(nodes=2, network=Network(delivery=delivery)))
        schedule.make(Move.REQUEST, 0, 0)
        for _ in range(20):
            schedule.make(Move.DELIVER, 0, 0)
        kinds = {len(schedule.choices(Move.DUPLICATE, place)) > 0 for place in (0, 1)}

        assert (True in kinds) == again
