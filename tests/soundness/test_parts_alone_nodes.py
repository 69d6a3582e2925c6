"""Whatever a node, a pair of nodes or a role reports alone, it reports among others too.

A property of one or two nodes is checked for each node or pair in turn. Roles and symmetry change
which of them there are. See support/helpers/parts_alone.py for the relation.

The nodes here do not communicate. Each follows a *script*, which lists its states, so a node
behaves in the same way whichever nodes stand beside it.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import permutations, product
from typing import Any

import pytest

from paxiom import Bound, Model, NodeId, Property, Protocol, Report, Roles, Step, Subject, after_gst
from paxiom.spec.property import Kind
from support.helpers.parts_alone import (
    EXPLORERS,
    INCOMPLETE,
    SEARCHES,
    VIOLATED,
    Explore,
    Flaw,
    assert_each_list_reports,
    assert_reported_in_every_position,
    by_engine,
    by_walks,
)

Script = tuple[str, ...]
Arrange = Callable[[Sequence[Script], Property], Model]

QUICK = ("waiting", "done")
SLOW = ("waiting", "working", "done")
STUCK = ("waiting", "stuck")
LEFT = ("waiting", "left")
RIGHT = ("waiting", "right")


@dataclass(frozen=True)
class Scripted(Protocol[Script, str]):
    """The state of a node is the rest of its script."""

    nodes: tuple[NodeId, ...]
    scripts: tuple[Script, ...]

    def start(self, node: NodeId) -> Step[Script]:
        return Step(self.scripts[self.nodes.index(node)])

    def timers(self, state: Script) -> tuple[str, ...]:
        return ("next",) if len(state) > 1 else ()

    def fire(self, state: Script, timer: str) -> Step[Script]:
        return Step(state[1:])


def following(scripts: Sequence[Script], prefix: str = "n") -> Scripted:
    nodes = tuple(NodeId(f"{prefix}{number}") for number in range(len(scripts)))
    return Scripted(nodes, tuple(scripts))


def model_of(protocol: Protocol[Any, Any], prop: Property, **parts: Any) -> Model:
    return Model(protocol=protocol, properties=(prop,), observe=lambda state: state[0], **parts)


# --- the ways to arrange nodes in a model ------------------------------------------------------


def without_roles(scripts: Sequence[Script], prop: Property) -> Model:
    return model_of(following(scripts), prop)


def from_gst_on(scripts: Sequence[Script], prop: Property) -> Model:
    return after_gst(replace(without_roles(scripts, prop), properties=()), prop)


def with_symmetric_twins(scripts: Sequence[Script], prop: Property) -> Model:
    """Two interchangeable nodes follow each script, so there are several symmetric sets."""
    protocol = following([script for script in scripts for _ in range(2)])
    twins = tuple(zip(protocol.nodes[::2], protocol.nodes[1::2], strict=True))
    return model_of(protocol, prop, symmetry=twins)


def in_the_second_role(scripts: Sequence[Script], prop: Property) -> Model:
    """The property is confined to a role, whose nodes are not the first of the model."""
    roles = Roles(other=following([QUICK], "other"), chosen=following(scripts))
    return model_of(roles, replace(prop, role="chosen"))


def in_a_role_each(scripts: Sequence[Script], prop: Property) -> Model:
    """Each node has a role, named for its second state. A property of a node lists all roles."""
    roles = {script[1]: following([script], script[1]) for script in scripts}
    if prop.subject is Subject.NODE:
        prop = replace(prop, role=tuple(roles))
    return model_of(Roles(**roles), prop)


def in_one_role_named_twice(scripts: Sequence[Script], prop: Property) -> Model:
    roles = Roles(chosen=following(scripts), other=following([QUICK], "other"))
    return model_of(roles, replace(prop, role=("chosen", "chosen")))


def checking(
    arrange: Arrange, explore: Explore, prop: Property, scripts: Sequence[Script]
) -> Report:
    return explore(arrange(scripts, prop))


def against(flawed_states: tuple[str, ...], kind: Kind, subject: Subject) -> Property:
    """Return a property that fails only for nodes that end in these states, in this order."""

    def is_not_flawed(*states: str) -> bool:
        # An action property receives the state before the step too.
        return states[-len(flawed_states) :] != flawed_states

    def has_ended_well(*states: str) -> bool:
        return "waiting" not in states and states != flawed_states

    predicate = is_not_flawed if kind.is_safety else has_ended_well
    premise = (lambda *states: "waiting" in states) if kind is Kind.LEADS_TO else None
    return Property("ends well", "", kind, subject, predicate, after=premise)


def cases(arrangements: Sequence[Arrange], kinds: Sequence[Kind]) -> list[Any]:
    """Return every case. In the gate, ``leads_to`` stands for the kinds that share its loop."""
    params = []
    for arrange, explore, kind in product(arrangements, EXPLORERS, kinds):
        if kind is Kind.STAYS_REACHABLE and explore is by_walks:  # walks refuse it
            continue
        if arrange is arrangements[0]:
            is_in_gate = kind.is_safety or kind in (Kind.LEADS_TO, Kind.AT_TERMINAL_STATES)
        elif arrange is with_symmetric_twins:  # it has the most states
            is_in_gate = explore is by_engine and kind in (Kind.ALWAYS, Kind.LEADS_TO)
        else:
            is_in_gate = explore in SEARCHES and kind in (Kind.ALWAYS, Kind.LEADS_TO)
        marks = () if is_in_gate else pytest.mark.thorough
        params.append(pytest.param(arrange, explore, kind, marks=marks))
    return params


TEMPORAL = [kind for kind in Kind if kind.is_temporal]
OF_NODES = (Kind.ALWAYS, Kind.STEP, *TEMPORAL)
OF_PAIRS = (Kind.ALWAYS, *TEMPORAL)
ARRANGEMENTS = (
    without_roles,
    from_gst_on,
    with_symmetric_twins,
    in_the_second_role,
    in_a_role_each,
)

# --- nodes -------------------------------------------------------------------------------------


@pytest.mark.parametrize(("arrange", "explore", "kind"), cases(ARRANGEMENTS, OF_NODES))
def test_a_node_violates_a_property_among_healthy_nodes(
    arrange: Arrange, explore: Explore, kind: Kind
) -> None:
    run = partial(checking, arrange, explore, against(("stuck",), kind, Subject.NODE))

    assert_reported_in_every_position(VIOLATED, run, STUCK, [QUICK, SLOW])


@pytest.mark.parametrize("explore", SEARCHES)
def test_a_node_that_is_pending_at_a_bound_is_undecided_among_healthy_nodes(
    explore: Explore,
) -> None:
    within = Bound("never late", lambda state: state != ("waiting", "late"))
    prop = against(("stuck",), Kind.LEADS_TO, Subject.NODE)

    def run(scripts: Sequence[Script]) -> Report:
        accept = (f"never pending {prop.name}",)  # as the healthy nodes are
        return explore(model_of(following(scripts), prop, bounds=(within,), accept=accept))

    # A healthy node that waits would be pending at the bound too, and so hide a skipped node.
    healthy = [("done",), ("working", "done")]
    assert_reported_in_every_position(INCOMPLETE, run, ("waiting", "waiting", "late"), healthy)


@pytest.mark.parametrize("kind", [Kind.ALWAYS, Kind.STEP, Kind.LEADS_TO, Kind.AT_TERMINAL_STATES])
@pytest.mark.parametrize("explore", EXPLORERS)
def test_a_property_fails_for_its_role_among_its_copies_for_other_roles(
    explore: Explore, kind: Kind
) -> None:
    prop = against(("stuck",), kind, Subject.NODE)
    model = in_a_role_each([QUICK, STUCK, SLOW], prop)

    def run(roles: Sequence[str]) -> Report:
        copies = tuple(replace(prop, name=f"{role} ends well", role=role) for role in roles)
        return explore(replace(model, properties=copies))

    assert_reported_in_every_position(VIOLATED, run, "stuck", ["done", "working"])


# --- pairs -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("arrange", "explore", "kind"), cases([*ARRANGEMENTS, in_one_role_named_twice], OF_PAIRS)
)
def test_a_pair_violates_a_property_in_either_order_beside_a_healthy_node(
    arrange: Arrange, explore: Explore, kind: Kind
) -> None:
    run = partial(checking, arrange, explore, against(("left", "right"), kind, Subject.PAIR))

    assert run([LEFT, QUICK]).strict()
    assert_each_list_reports(VIOLATED, run, [LEFT, RIGHT], permutations([LEFT, RIGHT, QUICK]))


def in_directed_roles(scripts: Sequence[Script], prop: Property) -> Model:
    """The first half of the scripts is for the role "left", and the rest for "right"."""
    half = len(scripts) // 2
    roles = Roles(left=following(scripts[:half], "l"), right=following(scripts[half:], "r"))
    return model_of(roles, replace(prop, role=("left", "right")))


def in_directed_roles_declared_backwards(scripts: Sequence[Script], prop: Property) -> Model:
    model = in_directed_roles(scripts, prop)
    return replace(model, protocol=Roles(right=model.roles["right"], left=model.roles["left"]))


@pytest.mark.parametrize(
    ("arrange", "explore", "kind"),
    cases([in_directed_roles, in_directed_roles_declared_backwards], OF_PAIRS),
)
def test_a_directed_pair_violates_a_property_wherever_its_nodes_stand_in_their_roles(
    arrange: Arrange, explore: Explore, kind: Kind
) -> None:
    run = partial(checking, arrange, explore, against(("left", "right"), kind, Subject.PAIR))
    lists = [
        [*lefts, *rights]
        for lefts in permutations([LEFT, QUICK])
        for rights in permutations([RIGHT, QUICK])
    ]

    assert run([RIGHT, LEFT]).strict()
    assert_each_list_reports(VIOLATED, run, [LEFT, RIGHT], lists)


# --- roles, timers and actions that do nothing -------------------------------------------------

NEVER_STUCK = against(("stuck",), Kind.ALWAYS, Subject.NODE)


@dataclass(frozen=True)
class Unwound(Scripted):
    """Has code of its own for a timer, which it never sets."""

    def timers(self, state: Script) -> tuple[str, ...]:
        return ()

    def fire(self, state: Script, timer: str) -> Step[Script]:
        return Step(("done",))


@dataclass(frozen=True)
class Ticking(Scripted):
    """Also sets a timer that has no effect."""

    def timers(self, state: Script) -> tuple[str, ...]:
        return (*super().timers(state), "tick")

    def fire(self, state: Script, timer: str) -> Step[Script]:
        return Step(state) if timer == "tick" else super().fire(state, timer)


@pytest.mark.parametrize(
    ("kind", "warning"), [(Unwound, "is never called"), (Ticking, "never changes anything")]
)
@pytest.mark.parametrize("explore", SEARCHES)
def test_a_role_with_unused_code_is_a_warning_among_busy_roles(
    explore: Explore, kind: type[Scripted], warning: str
) -> None:
    def run(protocols: Sequence[Scripted]) -> Report:
        roles = {f"role_of_{protocol.nodes[0]}": protocol for protocol in protocols}
        # On its own, Unwound takes no step.
        return explore(model_of(Roles(**roles), NEVER_STUCK, accept=("no step",)))

    flawed = kind((NodeId("flawed"),), (QUICK,))
    healthy = [following([QUICK], "quick"), following([SLOW], "slow")]
    assert_reported_in_every_position(Flaw(warning=warning), run, flawed, healthy)


@dataclass(frozen=True)
class Announcing(Scripted):
    """Names each timer for the state that it leads to."""

    def timers(self, state: Script) -> tuple[str, ...]:
        return state[1:2]


@pytest.mark.parametrize("explore", SEARCHES)
def test_a_misspelt_timer_is_reported_among_budgets_and_expected_actions(explore: Explore) -> None:
    model = model_of(Announcing((NodeId("n1"),), (SLOW,)), NEVER_STUCK)

    def with_budgets(timers: Sequence[str]) -> Report:
        return explore(replace(model, timer_budgets=dict.fromkeys(timers, 1)))

    def with_expected_actions(timers: Sequence[str]) -> Report:
        return explore(replace(model, expected_actions=tuple(f"fire {name}" for name in timers)))

    healthy = ["done", "working"]
    assert_reported_in_every_position(Flaw(finding="dnoe"), with_budgets, "dnoe", ["working"])
    assert_reported_in_every_position(Flaw(warning="rest"), with_budgets, "rest", healthy)
    assert_reported_in_every_position(Flaw(warning="rest"), with_expected_actions, "rest", healthy)
