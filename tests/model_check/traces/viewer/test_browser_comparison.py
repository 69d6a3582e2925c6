"""Two traces side by side, in Chromium."""

from collections.abc import Hashable
from dataclasses import dataclass
from enum import Enum
from typing import Any

import pytest

from paxiom import Decide, Persist, Run, Send, Step, Violated, check
from support.helpers.browser import Reader, now, press, rows
from support.helpers.trace_json import as_json
from support.models import kinds_of_trace as kinds
from support.models.documented import lock
from support.models.from_functions import N1, N2, N3, NODES, Scripted, model_of

pytestmark = pytest.mark.thorough

MARKUP = "<img src=x>"
STEPS: dict[Hashable, Step[Any]] = {
    "rest": Step("done"),
    "write": Step("done", [Persist(MARKUP), Send(N2, MARKUP)]),
    "fail": Step("bad"),
}


def trace_of(*steps: tuple[str, str], initial: str = "idle") -> dict[str, Any]:
    """Return the trace in which some nodes each take one of STEPS."""
    protocol = Scripted(lambda _, name: STEPS[name], initial, tuple(STEPS), NODES)
    run = Run(model_of(protocol))
    for node, name in steps:
        if name == "fail":
            with pytest.raises(Violated):
                run.fire(node, name)
        else:
            run.fire(node, name)
    return as_json(run.trace)


def test_traces_that_differ_only_at_first_are_not_the_same(reader: Reader) -> None:
    steps = [(node, "rest") for node in NODES]
    tab = reader.show(trace_of(*steps), trace_of(*steps, initial="new"))

    assert "first differ at the initial state" in tab.inner_text("#why")
    press(tab, "End")
    assert "in the same state, as far as they record it" in tab.inner_text(".apart")
    assert "Not recorded, so not compared" in tab.inner_text(".apart")
    tab.locator("#why").get_by_role("button", name="step 0").click()
    assert tab.locator(".apart b").all_inner_texts() == [f"the state of {node}" for node in NODES]
    assert "≠ differs" in tab.inner_text("#step-2-0")


def test_equal_traces_are_the_same(reader: Reader) -> None:
    tab = reader.show(trace_of((N1, "write")), trace_of((N1, "write")))

    assert "The two traces are the same" in tab.inner_text("#why")
    assert "≠" not in tab.inner_text("body")


def test_the_panel_names_the_disk_and_the_messages_that_differ(reader: Reader) -> None:
    tab = reader.show(trace_of((N1, "rest")), trace_of((N1, "write")))

    assert "same state" not in tab.inner_text(".apart")
    assert tab.locator(".apart b").all_inner_texts() == [
        "what the step does",
        "the disk of n1",
        "the messages in flight",
    ]
    assert tab.locator(".apart ins").all_inner_texts()[-2:] == [repr(MARKUP)] * 2
    press(tab, "c")
    assert tab.locator(".apart del").all_inner_texts()[-2:] == [repr(MARKUP)] * 2
    assert tab.locator("img").count() == 0


def test_the_filter_keeps_what_either_trace_needs(reader: Reader) -> None:
    first = trace_of((N1, "rest"), (N2, "rest"), (N3, "fail"))
    second = trace_of((N1, "rest"), (N2, "fail"))

    for traces in ((first, second), (second, first)):
        tab = reader.show(*traces)
        tab.get_by_label("Only relevant steps").check()
        assert rows(tab, 1) == rows(tab, 2) == ["0", "2", "3"]


def test_the_filter_keeps_the_first_difference(reader: Reader) -> None:
    first = trace_of((N1, "rest"), (N2, "rest"), (N3, "fail"))
    second = trace_of((N1, "write"), (N2, "fail"))

    tab = reader.show(first, second, fragment="#only=matters")

    assert rows(tab, 2) == ["0", "1", "2", "3"]
    press(tab, "End")
    assert "run 2 has ended: its state after step 2 is compared" in tab.inner_text(".apart")


def test_a_trace_that_has_ended_hides_no_steps(reader: Reader) -> None:
    first = trace_of((N1, "rest"), (N2, "rest"), (N3, "fail"))

    tab = reader.show(trace_of(), first)
    tab.get_by_label("Only relevant steps").check()

    assert "this trace has ended" in tab.inner_text("#steps-1 .fold")
    assert "step 2 hidden" in tab.inner_text("#steps-2 .fold")


def test_the_ending_of_the_second_trace_is_shown(reader: Reader) -> None:
    trace = check(kinds.stuttering, reference=True).trace
    assert trace
    stuttering = as_json(trace)

    tab = reader.show(stuttering | {"cycle": None}, stuttering)

    assert "first differ at step 2, in: their ending" in tab.inner_text("#why")
    assert "≠ differs, stutters forever" in tab.inner_text("#step-2-2")
    press(tab, "Home")
    tab.locator("#why p", has_text="Its ending: stuttering").get_by_role("button").click()
    assert (now(tab), "trace=2" in tab.url) == ("2", True)


def after(step, initial="idle"):
    """Return the trace in which n1 takes one step."""
    run = Run(model_of(Scripted(lambda *_: step, initial, nodes=NODES)))
    run.fire(N1, "a")
    return as_json(run.trace)


@pytest.mark.parametrize(
    ("effects", "shown"),
    [
        ([Persist(1), Send(N2, "a")], "Persist(1) → Send(to=n2, message=a)"),
        ([Send(N2, "a"), Persist(1)], "Send(to=n2, message=a) → Persist(1)"),
        ([Decide("a"), Persist(1)], "Decide(a) → Persist(1)"),
    ],
)
def test_the_panel_shows_a_difference_in_the_order_of_effects(reader, screen, effects, shown):
    tab = reader.show(after(Step(0, effects)), after(Step(0, effects[::-1])), screen=screen)

    first, second = tab.locator(".apart li").all_inner_texts()
    assert "effects[0]" in first
    assert shown in first
    assert "effects[1]" in second
    assert "afterwards, both traces are in the same state" in tab.inner_text(".apart")


@dataclass(frozen=True)
class Header:
    """Its text leaves out a field."""

    parent: str
    height: int

    def __str__(self):
        return f"H{self.height}"


@pytest.mark.parametrize(
    ("one", "other", "texts"),
    [
        (Header("a", 1), Header("b", 1), ["parent='a'", "parent='b'"]),
        ((Header("a", 1), 0), (Header("b", 1), 0), ["parent='a'", "parent='b'"]),
        (Enum("Old", "ON").ON, Enum("New", "ON").ON, ["Old.ON", "New.ON"]),
        (Enum("Mode", "ON").ON, "ON", ["Mode.ON", "'ON'"]),
    ],
)
def test_values_that_print_alike_are_told_apart(reader, screen, one, other, texts):
    sent = (after(Step(0, [Send(N2, message)])) for message in (one, other))
    compared = reader.show(*sent, screen=screen)
    changed = reader.show(after(Step(frozenset({other})), frozenset({one})), screen=screen)

    for element in (compared.locator(".apart li").last, changed.locator(".row .changes")):
        assert all(text in element.inner_text() for text in texts)


def test_a_comparison_opens_where_the_traces_part(reader, screen):
    traces = (
        check(lock.model(guarded=False)).trace,
        check(lock.model(protocol=lock.UnguardsEarly)).trace,
    )

    tab = reader.show(*map(as_json, traces), screen=screen)

    assert now(tab) == "2"
    assert "first differ at step 2, in: the variables." in tab.inner_text("#why")
    assert "inspect → guard" in tab.inner_text(".apart")
    assert now(reader.visit(tab.url.replace("step=2", "step=5"))) == "5"
