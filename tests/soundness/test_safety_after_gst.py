"""A model's safety properties continue after GST, or else the report names them."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import pytest
from hypothesis.stateful import run_state_machine_as_test

from paxiom import (
    Emitted,
    Faults,
    Model,
    Monitor,
    Network,
    NodeId,
    Property,
    Protocol,
    Report,
    Roles,
    Round,
    Run,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    UserError,
    Verdict,
    Violated,
    after_gst,
    always,
    check,
    eventually,
    eventually_always,
    node_ids,
    reachable,
    replay,
    simulate,
    stays_reachable,
    step,
    suite,
)
from paxiom.model_check.explore.walks.fair import sampled_part
from paxiom.model_check.semantics.facts import facts_of
from paxiom.model_check.traces.viewer.find import nearest
from paxiom.protocols import paxos
from paxiom.testing import ProtocolMachine, regression
from support.models.two_node_rules import letters

SENDER, RECEIVER = node_ids(2)


@dataclass(frozen=True)
class Node:
    """The sender or the receiver."""

    name: NodeId
    heard: int = 0
    term: Round = 0


@dataclass(frozen=True)
class Beat:
    """The only message."""

    term: Round


@dataclass(frozen=True)
class Beats(Protocol[Node, Beat]):
    """The receiver counts up to three beats. With ``grows``, each has a higher term."""

    nodes: tuple[NodeId, ...] = SENDER, RECEIVER
    grows: bool = False

    def start(self, node: NodeId) -> Step[Node]:
        return Step(Node(node))

    def timers(self, state: Node) -> tuple[str, ...]:
        return ("beat",) if state.name == SENDER else ()

    def fire(self, state: Node, timer: object) -> Step[Node]:
        term = state.term + 1 if self.grows else state.term
        return Step(replace(state, term=term), [Send(RECEIVER, Beat(term))])

    def receive(self, state: Node, source: NodeId, message: Beat) -> Step[Node]:
        return Step(Node(state.name, min(state.heard + 1, 3), max(state.term, message.term)))


class Sends(Monitor):
    """Counts up to three messages."""

    def initial(self) -> int:
        return 0

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Send)

    def record(self, history: int, event: object) -> int:
        return min(history + 1, 3)


@eventually(Subject.NODES)
def hears(nodes: tuple[Node, ...]) -> bool:
    return nodes[1].heard > 0


def own(declare: Any, subject: Subject, predicate: Callable[..., bool]) -> Property:
    prop: Property = declare(subject)(predicate)
    return replace(prop, name="own")


def one_beat(prop: Property, **changes: Any) -> Model:
    model = Model(protocol=Beats(), properties=(), timer_budgets={"beat": 1})
    return replace(model, properties=(prop,), **changes)


def partitioned(prop: Property) -> Model:
    return one_beat(prop, timer_budgets={}, network=Network(partitioned=((SENDER, RECEIVER),)))


def without_term(node: Node) -> Node:
    return replace(node, term=0)


def ended_in(report: Report) -> list[str]:
    return [each.text for each in report.conditions if each.label == "ends at GST"]


FEW = own(always, Subject.NODE, lambda node: node.heard < 3)
FEW_SENDS = own(always, Subject.HISTORY, lambda sends: sends < 3)
THREE = own(reachable, Subject.NODE, lambda node: node.heard == 3)
ROUNDS = UnboundedRounds(current=lambda node: node.term, max_gap=3)
ROLES = Roles(sender=Beats((SENDER,)), receiver=Beats((RECEIVER,)))
OF_SENDER = {"sender": without_term}
CONTINUED = {
    "node": after_gst(one_beat(FEW), hears),
    "pair": after_gst(
        one_beat(own(always, Subject.PAIR, lambda x, y: x.heard - y.heard < 3)), hears
    ),
    "action": after_gst(
        one_beat(own(step, Subject.NODE, lambda x, y: x.heard + y.heard < 5)), hears
    ),
    "rounds": after_gst(one_beat(FEW, protocol=Beats(grows=True)), hears, rounds=ROUNDS),
    "healed": after_gst(partitioned(FEW), hears),
    "added later": replace(after_gst(one_beat(THREE), hears), properties=(FEW,)),
    "kept history": after_gst(one_beat(FEW_SENDS, monitor=Sends()), hears, monitor=Sends()),
    "other role": after_gst(
        one_beat(replace(FEW, role="receiver"), protocol=ROLES), hears, observe=OF_SENDER
    ),
    "listed twice": after_gst(one_beat(FEW), hears, FEW, observe=without_term),
}
ENDED = {
    "history": after_gst(one_beat(FEW_SENDS, monitor=Sends()), hears),
    "observe": after_gst(one_beat(FEW), hears, observe=without_term),
    "one role": after_gst(one_beat(FEW, protocol=ROLES), hears, observe=OF_SENDER),
    "message": after_gst(
        one_beat(own(always, Subject.MESSAGE, lambda _x, y, _m: y.heard < 3)), hears
    ),
    "temporal": replace(
        after_gst(partitioned(own(eventually_always, Subject.NODE, FEW.predicate)), hears),
        accept=("never pending own",),  # no beat arrives before GST
    ),
}
METHODS: dict[str, Callable[[Model], Report]] = {
    "check": lambda model: check(model, reference=True),
    "--property": lambda model: check(model, reference=True, properties=["own"]),
    "--without": lambda model: check(model, reference=True, without=["hears"]),
    "simulate": lambda model: simulate(model, walks=4),
    "suite": lambda model: check(suite("")(lambda: model), suite=True, reference=True, workers=1),
}


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("case", CONTINUED)
def test_a_violation_after_gst_is_found_and_explained(case: str, method: str) -> None:
    report = METHODS[method](CONTINUED[case])

    assert report.violated == "own"
    assert "earlier bounds, timer budgets" in dict(report.overview)["after GST"]
    assert report.trace
    assert report.trace.steps[-1].violates == ["own"]
    assert replay(CONTINUED[case], report.trace).violated == "own"


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("case", ENDED)
def test_a_property_that_ends_at_gst_is_named(case: str, method: str) -> None:
    report = METHODS[method](ENDED[case])

    assert report
    assert ended_in(report) == ["own"]
    assert "checked only before GST: own" in str(report)


@pytest.mark.parametrize("case", ["history", "observe", "message"])
def test_a_stall_names_the_safety_that_ends_at_gst(case: str) -> None:
    model = ENDED[case]
    assert model.after_gst
    is_deaf = eventually_always(Subject.NODE)(lambda node: node.heard == 0)
    model = replace(model, after_gst=replace(model.after_gst, properties=(is_deaf,)))

    for method in METHODS["check"], METHODS["suite"]:
        report = method(model)
        assert report.violated == is_deaf.name
        assert "checked only before GST: own" in str(report)


def test_a_goal_is_named_only_if_it_was_missed() -> None:
    missed = check(after_gst(one_beat(THREE), hears), reference=True)
    reached = check(after_gst(one_beat(THREE, timer_budgets={"beat": 3}), hears), reference=True)

    assert missed.verdict is Verdict.VACUOUS
    assert "before GST" in missed.summary
    assert ended_in(missed) == ["own"]
    assert reached
    assert not ended_in(reached)


def test_an_invariant_that_is_removed_ends_in_both_phases() -> None:
    assert check(replace(CONTINUED["node"], properties=()), reference=True)
    assert check(CONTINUED["node"], without=["own"], reference=True)


def test_an_invariant_continues_if_the_properties_after_gst_are_replaced() -> None:
    model = CONTINUED["node"]
    assert model.after_gst
    model = replace(model, after_gst=replace(model.after_gst, properties=(hears,)))

    assert check(model, reference=True).violated == "own"


@pytest.mark.parametrize(
    "steps",
    [
        [("a0", "a2"), ("a0", "a1"), ("a1", "a2")],
        [("a0", "a1"), ("a0", "a2")],
        [("a0", "a0"), ("b0", "b0")],
    ],
    ids=["source", "target", "node"],
)
def test_an_action_property_tells_apart_steps_that_differ_in_one_part(
    steps: list[tuple[str, str]],
) -> None:
    """Only the last step is forbidden, and the search takes the first one earlier."""
    rules = {(source, f"to {target}"): Step(target) for source, target in steps}
    allowed = own(step, Subject.NODE, lambda old, new: (old, new) != steps[-1])

    assert check(after_gst(letters(rules), allowed), reference=True).violated == "own"


def test_a_run_checks_an_invariant_after_gst() -> None:
    run = Run(CONTINUED["node"])
    run.stabilize()
    for _ in range(5):  # the sixth step delivers the third beat
        run.take(run.enabled[0])

    with pytest.raises(Violated, match="own"):
        run.take(run.enabled[0])


@pytest.mark.thorough
def test_a_machine_checks_an_invariant_after_gst() -> None:
    class Machine(ProtocolMachine):
        model = CONTINUED["healed"]

    with pytest.raises(Violated, match="own"):
        run_state_machine_as_test(Machine)


def test_the_explorer_seeks_a_violation_after_gst_but_no_goal() -> None:
    assert nearest(CONTINUED["node"], FEW, None).violation
    assert not nearest(after_gst(one_beat(THREE), hears), THREE, None).violation


def test_timer_budgets_allow_a_search_for_deadlocks_after_gst() -> None:
    report = check(CONTINUED["node"], deadlock=True, without=["deadlock freedom", "own"])

    assert report["deadlock freedom after GST"].verdict is Verdict.HOLDS


def test_paxos_keeps_its_history_after_gst() -> None:
    report = check(paxos(nodes=1, ballots=1, faults=Faults(), liveness=True), reference=True)

    assert report["agreement"]
    assert not ended_in(report)


@pytest.mark.parametrize(("old", "new"), [("kept history", "history"), ("node", "observe")])
def test_ending_a_property_at_gst_is_not_taken_for_a_fix(old: str, new: str) -> None:
    trace = check(CONTINUED[old], reference=True).trace
    assert trace

    with pytest.raises(UserError, match="only before GST"):
        replay(ENDED[new], trace)
    with (
        pytest.raises(UserError, match="only before GST"),
        regression(ENDED[new], violates="own") as run,
    ):
        run.stabilize()
    assert facts_of(CONTINUED[old]) != facts_of(ENDED[new])  # so a baseline differs


def test_walks_that_omit_gst_name_the_invariants() -> None:
    unsampled = stays_reachable(Subject.NODES)(hears.predicate)

    assert ended_in(check(sampled_part(after_gst(one_beat(FEW), unsampled)))) == ["own"]


@pytest.mark.thorough
def test_a_refinement_ends_at_gst_but_the_unrefined_model_keeps_its_history() -> None:
    model = paxos(nodes=1, ballots=1, faults=Faults(), liveness=True, refinement=True)

    assert "refines FlexiblePaxos" in ended_in(check(model, reference=True))
    assert not ended_in(check(model.unrefined(), reference=True))


def test_an_invariant_that_reads_the_number_of_a_round_gets_a_remedy() -> None:
    numeric = own(always, Subject.NODE, lambda node: node.heard <= node.term)
    model = one_beat(numeric, protocol=Beats(grows=True))

    with pytest.raises(UserError, match="check it without after_gst"):
        check(after_gst(model, hears, rounds=ROUNDS), reference=True)
    assert check(model, reference=True)
