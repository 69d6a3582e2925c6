"""The lanes and rows of a diagram in Chromium, on a phone and on a laptop."""

from dataclasses import dataclass
from itertools import chain, combinations

import pytest

from paxiom import Model, NodeId, Protocol, Run, Send, Step, check, node_ids
from paxiom.model_check.base.json_values import Json, short, to_json
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.recording import behaviour_document
from support.helpers.browser import LAPTOP, PHONE, lanes, now, press
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json
from support.models.documented import from_guide, lock
from support.models.winners import Winners

pytestmark = pytest.mark.thorough

# The texts of a diagram that leave their row or its heading, or that an element hides a part of.
CUT = """() => [...document.querySelectorAll(".drawn .row, .heading")].flatMap((box) => {
    const texts = document.createTreeWalker(box, NodeFilter.SHOW_TEXT);
    const outer = box.getBoundingClientRect();
    const cut = [];
    while (texts.nextNode()) {
        const range = document.createRange();
        range.selectNode(texts.currentNode);
        const { width, right, top, bottom } = range.getBoundingClientRect();
        const { overflow } = getComputedStyle(texts.currentNode.parentElement);
        const isOutside = right > outer.right + 1 || top < outer.top - 1 || bottom > outer.bottom + 1;
        if (width > 0 && (isOutside || overflow !== "visible")) cut.push(texts.currentNode.data);
    }
    return cut;
})"""
# For each row in sight: its step, and whether a symbol is at the height of its middle.
MARKED = """() => [...document.querySelectorAll(".row")].flatMap((row) => {
    const stage = document.getElementById("stage").getBoundingClientRect();
    if (!row.closest(".drawn") || row.dataset.step === "0") return [];
    const { top, bottom } = row.getBoundingClientRect();
    if (bottom < stage.top || top > stage.bottom) return [];
    const picture = row.closest(".sheet").querySelector(".picture");
    const y = (top + bottom) / 2 - picture.getBoundingClientRect().top;
    const isNear = (symbol) => Math.abs(symbol.getAttribute("y") - y) <= 1;
    return [[Number(row.dataset.step), [...picture.querySelectorAll("use")].some(isNear)]];
})"""


def marked_steps(tab):
    """Return the steps in sight. Each must have its symbol."""
    tab.evaluate("new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")
    marked = tab.evaluate(MARKED)
    assert marked
    assert [step for step, has_symbol in marked if not has_symbol] == []
    return [step for step, _ in marked]


def winning(clients):
    """Return the trace in which the second client alone takes two steps."""
    run = Run(Model(protocol=Winners(clients), properties=()))
    for name in ("test", "take"):
        run.fire("state", f"{name}({short(to_json(clients[1]))})")
    return as_json(run.trace)


@pytest.mark.parametrize(
    ("clients", "names"),
    [
        ((0, 1, 2), ["0", "1", "2"]),
        ((("dc1", 1), ("dc2", 1)), ["(dc1, 1)", "(dc2, 1)"]),
        (("ann", "bob"), ["ann", "bob"]),
    ],
)
def test_each_client_has_one_lane(reader, screen, clients, names):
    tab = reader.show(winning(clients), screen=screen)

    assert lanes(tab) == names
    positions = tab.locator(".picture use").evaluate_all(
        "(all) => all.map((x) => x.getAttribute('x'))"
    )
    assert positions == [tab.locator(".picture .lane").nth(1).get_attribute("x1")] * 2


def test_a_starved_process_has_a_lane(reader, screen):
    trace = check(from_guide("spin_lock").model).trace

    assert lanes(reader.show(as_json(trace), screen=screen)) == ["p", "q", "system"]


@pytest.mark.parametrize(
    "clients",
    [
        ("coordinator", "participant", "timekeeper"),
        tuple(f"replica{n}" for n in range(8)),
        tuple(range(12)),
    ],
)
def test_the_name_of_a_lane_is_in_one_piece_and_covers_no_other(reader, screen, clients):
    tab = reader.show(winning(clients), screen=screen)

    pieces = tab.locator(".lane-names b").evaluate_all(
        """(names) => names.map((name) => {
            const range = document.createRange();
            range.selectNodeContents(name);
            return [...range.getClientRects()].map(({ left, right, top }) => [top, left, right]);
        })"""
    )

    assert [len(name) for name in pieces] == [1] * len(clients)
    for (top, _, right), (other_top, left, _) in combinations(chain(*pieces), 2):
        assert right <= left or top != other_top
    assert tab.evaluate(CUT) == []
    assert tab.locator("#steps-1").bounding_box()["width"] <= screen["width"]


def unguarded():
    return as_json(check(lock.model(guarded=False)).trace)


@pytest.mark.parametrize("count", [1, 2], ids=["alone", "compared"])
@pytest.mark.parametrize(
    "name", ["lock", "raft.CommitsOldTerms", "raft-snapshots.ForgetsNewerEntries"]
)
def test_no_text_of_a_diagram_is_cut(reader, screen, name, count):
    first = unguarded() if name == "lock" else mutant_trace(name)

    tab = reader.show(*[first, mutant_trace("paxos.VotesDespitePromise")][:count], screen=screen)

    assert tab.locator("#steps-1 .changes").count() > 9
    assert tab.evaluate(CUT) == []
    assert tab.locator("#steps-1").bounding_box()["width"] <= screen["width"]


def test_the_symbols_follow_the_rows_of_two_traces_when_the_window_shrinks(reader):
    tab = reader.show(
        unguarded(), as_json(check(lock.model(protocol=lock.UnguardsEarly)).trace), screen=LAPTOP
    )

    tab.set_viewport_size(PHONE)

    assert marked_steps(tab)
    assert tab.evaluate(CUT) == []
    first, second = (tab.locator(f"#step-{side}-10").bounding_box() for side in (1, 2))
    assert (first["y"], first["height"]) == (second["y"], second["height"])


def test_a_phone_has_buttons_for_fingers(reader):
    tab = reader.show(unguarded(), screen=PHONE)

    boxes = [button.bounding_box() for button in tab.locator("nav button").all()]

    assert min(min(box["width"], box["height"]) for box in boxes) >= 44


# --- long traces -------------------------------------------------------------------------------


@dataclass(frozen=True)
class Token:
    """Passed on from node to node."""

    last: int
    round: int


@dataclass(frozen=True)
class Ring(Protocol[int, Token]):
    """The first node sends the token; each passes it on, and counts."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[int]:
        place = self.nodes.index(node)
        token = Token(1, 1)
        return Step(place, (Send(self.nodes[1], token),) if place == 0 else ())

    def receive(self, state: int, source: NodeId, message: Token) -> Step[int]:
        del source
        size = len(self.nodes)
        place = state % size
        following = Token((place + 1) % size, message.round + (place == size - 1))
        return Step(state + size, (Send(self.nodes[following.last], following),))


def ring(*, nodes: int, steps: int) -> dict[str, Json]:
    """Return the trace of a ring as JSON."""
    model = Model(name="ring", protocol=Ring(node_ids(nodes)), properties=())
    state = initial = next(initial_states(model))
    taken = []
    for _ in range(steps):
        (step,) = successors(model, state)
        assert step.target is not None
        taken.append(step)
        state = step.target
    return as_json(behaviour_document(model, Trace(initial, tuple(taken))))


@pytest.fixture(scope="module")
def long_trace():
    return ring(nodes=3, steps=3000)


def test_a_long_trace_is_drawn_only_where_it_is_in_sight(reader, screen, long_trace):
    tab = reader.show(long_trace, screen=screen)

    assert 3000 in marked_steps(tab)
    assert tab.locator(".picture use").count() <= 150
    tab.locator("#stage").evaluate("(stage) => (stage.scrollTop = stage.scrollHeight / 2)")
    assert all(1400 < step < 1600 for step in marked_steps(tab))
    assert tab.locator(".picture use").count() <= 150
    press(tab, "ArrowLeft")
    assert now(tab) == "2999"
    assert 2999 in marked_steps(tab)
    press(tab, "Home")
    assert 1 in marked_steps(tab)


def test_the_selected_step_stays_in_sight_when_the_window_shrinks(reader, long_trace):
    tab = reader.show(long_trace, screen=LAPTOP, fragment="#step=1540")

    tab.set_viewport_size(PHONE)

    assert 1540 in marked_steps(tab)


def test_a_printed_page_has_every_step(reader):
    tab = reader.show(ring(nodes=3, steps=200), screen=LAPTOP)

    tab.emulate_media(media="print")
    tab.evaluate("dispatchEvent(new Event('beforeprint'))")

    assert tab.locator("#stage").evaluate("(stage) => stage.scrollHeight === stage.clientHeight")
    assert tab.locator(".picture use").count() == 200


def test_the_browser_finds_any_step_of_a_long_trace(reader, long_trace):
    tab = reader.show(long_trace, screen=LAPTOP)
    tab.wait_for_selector("#step-1-2500", state="attached")

    assert tab.evaluate("find('Token(last=1, round=301)')")
    tab.evaluate("getSelection().anchorNode.parentElement.scrollIntoView({block: 'center'})")
    assert 901 in marked_steps(tab)
