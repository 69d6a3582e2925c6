"""The shortcuts of a refinement check, against known verdicts and the reference explorer."""

from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import permutations
from random import Random
from typing import Any

import pytest

from paxiom import (
    Decide,
    Emitted,
    Model,
    ModelError,
    Monitor,
    NodeId,
    Protocol,
    Step,
    Subject,
    Value,
    Verdict,
    always,
    check,
    node_ids,
    verify,
)
from paxiom.impl.raft import Raft, Server
from paxiom.logic import (
    Action,
    Fact,
    Formula,
    Function,
    Ordered,
    Refinement,
    Relation,
    Rigid,
    Sort,
    Spec,
    action,
    exists,
    forall,
    implies,
    invariant,
    refined,
    safety,
    when,
)
from paxiom.model_check.explore import engine
from paxiom.model_check.model.derivation import as_refined
from paxiom.model_check.refinement.matching import SpecStep
from paxiom.protocols import raft

pytestmark = pytest.mark.usefixtures("compiled")
NODES = node_ids(3)


@dataclass(frozen=True)
class Finishing(Protocol[bool, str]):
    """Each node finishes once, in any order."""

    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[bool]:
        return Step(state=False)

    def receive(self, state: bool, source: NodeId, message: str) -> None:  # noqa: FBT001
        return None

    def timers(self, state: bool) -> tuple[str, ...]:  # noqa: FBT001
        return () if state else ("finish",)

    def fire(self, state: bool, timer: Hashable) -> Step[bool]:  # noqa: FBT001
        return Step(state=True, effects=(Decide(0),))


@dataclass(frozen=True)
class Finished(Monitor):
    """Records ``recorded(facts, node)`` as done."""

    recorded: Callable[[Any, NodeId], Any] = lambda _, node: node

    def initial(self) -> frozenset[Fact]:
        return frozenset()

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted)

    def record(self, history: Any, event: Any) -> Any:
        return history | {Fact("done", (self.recorded(history, event.node),))}


@dataclass(frozen=True)
class Instance:
    """A spec in which a node may not finish as number ``turn`` if ``rule`` singles it out."""

    rule: str
    turn: int = 0
    order: tuple[Any, ...] = NODES
    marked: tuple[NodeId, ...] = ()

    @property
    def refines(self) -> bool:
        """Since nodes finish in any order, the code refines the spec if none is singled out."""
        return self.rule in ("relation", "function") and not self.marked

    def model(self, monitor: Monitor | None = None) -> Model:
        rule, turn = self.rule, self.turn
        base: Any = Ordered if rule == "order" else Sort

        class Node(base):
            """A node."""

        class Turns(Spec):
            done: Relation[Node]
            marked: Rigid[Node]
            peer: Function[Node, Node]
            if rule == "constant":
                chosen: Node

            def is_singled_out(self, n: Any) -> Any:
                if rule == "order":
                    return forall(Node, lambda m: m <= n)
                if rule == "constant":
                    return n == self.chosen
                return self.marked(n) | (self.peer(n) != n)

            @action
            def finish(self, n: Node) -> Action:
                is_first = ~exists(Node, lambda m: self.done(m))  # noqa: PLW0108
                is_last = forall(Node, lambda m: self.done(m) | (m == n))
                is_turn = (is_first, ~is_first & ~is_last, is_last)[turn]
                return when(~(is_turn & self.is_singled_out(n))).then(self.done.add(n))

            @safety
            def trivial(self, n: Node) -> Formula:
                return implies(self.done(n), self.done(n))

            @invariant
            def false_lemma(self, n: Node) -> Formula:
                return ~self.done(n)

        moved = self.marked if rule == "function" else ()
        peers = {(x,): NODES[at - 1] if x in moved else x for at, x in enumerate(NODES)}
        functions: dict[str, Any] = {"peer": peers}
        if rule == "constant":
            functions["chosen"] = {(): self.order[0]}
        rigid = {"marked": [(each,) for each in self.marked if rule == "relation"]}
        mapping = Refinement(Turns().system, {Node: self.order}, rigid=rigid, functions=functions)
        model = Model(protocol=Finishing(), properties=(), symmetry=(NODES,))
        return refined(model, monitor or Finished(), mapping)


def outcome(model: Model, **options: Any) -> str:
    """Return the verdict, or "asymmetric" for the error that advises against symmetry."""
    try:
        return check(model, **options).verdict.value
    except ModelError as error:
        if "--no-symmetry" not in str(error):
            raise
        return "asymmetric"


@pytest.mark.thorough
@pytest.mark.parametrize("rule", ["order", "constant", "relation", "function"])
def test_random_instances_get_the_right_verdict_or_an_error(rule: str) -> None:
    random, outcomes = Random(rule), Counter[str]()  # noqa: S311
    for _ in range(12):
        order, marked = random.sample(NODES, 3), random.sample(NODES, random.randrange(4))
        instance = Instance(rule, random.randrange(3), tuple(order), tuple(marked))
        expected = "HOLDS" if instance.refines else "VIOLATED"
        found = outcome(instance.model())
        outcomes[found] += 1

        assert outcome(instance.model(), reference=True) == expected, instance
        assert outcome(instance.model(), symmetry=False) == expected, instance
        assert found == expected or (found, expected) == ("asymmetric", "VIOLATED"), instance

    assert outcomes["asymmetric"]


def test_a_symmetric_spec_is_evaluated_once_for_each_orbit() -> None:
    model = Instance("relation").model()
    without_properties = as_refined(model, replace(model.refinement, properties=()))
    unmarked = replace(without_properties, properties=model.properties)
    once, every = engine.explore(model), engine.explore(unmarked)

    assert once.verdict is every.verdict is Verdict.HOLDS
    assert once.evaluations < every.evaluations * 2 / 3


Name = StrEnum("Name", "n1 n2 n3")


@pytest.mark.parametrize("kind", [Value, Name, str])
def test_elements_that_only_equal_the_recorded_ones_are_rejected(kind: type) -> None:
    model = Instance("order", order=tuple(kind(str(each)) for each in NODES)).model()

    with pytest.raises(ModelError, match=f"NodeId, but Refinement lists it as a {kind.__name__}"):
        check(model)


def test_a_sort_that_lacks_a_node_is_not_symmetric() -> None:
    scope = Instance("relation").model().refinement.scope
    assert scope

    assert scope.is_automorphism(lambda node: node)
    assert not scope.is_automorphism(lambda node: "n4" if node == "n1" else node)


def test_restricted_choices_are_not_symmetric() -> None:
    scope = Instance("relation").model().refinement.scope
    assert scope

    assert not replace(scope, choices={"finish": ((),)}).is_automorphism(lambda node: node)


class Job(Sort):
    """A job."""


class Jobs(Spec):
    """A job is busy until it is done."""

    started: Relation[Job]
    busy: Relation[Job]
    done: Relation[Job]

    @action
    def start(self, j: Job) -> Action:
        return when(~self.started(j)).then(self.started.add(j), self.busy.add(j))

    @action
    def resume(self, j: Job) -> Action:
        return when(~self.busy(j)).then(self.busy.add(j))

    @action
    def finish(self, j: Job) -> Action:
        return when(self.busy(j)).then(self.done.add(j), self.busy.remove(j))

    @safety
    def trivial(self, j: Job) -> Formula:
        return implies(self.done(j), self.done(j))


def job(*relations: str) -> frozenset[Fact]:
    return frozenset(Fact(each, (0,)) for each in relations)


def test_an_earlier_explanation_must_reach_the_target() -> None:
    allows = Refinement(Jobs().system, {Job: (0,)}, non_monotonic={"busy"}).properties([])[0]

    assert allows(job("busy"), job("busy", "started"))
    assert not allows(job(), job("started"))


@pytest.mark.parametrize(
    ("first", "after", "exempt"),
    [("start", job("started", "done"), ()), ("resume", job("done"), ("busy",))],
    ids=["undone", "no progress"],
)
def test_an_earlier_explanation_obeys_the_rules_of_the_search(
    first: str, after: frozenset[Fact], exempt: tuple[str, ...]
) -> None:
    mapping = Refinement(Jobs().system, {Job: (0,)}, steps=2, non_monotonic=exempt)
    steps = SpecStep(first, (0,)), SpecStep("finish", (0,))

    assert not mapping.properties([])[0](job(), after)
    assert not mapping._matcher.leads_to(mapping.state(job()), steps, mapping.state(after))  # noqa: SLF001


@pytest.mark.parametrize("pair", [*permutations(NODES, 2)], ids=" ".join)
def test_an_asymmetric_monitor_is_rejected(pair: tuple[NodeId, NodeId]) -> None:
    def recorded(facts: Any, node: NodeId) -> NodeId:
        return pair[0] if node == pair[1] and facts == {Fact("done", pair[:1])} else node

    assert outcome(Instance("relation").model(Finished(recorded))) == "asymmetric"


@pytest.mark.parametrize("node", NODES)
def test_a_property_that_the_user_adds_is_evaluated_on_every_image(node: NodeId) -> None:
    @always(Subject.HISTORY)
    def is_not_first(facts: frozenset[Fact]) -> bool:
        """One particular node does not finish first."""
        return facts != {Fact("done", (node,))}

    model = Instance("relation").model()

    assert outcome(replace(model, properties=(*model.properties, is_not_first))) == "asymmetric"


def test_an_impure_monitor_is_rejected() -> None:
    def recorded(facts: Any, node: NodeId) -> Any:
        return node if [*facts] == sorted(facts) else min(facts).arguments[0]

    with pytest.raises(ModelError, match="depends on the order of a set"):
        check(Instance("relation").model(Finished(recorded)), symmetry=False)


@pytest.mark.thorough
def test_a_false_lemma_is_reported_as_unchecked_and_fails_verify() -> None:
    model = Instance("relation").model()

    assert "the invariants of Turns other than" in dict(check(model).overview)["not checked"]
    assert not verify(model, cross_check=False).parts[1]


@pytest.mark.slow
def test_the_refinement_has_the_bug_of_figure_8_at_the_default_bounds() -> None:
    class CountsReplicas(Raft):
        def is_of_current_term(self, server: Server, index: int) -> bool:
            return True

    assert (
        check(raft(protocol=CountsReplicas, refinement=True, value_count=1)).violated
        == "refines Raft"
    )
