"""The invariants of a machine see every walk, each on a copy of the machine."""

import re
import sqlite3
from bdb import BdbQuit
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from threading import Lock
from typing import Any

import pytest
from hypothesis import Phase
from hypothesis.stateful import initialize, invariant, precondition, rule
from hypothesis.strategies import integers

from paxiom import (
    Model,
    NodeId,
    Protocol,
    Run,
    Send,
    Step,
    Subject,
    UserError,
    after_gst,
    eventually,
    node_ids,
)
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import machine_of, run_machine

N1, N2 = node_ids(2)
TOP = 6
ONLY_BRANCHES = {"step": None, "burst": None, "phase": None}
FEW: dict[str, Any] = {"examples": 3, "stateful_step_count": 3, "phases": [Phase.generate]}


@dataclass(frozen=True)
class Counts(Protocol[int, int]):
    """Each node counts up to ``TOP``, and adopts a higher count of the other."""

    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def timers(self, count: int) -> tuple[str, ...]:
        return ("add",) if count < TOP else ()

    def fire(self, count: int, timer: Any) -> Step[int]:
        return Step(count + 1, [Send(node, count + 1) for node in self.nodes])

    def receive(self, count: int, source: NodeId, message: int) -> Step[int] | None:
        return Step(message) if message > count else None


@eventually(Subject.NODE)
def gets_to_the_top(count: int) -> bool:
    return count == TOP


SAFETY = Model(protocol=Counts(), properties=())
LIVENESS = Model(protocol=Counts(), properties=(gets_to_the_top,))
GST = after_gst(Model(protocol=Counts(), properties=(), timer_budgets={"add": 1}), gets_to_the_top)


def below_the_top() -> Any:
    @invariant()
    def is_below_the_top(self: ProtocolMachine) -> None:
        assert max(self.run.nodes.values()) < TOP, "at the top"

    return is_below_the_top


@pytest.mark.parametrize(
    ("model", "rules"),
    [
        (SAFETY, ONLY_BRANCHES),
        (LIVENESS, {"branch": None, "max_steps": 1}),
        (GST, {"branch": None, "max_steps": 1}),
    ],
    ids=["branch", "fair run", "fair run after GST"],
)
def test_a_failure_in_another_behaviour_is_shown_and_replays(
    model: Model, rules: dict[str, Any], tmp_path: Path
) -> None:
    machine = machine_of(model, check=below_the_top(), directory=tmp_path, **rules)

    with pytest.raises(AssertionError, match="at the top") as failure:
        run_machine(machine, **FEW)

    (saved,) = tmp_path.glob("*.json")
    replayed = Run.load(saved, model, bounded=False)
    assert max(replayed.nodes.values()) == TOP
    assert max(replayed.fork(len(replayed) - 1).nodes.values()) < TOP
    assert re.search(rf"\b{len(replayed)}\. .* fires at n\d", "".join(failure.value.__notes__))
    assert "on a deep copy" in "".join(failure.value.__notes__)


@pytest.mark.thorough
@pytest.mark.parametrize("model", [SAFETY, LIVENESS, GST], ids=["safety", "liveness", "GST"])
def test_an_invariant_that_remembers_sees_whole_behaviours(model: Model) -> None:
    starts = Counter[int]()
    runs = dict[int, Run]()

    @invariant()
    def steps_follow_each_other(self: Any) -> None:
        seen = vars(self).setdefault("seen", [])
        if seen:
            length, counts = seen[-1]
            assert len(self.run) - length in {0, 1}
            assert all(self.run.nodes[node] >= counts[node] for node in counts)
        else:
            starts[len(self.run)] += 1
        runs[id(self.run)] = self.run
        seen.append((len(self.run), self.run.nodes))

    run_machine(machine_of(model, check=steps_follow_each_other, phase=None), 6)

    assert starts.keys() == {0}
    assert len(runs) > 20


def test_the_runs_in_phases_of_a_branch_are_seen(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("paxiom.model_check.testing.stateful.PHASED_BRANCHES", 20)

    with pytest.raises(AssertionError, match="at the top"):
        run_machine(machine_of(SAFETY, check=below_the_top(), **ONLY_BRANCHES), **FEW)


@pytest.mark.thorough
def test_a_precondition_applies_in_a_branch() -> None:
    never = precondition(lambda self: max(self.run.nodes.values()) < TOP)(below_the_top())

    run_machine(machine_of(SAFETY, check=never, **ONLY_BRANCHES), **FEW)


# --- what a copy remembers ---------------------------------------------------------------------


def holding(model: Model, value: object, **attributes: object) -> type[ProtocolMachine]:
    """Return a machine with a true invariant, which assigns ``self.held`` and then branches."""
    hold = initialize()(lambda self: setattr(self, "held", value))
    defaults = {"hold": hold, **ONLY_BRANCHES, "check": invariant()(lambda _: None)}
    return machine_of(model, **(defaults | attributes))


def test_a_copy_has_the_effects_of_earlier_rules() -> None:
    arm = rule()(lambda self: setattr(self, "held", True))
    check = precondition(lambda self: self.held)(below_the_top())
    machine = holding(SAFETY, None, arm=arm, check=check)

    with pytest.raises(AssertionError, match="at the top"):
        run_machine(machine, 200, phases=[Phase.generate], report_multiple_bugs=False)


@pytest.mark.thorough
@pytest.mark.parametrize("model", [SAFETY, GST], ids=["safety", "GST"])
def test_no_walk_goes_back_into_the_set_up(model: Model) -> None:
    @initialize()
    def prepare(self: ProtocolMachine) -> None:
        self.run.fire(N1)
        if model is GST:
            self.run.stabilize()

    @invariant()
    def is_prepared(self: Any) -> None:
        assert self.run.nodes[N1] > 0
        assert bool(self.run.cursor.synchronous) == (model is GST)

    run_machine(machine_of(model, prepare=prepare, check=is_prepared, **ONLY_BRANCHES), **FEW)


@dataclass(frozen=True)
class Coins(Protocol[int, None]):
    """Each node starts with 0 or 1, and keeps it."""

    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Iterator[Step[int]]:
        yield Step(0)
        yield Step(1)


@pytest.mark.parametrize(("reader", "initial_states"), [("set-up", 1), ("invariant", 4)])
def test_walks_have_other_initial_states_unless_the_set_up_uses_the_run(
    reader: str, initial_states: int
) -> None:
    seen = set[tuple[int, ...]]()

    @initialize()
    def prepare(self: Any) -> None:
        self.first = self.run.nodes if reader == "set-up" else None

    @invariant()
    def is_unchanged(self: Any) -> None:
        self.first = self.first or self.run.nodes
        assert self.first == self.run.nodes
        seen.add(tuple(self.first.values()))

    model = Model(protocol=Coins(), properties=(), accept=("no step",))
    run_machine(machine_of(model, prepare=prepare, check=is_unchanged, **ONLY_BRANCHES), 1)

    assert len(seen) == initial_states


@pytest.mark.thorough
def test_the_attributes_of_a_copy_still_refer_to_each_other() -> None:
    sentinel = object()

    @initialize()
    def prepare(self: Any) -> None:
        self.notes = []
        self.held = [self, self.run, self.run.model, self.notes, sentinel]
        self.missing = sentinel

    @invariant()
    def check(self: Any) -> None:
        expected = [self, self.run, self.run.model, self.notes, sentinel]
        assert [*map(id, self.held)] == [*map(id, expected)]

    run_machine(machine_of(SAFETY, prepare=prepare, check=check, **ONLY_BRANCHES), **FEW)


@pytest.mark.parametrize("mistake", ["class", "closure", "identity"])
def test_a_false_alarm_on_a_copy_gives_the_remedy(mistake: str) -> None:
    lengths = [0]

    @invariant()
    def check(self: Any) -> None:
        if mistake == "identity":
            assert self.held is lengths
        else:
            seen = self.lengths if mistake == "class" else lengths
            seen.append(len(self.run))
            assert seen[-2] <= seen[-1]

    def forget(_: ProtocolMachine) -> None:
        lengths[:] = [0]

    machine = holding(SAFETY, lengths, check=check, lengths=lengths, teardown=forget)
    with pytest.raises(AssertionError) as failure:
        run_machine(machine, **FEW, report_multiple_bugs=False)

    assert re.search(rf"(?s)on a deep copy.*If .*{mistake}", "".join(failure.value.__notes__))


def test_a_failure_after_the_walks_blames_no_copy() -> None:
    with pytest.raises(ZeroDivisionError) as failure:
        run_machine(holding(SAFETY, None, teardown=lambda _: 1 / 0), **FEW)

    assert "deep copy" not in "".join(failure.value.__notes__)


# --- what is refused ---------------------------------------------------------------------------


class Unique:
    """Refuses a copy with an error of its own."""

    def __deepcopy__(self, memo: object) -> None:
        raise RuntimeError("there is only one")


@pytest.mark.parametrize("value", [Lock(), {"nested": (each for each in "ab")}, Unique()])
def test_an_attribute_that_cannot_be_copied_is_named(value: object) -> None:
    with pytest.raises(UserError, match=r"self\.held cannot be copied"):
        run_machine(holding(SAFETY, value), **FEW)


def test_quitting_the_debugger_during_a_copy_blames_no_attribute() -> None:
    class Debugged:
        def __deepcopy__(self, memo: object) -> None:
            raise BdbQuit

    with pytest.raises(KeyboardInterrupt):  # Hypothesis would repeat the example after BdbQuit
        run_machine(holding(SAFETY, Debugged()), **FEW)


@pytest.mark.parametrize(
    ("model", "rules"),
    [(SAFETY, ONLY_BRANCHES), (LIVENESS, {"branch": None}), (GST, {"branch": None})],
    ids=["branch", "fair run", "fair run after GST"],
)
def test_a_closure_that_reads_the_original_run_is_refused(
    model: Model, rules: dict[str, Any]
) -> None:
    lengths = []

    @initialize()
    def prepare(self: Any) -> None:
        self.highest = lambda: max(self.run.nodes.values())

    @invariant()
    def check(self: Any) -> None:
        assert self.highest() < TOP

    def teardown(self: ProtocolMachine) -> None:
        lengths.append(len(self.run))

    own = {"prepare": prepare, "check": check, "teardown": teardown, "max_steps": 1}
    with pytest.raises(UserError, match="read `run` of the original machine"):
        run_machine(machine_of(model, **own, **rules), **FEW, report_multiple_bugs=False)

    assert lengths


def test_a_machine_without_invariants_is_not_copied() -> None:
    run_machine(holding(SAFETY, Lock(), check=None), **FEW)


@pytest.mark.parametrize("model", [SAFETY, LIVENESS, GST], ids=["safety", "liveness", "GST"])
def test_a_connection_works_without_the_rules_that_the_error_names(model: Model) -> None:
    @invariant()
    def record(self: Any) -> None:
        self.held.execute("INSERT INTO lengths VALUES (?)", [len(self.run)])

    hold = initialize()(lambda self: setattr(self, "held", connection))
    own = {"hold": hold, "record": record, "idle": rule()(lambda _: None)}
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("CREATE TABLE lengths (length)")
        with pytest.raises(UserError, match=r"self\.held cannot be copied") as refusal:
            run_machine(machine_of(model, **own), **FEW)

        (names,) = re.findall(r"set `(.*) = None`", str(refusal.value))
        turned_off = dict.fromkeys(names.split(" = "))
        run_machine(machine_of(model, **own, **turned_off), **FEW)

        assert connection.execute("SELECT * FROM lengths").fetchall()


@pytest.mark.parametrize("model", [LIVENESS, lambda: LIVENESS], ids=["model", "function"])
@pytest.mark.parametrize("place", ["before", "after", "initialize", "rule", "teardown"])
def test_a_model_of_the_instance_is_refused(place: str, model: object) -> None:
    def assign(self: Any) -> None:
        self.model = model

    def before(self: ProtocolMachine) -> None:
        assign(self)
        ProtocolMachine.__init__(self)

    def after(self: ProtocolMachine) -> None:
        ProtocolMachine.__init__(self)
        assign(self)

    additions: dict[str, dict[str, object]] = {
        "before": {"__init__": before},
        "after": {"__init__": after},
        "initialize": {"assign": initialize()(assign)},
        "rule": {"assign": rule()(assign), "branch": None},
        "teardown": {"teardown": assign},
    }
    with pytest.raises(UserError, match=r"assigns self\.model, which has no effect"):
        run_machine(machine_of(SAFETY, **ONLY_BRANCHES, **additions[place]), **FEW)


def test_a_stored_method_of_a_list_follows_the_copy() -> None:
    @initialize()
    def prepare(self: Any) -> None:
        self.lengths = []
        self.remember = self.lengths.append

    @invariant()
    def check(self: Any) -> None:
        self.remember(len(self.run))
        assert self.lengths[-1] == len(self.run)

    run_machine(machine_of(SAFETY, prepare=prepare, check=check, **ONLY_BRANCHES), **FEW)


def test_bounded_on_the_instance_is_refused() -> None:
    def lift(self: Any) -> None:
        ProtocolMachine.__init__(self)
        self.bounded = False

    with pytest.raises(UserError, match="set `bounded` in the body of the class"):
        run_machine(machine_of(SAFETY, __init__=lift), **FEW)


def test_the_walks_continue_a_burst_of_the_set_up() -> None:
    """A walk from the initial state would have lower counts than the machine remembers."""

    @initialize(seed=integers(0, 99))
    def warm_up(self: Any, seed: int) -> None:
        self.burst(seed, 8)

    @invariant()
    def counts_only_grow(self: Any) -> None:
        total = sum(self.run.nodes.values())
        assert total >= vars(self).get("total", 0)
        self.total = total

    idle = rule()(lambda _: None)
    machine = machine_of(SAFETY, warm_up=warm_up, check=counts_only_grow, idle=idle)

    run_machine(machine, **FEW | {"examples": 8, "stateful_step_count": 8})
