"""A user's refinement mapping, written with public names only."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any

import pytest

from paxiom import (
    Apply,
    Decide,
    Effect,
    Emitted,
    Entered,
    Faults,
    Lead,
    Model,
    Monitor,
    NodeId,
    Protocol,
    Reply,
    Send,
    Step,
    Subject,
    UserError,
    Verdict,
    always,
    check,
    node_ids,
    verify,
)
from paxiom.logic import (
    Action,
    Fact,
    Formula,
    Function,
    Refinement,
    Relation,
    Rigid,
    Sort,
    Spec,
    action,
    exists,
    implies,
    refined,
    safety,
    when,
)
from support.models.from_functions import Scripted
from support.models.one_leader import Election, Leaders, RiggedElection, Server, Usurping, electing

NODES = A, B = node_ids(2)


class Node(Sort):
    """A node."""


class Stages(Spec):
    """Each eligible node becomes ready, and then done."""

    eligible: Rigid[Node]
    peer: Function[Node, Node]
    ready: Relation[Node]
    done: Relation[Node]

    @action
    def prepare(self, n: Node) -> Action:
        return when(self.eligible(self.peer(n))).then(self.ready.add(n))

    @action
    def finish(self, n: Node) -> Action:
        return when(self.ready(n)).then(self.done.add(n))

    @safety
    def in_order(self, n: Node) -> Formula:
        return implies(self.done(n), self.ready(n))


@dataclass(frozen=True)
class Counting(Protocol[int, str]):
    """Counts to two in strides. Only the last stride has an effect."""

    nodes: tuple[NodeId, ...]
    stride: int

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def recover(self, node: NodeId, record: Any) -> Step[int]:
        return Step(0)

    def receive(self, state: int, source: NodeId | None, message: str) -> None:
        return None

    def timers(self, state: int) -> tuple[str, ...]:
        return ("count",) if state < 2 else ()

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        count = state + self.stride
        return Step(count, tuple(Send(each, "done") for each in self.nodes if count == 2))


class Reached(Monitor):
    """Derives the facts from states alone."""

    watches_states = True

    def initial(self) -> frozenset[Fact]:
        return frozenset()

    def watches(self, event: object) -> bool:
        return isinstance(event, Entered) and event.state > 0

    def record(self, history: Any, event: Any) -> Any:
        return history | {Fact(name, (event.node,)) for name in ("ready", "done")[: event.state]}


def instance(**changes: Any) -> Refinement:
    given = {"rigid": {"eligible": {(A,), (B,)}}, "functions": {"peer": {(A,): B, (B,): A}}}
    return Refinement(Stages().system, {Node: NODES}, **given | changes)


def counting(stride: int) -> Model:
    return Model(name="counting", protocol=Counting(NODES, stride), properties=())


def explained(model: Model) -> str:
    trace = check(model, reference=True).trace
    assert trace
    assert trace.property
    return trace.property.explanation or ""


def test_rigid_relations_and_functions_are_given_by_their_elements() -> None:
    model = refined(counting(1), Reached(), instance(rigid={"eligible": {(B,)}}))

    assert explained(model).startswith("prepare(n=n2): the guard eligible(")


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"rigid": {"eligible": {(0,)}}}, r"0 is not among the elements of Node \(n1, n2\)"),
        ({"rigid": {"eligible": {A}}}, r"eligible takes a tuple \(Node\), not n1"),
        ({"rigid": {"elegible": {(A,)}}}, "no such symbol as 'elegible'; .*: eligible"),
        ({"rigid": {}}, r"must give rigid relations for \['eligible'\]"),
        ({"functions": {"peer": {(A,): B}}}, r"function peer lacks the key \(n2,\)"),
        ({"functions": {"peer": {(A,): B, (B,): 0}}}, "0 is not among the elements of Node"),
    ],
)
def test_an_instance_that_does_not_fit_is_rejected(changes: dict[str, Any], message: str) -> None:
    with pytest.raises(UserError, match=message):
        instance(**changes)


def test_a_fact_of_an_unknown_relation_is_rejected() -> None:
    with pytest.raises(UserError, match=r"no such symbol as 'redy'; .*: ready, done"):
        instance().state(frozenset({Fact("redy", (A,))}))


def test_a_step_of_two_actions_suggests_steps() -> None:
    assert explained(refined(counting(2), Reached(), instance())) == (
        "The step takes 2 actions of the spec: prepare(n=n1), finish(n=n1). "
        "To allow that, pass steps=2 to Refinement."
    )
    assert not check(refined(counting(2), Reached(), instance(steps=2)), reference=True).violated


def test_steps_are_not_suggested_if_a_guard_fails() -> None:
    model = refined(counting(2), Reached(), instance(rigid={"eligible": ()}))

    assert "steps=" not in explained(model)


def test_an_action_that_explained_an_earlier_step_must_be_enabled_again() -> None:
    model = electing(Usurping(candidates=2))

    assert check(model, without=["one leader"]).violated == "refines Election"


def test_the_guards_apply_to_each_disjunct_of_an_update() -> None:
    class Reordered(Election):
        @action
        def win(self, n: Server) -> Action:
            update = self.leader.becomes(lambda m: (m == n) | self.leader(m))
            return when(~exists(Server, self.leader)).then(update)

    model = electing(Usurping(candidates=2), spec=Reordered)

    assert check(model, without=["one leader"]).violated == "refines Reordered"


def test_code_that_refines_an_unsafe_spec_violates_its_safety_property() -> None:
    assert check(electing(Usurping(candidates=2), spec=RiggedElection)).violated == "one leader"


def test_each_relation_must_become_non_empty() -> None:
    class OnlyReady(Reached):
        def watches(self, event: object) -> bool:
            return isinstance(event, Entered) and event.state == 1

    report = check(refined(counting(1), OnlyReady(), instance()))

    assert [part.name for part in report.parts if not part] == ["some done"]
    assert report.verdict is Verdict.VACUOUS


@pytest.mark.parametrize("output", [Decide("x"), Apply(1, "x", 1), Reply("x")])
def test_an_output_that_the_monitor_ignores_is_a_violation(output: Effect) -> None:
    model = electing(Scripted(lambda *_: Step("leader", (Lead(1), output))))

    assert check(model).violated == "outputs are watched"


@pytest.mark.parametrize("omitted", ["outputs are watched", "one leader", "some leader"])
def test_verify_needs_every_property_of_the_refinement(omitted: str) -> None:
    model = electing(Usurping())
    others = tuple(prop for prop in model.properties if prop.name != omitted)

    with pytest.raises(UserError, match=f"lacks the property .{omitted}"):
        verify(replace(model, properties=others), cross_check=False)


@pytest.mark.parametrize("wrong", [1, 2])
def test_each_start_must_be_initial_even_if_another_gives_the_same_state(wrong: int) -> None:
    """Only their outputs tell the three starts apart. With one, both nodes lead at once."""

    class Hasty(Usurping):
        def start(self, node: NodeId) -> Any:
            return [Step("follower", (Lead(term),)) for term in (1, 2, 3)]

    class InOneTerm(Leaders):
        def record(self, history: Any, event: Any) -> Any:
            return super().record(history, event) if event.effect == Lead(wrong) else history

    class Once(Election):
        """Forbids a second leader only by its guard."""

        @safety
        def one_leader(self, m: Server, n: Server) -> Formula:
            return implies(m == n, n == m)

    mapping = Refinement(Once().system, {Server: NODES})

    with pytest.raises(UserError, match="not an initial state of the spec"):
        check(refined(Model(protocol=Hasty(), properties=()), InOneTerm(), mapping))


def test_a_second_refinement_does_not_replace_the_first() -> None:
    with pytest.raises(UserError, match="already checks a refinement"):
        refined(refined(counting(1), Reached(), instance()), Reached(), instance())


class Order(Reached):
    """Records which nodes have counted to one or two, and which have sent a message."""

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted) or super().watches(event)

    def record(self, history: Any, event: Any) -> Any:
        return history | {(event.node, event.state if isinstance(event, Entered) else "sent")}


@always(Subject.HISTORY)
def state_precedes_effects(history: Any) -> bool:
    """A node has counted to two before it sends."""
    return all((node, 2) in history for node, what in history if what == "sent")


@always(Subject.HISTORY)
def not_both_halfway(history: Any) -> bool:
    """The nodes are never both halfway, which only a step without effects brings about."""
    return sorted(str(what) for _, what in history) != ["1", "1"]


@pytest.mark.parametrize("options", [{"reference": True}, {"symmetry": False}, {}], ids=str)
@pytest.mark.usefixtures("compiled")
def test_a_monitor_sees_every_state_before_its_effects(options: dict[str, Any]) -> None:
    model = replace(counting(1), monitor=Order(), symmetry=(NODES,), faults=Faults(crashes=1))

    ordered = check(replace(model, properties=(state_precedes_effects,)), **options)
    halfway = check(replace(model, properties=(not_both_halfway,)), **options).trace

    assert not ordered.violated
    assert halfway is not None
    assert len(halfway.steps) == 2


def test_a_monitor_sees_no_states_unless_it_asks() -> None:
    class Blind(Order):
        watches_states = False

    model = replace(counting(1), monitor=Blind(), properties=(state_precedes_effects,))

    assert check(model, reference=True).violated == "state precedes effects"
