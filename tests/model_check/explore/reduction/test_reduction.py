"""Partial-order reduction against the unreduced reference, on random protocols and environments.

Random generation rarely produces the corner cases of the reduction's rules, so these are scripted.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

import pytest
from hypothesis import assume, given, reject
from hypothesis import strategies as st

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Decide, Protocol, Send, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.environment import Bound, Delivery, Faults, Network
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model, observe_nothing
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.spec.properties.consensus import ConsensusHistory, validity
from paxiom.spec.property import Kind, Property, Subject, step
from support.models.random.protocols import Event, Reaction, TableProtocol, random_models
from support.models.transition_tables import verdict
from support.models.two_node_rules import (
    DUPLICATING,
    RAISES,
    A,
    AfterOpening,
    B,
    Letter,
    Rules,
    letters,
    sending,
    unless_numbered,
)
from support.oracles.compare_explorers import exhausted
from support.oracles.preserved_by_reduction import coverage, preserved

MAX_STATES = 2_000


class Spy:
    """Properties that always hold, and record the arguments they are evaluated on."""

    def __init__(self) -> None:
        self.states, self.steps = set[Any](), set[Any]()

    def watch(self, model: Model) -> Model:
        """Add a spy for each kind of property that applies to the model."""
        shown, recorded = (
            set(model.observers) != {observe_nothing},
            not isinstance(model.monitor, NoMonitor),
        )
        subjects = {
            (Kind.ALWAYS, Subject.ALL): shown and recorded,
            (Kind.ALWAYS, Subject.NODES): shown,
            (Kind.ALWAYS, Subject.HISTORY): recorded,
            (Kind.STEP, Subject.NODE): shown,
            (Kind.STEP, Subject.HISTORY): recorded,
        }
        spies = [self._spy(*each) for each, possible in subjects.items() if possible]
        return replace(model, properties=(*model.properties, *spies))

    def _spy(self, kind: Kind, subject: Subject) -> Property:
        def remember(*observed: Any) -> bool:
            if kind is Kind.ALWAYS:
                self.states.add((subject, observed))
            elif observed[0] != observed[1]:
                self.steps.add((subject, observed))
            return True

        name = f"spy on {kind.value} {subject.value}"
        return Property(name, name, kind, subject, remember)


def assert_reduction_is_sound(model: Model) -> None:
    """Compare observations, changes, verdict, property, length, examples, coverage."""
    spies = Spy(), Spy()
    full = reference.explore(spies[0].watch(model), Options(max_states=MAX_STATES))
    if not exhausted(full):
        reject()
    reduced = explore(spies[1].watch(model), Options(symmetry=False))

    assert preserved(reduced) == preserved(full)
    if not full.violation:
        assert coverage(reduced) == coverage(full)
        assert spies[1].states == spies[0].states
        assert spies[1].steps >= spies[0].steps  # the engine also checks some disabled steps


@pytest.mark.thorough
@given(random_models(max_states=300))
def test_the_reduction_preserves_everything_observable(model: Model) -> None:
    assert_reduction_is_sound(model)


@pytest.mark.thorough
@given(random_models(symmetric=True, max_states=300))
def test_the_reduction_is_sound_with_symmetry(model: Model) -> None:
    full = reference.explore(model, Options(max_states=MAX_STATES))
    assume(exhausted(full))
    reduced = explore(model)

    assert preserved(reduced) == preserved(full)
    if not full.violation:
        assert coverage(reduced) == coverage(full)


def on(network: Network, model: Model) -> Model:
    """Replace the network of a random model, if its initial messages fit."""
    assume(not model.faults.byzantine)
    model = replace(model, network=network)
    try:
        list(initial_states(model))
    except ModelError:  # they exceed the capacity
        reject()
    return model


@pytest.mark.thorough
@given(random_models(max_states=200), st.integers(1, 3))
def test_deferring_delivery_is_sound_if_messages_occupy_capacity_forever(
    model: Model, capacity: int
) -> None:
    """On a network that duplicates messages and loses none."""
    network = Network(delivery=Delivery.DUPLICATING, capacity=capacity)
    assert_reduction_is_sound(on(network, model))


N1, N2 = node_ids(2)
DECIDE_X, DECIDE_Y = Decide("x"), Decide("y")


@dataclass(frozen=True)
class Script(Protocol[int, str]):
    """n1 sends n2 some letters; then both follow the rules, by phase and letter."""

    letters: str
    rules: Mapping[tuple[int, str], Step[int]]
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[int]:
        """Begin in phase 0."""
        return Step(0, tuple(Send(N2, letter) for letter in self.letters if node == N1))

    def receive(self, state: int, source: NodeId, message: str) -> Step[int] | None:
        """Ignore a message that has no rule."""
        return self.rules.get((state, message))


def script_model(script: Script, properties: tuple[Property, ...], network: Network) -> Model:
    """Return a model in which decisions are recorded, and little else is visible."""
    return Model(
        name="script",
        protocol=script,
        properties=properties,
        network=network,
        monitor=ConsensusMonitor(),
        observe=lambda phase: phase < 0,
    )


@step(Subject.HISTORY)
def each_step_decides(before: ConsensusHistory, after: ConsensusHistory) -> bool:
    """Each step adds a decision."""
    return before != after


@pytest.mark.parametrize(
    ("script", "properties", "delivery"),
    [
        pytest.param(
            Script(
                "ABCDEFGH",
                {(phase, letter): Step(phase + 1) for phase, letter in enumerate("BCDEFGH")}
                | {(7, "A"): Step(7, (DECIDE_X,))},
            ),
            (validity,),  # nothing is proposed
            Delivery.ONCE,
            id="a message matters after more steps than are merged",
        ),
        pytest.param(
            Script("A", {(0, "A"): Step(0, (Send(N1, "B"),)), (0, "B"): Step(0, (DECIDE_X,))}),
            (),
            Delivery.ONCE,
            id="messages have effects but change no state",
        ),
        pytest.param(
            Script("AB", {(0, "B"): Step(0, (DECIDE_X,))}),
            (),
            Delivery.FIFO,
            id="an ignored message blocks the next",
        ),
        pytest.param(
            Script(
                "AB",
                {
                    (0, "A"): Step(1),
                    (0, "B"): Step(1),
                    (1, "A"): Step(2, (DECIDE_X,)),
                    (1, "B"): Step(2, (DECIDE_Y,)),
                },
            ),
            (),
            Delivery.ONCE,
            id="the message left over decides",
        ),
        pytest.param(
            Script(
                "AB",
                {
                    (0, "A"): Step(2, (DECIDE_X,)),
                    (0, "B"): Step(1),
                    (1, "A"): Step(2, (DECIDE_X,)),
                },
            ),
            (validity,),
            Delivery.ONCE,
            id="a detour leads to the same violation",
        ),
        pytest.param(
            Script(
                "ABC",
                {
                    (0, "A"): Step(2, (DECIDE_X,)),
                    (0, "B"): Step(1),
                    (1, "A"): Step(3, (DECIDE_X,)),
                    (3, "C"): Step(3, (DECIDE_Y,)),
                },
            ),
            (),
            Delivery.ONCE,
            id="a detour leads farther",
        ),
        pytest.param(
            Script("A", {(0, "A"): Step(-1)}),
            (),
            Delivery.ONCE,
            id="a step only changes the observation",
        ),
        pytest.param(
            Script("A", {(0, "A"): Step(1)}),
            (each_step_decides,),
            Delivery.ONCE,
            id="an invisible step is a violation",
        ),
    ],
)
def test_each_rule_of_the_reduction_is_applied(
    script: Script, properties: tuple[Property, ...], delivery: Delivery
) -> None:
    """Each case fails if one rule of the reduction is omitted."""
    assert_reduction_is_sound(script_model(script, properties, Network(delivery=delivery)))


def test_a_step_that_fills_its_own_inbox_is_visible() -> None:
    """Two steps lead to the same phase, but after one of them the response finds the inbox full."""
    script = Script(
        "AB",
        {
            (0, "A"): Step(1, (Send(N2, "X"),)),
            (0, "B"): Step(1),
            (1, "B"): Step(2, (Send(N1, "C"),)),
            (0, "C"): Step(0, (Send(N2, "D"),)),
            (2, "D"): Step(2, (DECIDE_X,)),
        },
    )
    three = Network(delivery=Delivery.DUPLICATING, capacity=3)
    assert_reduction_is_sound(script_model(script, (validity,), three))


@pytest.mark.thorough
def test_hundreds_of_equivalent_steps_are_all_covered() -> None:
    """They are merged into one transition, whose record holds at most 255 actions."""
    many = "".join(map(chr, range(0x4E00, 0x4E00 + 300)))
    script = Script(many, {(0, letter): Step(1, (DECIDE_X,)) for letter in many})
    assert_reduction_is_sound(script_model(script, (), Network(delivery=Delivery.DUPLICATING)))


class Recovering(Script):
    """A node is in phase 9 after a crash."""

    def recover(self, node: NodeId, disk: Any) -> Step[int]:
        """Forget everything else."""
        return Step(9)


def test_a_message_that_has_an_effect_only_after_a_crash_is_live() -> None:
    """It is ignored before, and must be kept while the node is down."""
    script = Recovering("A", {(9, "A"): Step(9, (DECIDE_X,))})
    model = script_model(script, (validity,), Network(delivery=Delivery.ONCE))
    assert_reduction_is_sound(replace(model, faults=Faults(crashes=1)))


def test_equivalent_steps_of_two_actions_cover_both() -> None:
    """They are merged into one transition."""
    response = Step(1, (Send(N1, "C"),))
    script = Script("AB", {(0, "A"): response, (0, "B"): response})
    assert_reduction_is_sound(
        script_model(script, (), Network(delivery=Delivery.DUPLICATING, capacity=2))
    )


class Ticking(Script):
    """One node counts visibly; only the skew bound on the other's clock holds it back."""

    def start(self, node: NodeId) -> Step[int]:
        """Begin to count, or do nothing at all."""
        return Step(0 if node == N1 else 9)

    def tick(self, state: int) -> Step[int]:
        """Count down to -2."""
        return Step(max(state - 1, -2) if state < 9 else 9)


def test_a_step_that_only_advances_a_clock_is_taken() -> None:
    """A step that only consumes a budget can be skipped, but a tick enables other steps."""
    model = script_model(Ticking("", {}), (), Network(delivery=Delivery.ONCE))
    assert_reduction_is_sound(replace(model, observe=lambda count: count, skew=1))


def test_a_stuttering_first_step_is_taken() -> None:
    """A node that handles a message cannot become Byzantine later, but uses no budget."""
    idle = Reaction(idle=True)
    protocol = TableProtocol(
        nodes=node_ids(2),
        tables=({Event.HEAR_0: idle, Event.HEAR_1: idle},),
        starts=(Reaction(),),
        steps=1,
        partial=False,
    )
    network, faults = Network(delivery=Delivery.DUPLICATING), Faults(byzantine=1)
    model = Model(name="idle", protocol=protocol, properties=(), network=network, faults=faults)
    assert_reduction_is_sound(model)


# --- violations that a reduction would hide without one of its conditions ----------------------


@pytest.mark.parametrize(
    "network",
    [Network(), Network(delivery=Delivery.FIFO), replace(DUPLICATING, lossy=True)],
    ids=["once", "fifo", "duplicating and lossy"],
)
def test_an_invisible_delivery_is_not_postponed_if_it_can_free_capacity(network: Network) -> None:
    """Y fits only once X has left the network, and B needs both."""
    rules = {
        ("a0", "go"): sending("a1", "X"),
        ("a1", "go"): sending("a2", "Y"),
        ("b0", "X"): Step("b1"),
        ("b1", "Y"): Step("bad"),
    }
    model = letters(rules, network=replace(network, capacity=1), observe=unless_numbered)

    assert verdict(model) == "VIOLATED"


def opening(text: str) -> Step[str]:
    return Step("a1", (Decide("open"), Send(B, Letter(text))))


FAILS_ON_Y = {("b0", "Y"): Step("bad")}
# Each model has two steps that are nearly alike, and only the later one leads to a violation.
NEARLY_ALIKE: dict[str, tuple[Rules, dict[str, Any]]] = {
    "another target": (
        {
            ("a0", "one"): sending("a1", "X"),
            ("a0", "two"): sending("a2", "X"),
            ("a2", "go"): Step("bad"),
        },
        {},
    ),
    "one more effect": (
        {("a0", "one"): Step("seen"), ("a0", "two"): sending("seen", "Y"), **FAILS_ON_Y},
        {},
    ),
    "another second effect": (
        {("a0", "one"): opening("X"), ("a0", "two"): opening("Y"), **FAILS_ON_Y},
        {"monitor": AfterOpening()},
    ),
    "another reply": (
        {
            ("a0", "go"): sending("a1", "XYZ"),
            ("b0", "X"): sending("b1", "P", to=A),
            ("b0", "Y"): sending("b1", "P", to=A),
            ("b0", "Z"): sending("b1", "Q", to=A),
            ("a1", "Q"): Step("bad"),
        },
        {},
    ),
    "an exception and not a pruned state": (
        {("a0", "one"): Step("far"), ("a0", "two"): RAISES},
        {"bounds": (Bound("near", lambda state: state != "far"),)},
    ),
    "one more copy of a message": (
        {
            ("a0", "go"): sending("a1", "XXY"),
            ("b0", "X"): Step("b1"),
            ("b0", "Y"): Step("b1"),
            ("b1", "X"): Step("b2"),
            ("b2", "X"): Step("bad"),
        },
        {},
    ),
    "more room in the inbox": (
        {
            ("a0", "go"): sending("a1", "PQ"),
            ("b0", "P"): sending("seen", "X"),
            ("b0", "Q"): Step("seen"),
            ("seen", "go"): sending("bad", "Y"),
        },
        {"network": replace(DUPLICATING, capacity=3)},
    ),
}


@pytest.mark.parametrize("difference", NEARLY_ALIKE)
def test_a_macro_step_does_not_replace_a_different_one(difference: str) -> None:
    rules, parts = NEARLY_ALIKE[difference]
    model = letters(rules, observe=unless_numbered, **{"network": Network()} | parts)

    assert verdict(model) == "VIOLATED"


def test_a_loss_is_taken_if_it_unblocks_a_fifo_queue() -> None:
    """B fails only if X is lost. On an unordered network, X could simply stay in flight."""
    rules = {("a0", "go"): sending("a1", "XY"), ("b0", "X"): Step("b1"), **FAILS_ON_Y}
    network = Network(delivery=Delivery.FIFO, lossy=True, drops=1)

    assert verdict(letters(rules, network=network, observe=unless_numbered)) == "VIOLATED"


def test_a_fifo_queue_does_not_block_that_of_another_sender() -> None:
    """B sends X to itself before it lets A send Y, and fails only if Y arrives first."""
    first = Step("b1", (Send(B, Letter("X")), Send(A, Letter("P"))))
    rules = {
        ("b0", "go"): first,
        ("a0", "P"): sending("a1", "Y"),
        ("b1", "X"): Step("b2"),
        ("b1", "Y"): Step("bad"),
    }

    assert verdict(letters(rules, network=Network(delivery=Delivery.FIFO))) == "VIOLATED"
