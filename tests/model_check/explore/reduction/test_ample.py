"""The conditions of ample sets: each model here gets HOLDS without one of them.

A timer that fires only after GST sends one wave of messages. A is asked for an ample set first.
"""

from typing import Any

import pytest

from paxiom import Bound, Decide, Model, Network, Property, Send, Step, Subject, after_gst
from paxiom.spec.property import Kind
from support.models.transition_tables import verdict
from support.models.two_node_rules import (
    NEVER_BAD,
    A,
    AfterOpening,
    B,
    Letter,
    Rules,
    letters,
    prop,
    unless_numbered,
)

ANYTHING = prop(Kind.ALWAYS, Subject.NODES, lambda _: True)
OPEN = Decide("open")


def wave(to_a: str, rules: Rules, *properties: Property, **changes: Any) -> Model:
    """Send Y to B and some letters to A, which is then in "a1"."""
    sent = (*(Send(A, Letter(text)) for text in to_a), Send(B, Letter("Y")))
    before = letters(
        {("a0", "go"): Step("a1", sent), **rules},
        ANYTHING,
        network=Network(),
        monitor=AfterOpening(),
        observe=unless_numbered,
        timer_budgets={"go": 0},
    )
    return after_gst(before, *properties, **changes)


def test_a_pruned_delivery_is_no_ample_set() -> None:
    rules = {("a1", "X"): Step("a2"), ("b0", "Y"): Step("bad")}
    bound = Bound("before a2", lambda state: state != "a2")

    assert verdict(wave("X", rules, NEVER_BAD, bounds=(bound,))) == "VIOLATED"


def test_a_delivery_that_the_monitor_records_is_visible() -> None:
    rules = {("a1", "X"): Step("a2", (OPEN,)), ("b0", "Y"): Step("moved")}
    opens_first = prop(Kind.ALWAYS, Subject.NODE_AND_HISTORY, lambda *seen: seen != ("moved", ()))

    assert verdict(wave("X", rules, opens_first)) == "VIOLATED"


@pytest.mark.parametrize(("invisible", "visible"), ["XZ", "ZX"])
def test_a_node_with_one_visible_delivery_has_no_ample_set(invisible: str, visible: str) -> None:
    """B must move before A takes either message, since the invisible one disables the other."""
    rules = {
        ("a1", invisible): Step("a2"),
        ("a1", visible): Step("a3", (Decide("late"),)),
        ("b0", "Y"): Step("b1", (OPEN,)),
    }
    never_late = prop(Kind.ALWAYS, Subject.HISTORY, lambda history: "late" not in history)

    assert verdict(wave("XZ", rules, never_late)) == "VIOLATED"


@pytest.mark.parametrize(("first", "second"), ["XZ", "ZX"])
def test_an_ample_set_has_every_delivery_of_its_node(first: str, second: str) -> None:
    rules = {("a1", first): Step("a2"), ("a1", second): Step("a3"), ("a2", second): Step("bad")}

    assert verdict(wave("XZ", rules, NEVER_BAD)) == "VIOLATED"


@pytest.mark.parametrize(
    ("subject", "after_b"), [(Subject.NODES, ("", "moved")), (Subject.HISTORY, ("open",))]
)
def test_an_action_property_sees_an_invisible_delivery_after_another_node_has_moved(
    subject: Subject, after_b: object
) -> None:
    rules = {("a1", "X"): Step("a2"), ("b0", "Y"): Step("moved", (OPEN,))}
    moves_last = prop(Kind.STEP, subject, lambda before, _: before != after_b)

    assert verdict(wave("X", rules, NEVER_BAD, moves_last)) == "VIOLATED"
