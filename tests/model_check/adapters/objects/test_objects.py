"""Mutable nodes: what survives freezing, and the features of the checker with them."""

import pickle
import runpy
import threading
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field, replace
from decimal import Decimal
from enum import Enum
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from frozendict import frozendict

from paxiom import (
    FakeClock,
    Faults,
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Subject,
    Verdict,
    always,
    check,
    node_ids,
    simulate,
)
from paxiom.model_check.adapters.states.freezing import Freezer
from paxiom.model_check.base.json_values import changes, to_json
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.diagnostics import confirmation
from paxiom.model_check.explore.plan import Options
from paxiom.protocols import paxos
from support.helpers.checkout import SOURCE
from support.helpers.explorers import Explore, both_explorers


@pytest.fixture(autouse=True)
def small_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(confirmation, "MIN_AUDIT_BUDGET", 50)


class Colour(Enum):
    """An enum."""

    RED = 1


class Pair(NamedTuple):
    """A named tuple."""

    left: Any
    right: Any


@dataclass(frozen=True)
class Frozen:
    """A frozen dataclass, whose part may be mutable."""

    part: Any


@dataclass(slots=True)
class Slotted:
    """A mutable dataclass without a __dict__."""

    items: list[int] = field(default_factory=list)


class Log(list[int]):
    """A subclass of list with a private attribute."""

    def __init__(self) -> None:
        super().__init__([1])
        self.__first = 7


def freezer() -> Freezer:
    return Freezer((), {}, dict_order=True)


@pytest.mark.parametrize(
    "value",
    [
        [1, True, 1.0, (b"x", None), {2}, frozenset({(3,)})],
        {"b": [], "a": {}},
        Slotted([1]),
        Frozen([Frozen(1)]),
        Pair([1], Colour.RED),
        deque([1, [2]], maxlen=2),
        defaultdict(list, a=[1]),
        OrderedDict(b=1, a=2),
        Counter("abb"),
        frozendict(a=[1]),
        bytearray(b"ab"),
        partial(max, [1], default=2),
        KeyError("a"),
        Decimal("1.5"),
        Log(),
    ],
    ids=lambda value: type(value).__name__,
)
def test_a_message_survives_freezing_and_pickling(value: object) -> None:
    one = freezer()
    frozen = one.freeze(value, "message")

    thawed = one.thaw(pickle.loads(pickle.dumps(frozen)), "message")  # noqa: S301

    assert type(thawed) is type(value)
    assert repr(thawed) == repr(value)
    assert getattr(thawed, "__dict__", None) == getattr(value, "__dict__", None)
    assert {one.freeze(thawed, "message")} == {frozen}


def test_cycles_and_methods_survive_in_a_message() -> None:
    graph: Any = Node(NodeId("a"), (), None)
    graph.self, graph.callback, graph.log = graph, graph.receive, Log()
    graph.add = partial(graph.log.append, 5)
    one = freezer()

    thawed = one.thaw(one.freeze(graph, "message"), "message")
    thawed.add()

    assert thawed.self is thawed.callback.__self__ is thawed
    assert (thawed.log, graph.log) == ([1, 5], [1])


@pytest.mark.parametrize("make", [threading.Lock, threading.RLock, threading.Condition])
def test_a_lock_is_part_of_a_state(make: Any) -> None:
    one, held = freezer(), make()
    held.acquire()

    free, also_free, taken = (one.freeze(Slotted([each])) for each in (make(), make(), held))

    assert free == also_free != taken


def test_changes_have_the_names_in_the_source() -> None:
    one, log = freezer(), Log()
    before = one.freeze(log)
    vars(log)["_Log__first"] = 8

    found = changes(to_json(before), to_json(one.freeze(log)))

    assert found == [{"path": "first", "before": 7, "after": 8}]


@both_explorers
@pytest.mark.parametrize(
    "options",
    [
        {"nodes": 2, "ballots": 1},
        pytest.param({"nodes": 2}, marks=pytest.mark.thorough),
        pytest.param(
            {"nodes": 2, "ballots": 1, "faults": Faults(crashes=1)}, marks=pytest.mark.thorough
        ),
    ],
)
def test_mutable_paxos_has_the_states_of_the_built_in_one(
    explore: Explore, options: dict[str, Any]
) -> None:
    options = {"faults": Faults()} | options
    model = runpy.run_path(str(SOURCE / "examples" / "existing_code" / "mutable_paxos.py"))["model"]

    mutable, built_in = explore(model(**options)), explore(paxos(network=Network(), **options))

    assert mutable.verdict is Verdict.PASSED
    assert (mutable.states, mutable.transitions) == (built_in.states, built_in.transitions)


class Voter(Node):
    """Votes once, for itself or for the first node that asks."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        super().__init__(name, nodes, disk)
        self.voted, self.votes = disk, set[NodeId]()

    def timers(self) -> list[str]:
        return [] if self.voted else ["stand"]

    def fire(self, timer: str) -> None:
        self.voted, self.votes = self.name, {self.name}
        self.persist(self.voted)
        for each in set(self.nodes) - {self.name}:
            self.send(each, {"type": "ask"})

    def receive(self, source: NodeId, message: dict[str, str]) -> None:
        if message["type"] == "vote":
            self.votes.add(source)
        elif not self.voted:
            self.voted = source
            self.vote(source)

    def vote(self, candidate: NodeId) -> None:
        self.persist(candidate)
        self.send(candidate, {"type": "vote"})


class HastyVoter(Voter):
    """Sends its vote before that is durable."""

    def vote(self, candidate: NodeId) -> None:
        self.send(candidate, {"type": "vote"})
        self.persist(candidate)


@always(Subject.PAIR)
def one_leader(one: object, other: object) -> bool:
    return not (one and other)


def leads(node: Voter) -> bool:
    return node.voted == node.name and len(node.votes - {node.name}) >= 1


def election(voter: type[Voter]) -> Model:
    return Model(
        protocol=Objects(voter, node_ids(3)),
        properties=(one_leader,),
        faults=Faults(crashes=1),
        observe=leads,
        symmetry=(node_ids(3),),
    )


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
def test_a_crash_between_two_effects_is_explored_under_symmetry() -> None:
    assert check(election(Voter), workers=1).verdict is Verdict.PASSED
    assert check(election(HastyVoter), workers=1).verdict is Verdict.VIOLATED
    assert simulate(election(HastyVoter), seed=0, workers=1).violated


@pytest.mark.parametrize(("symmetry", "mirror_images"), [(False, 2), (True, 1)])
@pytest.mark.usefixtures("compiled")
def test_symmetry_merges_mirror_images(mirror_images: int, *, symmetry: bool) -> None:
    nodes = node_ids(2)
    model = Model(protocol=Objects(Voter, nodes), properties=(), symmetry=(nodes,))

    result = search(model, Options(symmetry=symmetry, reduce=False, workers=1))

    # Neither node stands, or both do; or one does, and has asked, been answered, or won.
    assert result.states == 2 + 3 * mirror_images


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
def test_a_search_resumes_with_a_new_protocol(tmp_path: Path) -> None:
    whole = search(election(Voter), Options(workers=1))
    assert check(election(Voter), workers=1, max_states=20, checkpoint=tmp_path).stopped

    assert search(election(Voter), Options(workers=1, resume=tmp_path)).states == whole.states


class Heartbeat(Node):
    """Keeps a timestamp that only ages, and a deadline with three values."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        self.started, self.deadline = FakeClock.time(), FakeClock.time() + 3

    def timers(self) -> list[str]:
        return ["wait"]

    def fire(self, timer: str) -> None:
        FakeClock.sleep(1)
        if FakeClock.time() >= self.deadline:
            self.deadline = FakeClock.time() + 3


@both_explorers
@pytest.mark.parametrize(("horizon", "states"), [(0, 3), (2, 2 + 3)])
def test_time_does_not_pile_up(explore: Explore, horizon: int, states: int) -> None:
    protocol = Objects(Heartbeat, node_ids(1), horizon=horizon)

    assert explore(Model(protocol=protocol, properties=())).states == states


def test_a_protocol_works_after_pickling() -> None:
    model = election(Voter)
    node = model.nodes[0]
    steps = model.protocol.start(node)

    copy = replace(model, protocol=pickle.loads(pickle.dumps(model.protocol)))  # noqa: S301

    assert copy.protocol.start(node) == steps


@pytest.mark.parametrize(
    "options", [{"values": [1]}, {"values": int}, {"constants": "ab"}, {"horizon": -1}]
)
def test_invalid_arguments_are_rejected(options: dict[str, Any]) -> None:
    with pytest.raises(ModelError, match=f"Objects needs .* for {next(iter(options))}="):
        Objects(Voter, node_ids(1), **options)
