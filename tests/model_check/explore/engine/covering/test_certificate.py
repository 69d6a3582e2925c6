"""The certificate checker, on claims that are made of the reference explorer's states."""

import subprocess
import sys
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from paxiom import (
    Bound,
    Decide,
    Delivery,
    Emitted,
    Faults,
    Model,
    Monitor,
    Network,
    NodeId,
    Persist,
    Property,
    Step,
    Subject,
    node_ids,
)
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.model.events import MonitorEvent
from paxiom.model_check.semantics.budgets import Budgets, Unnoticed
from paxiom.model_check.semantics.declarations import Envelope, LocalState
from paxiom.spec.property import Kind
from support.models.random.covering import explore_all
from support.models.transition_tables import Automata, to
from support.oracles.certificate import checker
from support.oracles.certificate.checker import certify
from support.oracles.certificate.claim import Claim, Rejected, Stored
from support.oracles.certificate.hints import Hints

N1, N2 = node_ids(2)
DUPLICATING = Network(delivery=Delivery.DUPLICATING)
RAISES = Step("raises")

# The key is a state and a message, or only a state for its timer.
Rules = Mapping[str | tuple[str, str], Step[str]]


@dataclass(frozen=True)
class Raising(Automata):
    """Raises an exception in place of the step ``RAISES``. A tick is like the message "tick"."""

    def tick(self, state: str) -> Step[str]:
        return self.on_message.get((state, "tick"), Step(state))

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        if (step := super().receive(state, source, message)) is RAISES:
            raise KeyError(message)
        return step


class Decisions(Monitor):
    """Records the values that are decided, but only from the decision "on" onwards."""

    def initial(self) -> frozenset[Hashable]:
        return frozenset()

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history: Any, event: Any) -> Any:
        return history | {event.effect.value} if history or event.effect.value == "on" else history


def deciding(state: str, value: str) -> Step[str]:
    return Step(state, (Decide(value),))


def prop(subject: Subject, predicate: Callable[..., bool], kind: Kind = Kind.ALWAYS) -> Property:
    return Property("wanted", "", kind, subject, predicate)


NEVER_BAD = prop(Subject.NODE, lambda state: state != "bad")


def model_of(rules: Rules, *initial: Step[str], **parts: Any) -> Model:
    """Return a model whose nodes start in "a0" and "b0", unless initial steps are given."""
    protocol = Raising(
        initial or (to("a0"), to("b0")),
        {key: step for key, step in rules.items() if isinstance(key, str)},
        {key: step for key, step in rules.items() if isinstance(key, tuple)},
        forgeries=("ping",),
    )
    defaults: dict[str, Any] = {
        "properties": (NEVER_BAD,),
        "network": DUPLICATING,
        "monitor": Decisions(),
    }
    return Model(protocol=protocol, **defaults | parts)


def reachable(model: Model) -> list[Stored]:
    """Return all reachable states, the initial one first."""
    found = explore_all(model, 1_000)
    assert found
    return [
        Stored(each.locals, [message for message, _ in each.flight], each.history, each.budgets)
        for each in found.states
    ]


def names(state: Stored) -> str:
    return " ".join(each.state for each in state.locals)


def standing_in(table: Mapping[tuple[str, str], str | None]) -> Callable[..., Envelope | None]:
    """Return the stand-ins of a table by state and message."""

    def stand_in(_: int, local: LocalState, envelope: Envelope) -> Envelope | None:
        other = table.get((local.state, str(envelope.message)), envelope.message)
        return None if other is None else replace(envelope, message=other)

    return stand_in


def assert_rejected(model: Model, claim: Claim, reason: str) -> None:
    with pytest.raises(Rejected, match=reason):
        certify(model, claim)


@pytest.mark.thorough
def test_the_checker_imports_no_explorer() -> None:
    code = "import sys, support.oracles.certificate.checker; print(*sys.modules)"
    tests = Path(checker.__file__).parents[3]

    modules = subprocess.check_output([sys.executable, "-c", code], cwd=tests, text=True)  # noqa: S603

    assert "paxiom.model_check.semantics.outcomes" in modules.split()
    assert "paxiom.model_check.explore" not in modules.split()


# --- initiation, consecution and safety --------------------------------------------------------

PING: Rules = {
    "a0": to("a1", n2="ping"),
    ("b0", "ping"): to("b1", n1="pong"),
    ("a1", "pong"): deciding("a2", "on"),
}


@pytest.mark.parametrize(
    "parts",
    [
        {},
        {"network": replace(DUPLICATING, lossy=True)},
        {"faults": Faults(crashes=1)},
        {"faults": Faults(byzantine=1)},
        {"timer_budgets": {"timer": 1}},
        {"skew": 1},
    ],
    ids=["plain", "lossy", "crash", "byzantine", "timer budget", "clocks"],
)
def test_the_reachable_states_are_accepted(parts: dict[str, Any]) -> None:
    model = model_of(PING, **parts)

    certify(model, Claim(reachable(model)))


@pytest.mark.parametrize(
    ("missing", "what"),
    [("a0 b0", "an initial state"), ("a1 b1", "a successor"), ("a2 b1", "a successor")],
)
def test_a_missing_state_is_rejected(missing: str, what: str) -> None:
    model = model_of(PING)
    states = [each for each in reachable(model) if names(each) != missing]

    assert_rejected(model, Claim(states), f"{what} is not covered")


def test_a_missing_message_is_rejected() -> None:
    model = model_of(PING)
    states = [each._replace(flight=[]) for each in reachable(model)]

    assert_rejected(model, Claim(states), "a successor is not covered")


def test_a_wrong_history_is_rejected_whatever_the_hints(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Hints, "proposals", lambda self, _: product(range(len(self.boxes)), [()]))
    model = model_of(PING)
    states = [each._replace(history=frozenset()) for each in reachable(model)]

    assert_rejected(model, Claim(states), "a successor is not covered")


def test_a_larger_budget_covers_a_smaller_one_but_not_conversely() -> None:
    model = model_of(PING, timer_budgets={"timer": 1})
    first, *_, last = states = reachable(model)

    certify(model, Claim([each._replace(budgets=first.budgets) for each in states]))
    lowered = [each._replace(budgets=last.budgets) for each in states]
    assert_rejected(model, Claim(lowered), "an initial state is not covered")


def test_clocks_must_be_equal() -> None:
    model = model_of({}, skew=1)

    assert_rejected(model, Claim(reachable(model)[:1]), "a successor is not covered")


def test_markers_must_be_equal() -> None:
    model = model_of(PING)
    marked = Budgets(frozenset({(Unnoticed(N1, N2), 1)}))
    states = [each._replace(budgets=marked) for each in reachable(model)]

    assert_rejected(model, Claim(states), "an initial state is not covered")


def test_a_state_stands_for_the_product_of_its_closures() -> None:
    model = model_of({"a0": to("a1"), "b0": to("b1")})
    claim = Claim(reachable(model)[:1])
    not_both = prop(Subject.NODES, lambda nodes: tuple(nodes) != ("a1", "b1"))

    certify(model, claim)
    assert_rejected(replace(model, properties=(not_both,)), claim, "a state violates wanted")


@pytest.mark.parametrize("missing", ["a0 b0 c1", "a1 b0 c1", "a0 b1 c1", "a1 b1 c1"])
def test_a_successor_may_need_a_box_for_each_combination(missing: str) -> None:
    """The steps of the first two nodes are silent until the third has taken its own."""
    rules: Rules = {
        "a0": deciding("a1", "a"),
        "b0": deciding("b1", "b"),
        "c0": deciding("c1", "on"),
    }
    model = model_of(rules, to("a0"), to("b0"), to("c0"))
    first, *others = reachable(model)
    states = [first, *(each for each in others if each.history != first.history)]

    certify(model, Claim(states))
    kept = [each for each in states if (names(each), each.history) != (missing, frozenset({"on"}))]
    assert_rejected(model, Claim(kept), "a successor is not covered")


@pytest.mark.parametrize(
    ("violated", "what"),
    [
        (prop(Subject.NODE, lambda state: state != "b1"), "a state"),
        (prop(Subject.HISTORY, lambda history: not history), "a state"),
        (prop(Subject.NODE, lambda old, new: (old, new) != ("b0", "b1"), Kind.STEP), "a step"),
        (prop(Subject.HISTORY, lambda old, new: old == new, Kind.STEP), "a step"),
    ],
    ids=["invariant", "invariant of history", "action property", "action property of history"],
)
def test_a_violation_is_rejected(violated: Property, what: str) -> None:
    model = model_of(PING, properties=(violated,))

    assert_rejected(model, Claim(reachable(model)), f"{what} violates wanted")


def test_a_handler_that_raises_is_rejected() -> None:
    model = model_of({**PING, ("b1", "ping"): RAISES})

    assert_rejected(model, Claim(reachable(model)), "a handler raises KeyError")


def test_a_step_beyond_a_bound_needs_no_cover() -> None:
    bound = Bound("good", lambda state: state != "bad")
    model = model_of({**PING, "a2": to("bad")}, bounds=(bound,))

    certify(model, Claim(reachable(model)))


@pytest.mark.parametrize(
    "parts",
    [
        {"network": Network()},
        {"network": replace(DUPLICATING, capacity=1)},
        {"properties": (prop(Subject.NETWORK, lambda _, __: True),)},
    ],
    ids=["no duplication", "capacity", "property of messages"],
)
def test_what_the_argument_does_not_cover_is_rejected(parts: dict[str, Any]) -> None:
    model = model_of(PING, **parts)

    assert_rejected(model, Claim(reachable(model)), "unsupported")


# --- stand-ins ---------------------------------------------------------------------------------


def with_and_without_x(rules: Rules, sent: str = "") -> tuple[Model, list[Stored]]:
    """Return a model that starts with "x" in flight, and the states if ``sent`` were instead."""
    other = to("a0", n2=sent) if sent else to("a0")
    states = reachable(model_of(rules, other, to("b0")))
    return model_of(rules, to("a0", n2="x"), to("b0")), states


@pytest.mark.parametrize(
    "parts",
    [
        {"network": replace(DUPLICATING, lossy=True)},
        {"faults": Faults(crashes=1)},
        {  # a Byzantine node would replay the message if it could
            "faults": Faults(crashes=1, byzantine=1),
            "network": replace(DUPLICATING, partitioned=((N1, N2),)),
        },
    ],
    ids=["loss", "crash", "crash in the first step"],
)
def test_a_message_is_dead_if_it_only_spends_budget_or_lets_the_node_crash(parts: Any) -> None:
    rules: Rules = {("b0", "x"): Step("b0", (Persist(None),))}
    model = model_of(rules, to("a0"), to("b0", n2="x"), **parts)
    states = [each._replace(flight=[]) for each in reachable(model)]

    certify(model, Claim(states, stand_in=lambda *_: None))


@pytest.mark.parametrize("state", ["b0", "b1", "b2"])
@pytest.mark.parametrize(
    "effect",
    [lambda _: to("bad"), lambda x: to(x, n1="y"), lambda x: deciding(x, "on"), lambda _: RAISES],
    ids=["moves", "sends", "is recorded", "raises"],
)
def test_a_live_message_is_not_dead(state: str, effect: Callable[[str], Step[str]]) -> None:
    rules: Rules = {"b0": to("b1", n1="z"), "b1": to("b2"), (state, "x"): effect(state)}
    model, states = with_and_without_x(rules)

    claim = Claim(states, standing_in({("b0", "x"): None}))
    assert_rejected(model, claim, f"is not dead in .*'{state}'")


@pytest.mark.parametrize("subject", [Subject.NODE, Subject.HISTORY])
def test_a_dead_message_hides_no_step_that_violates_by_changing_nothing(subject: Subject) -> None:
    model, states = with_and_without_x({("b0", "x"): to("b0")})
    model = replace(model, properties=(prop(subject, lambda old, new: old != new, Kind.STEP),))

    claim = Claim(states, standing_in({("b0", "x"): None}))
    assert_rejected(model, claim, "is not dead|a step violates wanted")


ALIKE: Rules = {("b0", "x"): to("b1", n1="z"), ("b0", "y"): to("b1", n1="z")}


@pytest.mark.parametrize("table", [{("b0", "x"): "y"}, {("b0", "y"): "x"}], ids=["y", "x"])
def test_either_of_two_equivalent_messages_may_be_the_stand_in(table: Any) -> None:
    model, states = with_and_without_x(ALIKE, sent="y")

    certify(model, Claim(states, standing_in(table)))
    assert_rejected(model, Claim(states), "an initial state is not covered")


@pytest.mark.parametrize("table", [{("b0", "x"): "y"}, {("b0", "y"): "x"}], ids=["y", "x"])
@pytest.mark.parametrize(
    "difference",
    [{("b0", "x"): to("bad", n1="z")}, {("b0", "x"): to("b1", n1="w")}, {("b1", "x"): to("bad")}],
    ids=["target", "message", "later"],
)
def test_a_wrong_stand_in_is_rejected(table: Any, difference: Rules) -> None:
    model, states = with_and_without_x({**ALIKE, **difference}, sent="y")

    assert_rejected(model, Claim(states, standing_in(table)), "is not equivalent")


# --- symmetry ----------------------------------------------------------------------------------

TO_BOTH: Rules = {"s0": to("s1", n1="x", n2="x")}


def up_to_symmetry(**parts: Any) -> tuple[Model, Claim]:
    """Return a symmetric model, and a claim without the state in which only n2 has moved."""
    model = model_of(TO_BOTH, to("s0"), to("s0"), symmetry=((N1, N2),), **parts)
    states = [each for each in reachable(model) if names(each) != "s0 s1"]
    return model, Claim(states, generators=Symmetry.of(model).generators)


def test_a_state_stands_for_its_images() -> None:
    model, claim = up_to_symmetry()

    certify(model, claim)
    assert_rejected(model, replace(claim, generators=()), "a successor is not covered")


@dataclass(frozen=True)
class Biased(Automata):
    """A node that has not moved is led astray by n2, but not by n1."""

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        return to("bad") if (state, source) == ("s0", N2) else None


def test_an_asymmetric_handler_is_rejected() -> None:
    model, claim = up_to_symmetry()
    protocol = Biased((to("s0"), to("s0")), {"s0": TO_BOTH["s0"]})

    assert_rejected(replace(model, protocol=protocol), claim, "the model is not symmetric")


class Suspicious(Decisions):
    """Records whether n2 has decided."""

    def record(self, history: Any, event: Any) -> bool:
        return bool(history or event.node == N2)


def test_an_asymmetric_monitor_is_rejected() -> None:
    """In the claim only n1 crashes, so that no step from a box is a decision of n2."""
    parts = {"faults": Faults(crashes=1), "symmetry": ((N1, N2),), "monitor": Suspicious()}
    model = model_of({"restarted": deciding("s1", "on")}, to("s0"), to("s0"), **parts)
    states = [each for each in reachable(model) if each.locals[1].state == "s0"]

    claim = Claim(states, generators=Symmetry.of(model).generators)
    assert_rejected(model, claim, "the model is not symmetric")


def test_an_asymmetric_invariant_is_rejected() -> None:
    in_order = prop(Subject.NODES, lambda nodes: tuple(nodes) != ("s0", "s1"))

    assert_rejected(*up_to_symmetry(properties=(in_order,)), "a state violates wanted")


def test_a_generator_must_be_a_permutation() -> None:
    def merge(value: Any) -> Any:
        is_bad = isinstance(value, LocalState) and value.state == "bad"
        return replace(value, state="b1") if is_bad else "b1" if value == "bad" else value

    start = (to("a0", n2="x"), to("b0"))
    states = reachable(model_of({("b0", "x"): to("b1", n1="y")}, *start))
    model = model_of({("b0", "x"): to("bad", n1="y")}, *start)

    assert_rejected(model, Claim(states, generators=[merge]), "not symmetric|not a permutation")
