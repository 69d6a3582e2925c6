"""The tables of states in Chromium."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import pytest

from paxiom import (
    Faults,
    Model,
    NodeId,
    Persist,
    Protocol,
    Roles,
    Run,
    Step,
    Subject,
    always,
    check,
    node_ids,
)
from paxiom.protocols import raft
from support.helpers.browser import Reader, now, press
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json

if TYPE_CHECKING:
    from playwright.sync_api import Page

pytestmark = pytest.mark.thorough

NODES = node_ids(5)


@dataclass(frozen=True)
class Idle:
    """A client without a job."""

    id: NodeId


@dataclass(frozen=True)
class Busy:
    """A client with a job."""

    id: NodeId
    job: str


@dataclass(frozen=True)
class Client(Protocol[Idle | Busy, None]):
    """Changes the class of its state."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Idle | Busy]:
        return Step(Idle(node))

    def timers(self, state: Idle | Busy) -> tuple[str]:
        return ("work",)

    def fire(self, state: Idle | Busy, timer: Hashable) -> Step[Idle | Busy]:
        return Step(Busy(state.id, "long" * 100))


@dataclass(frozen=True)
class Log:
    """What a server persists."""

    entries: tuple[int, ...] = ()


@dataclass(frozen=True)
class Store:
    """The state of a server."""

    log: Log = Log()
    writes: int = 0
    unused: None = None


@dataclass(frozen=True)
class Server(Protocol[Store, None]):
    """Persists only the first entry of its log."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Store]:
        return Step(Store())

    def recover(self, node: NodeId, record: Hashable) -> Step[Store]:
        return Step(Store(record if isinstance(record, Log) else Log()))

    def timers(self, state: Store) -> tuple[str]:
        return ("write",)

    def fire(self, state: Store, timer: Hashable) -> Step[Store]:
        log = Log((*state.log.entries, 7))
        effects = [] if state.writes else [Persist(log)]
        return Step(replace(state, log=log, writes=state.writes + 1), effects)


def shown(reader: Reader, run: Run) -> Page:
    tab = reader.show(as_json(run.trace))
    tab.set_viewport_size({"width": 1440, "height": 900})
    return tab


@pytest.fixture
def tab(reader: Reader) -> Page:
    """Show two clients and three servers."""
    roles = Roles(client=Client(NODES[:2]), server=Server(NODES[2:]))
    run = Run(Model(protocol=roles, properties=(), faults=Faults(crashes=1, nodes="server")))
    for node in ("n1", "n3", "n4"):
        run.fire(node)
    run.crash("n4")
    run.fire("n3")
    return shown(reader, run)


def texts(tab: Page, selector: str) -> list[str]:
    return [" ".join(each.split()) for each in tab.locator(f".states {selector}").all_inner_texts()]


def assert_in_sight(tab: Page, steps: int) -> None:
    """Assert that no step needs scrolling to see a cell; the page starts at the last step."""
    for _ in range(steps + 1):
        assert tab.locator(".states thead b").count() == len(NODES)
        assert tab.locator(".states :is(th, td)").evaluate_all(
            """(cells) => cells.every((cell) => {
                const { left, top, right, bottom } = cell.getBoundingClientRect();
                const corners = [[left + 2, top + 2], [right - 2, bottom - 2]];
                return corners.every((each) => cell.contains(document.elementFromPoint(...each)));
            })"""
        )
        assert tab.evaluate("document.getElementById('panel').scrollTop") == 0
        press(tab, "ArrowLeft")


def test_each_role_has_a_table_with_a_column_for_each_node(tab: Page) -> None:
    assert tab.locator(".states").count() == 2
    assert texts(tab, "thead tr") == ["client n1 n2", "server ▶ n3 n4 down n5"]
    assert texts(tab, "tbody th") == ["(class)", "job", "log.entries", "writes"]
    assert texts(tab, "tbody tr")[0] == "(class) Busy Idle"
    assert_in_sight(tab, 5)


def test_five_nodes_of_raft_are_in_sight(reader: Reader) -> None:
    run = Run(raft(nodes=5))
    run.fire("n1")
    for node in ("n2", "n3"):
        run.deliver("n1", node, "RequestVote")
        run.deliver(node, "n1", "RequestVoteResponse")
    tab = shown(reader, run)

    assert texts(tab, ".acting") == ["▶ n1 ♛ leads"]
    assert any(each.startswith("Leader") for each in texts(tab, "i"))
    assert_in_sight(tab, 5)


def test_the_values_that_a_step_changed_are_marked(tab: Page) -> None:
    assert texts(tab, "ins") == ["(7, 7)", "2"]
    assert tab.locator(".states ins").first.evaluate("(x) => getComputedStyle(x).fontWeight > 500")
    press(tab, "Home")
    assert texts(tab, ":is(ins, .acting)") == []


def test_what_a_crash_loses_is_marked_and_a_node_that_is_down_shows_its_disk(tab: Page) -> None:
    assert texts(tab, "tr:has-text('log.entries') td") == [
        "(7, 7) on disk: (7,)",
        "on disk: (7,)",
        "()",
    ]
    assert texts(tab, "tr:has-text('log.entries') i") == ["(7, 7)"]
    assert texts(tab, "tr:has-text('writes') i") == ["2", "0"]


def test_a_long_value_is_wrapped(tab: Page) -> None:
    cell = tab.locator(".states td", has_text="long" * 100)

    assert cell.evaluate(
        """(cell) => [cell, ...cell.querySelectorAll("*")].every(
            (x) => x.scrollHeight <= x.clientHeight && x.scrollWidth <= x.clientWidth)"""
    )


@dataclass(frozen=True)
class Recoding(Server):
    """Persists its first write in a record that does not resemble its state."""

    record: Hashable = None

    def fire(self, state: Store, timer: Hashable) -> Step[Store]:
        return Step(Store(writes=1), (Persist(self.record),))


@pytest.mark.parametrize("record", [1, ((), 1), Busy(NODES[0], "1")])
def test_nothing_is_marked_as_lost_if_the_disk_is_unlike_the_state(
    reader: Reader, record: Hashable
) -> None:
    run = Run(Model(protocol=Recoding(NODES, record), properties=(), faults=Faults(crashes=1)))
    run.fire("n1")
    tab = shown(reader, run)

    assert "writes" in texts(tab, "tbody th")
    assert texts(tab, "i") == []
    assert "italics" not in tab.locator("#panel").inner_text()


@dataclass(frozen=True)
class Writes(Protocol[Hashable, None]):
    """Persists something other than its new state."""

    state: Hashable
    record: Hashable
    nodes: tuple[NodeId, ...] = NODES[:2]

    def start(self, node: NodeId) -> Step[Hashable]:
        return Step("new")

    def recover(self, node: NodeId, record: Hashable) -> Step[Hashable]:
        return Step(record)

    def timers(self, state: Hashable) -> tuple[str]:
        return ("write",)

    def fire(self, state: Hashable, timer: Hashable) -> Step[Hashable]:
        return Step(self.state, [Persist(self.record)])


@pytest.mark.parametrize(
    ("protocol", "written", "row"),
    [
        (Writes("voted", "idle"), "idle", "disk idle"),
        (Writes((1, 2), (1,)), "(1,)", "disk (1,)"),
        (Writes("voted", "n1"), "n1", "disk n1"),
        (Writes(Log((1, 2)), Log((1,))), "Log((1,))", "entries (1, 2) on disk: (1,)"),
    ],
)
def test_a_write_is_shown(reader: Reader, protocol: Writes, written: str, row: str) -> None:
    run = Run(Model(protocol=protocol, properties=(), faults=Faults(crashes=1)))
    run.fire("n1")
    tab = shown(reader, run)

    assert tab.inner_text(".outcome li:has-text('write to disk')").endswith(written)
    assert row in texts(tab, "tr")


@pytest.mark.parametrize(
    ("observe", "evidence"),
    [
        (len, "n1 5"),
        (lambda state: state == "new", "n1 is observed as False in state voted"),
        (lambda state: Store(writes=len(state)), "n1 log = Log(()), writes = 5, unused = None"),
    ],
)
def test_what_the_property_read_is_shown(
    reader: Reader, observe: Callable[[str], Hashable], evidence: str
) -> None:
    @always(Subject.NODE)
    def unchanged(observed: Hashable) -> bool:
        return observed == observe("new")

    model = Model(protocol=Writes("voted", 0, NODES[:1]), observe=observe, properties=(unchanged,))
    trace = check(model, reference=True).trace
    assert trace

    assert reader.show(as_json(trace)).inner_text(".evidence").split() == evidence.split()


def test_the_logs_are_on_the_first_screen_and_a_click_keeps_the_keys(reader: Reader) -> None:
    tab = reader.show(mutant_trace("raft.CommitsOldTerms"))
    tab.set_viewport_size({"width": 1366, "height": 680})

    assert tab.locator(".logs").evaluate("(x) => x.getBoundingClientRect().bottom") < 680
    for selector in (".logs", ".states", ".listing"):
        press(tab, "End")
        last = int(now(tab))
        tab.locator(selector).first.click()
        press(tab, "ArrowLeft")
        assert int(now(tab)) == last - 1


def test_the_log_of_a_node_that_is_down_is_labelled(reader: Reader) -> None:
    run = Run(raft(nodes=2, faults=Faults(crashes=1)))
    run.fire("n1")
    run.deliver("n1", "n2", "RequestVote")
    run.deliver("n2", "n1", "RequestVoteResponse")
    run.crash("n2")

    assert "n2 (last observed)" in shown(reader, run).inner_text(".logs")


def test_long_names_above_the_lanes_are_not_clipped(reader: Reader) -> None:
    nodes = tuple(NodeId(f"coordinator{number}") for number in range(7))
    tab = shown(reader, Run(Model(protocol=Client(nodes), properties=())))

    clipped = "(names) => names.map((x) => x.scrollWidth > x.clientWidth)"
    assert tab.locator(".lane-names b").evaluate_all(clipped) == [False] * 7


def test_no_headline_of_raft_is_clipped_on_a_laptop(reader: Reader) -> None:
    tab = reader.show(mutant_trace("raft.CommitsOldTerms"))
    is_whole = "(all) => all.map((x) => x.scrollHeight <= x.clientHeight + 2)"

    assert set(tab.locator(".row .headline, .row:has(.summary)").evaluate_all(is_whole)) == {True}
