"""Code refines a spec that has variables, several initial states and function parameters."""

import json
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Model, NodeId, Protocol, Step, UserError, Verdict, check, node_ids, verify
from paxiom.logic import (
    Action,
    Fact,
    Formula,
    Refinement,
    Relation,
    Spec,
    Variable,
    action,
    refined,
    safety,
    when,
)
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.spec.logic.structure import Scope
from support.helpers.command import Run
from support.models import spec_with_variable
from support.models.spec_with_variable import TOP, Level, Levels, Mapping, Node, mapped


def instance(nodes: int, top: int = TOP) -> Model:
    return spec_model(Scope(Levels().system, {Node: nodes, Level: 3}, {}, {"top": {(): top}}))


@pytest.mark.parametrize("first", [0, 1])
def test_the_code_may_start_in_any_initial_state(first: int) -> None:
    report = check(mapped(Mapping(), first=first), reference=True)

    assert not report.violated
    assert report["level varies"].summary == "reached"


class WithoutDone(Mapping):
    """Never gives a fact of ``done``."""

    def record(self, history: Any, event: Any) -> Any:
        return frozenset(x for x in super().record(history, event) if x.relation != "done")


def test_a_protocol_that_is_replaced_later_may_not_start_elsewhere() -> None:
    model = mapped(WithoutDone())

    with pytest.raises(UserError, match="not an initial state of the spec"):
        replace(model, protocol=replace(model.protocol, first=TOP))


def test_a_symbol_must_vary_from_the_start_of_a_replaced_protocol() -> None:
    model = mapped(Mapping())
    standing = replace(model, protocol=replace(model.protocol, first=1, stride=0))

    assert check(standing)["level varies"].verdict is Verdict.VACUOUS


def test_the_code_may_not_start_elsewhere() -> None:
    with pytest.raises(UserError, match="not an initial state of the spec"):
        mapped(WithoutDone(), first=TOP)


def test_every_way_to_start_must_be_an_initial_state() -> None:
    """In the second of its three ways to start, a node is at the top without being done."""

    class Anywhere(Protocol[int, str]):
        nodes = node_ids(1)

        def start(self, node: NodeId) -> list[Step[int]]:
            return [Step(0), Step(1), Step(2)]

    class NeverDone(Mapping):
        def record(self, history: Any, event: Any) -> Any:
            level = TOP if event.state == 1 else 0
            return frozenset({Fact("level", (event.node, level))})

    elements = {Node: Anywhere.nodes, Level: tuple(range(TOP + 1))}
    mapping = Refinement(Levels().system, elements, functions={"top": {(): TOP}})

    with pytest.raises(UserError, match="not an initial state of the spec"):
        refined(Model(protocol=Anywhere(), properties=()), NeverDone(), mapping)


def test_a_violation_names_the_function_and_the_guard() -> None:
    class Downwards(Mapping):
        def record(self, history: Any, event: Any) -> Any:
            return frozenset({Fact("level", (event.node, int(event.state == 0)))})

    trace = check(mapped(Downwards(), nodes=1), reference=True).trace

    assert trace
    assert trace.property
    assert trace.property.explanation == (
        "climb(target={n1 ↦ 0}): the guard ∀ n: Node. level(n) ≤ climb.target(n) does not hold, "
        "because climb.target(n1) < level(n1)."
    )


def test_a_step_that_skips_a_level_is_no_action() -> None:
    assert check(mapped(Mapping(), stride=2), reference=True).violated == "refines Levels"


def test_a_variable_that_the_monitor_never_changes_is_reported() -> None:
    class Constant(Mapping):
        def record(self, history: Any, event: Any) -> Any:
            return history | {Fact("level", (event.node, 0))}

    assert check(mapped(Constant()), reference=True)["level varies"].verdict is Verdict.VACUOUS


class Token(Spec):
    """Any nodes start with a token, and each node points at some node."""

    holds: Relation[Node]
    points: Variable[Node, Node]

    def initial(self) -> Action:
        return when().then(self.holds.arbitrary())

    @action
    def take(self, n: Node) -> Action:
        return when().then(self.holds.add(n), self.points.set(n, to=n))

    @safety
    def trivial(self, n: Node) -> Formula:
        return self.holds(n) | ~self.holds(n)


class Pointing(Protocol[NodeId, str]):
    """Each node starts by pointing at any node, and does nothing more."""

    nodes = node_ids(2)

    def start(self, node: NodeId) -> list[Step[NodeId]]:
        return [Step(each) for each in self.nodes]


class Pointers(Mapping):
    """Records where each node points, and that it holds a token from the start."""

    def record(self, history: Any, event: Any) -> Any:
        return history | {Fact("points", (event.node, event.state)), Fact("holds", (event.node,))}


def pointing() -> Model:
    code = Model(protocol=Pointing(), properties=(), symmetry=(Pointing.nodes,))
    return refined(code, Pointers(), Refinement(Token().system, {Node: Pointing.nodes}))


def test_a_relation_that_keeps_its_initial_tuples_is_reported() -> None:
    report = check(pointing(), reference=True)

    assert [each.name for each in report.parts if not each] == ["holds varies"]


class Passing(Token):
    """Has a second variable, which only its last action updates."""

    last: Variable[Node]

    @action
    def remember(self, n: Node) -> Action:
        return when().then(self.last.set(to=n))


def passing(*lasts: NodeId) -> Model:
    class Remembering(Pointers):
        def initial(self) -> frozenset[Fact]:
            return frozenset(Fact("last", (node,)) for node in lasts)

    mapping = Refinement(Passing().system, {Node: Pointing.nodes})
    return refined(Model(protocol=Pointing(), properties=()), Remembering(), mapping)


def test_a_variable_of_a_later_action_must_vary_too() -> None:
    assert check(passing(NodeId("n1")))["last varies"].verdict is Verdict.VACUOUS


def test_a_later_variable_must_have_one_value_too() -> None:
    with pytest.raises(UserError, match=r"gives 2 values of last\(\)"):
        passing(*Pointing.nodes)


def test_verify_needs_the_property_that_a_variable_varies() -> None:
    model = pointing()
    others = tuple(prop for prop in model.properties if prop.name != "points varies")

    with pytest.raises(UserError, match=r"lacks the property .points varies"):
        verify(replace(model, properties=others), cross_check=False)


@pytest.mark.usefixtures("compiled")
def test_several_initial_values_of_a_variable_do_not_break_a_symmetry() -> None:
    report = check(pointing(), workers=1)

    assert report.counts
    assert report.counts.symmetry == 2
    assert report["points varies"].summary == "reached"


@pytest.mark.parametrize("values", [(), (0, 1)])
def test_the_facts_of_a_variable_must_be_a_total_function(values: tuple[int, ...]) -> None:
    class Ambiguous(Mapping):
        def record(self, history: Any, event: Any) -> Any:
            return history | {Fact("level", (event.node, each)) for each in values}

    with pytest.raises(UserError, match=rf"gives {len(values)} values of level\(n1\)"):
        mapped(Ambiguous())


def test_a_spec_is_checked_from_all_its_initial_states() -> None:
    """Level 0 and level 1 are initial. A node at level 2 is done, so there are 3 states a node."""
    counts = check(instance(2), reference=True).counts

    assert counts
    assert counts.states == 3**2


def test_an_instance_without_an_initial_state_is_rejected() -> None:
    with pytest.raises(UserError, match="Levels has no initial state in this instance"):
        instance(2, top=0)


def test_too_many_inputs_are_rejected_before_the_search() -> None:
    message = "ways to choose climb.target, .* use fewer elements of Node or Level"
    with pytest.raises(UserError, match=message):
        instance(100)
    with pytest.raises(UserError, match=message):
        mapped(Mapping(), nodes=9)


@pytest.mark.thorough
def test_the_chain_assumes_only_that_there_is_a_level_below_the_top(paxiom: Run) -> None:
    links = json.loads(paxiom("verify", spec_with_variable.__file__, "--reference", "--json").out)[
        "parts"
    ]

    assert [each["verdict"] for each in links] == ["HOLDS", "PROVED", "INCOMPLETE"]
    assert links[2]["summary"] == "not established: guard 1 of initial()"


@pytest.mark.thorough
def test_the_chain_of_a_spec_without_axioms_has_no_link_for_them() -> None:
    links = [link.name for link in verify(pointing(), cross_check=False).parts]

    assert links == ["the code refines the spec", "the spec is safe"]
