"""Dead-message elimination: in each model here, X looks dead at B, and is needed after all."""

from itertools import pairwise

import pytest

from paxiom import Faults, ModelError, Network, NodeId, Persist, Step, Subject, check
from paxiom.spec.property import Kind
from support.models.transition_tables import verdict
from support.models.two_node_rules import (
    RAISES,
    A,
    B,
    Letter,
    Letters,
    Rules,
    letters,
    prop,
    sending,
)


@pytest.mark.parametrize(
    "step",
    [RAISES, Step("b0", (Persist("bad"),)), Step("b0", (Persist("bad"), Persist(None)))],
    ids=["an exception", "a write", "a write that only a crash keeps"],
)
def test_a_message_may_have_an_effect_without_changing_the_state(step: Step[str]) -> None:
    rules = {("a0", "go"): sending("a1", "X"), ("b0", "X"): step}

    assert verdict(letters(rules, faults=Faults(crashes=1, nodes=(B,)))) == "VIOLATED"


@pytest.mark.parametrize("needing", ["b2", "b3"])
def test_a_message_is_live_if_any_successor_needs_it(needing: str) -> None:
    rules = {
        ("a0", "go"): sending("a1", "XY"),
        ("b0", "Y"): Step("b1"),
        ("b1", "one"): Step("b2"),
        ("b1", "two"): Step("b3"),
        (needing, "X"): Step("bad"),
    }

    assert verdict(letters(rules)) == "VIOLATED"


@pytest.mark.parametrize(
    "ending",
    [
        {("a6", "go"): sending("late", "XY")},
        {
            ("a6", "go"): sending("a7", "V"),
            ("b0", "V"): sending("b2", "Z", to=A),
            ("a7", "Z"): sending("late", "XY"),
            ("b2", "Y"): Step("b1"),
        },
    ],
    ids=["a known step", "a new step"],
)
def test_a_message_is_live_before_a_state_in_which_it_is_known_to_be_live(ending: Rules) -> None:
    """The short run shows that "b1" needs X. Only in the long one does X have to wait for Y."""
    short_run = {
        ("a0", "hurry"): sending("waiting", "Y"),
        ("b0", "Y"): sending("b1", "Z", to=A),
        ("waiting", "Z"): sending("early", "X"),
        ("b1", "X"): Step("seen"),
    }
    delay = {(f"a{old}", "go"): Step(f"a{new}") for old, new in pairwise(range(7))}
    not_seen_late = prop(Kind.ALWAYS, Subject.NODES, lambda nodes: nodes != ("late", "seen"))
    model = letters({**short_run, **delay, **ending}, not_seen_late, network=Network())

    assert verdict(model) == "VIOLATED"


def test_a_search_restarts_if_any_state_has_dropped_a_live_message() -> None:
    """X is dropped in "b1". The mark spreads on to "b0", where the budget never lets X arrive."""
    rules = {
        ("b0", "turn"): sending("b1", "Z", to=A),
        ("b1", "turn"): Step("b0"),
        ("a0", "Z"): sending("a1", "X"),
        ("a1", "go"): sending("a2", "Y"),
        ("b1", "Y"): Step("b2"),
        ("b2", "X"): Step("bad"),
    }

    assert verdict(letters(rules, network=Network(), timer_budgets={"turn": 1})) == "VIOLATED"


def test_a_speculative_call_that_has_dropped_a_message_is_checked_for_purity() -> None:
    """A step with a cost leads to "b2", so X is first tried there by a single, unchecked call."""

    class Impure(Letters):
        def receive(self, state: str, source: NodeId, message: Letter) -> Step[str] | None:
            if (state, message.text) == ("b2", "X") and next(iter({1, 2})) == 2:
                return Step("bad")
            return super().receive(state, source, message)

    rules = {("a0", "go"): sending("a1", "XY"), ("b0", "Y"): Step("b1"), ("b1", "pay"): Step("b2")}
    rules |= {("b1", "X"): Step("b3")}
    model = letters({}, protocol=Impure(rules), network=Network(), timer_budgets={"pay": 1})

    with pytest.raises(ModelError, match="order of a set"):
        check(model)
