"""The processes of a transition system, and their lanes in the terminal, Mermaid and the page."""

import json
import re
import shutil
import subprocess
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from enum import Enum
from importlib.resources import files
from pathlib import Path
from typing import Any

import pytest
from frozendict import frozendict
from inline_snapshot import snapshot

from paxiom import (
    Bound,
    Model,
    ModelError,
    Run,
    TransitionSystem,
    Value,
    Verdict,
    action,
    always,
    replay,
)
from paxiom.model_check.base.layout import as_text
from paxiom.model_check.traces import viewer
from paxiom.model_check.traces.export.mermaid import to_mermaid
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.lanes import lane_of, lanes_of
from paxiom.model_check.traces.text import trace_lines
from paxiom.model_check.traces.viewer.page import TitledTrace
from support.helpers.tools import missing
from support.helpers.trace_json import as_json, read
from support.models.winners import Winners

CLIENTS = "a", "b"
KEYS = "x", "y"


def model_of(system: TransitionSystem[Any]) -> Model:
    return Model(protocol=system, properties=(always(lambda state: state is not None),))


def trace_of(system: TransitionSystem[Any], *steps: str) -> TraceDocument:
    """Take the steps with these texts, such as "put(client=a, key=x)"."""
    run = Run(model_of(system))
    for step in steps:
        run.fire(run.model.nodes[0], step)
    return run.trace


def each_once(system: TransitionSystem[Any]) -> TraceDocument:
    """Take each action instance once. All must always be enabled."""
    run = Run(model_of(system))
    for number in range(len(run.enabled)):
        run.take(run.enabled[number])
    return run.trace


def step_lanes(trace: TraceDocument) -> list[str]:
    return [lane_of(trace, step) for step in trace.steps]


def terminal(trace: TraceDocument, width: int = 80) -> str:
    """Return the text of a trace, without the locations in this file."""
    return re.sub(r" +\S+\.py:\d+", "", as_text(trace_lines(trace, width)))


# --- which parameter is a process --------------------------------------------------------------


@dataclass(frozen=True)
class Keyed(TransitionSystem[frozendict[Any, int]]):
    """Each process has an entry in a mapping."""

    names: tuple[Hashable, ...]

    def initial(self) -> Iterator[frozendict[Any, int]]:
        yield frozendict.fromkeys(self.names, 0)

    @action(name=lambda self: self.names)
    def work(self, counts: frozendict[Any, int], name: Hashable) -> Iterator[frozendict[Any, int]]:
        yield counts.set(name, counts[name] + 1)


class Side(Enum):
    """The names of two processes."""

    LEFT = 1
    RIGHT = 2


@pytest.mark.parametrize(
    ("names", "lanes"),
    [
        (("a", "b"), ["a", "b"]),
        ((Value("p"), Value("q")), ["p", "q"]),
        ((3, 7), ["3", "7"]),
        ((("dc1", 1), ("dc2", 1)), ["(dc1, 1)", "(dc2, 1)"]),
        (((0, 1), (1, 0)), ["(0, 1)", "(1, 0)"]),
        ((1, "1"), ["1", "1 (2)"]),
        (("", "web server"), ["''", "web server"]),
        (tuple(Side), ["LEFT", "RIGHT"]),
        (("c2", "c10"), ["c2", "c10"]),
    ],
)
def test_the_keys_of_a_mapping_are_processes(names: tuple[Hashable, ...], lanes: list[str]) -> None:
    trace = each_once(Keyed(names))

    assert lanes_of(trace) == lanes
    assert sorted(step_lanes(trace)) == sorted(lanes)


Counts = tuple[tuple[int, ...], tuple[int, ...]]


class Indexed(TransitionSystem[Counts]):
    """Readers and writers are both numbered from 0."""

    def initial(self) -> Iterator[Counts]:
        yield (0, 0), (0, 0)

    @action(reader=range(2))
    def read(self, counts: Counts, reader: int) -> Iterator[Counts]:
        yield tuple(n + (i == reader) for i, n in enumerate(counts[0])), counts[1]

    @action(writer=range(2))
    def write(self, counts: Counts, writer: int) -> Iterator[Counts]:
        yield counts[0], tuple(n + (i == writer) for i, n in enumerate(counts[1]))


def test_the_indexes_of_a_tuple_are_processes_whatever_their_parameter_is_called() -> None:
    trace = trace_of(Indexed(), "write(0)", "read(1)", "read(0)")

    assert step_lanes(trace) == ["0", "1", "0"]
    assert lanes_of(trace) == ["0", "1"]


@dataclass(frozen=True)
class Address:
    """A name that is a record."""

    port: int


@pytest.mark.parametrize(
    ("clients", "lanes"),
    [
        ((0, 1, 2), ["0", "1", "2"]),
        ((20, 10), ["10", "20"]),
        ((("dc1", 1), ("dc1", 2), ("dc2", 1)), ["(dc1, 1)", "(dc1, 2)", "(dc2, 1)"]),
        ((Address(80), Address(443)), ["Address(80)", "Address(443)"]),
        ((b"a", b"b"), ["b'a'", "b'b'"]),
    ],
)
def test_each_client_in_a_set_has_one_lane_from_the_first_state_on(clients, lanes) -> None:
    run = Run(model_of(Winners(clients)))
    assert lanes_of(run.trace) == lanes

    run.fire("state", f"test({lanes[1]})")
    run.fire("state", f"take({lanes[1]})")

    assert lanes_of(run.trace) == lanes
    assert step_lanes(run.trace) == [lanes[1]] * 2


@dataclass(frozen=True)
class Room:
    """No process has a part of this state to itself."""

    inside: frozenset[str] = frozenset()
    total: int = 0
    recent: tuple[int, ...] = ()


class SpinLock(TransitionSystem[int | None]):
    """The state is the number of the owner."""

    def initial(self):
        yield None

    @action(process=range(2))
    def acquire(self, owner, process):
        if owner is None:
            yield process

    @action(holder=range(2))
    def release(self, owner, holder):
        if owner == holder:
            yield None


@dataclass(frozen=True)
class Queue(TransitionSystem[Room]):
    """Clients can join only after another step, and an amount looks like a client."""

    def initial(self):
        yield Room()

    @action(amount=(1, 2))
    def add(self, room, amount):
        yield replace(room, total=room.total + amount)

    @action(client=range(3))
    def join(self, room, client):
        if room.total and client not in room.recent:
            yield replace(room, recent=(*room.recent, client))


@dataclass(frozen=True)
class Accounts(TransitionSystem):
    """Only the keys have their own parts of the state."""

    clients: tuple[Hashable, ...]
    keys: tuple[Hashable, ...]

    def initial(self):
        yield Room(), frozendict.fromkeys(self.keys, 0)

    @action(client=lambda self: self.clients)
    def begin(self, state, client):
        yield replace(state[0], inside=state[0].inside | {client}), state[1]

    @action(client=lambda self: self.clients, key=lambda self: self.keys)
    def put(self, state, client, key):
        if client in state[0].inside:
            yield state[0], state[1].set(key, 7)


@pytest.mark.parametrize(
    ("system", "steps", "lanes"),
    [
        (SpinLock(), ["acquire(1)", "release(1)"], ["1", "1"]),
        (Queue(), ["add(2)", "join(2)", "add(1)"], ["system", "2", "system"]),
        (Accounts(CLIENTS, KEYS), ["begin(b)", "put(client=b, key=x)"], ["b", "b"]),
        (Accounts((0, 1, 2), (0, 1)), ["begin(2)", "put(client=2, key=0)"], ["2", "2"]),
    ],
)
def test_clients_without_their_own_part_of_the_state_are_told_from_data(system, steps, lanes):
    run = Run(Model(protocol=system, properties=()))
    for step in steps:
        run.fire("state", step)

    assert step_lanes(run.trace) == lanes


def test_an_error_beyond_the_trace_does_not_lose_it() -> None:
    bound = Bound("small", lambda room: 1 / (3 - room.total) > 0)
    run = Run(Model(protocol=Queue(), properties=(), bounds=(bound,)))
    run.fire("state", "add(1)")

    assert len(run.trace.steps) == 1


def test_a_parameter_with_very_many_values_is_data() -> None:
    assert lanes_of(trace_of(Keyed(tuple(range(100))), "work(7)")) == ["system"]


class Flags(TransitionSystem[tuple[bool, bool]]):
    """False and True equal the indexes of the state."""

    def initial(self):
        yield False, False

    @action(value=(False, True))
    def put(self, state, value):
        yield value, state[0]


def test_a_flag_is_no_process() -> None:
    assert lanes_of(each_once(Flags())) == ["system"]


@dataclass(frozen=True)
class Visitors(TransitionSystem[Room]):
    """One parameter is a name, and the other an amount."""

    recent: tuple[int, ...] = ()

    def initial(self) -> Iterator[Room]:
        yield Room(recent=self.recent)

    @action(name=CLIENTS)
    def enter(self, room: Room, name: str) -> Iterator[Room]:
        yield replace(room, inside=room.inside | {name})

    @action(amount=(1, 2))
    def add(self, room: Room, amount: int) -> Iterator[Room]:
        yield replace(room, total=room.total + amount)


def test_names_in_a_set_are_processes_and_an_amount_is_not() -> None:
    trace = trace_of(Visitors(), "enter(b)", "add(2)", "enter(a)")

    assert step_lanes(trace) == ["b", "system", "a"]
    assert lanes_of(trace) == ["a", "b", "system"]


def test_an_unrelated_tuple_does_not_make_an_amount_a_process() -> None:
    trace = trace_of(Visitors(recent=(0, 0, 0)), "enter(b)", "add(2)", "enter(a)")

    assert step_lanes(trace) == ["b", "system", "a"]


def test_a_trace_in_which_no_process_acts_has_no_lanes_in_the_terminal() -> None:
    assert terminal(trace_of(Visitors(), "add(2)", "add(1)")) == snapshot("""\
Trace: 2 steps of Visitors

   state starts as Room(inside={}, total=0, recent=())

1. add(2)
     total: 0 -> 2
2. add(1)
     total: 2 -> 3\
""")


@dataclass(frozen=True)
class Cluster:
    """Both clients and keys have their own parts of this state."""

    sent: frozendict[str, int]
    received: frozendict[str, int]
    store: frozendict[str, str | None]
    time: int = 0


class Puts(TransitionSystem[Cluster]):
    """The only action has a client and a key."""

    def initial(self) -> Iterator[Cluster]:
        zeros = frozendict.fromkeys(CLIENTS, 0)
        yield Cluster(zeros, zeros, frozendict.fromkeys(KEYS))

    @action(client=CLIENTS, key=KEYS)
    def put(self, state: Cluster, client: str, key: str) -> Iterator[Cluster]:
        yield replace(state, store=state.store.set(key, client))


class Store(Puts):
    """Actions with no process, with one, and with two."""

    @action(key=KEYS, client=CLIENTS)
    def delete(self, state: Cluster, key: str, client: str) -> Iterator[Cluster]:
        del client
        yield replace(state, store=state.store.set(key, None))

    @action(source=CLIENTS, to=CLIENTS)
    def send(self, state: Cluster, source: str, to: str) -> Iterator[Cluster]:
        del to
        yield replace(state, sent=state.sent.set(source, 1))

    @action(source=CLIENTS, to=CLIENTS)
    def deliver(self, state: Cluster, source: str, to: str) -> Iterator[Cluster]:
        del source
        yield replace(state, received=state.received.set(to, 1))

    @action(source=CLIENTS, to=CLIENTS)
    def meet(self, state: Cluster, source: str, to: str) -> Iterator[Cluster]:
        yield replace(state, sent=state.sent | {source: 2, to: 2})

    @action(link=(("a", "b"), ("b", "a")))
    def pass_on(self, state: Cluster, link: tuple[str, str]) -> Iterator[Cluster]:
        yield replace(state, received=state.received.set(link[1], 1))

    @action(key=KEYS)
    def evict(self, state: Cluster, key: str) -> Iterator[Cluster]:
        yield replace(state, store=state.store.set(key, None))

    @action
    def wait(self, state: Cluster) -> Iterator[Cluster]:
        yield replace(state, time=state.time + 1)


def test_of_two_equally_likely_parameters_the_first_is_the_process() -> None:
    assert step_lanes(trace_of(Puts(), "put(client=b, key=x)", "put(client=a, key=y)")) == [
        "b",
        "a",
    ]


@pytest.mark.parametrize(
    ("step", "lane"),
    [
        ("put(client=b, key=x)", "b"),
        ("delete(key=x, client=b)", "b"),  # more actions have a client than a key
        ("evict(x)", "system"),  # so a key is data in every action
        ("send(source=a, to=b)", "a"),
        ("deliver(source=a, to=b)", "b"),
        ("deliver(source=a, to=a)", "a"),
        ("meet(source=b, to=a)", "b"),
        ("pass_on((a, b))", "b"),
        ("wait", "system"),
    ],
)
def test_a_step_belongs_to_its_one_process_or_to_the_one_that_changes(step: str, lane: str) -> None:
    assert step_lanes(trace_of(Store(), step)) == [lane]


def test_a_process_called_system_does_not_share_the_lane_of_the_other_steps() -> None:
    class Ticking(Keyed):
        @action
        def wait(self, counts: frozendict[Any, int]) -> Iterator[frozendict[Any, int]]:
            yield counts.set("user", 9)

    assert len(lanes_of(each_once(Ticking(("system", "user"))))) == 3


# --- processes that the user names -------------------------------------------------------------


def test_a_user_tells_two_kinds_of_process_apart() -> None:
    class Named(Indexed):
        def acting_process(self, action, arguments):
            (number,) = arguments.values()
            return f"{action} {number}"

    trace = trace_of(Named(), "write(0)", "read(0)")

    assert step_lanes(trace) == ["write 0", "read 0"]
    assert lanes_of(trace) == ["read 0", "read 1", "write 0", "write 1"]


@pytest.mark.parametrize(
    ("other", "lane"), [("timer", "timer"), (None, "system"), ("system", "system")]
)
def test_a_user_names_the_process_of_an_action_without_parameters(other, lane) -> None:
    class Named(Store):
        def acting_process(self, action, arguments):
            return arguments.get("key", other)

    trace = trace_of(Named(), "put(client=a, key=y)", "wait")

    assert step_lanes(trace) == ["y", lane]
    assert sorted(lanes_of(trace)) == sorted(["x", "y", lane])


@pytest.mark.parametrize(
    ("method", "cause"),
    [
        (lambda _, __, arguments: arguments["name"], r"add\(amount=1\).*KeyError: 'name'"),
        (lambda _, __, arguments: list(arguments), "unhashable"),
        (lambda _, action: action, "takes 2 positional arguments"),
    ],
)
def test_a_mistake_in_naming_the_processes_is_reported_before_any_search(method, cause) -> None:
    class Named(Visitors):
        acting_process = method

    with pytest.raises(ModelError, match=f"acting_process .*{cause}"):
        model_of(Named())


# --- the three displays ------------------------------------------------------------------------

AWKWARD = "<b>x</b>", "[bold]y", "a;b #1\nend", "\x1b[31m"


def usual() -> TraceDocument:
    return trace_of(Store(), "put(client=b, key=x)", "wait", "deliver(source=b, to=a)")


def without_processes() -> TraceDocument:
    content = as_json(usual())
    del content["lanes"]
    for step in content["steps"]:
        step.pop("process", None)
    return read(content)


def test_the_terminal_marks_each_step_in_its_lane_beside_its_changes() -> None:
    text = terminal(usual())

    assert [line[3:].index("●") for line in text.splitlines() if "●" in line] == [9, 18, 0]
    assert text == snapshot("""\
Trace: 3 steps of Store

   state starts as Cluster(sent={a: 0, b: 0}, received={a: 0, b: 0}, store={x:
                   None, y: None}, time=0)
   a        b        system
   │        │        │
1. │        ●        │  put(client=b, key=x)
   │        │        │    store[x]: None -> b
2. │        │        ●  wait()
   │        │        │    time: 0 -> 1
3. ●        │        │  deliver(source=b, to=a)
   │        │        │    received[a]: 0 -> 1\
""")


@pytest.mark.thorough
def test_the_terminal_lists_the_steps_if_the_lanes_do_not_fit() -> None:
    text = terminal(each_once(Keyed(tuple(range(20)))))

    assert "│" not in text
    assert all(f"work({number})" in text for number in range(20))


def test_mermaid_has_a_note_in_the_lane_of_each_step() -> None:
    text = to_mermaid(usual()).decode()

    assert [line.split()[2] for line in text.splitlines() if "<br/>" in line] == [
        "p2:",
        "p3:",
        "p1:",
    ]
    assert "timer" not in text
    assert text == snapshot("""\
sequenceDiagram
    participant p1 as a
    participant p2 as b
    participant p3 as system
    Note over p2: 1. put(client=b, key=x)<br/>store#91;x#93;#58; None -#62; b
    Note over p3: 2. wait()<br/>time#58; 0 -#62; 1
    Note over p1: 3. deliver(source=b, to=a)<br/>received#91;a#93;#58; 0 -#62; 1
""")


def test_awkward_names_stay_text() -> None:
    trace = each_once(Keyed(AWKWARD))
    diagram = to_mermaid(trace).decode()
    text = terminal(trace, 200)

    assert len(lanes_of(trace)) == text.count("●") == diagram.count("participant") == len(AWKWARD)
    assert "[bold]y" in text
    assert "\x1b" not in text + diagram
    assert "<b>" not in diagram
    assert len(diagram.splitlines()) == len(
        to_mermaid(each_once(Keyed(tuple("abcd")))).splitlines()
    )


def test_a_file_keeps_the_processes() -> None:
    content = as_json(usual())

    assert [step.get("process") for step in content["steps"]] == ["b", None, "a"]
    assert step_lanes(read(content)) == ["b", "system", "a"]
    assert content["lanes"] == ["a", "b", "system"]


def test_a_trace_without_processes_still_opens_and_replays() -> None:
    trace = without_processes()
    again = replay(model_of(Store()), trace)

    assert lanes_of(trace) == ["system"]
    assert "deliver(source=b, to=a)" in terminal(trace)
    assert to_mermaid(trace).count(b"participant") == 1
    assert again.verdict is Verdict.PASSED


# Draws each trace into a stand-in for the DOM, and prints the names of the lanes and the marks.
DRAW = """
import { readFileSync } from "node:fs";
import { diagram, rowsOf } from "./diagram.js";
import { picture } from "./picture.js";
import { Trace } from "./trace.js";

let made;
const create = (tag) => {
  const element = { tag, style: { setProperty() {} } };
  element.setAttribute = (name, value) => (element[name] = value);
  element.replaceChildren = (...children) => (element.children = children);
  made.push(element);
  return element;
};
globalThis.document = { createElement: create, createElementNS: (_, tag) => create(tag) };

const drawn = JSON.parse(readFileSync(0)).map((data) => {
  made = [];
  const trace = new Trace(data);
  const rows = rowsOf([trace], false);
  diagram(trace, [], { side: 0 });
  picture(trace, rows, { first: 0, edges: [...rows.keys(), rows.length] });
  const names = made.find((element) => element.class === "lane-names").children;
  const marks = made.filter(({ tag }) => tag === "use");
  return {
    names: names.flatMap(({ children }) => children),
    marks: marks.map(({ href, x }) => [href, Math.floor((parseFloat(x) / 100) * names.length)]),
  };
});
console.log(JSON.stringify(drawn));
"""


@pytest.mark.thorough
def test_the_page_draws_each_step_as_an_action_in_its_lane(tmp_path: Path) -> None:
    node = shutil.which("node") or missing("node is not installed")
    for script in files(viewer).iterdir():
        if script.name.endswith(".js"):
            (tmp_path / script.name).write_bytes(script.read_bytes())
    (tmp_path / "package.json").write_text('{"type": "module"}')
    (tmp_path / "draw.js").write_text(DRAW)
    traces = usual(), without_processes(), each_once(Keyed(AWKWARD))
    data = json.dumps([TitledTrace(title="run", document=trace).data() for trace in traces])

    ran = subprocess.run(  # noqa: S603 - Node, on our own scripts
        [node, "draw.js"], cwd=tmp_path, input=data, capture_output=True, text=True, check=False
    )

    assert ran.returncode == 0, ran.stderr
    new, old, awkward = json.loads(ran.stdout)
    mark = "#mark-action"
    assert new == {"names": ["a", "b", "system"], "marks": [[mark, 1], [mark, 2], [mark, 0]]}
    assert old == {"names": ["system"], "marks": [[mark, 0]] * 3}
    assert "<b>x</b>" in awkward["names"]
    assert sorted(lane for _, lane in awkward["marks"]) == [0, 1, 2, 3]
