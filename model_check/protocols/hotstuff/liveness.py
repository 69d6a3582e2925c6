"""HotStuff view by view, with honest leaders that take turns: whether it decides in the end.

The model has one node, which stands for all honest replicas; they answer with the handlers of the
protocol, and enter each view together. Faulty replicas are quick to report that they know of no
block, so that the leader need not hear from everybody, and slow to vote. They complete a
certificate when the view is almost over, and some replicas give up before they see it.

In the first views, all votes are late. Then the network is calm: honest replicas hear from each
other in time.
"""

from collections.abc import Hashable, Iterable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import cache
from itertools import combinations, product
from typing import Any, Never

from paxiom.impl.byzantine.hotstuff import (
    GENESIS,
    Block,
    HotStuff,
    Message,
    NewView,
    Phase,
    Replica,
)
from paxiom.impl.names import MAX_LABELS, NodeId, Round, node_ids, values
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.impl.quorum import byzantine
from paxiom.model_check.model.model import Model, UnboundedRounds, require_counts
from paxiom.spec.property import Subject, always_eventually


@dataclass(frozen=True, slots=True)
class ViewState:
    """The honest replicas at the start of ``view``; the network is calm after ``wild`` views.

    They are named after their turns: n1 leads this view, n2 the next one.
    """

    view: Round
    views_before_gst: int
    states: tuple[Replica, ...]

    @property
    def blocks(self) -> int:
        """The length of the longest branch that one of them knows to be prepared."""
        return max(len(each.prepared.branch) for each in self.states)


@dataclass(frozen=True, slots=True)
class ViewSchedule:
    """How a view goes: the leader proposes once it has ``heard`` from a quorum.

    If votes are late, each other honest replica has ``seen`` so many certificates when it gives up.
    """

    number: Round
    heard: tuple[NodeId, ...]
    seen: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class BasicViews(Protocol[ViewState, Never]):
    """The views of a protocol, of which the first ``wild`` are not calm."""

    protocol: HotStuff
    views_before_gst: int
    nodes: tuple[NodeId, ...] = (NodeId("replicas"),)

    def start(self, node: NodeId) -> Step[ViewState]:
        """Enter the first view."""
        honest = self.protocol.nodes[: len(self.protocol.nodes) - self.protocol.tolerates]
        return Step(
            ViewState(1, self.views_before_gst, tuple(self.protocol.start(n).state for n in honest))
        )

    def receive(self, state: ViewState, source: NodeId, message: Never) -> None:
        """There are no messages between views."""

    def timers(self, state: ViewState) -> Iterable[ViewSchedule]:
        """List how the view may go, until a block is decided; of views that end alike, take one."""
        if has_decided(state):
            return ()
        return {run_view(self.protocol, state, each): each for each in self.views(state)}.values()

    def views(self, state: ViewState) -> Iterator[ViewSchedule]:
        """List what the leader may hear first; if votes are late, also who may see how much.

        A replica that sees all certificates decides, so late views are only listed up to there.
        """
        protocol, known = self.protocol, prepared(state)
        nodes, phase, certificates = protocol.nodes, Phase.PREPARE, 1
        while (phase := protocol.phase_after(phase)) is not Phase.DECIDE:
            certificates += 1
        leader, *others = nodes
        quorums = (
            (leader, *some) for some in combinations(others, len(others) - protocol.tolerates)
        )
        different = {
            frozenset(known.get(each, GENESIS) for each in heard): heard for heard in quorums
        }
        for heard in different.values():
            if run_view(protocol, state, in_time := ViewSchedule(state.view, heard)):
                yield in_time
            else:
                for seen in product(range(certificates), repeat=len(state.states) - 1):
                    yield ViewSchedule(state.view, heard, seen)

    def fire(self, state: ViewState, timer: Hashable) -> Step[ViewState]:
        """Go through a view."""
        assert isinstance(timer, ViewSchedule)
        after = run_view(self.protocol, state, timer)
        assert after is not None, f"{timer} is not possible"
        return Step(after)


def prepared(state: ViewState) -> dict[NodeId, Block]:
    """Return the last block that each honest replica knows to be prepared."""
    return {each.id: each.prepared for each in state.states}


@cache
def run_view(protocol: HotStuff, before: ViewState, view: ViewSchedule) -> ViewState | None:
    """Take the messages of a view through the handlers; None if votes are late and must not be."""
    replicas = {each.id: each for each in before.states}
    leader, *others = replicas
    seen = dict(zip(others, view.seen, strict=False))
    late, certificates = bool(before.views_before_gst), 0

    def answer(to: NodeId, source: NodeId, message: Message) -> Message | None:
        step = protocol.receive(replicas[to], source, message)
        if step is None:
            return None
        replicas[to] = step.state
        sent: list[Any] = [each.message for each in step.effects if isinstance(each, Send)]
        return sent[0] if sent else None

    def shown(messages: Iterable[tuple[NodeId, Message]]) -> Message | None:
        """Return what the leader shows to all once it has these messages."""
        answers = [answer(leader, source, message) for source, message in messages]
        return next(filter(None, answers), None)

    known = prepared(before)
    reports = ((each, NewView(view.number, known.get(each, GENESIS))) for each in view.heard)
    message = shown(reports)
    while message:
        present = [
            each for each in replicas if not late or seen.get(each, certificates) >= certificates
        ]
        votes = [(each, vote) for each in present if (vote := answer(each, leader, message))]
        message = shown(votes)
        if votes and not message:
            late = True
            message = shown((each, votes[0][1]) for each in protocol.nodes if each not in replicas)
        certificates += 1
    return None if late and not view.seen else after_view(protocol, before, [*replicas.values()])


def after_view(protocol: HotStuff, before: ViewState, replicas: list[Replica]) -> ViewState:
    """Enter the next view, unless a block is decided; its leader becomes the first one."""
    held = {block for each in replicas for block in (each.prepared, each.locked)}
    first, *others = (
        each if each.decided != GENESIS else protocol.give_up(each).state for each in replicas
    )
    after = (
        replace(
            each, id=id_, prepared=pruned(each.prepared, held), locked=pruned(each.locked, held)
        )
        for id_, each in zip(protocol.nodes, (*others, first), strict=False)
    )
    return ViewState(before.view + 1, max(before.views_before_gst - 1, 0), tuple(after))


def pruned(block: Block, held: AbstractSet[Block]) -> Block:
    """Leave out of a branch the blocks that no replica will ask for again."""
    if block.parent is None:
        return block
    below = next((each for each in reversed(block.parent.branch) if each in held), GENESIS)
    return replace(block, parent=pruned(below, held))


def has_decided(replicas: ViewState) -> bool:
    """Return the part of the replicas that properties observe."""
    return any(each.decided != GENESIS for each in replicas.states)


@always_eventually(Subject.NODE)
def a_block_is_decided(decided: bool) -> bool:  # noqa: FBT001
    """Some honest replica decides a block."""
    return decided


def hotstuff_liveness(
    *, protocol: type[HotStuff] = HotStuff, nodes: int = 4, views_before_gst: int = 1
) -> Model:
    """Basic HotStuff among ``nodes`` until a block is decided, over any number of views.

    After ``wild`` views the network is calm. As many replicas are faulty as the protocol tolerates;
    the others lead in turn.
    """
    require_counts("hotstuff-liveness", 1, MAX_LABELS, nodes=nodes)
    require_counts("hotstuff-liveness", 0, views_before_gst=views_before_gst)
    names = node_ids(nodes)
    quorum, commands = byzantine(names).first, values(1)
    replicas = protocol(nodes=names, quorum=quorum, leaders=names[:1], commands=commands)
    return Model(
        name="hotstuff-liveness",
        protocol=BasicViews(protocol=replicas, views_before_gst=views_before_gst),
        properties=(a_block_is_decided,),
        observe=has_decided,
        rounds=UnboundedRounds(current=lambda each: each.view, choices=(ViewSchedule,)),
        assumptions=(
            f"{replicas.tolerates} of {nodes} replicas are faulty; the others lead in turn",
            f"views before the network is calm: {views_before_gst}; then only faulty replicas vote late",
            "all honest replicas enter a view together, over any number of views",
        ),
    )
