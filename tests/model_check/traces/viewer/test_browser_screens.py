"""What a phone and a laptop show of a page, in Chromium."""

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from paxiom import Run, check, node_ids
from support.helpers import command
from support.helpers.browser import LAPTOP, PHONE, Reader
from support.helpers.checkout import SOURCE
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json
from support.models import kinds_of_trace as kinds
from support.models.from_functions import N1, Scripted, model_of

if TYPE_CHECKING:
    from playwright.sync_api import ViewportSize

pytestmark = pytest.mark.thorough

LOCK_SERVICE = SOURCE / "examples" / "lock_service"
SNAPSHOTS = "raft-snapshots.ForgetsNewerEntries"


def test_a_phone_closes_the_help_by_its_button_or_beside_it(reader: Reader) -> None:
    tab = reader.show(mutant_trace(SNAPSHOTS), screen=PHONE)

    tab.tap("#ask-help")
    tab.touchscreen.tap(8, 8)
    assert not tab.is_visible("#help")

    tab.tap("#ask-help")
    tab.locator(".legend li").last.scroll_into_view_if_needed()
    button = tab.get_by_role("button", name="Close").bounding_box()
    assert button
    tab.touchscreen.tap(button["x"] + 5, button["y"] + 5)
    assert not tab.is_visible("#help")


def test_a_phone_scrolls_to_the_acting_node_and_no_further(reader: Reader) -> None:
    run = Run(model_of(Scripted(lambda *_: "done", nodes=node_ids(5))))
    for node in ("n1", "n4", "n5"):
        run.fire(node, "a")
    tab = reader.show(as_json(run.trace), screen=PHONE)
    positions = []

    for node in ("n5", "n4", "n1"):
        names, acting = (tab.locator(cell).first.bounding_box() for cell in (".role th", ".acting"))
        assert names
        assert acting
        assert node in tab.inner_text(".acting")
        assert 0 < names["x"] <= acting["x"] - names["width"] + 1
        assert acting["x"] + acting["width"] < PHONE["width"]
        positions.append(tab.locator(".role").evaluate("(table) => table.scrollLeft"))
        tab.tap("#previous")

    assert positions[0] == positions[1] > positions[2]


def test_the_labels_of_violations_are_whole(reader: Reader, screen: ViewportSize) -> None:
    document = mutant_trace(SNAPSHOTS)
    document["steps"][-1]["violates"] += ["leader completeness", "state machine safety"]
    tab = reader.show(document, screen=screen)

    is_whole = tab.locator(".row .chip.bad").evaluate_all(
        """(labels) => labels.map((label) => {
            const text = document.createRange();
            text.selectNodeContents(label);
            const [inner, outer, row] = [text, label, label.closest(".row")].map(
                (each) => each.getBoundingClientRect());
            return inner.right <= outer.right - 6.99 // the padding and the border
                && outer.right <= row.right && outer.bottom <= row.bottom + 1;
        })"""
    )

    assert is_whole == [True] * 3


def test_a_long_record_within_a_record_has_a_row_for_each_field(reader: Reader) -> None:
    tab = reader.show(mutant_trace(SNAPSHOTS), screen=LAPTOP)
    stable = tab.locator(".states tr", has_text="server.stable")

    names = stable.locator("th").all_text_contents()
    assert {"server.stable.term", "server.stable.log.snapshot.index"} <= set(names)
    assert max(stable.evaluate_all("(rows) => rows.map((row) => row.offsetHeight)")) < 4 * 16


@pytest.mark.parametrize(
    ("before", "after"),
    [("אב", "גד"), ("بت ث", "جح خ"), (("אב", "הו"), ("זח", "גד", "שת"))],
    ids=["Hebrew", "Arabic", "tuples"],
)
def test_a_change_of_right_to_left_values_is_drawn_from_old_to_new(
    reader: Reader, before: str | tuple[str, ...], after: str | tuple[str, ...]
) -> None:
    run = Run(model_of(Scripted(lambda *_: after, before)))
    run.fire(N1, "a")
    tab = reader.show(as_json(run.trace), screen=LAPTOP)
    values = [*before, *after] if isinstance(before, tuple) else [before, after]

    for selector in (".row .changes", ".outcome li"):
        lefts = tab.locator(selector).evaluate(
            """(change, values) => values.map((value) => {
                const texts = document.createTreeWalker(change, NodeFilter.SHOW_TEXT);
                while (texts.nextNode() && !texts.currentNode.data.includes(value));
                const range = document.createRange();
                const start = texts.currentNode.data.indexOf(value);
                range.setStart(texts.currentNode, start);
                range.setEnd(texts.currentNode, start + value.length);
                return range.getBoundingClientRect().left;
            })""",
            values,
        )
        assert lefts == sorted(set(lefts))


def test_a_saved_page_shows_a_float_as_python_does(reader: Reader) -> None:
    run = Run(model_of(Scripted(lambda *_: (1.0, 1, 1e16, 0.5, -0.0))))
    run.fire(N1, "a")

    tab = reader.show(as_json(run.trace))

    assert tab.inner_text(".states td") == "(1.0, 1, 1e+16, 0.5, -0.0)"


def test_a_phone_shows_the_lines_of_the_log_that_a_run_explains(
    paxiom: command.Run, reader: Reader
) -> None:
    log = LOCK_SERVICE / "good.jsonl"
    paxiom("replay", str(log), str(LOCK_SERVICE / "lock.py"), "--logged=logged", "--html=run.html")

    tab = reader.visit(Path("run.html").resolve().as_uri(), screen=PHONE)

    assert "This run explains 20 lines of" in tab.inner_text("#why")
    labels = tab.locator(".row .chip:visible").all_inner_texts()
    assert sorted(labels) == sorted(f"line {number}" for number in range(1, 21))
    assert "good.jsonl, line 20" in tab.inner_text(".outcome")
    assert tab.evaluate("document.documentElement.scrollWidth") == PHONE["width"]


def test_a_page_shows_the_line_that_no_run_explains(paxiom: command.Run, reader: Reader) -> None:
    log = LOCK_SERVICE / "bad.jsonl"
    paxiom("replay", str(log), str(LOCK_SERVICE / "lock.py"), "--logged=logged", "--html=run.html")

    tab = reader.visit(Path("run.html").resolve().as_uri(), screen=PHONE)

    assert tab.inner_text("#title") == f"VIOLATED Lock: no run explains {log}, line 4"
    assert '"event": "remove"' in tab.inner_text("#why")
    assert '{"client": "n1", "event": "release"}' in tab.inner_text("#why")
    assert "no run explains them" in tab.inner_text("table.properties .bad")
    assert tab.evaluate("document.documentElement.scrollWidth") == PHONE["width"]


def test_a_step_on_shared_variables_names_no_cause(reader: Reader) -> None:
    trace = check(kinds.system_lasso, reference=True).trace
    assert trace

    assert "caused by" not in reader.show(as_json(trace)).inner_text(".outcome")
