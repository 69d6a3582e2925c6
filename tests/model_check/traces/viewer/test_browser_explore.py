"""``paxiom explore`` in Chromium, as a user operates it."""

import json
import re
import subprocess
import threading
from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from paxiom import Faults, Model, NodeId, Protocol, Step, node_ids
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.traces.files import parse
from paxiom.model_check.traces.viewer.server import Server
from paxiom.model_check.traces.viewer.session import Session
from support.helpers.browser import Reader, lanes
from support.helpers.command import COMMAND
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import read
from support.models.documented import from_guide
from support.models.fault_free import raft
from support.models.from_functions import Scripted, model_of
from support.models.mutants import mutant_named
from support.models.raising_handler import raises

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page, Route

pytestmark = pytest.mark.thorough


@pytest.fixture
def server(request: pytest.FixtureRequest) -> Iterator[Server]:
    """Serve Raft, or a test's parameter: a model, or the name of a mutant with its trace."""
    model = getattr(request, "param", None) or raft(nodes=3, terms=1)
    if isinstance(model, str):
        session = Session(mutant_named(model).mutant_model(), read(mutant_trace(model)))
    else:
        session = Session(model)
    with Server(session, 0) as found:
        thread = threading.Thread(target=found.serve_forever, args=(0.01,))
        thread.start()
        yield found
        found.shutdown()
        thread.join()


@pytest.fixture
def tab(chromium: Browser, tmp_path: Path, server: Server) -> Iterator[Page]:
    """The explorer at the start; it must contact only its server and report no error."""
    reader = Reader(chromium, tmp_path)
    yield reader.visit(server.address)
    reader.close(server.address)


def now(tab: Page, step: int, words: str = "") -> None:
    """Wait until the panel shows a step."""
    tab.locator("#panel .step .number", has_text=str(step)).wait_for()
    tab.locator("#panel .step h2", has_text=words).wait_for()


def take(tab: Page, words: str) -> None:
    tab.locator(".choice:not(:disabled)", has_text=words).first.click()


def test_the_browser_goes_back_to_an_earlier_branch(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n1")
    now(tab, 1, "fires at n1")
    take(tab, "n2 receives RequestVote")
    now(tab, 2, "n2 receives")
    tab.keyboard.press("ArrowLeft")
    now(tab, 1)
    assert "n2 receives" in tab.locator(".choice.taken").inner_text()
    take(tab, "n3 receives RequestVote")
    now(tab, 2, "n3 receives")

    tab.go_back()
    now(tab, 1)
    tab.keyboard.press("ArrowRight")
    now(tab, 2, "n2 receives")


def test_the_browser_goes_back_while_the_page_is_drawn(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n1")
    now(tab, 1)
    take(tab, "n2 receives RequestVote")
    now(tab, 2)
    # Between this event and "hashchange", a click draws the page, as a response may.
    draw = "addEventListener('popstate', () => document.querySelector('[data-step=\"2\"]').click())"
    tab.evaluate(draw)

    tab.go_back()

    now(tab, 1)


def test_a_stale_response_is_ignored(tab: Page) -> None:
    for step in (1, 2, 3):
        tab.locator(".choice:not(:disabled):not(.taken)").first.click()
        now(tab, step)
    held: list[Route] = []
    tab.route("**/trace", lambda route: route.continue_() if held else held.append(route))
    tab.evaluate("history.back()")
    tab.wait_for_url("**/#step=2&*")

    tab.evaluate("history.back()")
    now(tab, 1)
    with tab.expect_event("requestfinished"):
        held[0].continue_()
    tab.evaluate("new Promise((done) => setTimeout(done, 100))")

    now(tab, 1)
    assert "#step=1&" in tab.url


def test_pruned_steps_are_listed_and_cannot_be_taken(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n1")
    now(tab, 1)

    cut = tab.locator(".choice:visible", has_text="fires at n1")

    assert "outside terms <= 1" in cut.first.inner_text()
    assert cut.first.is_disabled()


@pytest.mark.parametrize("server", [raft(terms=1, faults=Faults(crashes=1))], indirect=True)
def test_the_faults_of_a_node_are_behind_one_control_and_differ_in_label(tab: Page) -> None:
    group = tab.get_by_role("group", name="n2")
    group.wait_for()
    (event,) = group.locator(".choice:visible").all_inner_texts()
    assert "fires at n2" in event
    assert "crashes" not in tab.inner_text(".section.next")

    group.locator("summary").press("Enter")

    labels = group.locator("details .choice:visible").all_inner_texts()
    assert all("crashes" in each for each in labels)
    assert len({*labels}) == len(labels)
    (only_n3,) = [each for each in labels if re.search(r"\) to n3$", each)]
    group.locator("details .choice").nth(labels.index(only_n3)).press("Enter")
    now(tab, 1, "crashes")
    tab.locator(".choice:focus").wait_for()
    tab.keyboard.press("ArrowLeft")
    tab.locator("details .choice.taken:visible").wait_for()


@pytest.mark.parametrize("server", ["raft.CountsVotesTwice"], indirect=True)
def test_one_branches_off_from_a_counterexample_and_returns(tab: Page) -> None:
    title, last = tab.title(), len(mutant_trace("raft.CountsVotesTwice")["steps"])
    back = tab.get_by_role("button", name="Back to the opened trace")
    assert 'ounterexample to "election safety"' in title
    now(tab, last)
    assert not back.is_visible()

    for go_back, step in ((tab.go_back, 2), (back.click, last)):
        tab.locator("#step-1-2").click()
        tab.locator(".choices > .choice:enabled:not(.taken)").first.click()
        now(tab, 3)
        assert tab.title() == "Trace: 3 steps of CountsVotesTwice (raft)"
        go_back()
        now(tab, step)
        assert tab.title() == title


def test_the_explorer_works_by_keyboard_alone(tab: Page) -> None:
    for step in range(1, 3):
        tab.locator(".choice:not(:disabled):not(.taken)").first.wait_for()
        tab.locator(".choice:not(:disabled)").first.focus()
        tab.keyboard.press("Enter")
        now(tab, step)
        tab.locator(".choice:focus").wait_for()


def test_a_search_finds_an_example_or_reports_that_there_is_none(tab: Page) -> None:
    tab.get_by_label("property").select_option("some commit")
    tab.get_by_role("button", name="Find from here").click()
    tab.locator("#panel .witnessed", has_text="some commit").wait_for()
    assert "some commit: example found" in tab.locator("#outcome").inner_text()
    seen = tab.locator("#steps-1 .chip.seen").all_inner_texts()
    assert seen == ["✓ some leader", "✓ some commit"]

    tab.get_by_label("property").select_option("log matching")
    tab.get_by_role("button", name="Find from here").click()
    tab.locator("#outcome", has_text="log matching: no violation").wait_for()


def test_a_link_leads_to_the_same_path_and_step(tab: Page, server: Server) -> None:
    take(tab, "timer ELECTION fires at n1")
    now(tab, 1)
    take(tab, "n2 receives RequestVote")
    now(tab, 2)
    tab.keyboard.press("ArrowLeft")
    now(tab, 1)

    other = tab.context.new_page()
    other.goto(tab.url)
    other.wait_for_selector("html[data-ready]")

    now(other, 1, "fires at n1")
    assert "n2 receives" in other.locator("#step-1-2").inner_text()
    other.goto(f"{server.address}#step=1&path=999")
    other.locator("#problem", has_text="step 1 of this path is not enabled").wait_for()


def test_the_trace_can_be_saved(tab: Page, tmp_path: Path) -> None:
    take(tab, "timer ELECTION fires at n1")
    now(tab, 1)

    with tab.expect_download() as download:
        tab.get_by_role("button", name="Save trace").click()

    download.value.save_as(tmp_path / "run.json")
    document = parse("run.json", (tmp_path / "run.json").read_bytes())
    assert (document.verdict, len(document.steps)) == ("EXAMPLE", 1)
    assert json.dumps(document.steps[0].event).count("ELECTION") == 1


@pytest.mark.parametrize("server", [raises()], indirect=True, ids=["raises"])
def test_a_handler_that_raises_is_shown(tab: Page) -> None:
    take(tab, "timer tick")
    now(tab, 1)
    tab.get_by_role("button", name="Find from here").click()

    now(tab, 2, "its handler raises")

    assert "ValueError: <b>bang</b>" in tab.locator("#panel .step").inner_text()
    assert re.search(r"at \S+\.py:\d+", tab.locator("#panel .step").inner_text())
    assert "✗ no handler raises" in tab.locator("#step-1-2").inner_text()
    tab.locator(".section.next", has_text="none: the trace ends here").wait_for()


@pytest.mark.parametrize(
    "server",
    [mutant_named("raft.CountsVotesTwice").mutant_model()],
    indirect=True,
    ids=["raft.CountsVotesTwice"],
)
def test_a_search_finds_a_violation(tab: Page) -> None:
    tab.get_by_label("property").select_option("election safety")
    tab.get_by_role("button", name="Find from here").click()

    tab.locator("#panel .violated", has_text="election safety").wait_for()

    now(tab, 8)
    assert tab.locator(".logs th", has_text="♛").count() == 2


@pytest.mark.parametrize("server", [pbft(views=1)], indirect=True, ids=["pbft"])
def test_a_byzantine_node_is_marked(tab: Page) -> None:
    tab.get_by_role("group", name="n1").locator("summary").click()
    take(tab, "n1 is Byzantine from the start")
    now(tab, 1)
    take(tab, "n2 receives PrePrepare(view=0, slot=1, request=c1#1) from n1 (Byzantine)")
    now(tab, 2)

    assert tab.locator(".states thead .bad").all_inner_texts() == ["Byzantine"]


@dataclass(frozen=True)
class Digits(Protocol[int, None]):
    """Starts at 1 or 2, and appends a 5 or a 6."""

    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> list[Step[int]]:
        return [Step(1), Step(2)]

    def timers(self, state: int) -> tuple[str]:
        return ("append",)

    def fire(self, state: int, timer: Hashable) -> list[Step[int]]:
        return [Step(10 * state + 5), Step(10 * state + 6)]


@pytest.mark.parametrize("server", [Model(protocol=Digits(), properties=())], indirect=True)
def test_the_reader_chooses_an_initial_state_and_an_alternative(tab: Page) -> None:
    tab.select_option("#start-0", index=1)
    tab.get_by_text("initial state (n1: alternative 2 of 2)").first.wait_for()
    take(tab, "alternative 2 of 2")
    now(tab, 1, "alternative 2 of 2")
    tab.reload()
    now(tab, 1, "alternative 2 of 2")

    assert "26" in tab.locator("#panel .outcome").inner_text()


@pytest.mark.parametrize("server", ["raft.CountsVotesTwice"], indirect=True)
def test_a_counterexample_is_kept_and_saved_after_a_further_step(tab: Page) -> None:
    last = len(mutant_trace("raft.CountsVotesTwice")["steps"])
    tab.locator(".choices > .choice:enabled").first.click()
    now(tab, last + 1)

    with tab.expect_download() as download:
        tab.get_by_role("button", name="Save trace").click()

    document = parse("trace.json", download.value.path().read_bytes())
    assert document.verdict == "VIOLATED"
    assert tab.title().startswith("Counterexample to")
    assert f"ends at step {len(document.steps)}." in tab.inner_text("#why")


@pytest.mark.parametrize("fragment", ["path=99", "start=9.9.9", "path=0.x"])
def test_the_error_of_a_stale_link_stays(tab: Page, server: Server, fragment: str) -> None:
    other = tab.context.new_page()
    other.goto(f"{server.address}#{fragment}")
    other.locator(".choice").first.wait_for()

    assert "This link cannot be opened" in other.inner_text("#problem")


def test_a_command_takes_the_place_of_the_search(tab: Page, server: Server) -> None:
    server.commands = {"some commit": "paxiom check it"}
    tab.reload()

    tab.get_by_label("property").select_option("some commit")

    assert tab.inner_text("#outcome code") == "paxiom check it"
    assert tab.locator("#find").is_disabled()
    assert tab.locator("#find").evaluate("each => getComputedStyle(each).cursor") == "not-allowed"


def test_the_enabled_steps_stay_in_sight(tab: Page) -> None:
    tab.set_viewport_size({"width": 1366, "height": 680})
    for step, words in enumerate(("fires at n1", "n2 receives", "n1 receives RequestVote"), 1):
        take(tab, words)
        now(tab, step)

    for selector in (".choice", ".logs", "#find"):
        box = tab.locator(selector).first.bounding_box()
        assert box
        assert 0 < box["y"] < 680 - box["height"]


def test_a_found_goal_is_the_title_and_survives_a_reload(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n3")
    now(tab, 1)
    tab.get_by_label("property").select_option("some leader")
    tab.get_by_role("button", name="Find from here").click()
    now(tab, 3)

    for chosen in ("some leader", "log matching"):
        tab.get_by_label("property").select_option(chosen)
        tab.reload()
        tab.wait_for_selector("html[data-ready]")
        assert tab.input_value("#goal") == chosen
        assert tab.title().startswith('Run to "some leader": 3 steps')


def test_a_double_click_takes_one_step(tab: Page) -> None:
    entries = tab.evaluate("history.length")
    tab.locator(".choice:enabled").first.hover()
    tab.mouse.down()
    tab.mouse.up()
    now(tab, 1)
    tab.locator(".choice:enabled").first.hover()
    paths: list[list[int]] = []
    tab.on("request", lambda sent: paths.append(json.loads(sent.post_data or "{}").get("path")))

    tab.mouse.down(click_count=2)
    tab.mouse.up(click_count=2)

    with tab.expect_request("**/changed"):  # it follows any request that the click has sent
        tab.keyboard.press("End")
    assert not any(paths)
    assert tab.evaluate("history.length") == entries + 1


def test_a_step_that_is_taken_twice_before_it_arrives_is_one_entry(tab: Page) -> None:
    entries = tab.evaluate("history.length")

    tab.locator(".choice:enabled").first.evaluate("(step) => [step.click(), step.click()]")

    now(tab, 1)
    assert tab.evaluate("history.length") == entries + 1


@pytest.mark.parametrize("server", [model_of(Scripted(lambda *_: 1.0, 1e-07))], indirect=True)
def test_a_float_is_shown_and_saved_as_a_float(tab: Page) -> None:
    assert tab.inner_text(".states td") == "1e-07"
    take(tab, "timer a")
    now(tab, 1)

    with tab.expect_download() as download:
        tab.get_by_role("button", name="Save trace").click()

    assert tab.inner_text(".states td") == "1.0"
    (step,) = json.loads(download.value.path().read_bytes())["steps"]
    assert repr(step["after"]["state"]) == "1.0"


@pytest.mark.parametrize("server", [Model(protocol=Digits(), properties=())], indirect=True)
def test_cancel_stops_an_endless_search_in_the_server(tab: Page) -> None:
    take(tab, "alternative 1 of 2")
    now(tab, 1)
    cancel = tab.get_by_role("button", name="Cancel")
    assert not cancel.is_visible()

    with tab.expect_response("**/find") as response:
        tab.get_by_role("button", name="Find from here").click()
        cancel.click()

    assert response.value.json()["outcome"].endswith("the search was cancelled")
    assert tab.inner_text("#outcome") == "no handler raises: cancelled"
    assert not cancel.is_visible()
    assert tab.evaluate("document.activeElement.id") == "find"


# --- a search that ends late ----------------------------------------------------------------------


def held_search(tab: Page, goal: str, request: str = "find") -> Route:
    """Start a search, and hold back its first request of one kind."""
    held: list[Route] = []

    def hold(route: Route) -> None:
        held.append(route)
        tab.evaluate("document.body.dataset.held = 'yes'")

    tab.route(f"**/{request}", hold, times=1)
    tab.get_by_label("property").select_option(goal)
    tab.get_by_role("button", name="Find from here").click()
    tab.wait_for_selector("body[data-held]")
    return held[0]


@pytest.mark.parametrize("request_name", ["find", "trace"])
@pytest.mark.parametrize(("action", "step"), [("take", 2), ("select", 0), ("back", 0)])
def test_a_late_search_keeps_the_position_and_offers_its_trace(
    tab: Page, request_name: str, action: str, step: int
) -> None:
    take(tab, "timer ELECTION fires at n3")
    now(tab, 1)
    search = held_search(tab, "some leader", request_name)
    if action == "take":
        take(tab, "timer ELECTION fires at n2")
    elif action == "select":
        tab.locator("#step-1-0").click()
    else:
        tab.go_back()
    now(tab, step)
    address = tab.url

    search.continue_()

    tab.locator("#late", has_text="some leader: example found").wait_for()
    assert tab.url == address
    tab.get_by_role("button", name="Show its trace").click()
    tab.locator("#panel .witnessed", has_text="some leader").wait_for()
    assert tab.inner_text("#late") == ""
    tab.go_back()
    now(tab, step)


def test_a_late_search_does_not_replace_a_step_that_is_on_its_way(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n3")
    now(tab, 1)
    held: list[Route] = []
    tab.route("**/trace", lambda route: route.continue_() if held else held.append(route))
    take(tab, "timer ELECTION fires at n2")
    held_search(tab, "some leader").continue_()
    tab.locator("#late", has_text="example found").wait_for()

    held[0].continue_()

    now(tab, 2, "fires at n2")


def test_a_late_search_does_not_replace_a_later_search(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n3")
    now(tab, 1)
    search = held_search(tab, "some commit")
    tab.get_by_label("property").select_option("some leader")
    tab.get_by_role("button", name="Find from here").click()
    now(tab, 3)

    search.continue_()

    tab.locator("#late", has_text="some commit: example found").wait_for()
    assert tab.inner_text("#outcome") == "some leader: example found"
    tab.get_by_role("button", name="Dismiss").click()
    assert (tab.inner_text("#late"), tab.inner_text("#position")) == ("", "3 of 3")


@pytest.mark.parametrize("server", [raft(nodes=2, terms=1)], indirect=True, ids=["raft"])
def test_a_late_search_that_finds_nothing_says_where_it_began(tab: Page) -> None:
    take(tab, "timer ELECTION fires at n1")
    now(tab, 1)
    search = held_search(tab, "log matching")
    take(tab, "n2 receives")
    now(tab, 2)

    search.continue_()

    tab.locator("#late", has_text="no violation within the bounds from there").wait_for()
    assert tab.inner_text("#outcome") == ""
    tab.get_by_role("button", name="Show where it began").click()
    tab.locator("#outcome", has_text="no violation within the bounds from here").wait_for()
    now(tab, 1)


# --- an edit of the model -------------------------------------------------------------------------

SHOP = """from paxiom import Model, Protocol, Step

class Shop(Protocol):
    nodes = ("n1",)
    def start(self, node): return Step(0)
    def timers(self, state): return ("buy",)
    def fire(self, state, timer): return Step(self.price("cake"))

def model():
    import prices
    Shop.price = staticmethod(prices.price)
    return Model(protocol=Shop(), properties=())
"""
PRICES = "def price(item):\n    return {}[item]\n"


def test_after_an_edit_the_page_shows_the_code_that_runs(chromium: Browser, tmp_path: Path) -> None:
    (tmp_path / "<b>.py").write_text(SHOP)
    (tmp_path / "prices.py").write_text(PRICES)
    reader = Reader(chromium, tmp_path)
    words = [*COMMAND, "explore", "<b>.py"]
    with subprocess.Popen(words, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as command:  # noqa: S603 - our own command
        try:
            assert command.stdout
            address = command.stdout.readline().strip()
            (tmp_path / "prices.py").write_text("def price(item):\n    return None\n")
            tab = reader.visit(address)
            tab.locator("#changed", has_text="prices.py has changed").wait_for()
            take(tab, "buy")
            now(tab, 1, "its handler raises")
            assert "return {}[item]" in tab.inner_text(".source .decided")

            (tmp_path / "<b>.py").write_text(SHOP + "# more\n")
            tab.evaluate("dispatchEvent(new Event('focus'))")
            tab.locator("#changed", has_text="<b>.py, prices.py have changed").wait_for()
            assert "restart paxiom explore" in tab.inner_text("#changed")
            reader.close(address)
        finally:
            command.terminate()


# --- on a phone and on a laptop ----------------------------------------------------------------

ON_SPIN_LOCK = pytest.mark.parametrize("server", [from_guide("spin_lock").model], indirect=True)


@pytest.fixture
def sized(tab, screen):
    tab.set_viewport_size(screen)
    return tab


@ON_SPIN_LOCK
def test_the_lanes_stay_in_place_as_processes_first_act(sized) -> None:
    assert lanes(sized) == ["p", "q", "system"]
    for number, step in enumerate(["acquire(q)", "release"], 1):
        take(sized, step)
        now(sized, number, step)
        assert lanes(sized) == ["p", "q", "system"]


@pytest.mark.parametrize("server", [from_guide("cache").model(cached=True)], indirect=True)
def test_each_alternative_says_what_it_would_change(sized) -> None:
    choices = sized.locator(".choice", has_text="begin(a)")
    choices.first.wait_for()

    read, write = choices.all_inner_texts()

    assert "clients[a].pc: idle → read" in read
    assert "clients[a].pc: idle → write" in write
    assert sized.evaluate("document.documentElement.scrollWidth") == sized.viewport_size["width"]


def test_a_choice_of_a_node_says_what_it_would_change_and_send(sized) -> None:
    text = sized.locator(".choice", has_text="fires at n2").first.inner_text()

    assert "stable.term: 0 → 1" in text
    assert "RequestVote(term=1, last_index=0, last_term=0) to n1, n3" in text


def test_an_old_tab_is_sent_to_the_new_url(chromium, tmp_path, server, screen) -> None:
    reader = Reader(chromium, tmp_path)
    tab = reader.visit(server.address, screen=screen)
    tab.locator(".choice").first.wait_for()
    server.token = "another"  # noqa: S105 - as after a restart on the same port

    take(tab, "fires at n1")

    assert "has been restarted" in tab.locator("#problem:visible").inner_text()
    assert "new URL" in tab.inner_text("#problem")
    tab.context.close()


def test_a_double_click_starts_one_search(sized) -> None:
    held = []
    sized.route("**/find", lambda route: held.append(route))  # noqa: PLW0108 - Playwright marks it

    sized.dblclick("#find")
    take(sized, "fires at n1")  # its response comes after any request of the clicks
    now(sized, 1)

    assert len(held) == 1


@pytest.mark.parametrize("server", [model_of(Scripted(lambda *_: "bad"))], indirect=True)
def test_the_focus_stays_in_the_list_if_no_step_is_left(sized) -> None:
    sized.locator(".choice").first.focus()
    sized.keyboard.press("Enter")
    sized.get_by_text("none: the trace ends here").wait_for()

    assert sized.evaluate("document.activeElement.textContent") == "Enabled steps"
