"""The invariants of a machine that adds nothing else see every walk, each from its start."""

import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from hypothesis import Phase
from hypothesis.stateful import initialize, invariant, precondition, rule

from paxiom import (
    Model,
    NodeId,
    Protocol,
    Run,
    Send,
    Step,
    Subject,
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


@pytest.mark.parametrize("model", [SAFETY, LIVENESS, GST], ids=["safety", "liveness", "GST"])
def test_an_invariant_that_remembers_sees_whole_behaviours(model: Model) -> None:
    starts = Counter[int]()

    @invariant()
    def steps_follow_each_other(self: Any) -> None:
        seen = vars(self).setdefault("seen", [])
        if seen:
            length, counts = seen[-1]
            assert len(self.run) - length in {0, 1}
            assert all(self.run.nodes[node] >= counts[node] for node in counts)
        else:
            starts[len(self.run)] += 1
        seen.append((len(self.run), self.run.nodes))

    run_machine(machine_of(model, check=steps_follow_each_other, phase=None), 6)

    assert starts.keys() == {0}
    assert starts[0] > 20


def test_the_runs_in_phases_of_a_branch_are_seen(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("paxiom.model_check.testing.stateful.PHASED_BRANCHES", 20)

    with pytest.raises(AssertionError, match="at the top"):
        run_machine(machine_of(SAFETY, check=below_the_top(), **ONLY_BRANCHES), **FEW)


def test_a_precondition_applies_in_a_branch() -> None:
    never = precondition(lambda self: max(self.run.nodes.values()) < TOP)(below_the_top())

    run_machine(machine_of(SAFETY, check=never, **ONLY_BRANCHES), **FEW)


def set_up(self: ProtocolMachine) -> None:
    ProtocolMachine.__init__(self)


@pytest.mark.parametrize(
    "addition",
    [
        {"idle": rule()(lambda self: None)},  # noqa: ARG005
        {"prepare": initialize()(lambda self: None)},  # noqa: ARG005
        {"__init__": set_up},
    ],
    ids=["rule", "initialize", "__init__"],
)
def test_the_invariants_of_a_machine_with_rules_or_set_up_see_only_its_run(
    addition: dict[str, Any],
) -> None:
    run_machine(machine_of(SAFETY, check=below_the_top(), **ONLY_BRANCHES, **addition), **FEW)
