"""Random testing with Hypothesis, on Paxos and its mutants."""

import os
import re
import shlex
import subprocess
import sys
import traceback
from ast import literal_eval
from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from random import Random
from threading import Lock
from typing import Annotated, Any, ClassVar

import hypothesis
import pytest
from hypothesis import Phase, given, reject, reproduce_failure, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import Bundle, initialize, invariant, precondition, rule

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.model_check.base.errors import ModelError, UserError
from paxiom.model_check.explore.rerun import rerun, steps_of
from paxiom.model_check.explore.walks.schedule import Move, Schedule
from paxiom.model_check.model.environment import Delivery, Faults, Network, Requests
from paxiom.model_check.model.gst import after_gst
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.paxos.mutants import IgnoresReportedVotes
from paxiom.model_check.run import Violated
from paxiom.model_check.semantics.evaluation import violated_by_state, violated_by_step
from paxiom.model_check.semantics.global_state import successors
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace, replay
from paxiom.model_check.traces import files as trace_file
from paxiom.spec.property import Kind, Subject, always
from paxiom.testing import ProtocolMachine
from support.helpers.command import Run
from support.helpers.random_behaviours import Tally, machine_of, run_machine, sample
from support.models.mutants import mutant_named
from support.models.random.protocols import random_models
from support.models.transition_tables import Automata, temporal, to

STORMY = Network(delivery=Delivery.DUPLICATING, lossy=True)
NO_SHRINK: dict[str, Any] = {"phases": [Phase.generate]}


def taken_again(model: Model, trace: Trace) -> Trace:
    """Replay the steps through the real handlers."""

    def same(step: Transition) -> Callable[[GlobalState, Transition], bool]:
        key = step.node, step.event, step.outcome
        return lambda _, each: (each.node, each.event, each.outcome) == key

    return replay(model, trace.initial, [same(step) for step in trace.steps])


# --- a correct protocol ------------------------------------------------------------------------


@pytest.fixture(scope="module")
def storms() -> Tally:
    """Sixty runs of five nodes with crashes, losses, duplicates, partitions and delays."""
    return sample(paxos(nodes=5, network=STORMY, faults=Faults(crashes=1)), runs=60)


@pytest.mark.thorough
def test_paxos_holds_and_most_runs_decide(storms: Tally) -> None:
    assert storms.share("some decision") > 0.6


@pytest.mark.thorough
def test_every_allowed_kind_of_fault_occurs(storms: Tally) -> None:
    """Faults also occur between the effects of a step. Excluded faults never occur."""
    assert all(storms.moves[move] >= 5 for move in {*Move, "crash"} - {Move.RESET, Move.NOTICE})
    assert storms.moves["crash-stop"] == storms.moves["disk loss"] == 0
    assert any(name.startswith("receive ") and name.endswith("crash") for name in storms.actions)
    assert storms.moves["crash"] == sum(
        count for name, count in storms.actions.items() if name.endswith("crash")
    )


@pytest.mark.thorough
def test_the_most_frequent_move_is_a_delivery(storms: Tally) -> None:
    """Runs must make progress despite the faults."""
    assert storms.moves[Move.DELIVER] == max(storms.moves.values())


# --- bounds ------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_unbounded_runs_find_a_bug_that_the_bounds_hide() -> None:
    """One ballot cannot break agreement; the bound exists only for exhaustive search."""
    hidden = paxos(protocol=IgnoresReportedVotes, ballots=1, proposers=2)

    assert sample(hidden, runs=30, bounded=True).share("some decision") > 0.75
    run_machine(machine_of(hidden), 5)
    with pytest.raises(Violated, match="No two decisions have different values"):
        run_machine(machine_of(hidden, bounded=False), **NO_SHRINK)


@pytest.mark.thorough
def test_bounded_runs_respect_the_budgets() -> None:
    """One crash and one loss in a run, and one request to each of two nodes."""
    model = paxos(faults=Faults(crashes=1), network=Network(lossy=True, drops=1))
    tally = sample(model, runs=30, bounded=True)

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
    machine = machine_of(mutant.mutant_model(), directory=tmp_path / "new")
    with pytest.raises(Violated) as caught:
        run_machine(machine, 5_000)  # it stops at the first failure, which then needs no luck
    found = caught.value
    trace = found.violation.trace

    assert found.violation.name == "agreement"
    assert mutant.length <= len(trace) <= 2 * mutant.length
    assert taken_again(found.model, trace) == trace
    for place in range(len(trace)):
        fewer = steps_of(trace)
        del fewer[place]
        assert rerun(found.model, fewer, "agreement").violation is None
    (path,) = tmp_path.glob("new/paxos-*.json")
    assert f"Saved: paxiom show {path}" in notes(found)
    assert trace_file.load(path) == found.report.trace


@pytest.mark.thorough
def test_a_correct_protocol_passes_as_a_test_case(tmp_path: Path) -> None:
    """The settings of the test case count, and nothing is saved."""
    lengths = list[int]()
    case = machine_of(
        paxos(),
        max_steps=8,
        accepted_findings=("empty history", "unreached some decision"),  # the runs are too short
        directory=tmp_path,
        teardown=lambda self: lengths.append(len(self.run)),
    ).TestCase
    case.settings = settings(case.settings, max_examples=3, derandomize=True, database=None)
    case().runTest()

    assert 3 <= len(lengths) < 10  # Hypothesis also tears down the examples that it discards
    assert max(lengths) == 8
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
    with pytest.raises(ZeroDivisionError) as direct:  # its text depends on the version of Python
        Countdown().request(2, "up")
    with pytest.raises(Violated) as caught:
        run_machine(machine_of(model))
    found = caught.value

    assert found.violation.name == RAISED
    assert [step.outcome.action for step in found.violation.trace.steps] == ["request"] * 3
    assert found.violation.trace.steps[-1].outcome.error == f"ZeroDivisionError: {direct.value}"
    assert "and its handler raises" in str(found)


def test_an_unwritable_directory_does_not_hide_the_failure(tmp_path: Path) -> None:
    requests = Requests(nodes=node_ids(2), commands=("up",), per_node=9)
    model = Model(protocol=Countdown(), properties=(), requests=requests)
    (tmp_path / "file").touch()

    with pytest.raises(Violated) as caught:
        run_machine(machine_of(model, directory=tmp_path / "file/traces"), **NO_SHRINK)

    assert f"Not saved: cannot write {tmp_path / 'file'}" in notes(caught.value)
    assert "replay" not in notes(caught.value)


# --- chance and order --------------------------------------------------------------------------

FIND = """
import sys
from paxiom.model_check.traces import files as trace_file
from paxiom.model_check.targets.lookup import find
from paxiom import Violated
from support.helpers.random_behaviours import machine_of, run_machine

model = find("paxos").given(["--mutant=IgnoresReportedVotes"]).model()
try:
    run_machine(machine_of(model, max_steps=40), 200, phases=["generate"])
except Violated as found:
    sys.stdout.write(trace_file.dumps(found.report.trace))
"""


@pytest.mark.slow
def test_the_same_seed_gives_the_same_run_whatever_the_hash_seed() -> None:
    found = [
        subprocess.run(  # noqa: S603 - our own interpreter
            [sys.executable, "-P", "-c", FIND],
            env=os.environ | {"PYTHONHASHSEED": hash_seed, "PYTHONPATH": os.pathsep.join(sys.path)},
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
        cursors = [*schedule]
    except ModelError:  # the initial messages exceed the capacity
        reject()
    trace = schedule.cursor.trace
    state = trace.initial
    is_violated = bool(violated_by_state(model, state))
    for step in trace.steps:
        assert not is_violated
        assert step in successors(model, state)
        assert not step.pruned_by
        before, state = state, step.target or state
        is_violated = not step.target or any(
            (violated_by_state(model, state), violated_by_step(model, before, step))
        )

    assert is_violated == bool(schedule.violation)
    assert [len(each.trace) for each in cursors] == [*range(1, len(trace) + 1)]
    assert len(trace.steps) <= 12
    if len(trace.steps) < 12 and not is_violated:
        steps = successors(model, state)
        assert all(each.pruned_by or each.outcome.fault or each.target == state for each in steps)


def test_a_message_is_delivered_again_only_where_the_network_duplicates() -> None:
    for delivery, again in ((Delivery.ONCE, False), (Delivery.DUPLICATING, True)):
        model = replace(race(laps=2), network=Network(delivery=delivery))

        assert bool(sample(model, runs=20, steps=10).moves[Move.DUPLICATE]) == again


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


class Races(ProtocolMachine):
    """A model function."""

    model = race


class LongRaces(ProtocolMachine):
    """A function without a name."""

    model = partial(race, laps=20)


class OneRace(ProtocolMachine):
    """A model without a name."""

    model = race(laps=20)


def replay_command(error: BaseException) -> list[str]:
    (command,) = re.findall(r"^Replay.*?: paxiom (.*)", notes(error), re.MULTILINE)
    return shlex.split(command)


def notes(error: BaseException) -> str:
    return "\n".join(error.__notes__)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("machine", "configuration"),
    [
        (Races, ["--laps 20 --nodes 2"]),
        pytest.param(LongRaces, ["--nodes 2"], marks=pytest.mark.slow),
        pytest.param(OneRace, [], marks=pytest.mark.slow),
    ],
)
def test_a_failure_names_a_shrunk_configuration_and_replays(
    machine: type[ProtocolMachine], configuration: list[str], paxiom: Run
) -> None:
    with pytest.raises(Violated) as caught:
        run_machine(machine, 100)
    replayed = paxiom(*replay_command(caught.value))
    named = re.findall("Configuration: (.*)", notes(caught.value))

    # Without the crash, the failing seed may give other steps. Hypothesis then keeps the crash.
    assert [each.removesuffix(" --crashes 1") for each in named] == configuration
    assert len(caught.value.violation.trace) == 20
    assert replayed.code == 1
    assert "rarely overtaken, after 20 steps" in replayed.out


@pytest.mark.thorough
def test_two_tests_of_one_model_keep_their_own_traces(tmp_path: Path) -> None:
    for nodes in (2, 3):
        with pytest.raises(Violated):
            run_machine(
                machine_of(race(laps=20, nodes=nodes), directory=tmp_path), 100, **NO_SHRINK
            )

    assert len([*tmp_path.iterdir()]) == 2


@pytest.mark.thorough
@pytest.mark.parametrize(("bounded", "is_limited"), [(True, True), (False, False)])
def test_a_partial_fixes_a_parameter_and_the_ranges_limit_the_faults(
    *, bounded: bool, is_limited: bool
) -> None:
    crashes = list[int]()

    def count(self: ProtocolMachine) -> None:
        crashes.append(sum(bool(step.fault) for step in self.run.trace.steps))

    machine = machine_of(
        partial(race, laps=3),
        bounded=bounded,
        branch=None,
        teardown=count,
        accepted_findings=("rejected nodes 1",),
    )
    run_machine(machine)

    assert max(crashes) >= 1
    assert (max(crashes) == 1) == is_limited


@pytest.mark.thorough
def test_a_function_with_nothing_to_vary_is_called_with_its_defaults() -> None:
    with pytest.raises(Violated) as caught:
        run_machine(machine_of(lambda: race(laps=20)), 100, **NO_SHRINK)

    assert "Configuration" not in notes(caught.value)


@pytest.mark.thorough
def test_the_example_database_and_a_blob_replay_a_failure() -> None:
    """A test that passes in between must not delete it."""
    stored: dict[str, Any] = {"database": InMemoryExampleDatabase(), "derandomize": False}
    machine = hypothesis.seed(1)(machine_of(race(laps=20), burst=None))
    with pytest.raises(Violated) as caught:
        run_machine(machine, 100, print_blob=True, **NO_SHRINK)
    (blob,) = re.findall(r"@reproduce_failure(\(.*\))", notes(caught.value))
    with pytest.raises(Violated):
        run_machine(reproduce_failure(*literal_eval(blob))(machine), 1)

    class Failing(ProtocolMachine):
        model, directory = race(laps=20), None

    with pytest.raises(Violated):
        run_machine(Failing, 1000, **stored, **NO_SHRINK)
    run_machine(machine_of(race(laps=1)), 2, **stored)
    with pytest.raises(Violated):
        run_machine(Failing, phases=[Phase.reuse], **stored)


@pytest.mark.thorough
def test_a_refinement_check_keeps_the_bounds_that_size_its_spec() -> None:
    model, bounds = paxos(nodes=2, ballots=1, refinement=True), list[object]()
    machine = machine_of(
        model, bounded=False, teardown=lambda self: bounds.append(self.run.model.workloads)
    )
    run_machine(machine, 1)

    assert bounds == [model.workloads]


def test_a_machine_needs_a_model() -> None:
    with pytest.raises(UserError, match="Machine has no model: in the body of the class"):
        run_machine(machine_of(None))
    with pytest.raises(UserError, match="expected a Model or a function that returns one"):
        run_machine(machine_of("paxos"))


# --- a subclass's own rules and invariants -----------------------------------------------------


class Laps(ProtocolMachine):
    """Its model violates nothing."""

    model = race(laps=6, nodes=2)

    @property
    def laps(self) -> Any:
        return self.run.nodes["n1"]


class FalseForOneStep(Laps):
    """Its invariant does not apply between rules."""

    step = None

    @precondition(lambda _: any(each.name == "burst" for each in traceback.extract_stack()))
    @invariant()
    def never_two(self) -> None:
        assert self.laps != 2


@pytest.mark.thorough
def test_an_invariant_is_checked_in_the_middle_of_a_burst(paxiom: Run) -> None:
    with pytest.raises(AssertionError, match="2 != 2") as caught:
        run_machine(FalseForOneStep, 50)

    assert len(re.findall(r"^ *\d+\. ", notes(caught.value), re.MULTILINE)) == 2
    assert paxiom(*replay_command(caught.value)).code == 0


@pytest.mark.thorough
def test_an_invariant_is_checked_in_the_middle_of_a_rule() -> None:
    class Machine(Laps):
        step = burst = directory = None

        @precondition(lambda self: not len(self.run))
        @rule()
        def three_laps(self) -> None:
            for _ in range(3):
                self.run.deliver("n1", "n1", "lap")

        @rule()
        def idle(self) -> None:
            pass

        @invariant()
        def never_two(self) -> None:
            assert self.laps != 2

    with pytest.raises(AssertionError, match="2 != 2"):
        run_machine(Machine, **NO_SHRINK)


@pytest.mark.thorough
def test_a_failing_rule_is_shown_after_the_calls_that_lead_to_it() -> None:
    class Machine(Laps):
        burst = directory = None

        @rule()
        def not_overtaken(self) -> None:
            assert self.laps != 1

    with pytest.raises(AssertionError, match="1 != 1") as caught:
        run_machine(Machine, 50)

    assert re.search(r"state.step\(step=deliver\(.n1., .n1., .lap.\)\)", notes(caught.value))


@pytest.mark.thorough
def test_a_subclass_without_branches_sees_one_behaviour_step_by_step() -> None:
    class Machine(Laps):
        branch = None
        shared: ClassVar[list[int]] = []
        lengths = Bundle[int]("lengths")

        @initialize()
        def begin(self) -> None:
            self.run.deliver("n1", "n1", "lap")  # the invariant cannot run yet
            self.lock, self.seen = Lock(), {"lengths": [len(self.run)]}
            self.shared[:] = [len(self.run)]

        @rule(target=lengths)
        def look_ahead(self) -> int:
            fork = self.run.fork(0)
            fork.take(fork.enabled[0])
            return len(self.run)

        @rule(length=lengths)
        def has_not_shrunk(self, length: int) -> None:
            assert len(self.run) >= length

        @invariant(check_during_init=True)
        def has_a_run(self) -> None:
            assert self.run

        @invariant()
        def misses_no_step(self) -> None:
            with self.lock:
                for seen in (self.seen["lengths"], self.shared):
                    assert len(self.run) - seen[-1] in (0, 1)
                    seen.append(len(self.run))

    run_machine(Machine)


USERS_TEST = """
from hypothesis import settings, target
from paxiom.protocols import paxos
from paxiom.testing import ProtocolMachine
from paxiom.impl.paxos import Paxos

class Hasty(Paxos):
    def value_to_propose(self, proposer):
        return 1 / 0

@settings(derandomize=True, deadline=None, stateful_step_count=4)
class Machine(ProtocolMachine):
    model = paxos(protocol=Hasty, nodes=2)
    max_steps = 8

    def teardown(self):
        target(len(self.run), label="length of the run")

TestMachine = Machine.TestCase
"""


@pytest.mark.slow
def test_pytest_shows_the_trace_and_statistics_but_not_our_source(paxiom: Run) -> None:
    Path("sub").mkdir()
    Path("sub/test_mine.py").write_text(USERS_TEST)
    command = [sys.executable, "-m", "pytest", "--hypothesis-show-statistics", "sub"]
    out = subprocess.run(command, capture_output=True, text=True, check=False).stdout  # noqa: S603
    (replay,) = re.findall(r"Replay: paxiom (.*)", out)[:1]

    assert "no handler raises, after 5 steps" in out
    assert "length of the run" in out.partition("Hypothesis Statistics")[2]
    assert not re.search(r"model_check/\S+\.py:\d+: ", out)
    assert paxiom(*shlex.split(replay)).code == 1


@pytest.mark.parametrize("without", ["burst", "branch"])
def test_no_node_crashes_after_a_rule_has_let_gst_occur(without: str) -> None:
    timers = {"new": to("ready"), "ready": to("done", n2="ping")}
    protocol = Automata((to("new"), to("idle")), timers, {("idle", "ping"): to("done")})
    crashing = Model(
        protocol=protocol,
        properties=(),
        faults=Faults(crashes=1),
        accept=("never pending eventually",),
    )
    ends = temporal(Kind.EVENTUALLY, lambda state: state != "ready")

    @initialize()
    def heal(self: ProtocolMachine) -> None:
        self.run.stabilize()
        self.run.fire("n1")

    run_machine(machine_of(after_gst(crashing, ends), heal=heal, **{without: None}), 5, **NO_SHRINK)
