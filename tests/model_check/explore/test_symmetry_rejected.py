"""Asymmetric models, and the errors that reject them."""

from collections.abc import Callable, Hashable
from dataclasses import replace

import pytest

from paxiom.impl.names import Label, NodeId, Value, node_ids, values
from paxiom.impl.protocol import Step
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import RAISED
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Delivery, Faults, Model, ModelError, Network, Requests
from paxiom.model_check.semantics.environment import Deliver, Fire, local_events
from paxiom.model_check.semantics.global_state import network_events
from support.agreement import stands
from support.cheats import CHEATS, Broadcasting, Watchful
from support.rumours import Gossip, Rumour, Rumours, rumours
from support.symmetric import reachable_states

N1 = NodeId("n1")
A, B = values(2)
REMEDY = "Remove symmetry= from the model or run with --no-symmetry"
SLOW = pytest.mark.slow


class Dish(Value):
    """Another class of labels."""

    __slots__ = ()


@pytest.mark.parametrize(
    ("sets", "complaint"),
    [
        (values(2), r"tuple of tuples of labels, such as \(nodes,\); not a$"),
        ((("a", "b"),), r"tuple of tuples of labels.* not \('a', 'b'\)"),
        (((A, Dish("k")),), r"must be of one class: \(a, k\)"),
        (((A, N1),), r"must be of one class: \(a, n1\)"),
        (((A, A),), r"in one interchangeable set only, and only once: \(a, a\)"),
        (((A, B), (B, Value("c"))), r"in one interchangeable set only, .*: \(b, c\)"),
        (((N1, NodeId("n9")),), r"names unknown nodes: n9"),
        ((values(17),), r"17 labels are interchangeable; at most 16 can be\. Declare smaller sets"),
        ((node_ids(2), values(15)), r"17 labels are interchangeable"),
    ],
)
def test_contradictory_sets_of_labels_are_rejected(
    sets: tuple[tuple[Label, ...], ...], complaint: str
) -> None:
    with pytest.raises(ModelError, match=rf"model 'rumours': .*{complaint}"):
        Symmetry.of(replace(rumours(2), symmetry=sets))


def test_at_most_sixteen_labels_are_interchangeable() -> None:
    assert len(Symmetry.of(replace(rumours(2), requests=None, symmetry=(values(16),))).labels) == 16


class Refusing(Rumours):
    """Every node rejects requests."""

    def request(self, state: Gossip, command: Hashable) -> Step[Gossip] | None:
        """Reject the request."""
        raise KeyError(state.id, command)


@pytest.mark.parametrize("nodes", [2, 3, pytest.param(4, marks=pytest.mark.thorough)])
@pytest.mark.parametrize(("cheat", "complaint"), CHEATS, ids=[text for _, text in CHEATS])
def test_parts_that_treat_labels_differently_are_rejected(
    cheat: Callable[[int], Model], complaint: str, nodes: int
) -> None:
    with pytest.raises(ModelError) as refused:
        explore(cheat(nodes))

    first, expected, got = str(refused.value).splitlines()
    assert first.startswith("model 'rumours': renaming ")
    assert f" changes {complaint}" in first
    assert first.endswith(". Remove symmetry= from the model or run with --no-symmetry.")
    assert expected.removeprefix("  expected: ") != got.removeprefix("  got:      ")


def test_error_messages_may_differ_between_renamed_states() -> None:
    result = explore(rumours(protocol=Refusing))

    assert result.violation is not None
    assert result.violation.name == RAISED


@pytest.mark.parametrize(
    "model",
    [
        rumours(protocol=Broadcasting),
        rumours(protocol=Broadcasting, faults=Faults(crashes=1)),
        rumours(protocol=Broadcasting, network=Network(delivery=Delivery.FIFO)),
        replace(rumours(protocol=Broadcasting), monitor=Watchful()),
    ],
)
def test_the_order_of_a_broadcast_is_irrelevant_even_if_interrupted(model: Model) -> None:
    """After a crash, any subset of the messages may have been sent, not only a prefix."""
    assert stands(explore(model))


@pytest.mark.parametrize(
    ("model", "part"),
    [
        (
            replace(rumours(), requests=Requests(nodes=(N1,), commands=values(2))),
            "the budgets of the initial state",
        ),
        (
            replace(rumours(), requests=Requests(nodes=node_ids(2), commands=(A,))),
            "the clients' commands",
        ),
    ],
)
def test_an_initial_state_that_renaming_changes_is_rejected(model: Model, part: str) -> None:
    with pytest.raises(ModelError, match=rf"changes {part}\. {REMEDY}"):
        Symmetry.of(model)


class Faulty(Rumours):
    """Returns an asymmetric result for one call."""

    __slots__ = ()
    question: tuple[Hashable, ...] = ()

    def receive(self, state: Gossip, source: NodeId, message: Rumour) -> Step[Gossip] | None:
        """Reject the request."""
        step = Rumours.receive(self, state, source, message)
        if (state, source, message) == Faulty.question:
            return None if step else Step(state)
        return step

    def fire(self, state: Gossip, timer: Hashable) -> Step[Gossip]:
        """Reject the request."""
        return (
            Step(state) if (state, timer) == Faulty.question else Rumours.fire(self, state, timer)
        )


def questions(model: Model) -> list[tuple[Hashable, ...]]:
    """List the calls of the handlers of :class:`Faulty` in any state, in a fixed order."""
    found: set[tuple[Hashable, ...]] = set()
    for state in reachable_states(model):
        for node, local in zip(model.nodes, state.locals, strict=True):
            for event in (*local_events(model, local), *network_events(model, state.flight, node)):
                if isinstance(event, Deliver):
                    found.add((local.state, event.envelope.source, event.envelope.message))
                elif isinstance(event, Fire):
                    found.add((local.state, event.timer))
    return sorted(found, key=repr)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "every"), [(2, 3), pytest.param(2, 1, marks=SLOW), pytest.param(3, 3, marks=SLOW)]
)
def test_a_single_asymmetric_result_is_rejected(nodes: int, every: int) -> None:
    """Generators suffice because they are tested on every call in an orbit, not just one."""
    for Faulty.question in questions(rumours(nodes))[::every]:
        with pytest.raises(ModelError, match="changes Faulty"):
            explore(rumours(nodes, protocol=Faulty))
