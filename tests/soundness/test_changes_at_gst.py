"""What after_gst() changes is searched, reported and replayed, or else it is refused."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import pytest

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Protocol,
    Requests,
    Send,
    Step,
    Subject,
    after_gst,
    check,
    eventually,
    node_ids,
    replay,
)
from paxiom.protocols import paxos, raft

N1, N2, N3 = node_ids(3)
FIFO = Network(delivery=Delivery.FIFO)
CUT = ((N1, N3),)


class Node(NamedTuple):
    """The state of a node."""

    name: NodeId
    sent: int = 0
    seen: tuple[Hashable, ...] = ()


@dataclass(frozen=True)
class Pairs(Protocol[Node, int]):
    """n1 sends two pairs of numbers to n2, which ignores 0. Each node lists what it has seen."""

    nodes: tuple[NodeId, ...] = (N1, N2, N3)

    def start(self, node: NodeId) -> Step[Node]:
        return Step(Node(node))

    def recover(self, node: NodeId, record: Any) -> Step[Node]:
        return Step(Node(node, sent=4, seen=("restart",)))

    def timers(self, state: Node) -> tuple[str, ...]:
        return ("send",) if state.name == N1 and state.sent < 4 else ()

    def fire(self, state: Node, timer: Hashable) -> Step[Node]:
        sends = Send(N2, state.sent), Send(N2, state.sent + 1)
        return Step(state._replace(sent=state.sent + 2), sends)

    def receive(self, state: Node, source: NodeId, message: int) -> Step[Node] | None:
        return Step(state._replace(seen=(*state.seen, message))) if message else None

    def tick(self, state: Node) -> Step[Node]:
        return Step(state)

    def request(self, state: Node, command: Hashable) -> Step[Node] | None:
        return None if state.seen else Step(state._replace(seen=(command,)))


def pairs(**parts: Any) -> Model:
    return Model(protocol=Pairs(), properties=(), timer_budgets={"send": 1}, **parts)


def asking(node: NodeId, command: str) -> Requests:
    return Requests(nodes=(node,), commands=(command,), per_node=None)


@eventually(Subject.NODES)
def never(_: object) -> bool:
    return False


@eventually(Subject.NODES)
def all_are_sent(nodes: tuple[Node, ...]) -> bool:
    return nodes[0].sent == 4


ANONYMOUS = Network(senders=False)
CRASH_OF_N1 = Faults(crashes=1, nodes=(N1,))
CRASH_OF_N3 = Faults(crashes=1, nodes=(N3,))
# The model, a change at GST, the advice, and the model and the change that follow the advice.
NEW_STEPS: dict[str, tuple[Any, Any, str, Any, Any]] = {
    "reordering": (
        {"network": FIFO},
        {"network": Network(partitioned=CUT), "empty_at_gst": True},
        "network= with delivery=Delivery.FIFO",
        {"network": FIFO},
        {"network": replace(FIFO, partitioned=CUT)},
    ),
    "senders": (
        {"network": ANONYMOUS},
        {"network": Network(partitioned=CUT)},
        "network= with senders=False",
        {"network": ANONYMOUS},
        {"network": replace(ANONYMOUS, partitioned=CUT)},
    ),
    "no senders": ({}, {"network": ANONYMOUS}, "with senders=True", {}, {"network": Network()}),
    "requests": (
        {},
        {"requests": asking(N3, "x")},
        "n3 gets the request 'x' only after GST",
        {"requests": Requests(nodes=(N3,), commands=("x",), per_node=1)},
        {"requests": asking(N3, "x")},
    ),
    "command": (
        {"requests": asking(N3, "x")},
        {"requests": asking(N3, "y")},
        "n3 gets the request 'y' only after GST",
        {"requests": Requests(nodes=(N3,), commands=("x", "y"), per_node=1)},
        {"requests": asking(N3, "y")},
    ),
    "skew": ({"skew": 1}, {"skew": 2}, "cannot change to 2", {"skew": 2}, {}),
    "clocks": ({}, {"skew": 1}, "cannot change to 1", {"skew": 1}, {"skew": None}),
    "faults": (
        {"faults": CRASH_OF_N1},
        {"faults": CRASH_OF_N3},
        "n3 may fail only after GST",
        {"faults": CRASH_OF_N3},
        {"faults": CRASH_OF_N3},
    ),
}


@pytest.mark.parametrize("name", NEW_STEPS)
def test_a_new_kind_of_step_is_refused_with_advice_that_works(name: str) -> None:
    parts, changes, advice, better_parts, better_changes = NEW_STEPS[name]

    with pytest.raises(ModelError, match=advice):
        after_gst(pairs(**parts), never, **changes)
    model = after_gst(pairs(**better_parts), never, **better_changes)
    assert check(model, reference=True).violated == "never"


NETWORKS = {
    "plain": Network(),
    "keeping": Network(keeps_ignored=True),
    "lossy": Network(lossy=True),
    "one loss": Network(lossy=True, drops=1),
    "FIFO": FIFO,
    "lossy FIFO": replace(FIFO, lossy=True),
    "cut": Network(partitioned=((N1, N2),)),
    "small": Network(capacity=2),
}


@eventually(Subject.NODES)
def all_arrive_in_order(nodes: tuple[Node, ...]) -> bool:
    return nodes[1].seen == (1, 2, 3)


@pytest.mark.parametrize("after", NETWORKS)
@pytest.mark.parametrize("before", NETWORKS)
def test_a_counterexample_replays_whatever_the_two_networks(before: str, after: str) -> None:
    for prop in never, all_arrive_in_order:
        try:
            model = replace(pairs(network=NETWORKS[before]), timer_budgets={"send": 0})
            model = after_gst(model, prop, network=NETWORKS[after], empty_at_gst=True)
            report = check(model, reference=True)
        except ModelError as error:
            assert "after_gst()" in str(error)  # noqa: PT017 - most pairs are accepted
        else:
            if report.violated:
                assert report.trace
                assert replay(model, report.trace).violated == prop.name


@pytest.mark.parametrize(
    "parts",
    [{"bounds": (Bound("unsent", lambda node: not node.sent),)}, {"network": Network(capacity=1)}],
    ids=["bound", "capacity"],
)
@pytest.mark.parametrize("options", [{}, {"reference": True}], ids=str)
def test_a_bound_that_prunes_only_after_gst_says_so(parts: Any, options: Any) -> None:
    before = replace(pairs(**parts), timer_budgets={"send": 0})

    assert "(pruned nothing)" in str(check(before, **options))
    later = str(check(after_gst(before, **parts), **options))
    assert "(pruned 1 transition)" in later or "(pruned some transitions)" in later


@pytest.mark.parametrize(
    "model",
    [
        after_gst(pairs(), all_are_sent),
        raft(liveness=True, nodes=1, terms=1, faults=Faults()),
        paxos(liveness=True, nodes=1, ballots=1, faults=Faults()),
    ],
    ids=lambda model: model.name,
)
def test_the_remedy_for_a_second_gst_adds_a_property(model: Model) -> None:
    with pytest.raises(ModelError, match="already has a GST") as refused:
        after_gst(model, never)
    names: dict[str, Any] = {"model": model, "replace": replace, "YOURS": never}

    exec(str(refused.value).partition("dataclasses.replace: ")[2], names)  # noqa: S102 - our advice

    assert names["model"].all_properties == (*model.all_properties, never)
    assert check(names["model"], reference=True).violated == "never"


@dataclass(frozen=True)
class Relays(Protocol[bool, str]):
    """After GST, n1 sends to both others. Only the first of them can be chosen as an ample set."""

    problem: Callable[[], object]
    nodes: tuple[NodeId, ...] = (N1, N2, N3)

    def start(self, node: NodeId) -> Step[bool]:
        return Step(node == N1)

    def timers(self, state: bool) -> tuple[str, ...]:  # noqa: FBT001
        return ("send",) if state else ()

    def fire(self, state: bool, timer: Hashable) -> Step[bool]:  # noqa: FBT001
        return Step(state=False, effects=[Send(N2, "harmless"), Send(N3, "harmful")])

    def receive(self, state: bool, source: NodeId, message: str) -> Any:  # noqa: FBT001
        return Step(self.problem() if message == "harmful" else state)


def test_a_postponed_delivery_still_has_its_error_reported() -> None:
    def relays(problem: Callable[[], object]) -> Model:
        return after_gst(Model(protocol=Relays(problem), properties=(), timer_budgets={"send": 0}))

    assert check(relays(lambda: 1 / 0)).violated == "no handler raises"
    with pytest.raises(ModelError, match="list"):
        check(relays(list))  # a mutable state
