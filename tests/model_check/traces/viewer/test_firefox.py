"""The page in Firefox: the basic use that test_browser.py tests in Chromium."""

from pathlib import Path

import pytest

from paxiom.model_check.traces.viewer.page import page_of
from support.helpers.firefox import started
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import read

pytestmark = pytest.mark.slow

HOME = "\ue011"  # WebDriver's codes of these keys
RIGHT = "\ue014"
ARROW_WIDTHS = "[...document.querySelectorAll('.message')].map((each) => each.getBBox().width)"
IS_HELP_OPEN = "document.getElementById('help').checkVisibility()"


def test_firefox_opens_a_page_at_the_violation_and_moves_between_steps(tmp_path: Path) -> None:
    document = mutant_trace("paxos.VotesDespitePromise")
    document["steps"][-1]["after"]["state"]["weight"] = 1.0
    file = tmp_path / "run.html"
    file.write_text(page_of(read(document)), encoding="utf-8")

    with started(tmp_path / "profile") as tab:
        tab.command("Navigate", url=file.as_uri())

        assert tab.text("#title").startswith("Shortest counterexample to agreement: 18 steps")
        assert "No two decisions have different values." in tab.text("#why")
        assert "violates agreement" in tab.text("#panel .step")
        assert "✗ agreement" in tab.text('#steps-1 [aria-selected="true"]')
        assert "1.0" in tab.text(".states").split()
        assert max(tab.evaluate(ARROW_WIDTHS)) > 100

        tab.press(HOME, RIGHT, "j")
        assert tab.text("#position") == "2 of 18"
        tab.click("#step-1-3")
        assert tab.evaluate("location.hash") == "#step=3"

        tab.click("#ask-help")
        assert tab.evaluate(IS_HELP_OPEN)
        tab.click("#close-help")
        assert not tab.evaluate(IS_HELP_OPEN)
