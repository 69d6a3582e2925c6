"""The page of paxiom learn flp: its default path never decides, but other choices do."""

import pytest

from paxiom.impl.ben_or import VALUES
from paxiom.model_check.learn.flp.page import map_data, valency_page
from paxiom.model_check.learn.flp.valency import ValencyMap, explore
from support.browser import Reader, press


@pytest.fixture(scope="module")
def found() -> ValencyMap:
    """The states that follow the inputs 0, 1 and 1."""
    zero, one = VALUES
    return explore((zero, one, one))


@pytest.mark.thorough
def test_the_next_step_stays_bivalent_as_long_as_possible(found: ValencyMap) -> None:
    states = map_data(found)["states"]
    assert isinstance(states, list)
    ends = {len(states) - 2: "0", len(states) - 1: "1"}
    for start, first in enumerate(states[:-2]):
        here = start
        for _ in range(len(states)):
            if here in ends:
                break
            here = states[here]["steps"][states[here]["next"]]["to"]
        assert ends.get(here, "0 or 1") == first["can"]


@pytest.mark.browser
def test_a_user_can_follow_the_lasso_and_leave_it(reader: Reader, found: ValencyMap) -> None:
    file = reader.folder / "flp.html"
    file.write_text(valency_page(found), encoding="utf-8")
    tab = reader.visit(file.as_uri())

    assert "bivalent" in tab.inner_text("#panel .step")
    press(tab, *["ArrowRight"] * 6)
    assert "The same state as after step 0" in tab.inner_text("#panel")
    press(tab, "ArrowLeft", "ArrowLeft")
    assert tab.locator("#position").inner_text() == "step 4"
    tab.locator(".choice:has(.zero)").click()
    assert "0-valent" in tab.inner_text("#panel .step")
    while tab.locator("#next").is_enabled():
        press(tab, "ArrowRight")
    assert "0 is decided" in tab.inner_text("#panel")
