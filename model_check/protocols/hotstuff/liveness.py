"""Liveness of basic HotStuff, abstracted to one step per view, with honest leaders in rotation.

The model has a single node that holds all honest replicas and runs the protocol's real handlers on
them. The honest replicas enter each view together. Byzantine replicas promptly send a NewView that
reports no block, so the leader can reach a quorum without hearing from every honest replica.
Byzantine replicas also delay their votes, which can complete a certificate so late that some
replicas time out before they receive it. They lead no view, so they build no certificate.

Before GST, all votes are late. After GST, messages between honest replicas arrive in time.
"""

from collections.abc import Hashable, Iterable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import cache
from itertools import combinations, product
from typing import Annotated, Any, Never

from paxiom.impl.byzantine.hotstuff import (
    GENESIS,
    Block,
    HotStuff,
    Message,
    NewView,
    Phase,
    Replica,
)
from paxiom.impl.names import NodeId, Round, values
from paxiom.impl.protocol import Effect, Protocol, Send, Step
from paxiom.impl.quorum import byzantine
from paxiom.model_check.model.environment import UnboundedRounds
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.options import Limits
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.parameters import ByzantineNodeCount, ProtocolModel
from paxiom.spec.property import Subject, always_eventually


@dataclass(frozen=True, slots=True)
class ViewState:
    """The honest replicas at the start of ``view``; GST is ``views_before_gst`` views away.

    In each view, replicas are renamed in leader order: n1 leads this view, and n2 the next.
    """

    view: Round
    views_before_gst: int
    states: tuple[Replica, ...]

    @property
    def blocks(self) -> int:
        """The length of the longest prepared branch at any honest replica."""
        return max(len(replica.prepared.branch) for replica in self.states)


@dataclass(frozen=True, slots=True)
class ViewSchedule(Effect):
    """The schedule of one view. The leader proposes once it has NewView messages from ``heard``.

    If votes are late, ``seen`` gives, for each honest replica except the leader, the number of
    certificates that it receives before it times out.
    """

    number: Round
    heard: tuple[NodeId, ...]
    seen: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class BasicViews(Protocol[ViewState, Never]):
    """Runs basic HotStuff as a single node. GST occurs after ``views_before_gst`` views."""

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
        """Do nothing: messages are delivered inside ``run_view``, not by the network."""

    def timers(self, state: ViewState) -> Iterable[str]:
        """Start another view, unless a block has been decided."""
        return () if has_decided(state) else ("view",)

    def schedules(self, state: ViewState) -> Iterator[ViewSchedule]:
        """Enumerate the leader's NewView quorums and, if votes are late, each replica's timeout.

        A replica that receives every certificate decides, so in a schedule with late votes, each
        replica other than the leader misses at least the last certificate.
        """
        protocol = self.protocol
        prepared_blocks = prepared(state)
        nodes = protocol.nodes
        phase = Phase.PREPARE
        certificates = 1
        while (phase := protocol.phase_after(phase)) is not Phase.DECIDE:
            certificates += 1
        leader, *others = nodes
        quorums = (
            (leader, *subset) for subset in combinations(others, len(others) - protocol.tolerates)
        )
        distinct = {
            frozenset(prepared_blocks.get(node, GENESIS) for node in quorum): quorum
            for quorum in quorums
        }
        for quorum in distinct.values():
            if run_view(protocol, state, timely := ViewSchedule(state.view, quorum)):
                yield timely
            else:
                for received in product(range(certificates), repeat=len(state.states) - 1):
                    yield ViewSchedule(state.view, quorum, received)

    def fire(self, state: ViewState, timer: Hashable) -> Iterator[Step[ViewState]]:
        """Run one view. The adversary chooses its outcome, and the effect records the schedule."""
        outcomes = {
            run_view(self.protocol, state, schedule): schedule for schedule in self.schedules(state)
        }
        for after, schedule in outcomes.items():
            assert after is not None, f"{schedule} is not possible"
            yield Step(after, (schedule,))


def prepared(state: ViewState) -> dict[NodeId, Block]:
    """Return the last block that each honest replica knows to be prepared."""
    return {replica.id: replica.prepared for replica in state.states}


@cache
def run_view(protocol: HotStuff, before: ViewState, schedule: ViewSchedule) -> ViewState | None:
    """Run one view through the handlers.

    Return None if votes turn out to be late but ``schedule`` does not say when replicas time out.
    """
    replicas = {replica.id: replica for replica in before.states}
    leader, *others = replicas
    received = dict(zip(others, schedule.seen, strict=False))
    is_late = bool(before.views_before_gst)
    certificates = 0

    def deliver(to: NodeId, source: NodeId, message: Message) -> Message | None:
        step = protocol.receive(replicas[to], source, message)
        if step is None:
            return None
        replicas[to] = step.state
        sent: list[Any] = [effect.message for effect in step.effects if isinstance(effect, Send)]
        return sent[0] if sent else None

    def deliver_to_leader(messages: Iterable[tuple[NodeId, Message]]) -> Message | None:
        """Deliver messages to the leader, and return what it then broadcasts."""
        responses = [deliver(leader, source, message) for source, message in messages]
        return next(filter(None, responses), None)

    prepared_blocks = prepared(before)
    reports = (
        (node, NewView(schedule.number, prepared_blocks.get(node, GENESIS)))
        for node in schedule.heard
    )
    message = deliver_to_leader(reports)
    while message:
        recipients = [
            node
            for node in replicas
            if not is_late or received.get(node, certificates) >= certificates
        ]
        votes = [(to, vote) for to in recipients if (vote := deliver(to, leader, message))]
        message = deliver_to_leader(votes)
        if votes and not message:
            is_late = True
            message = deliver_to_leader(
                (node, votes[0][1]) for node in protocol.nodes if node not in replicas
            )
        certificates += 1
    return (
        None
        if is_late and not schedule.seen
        else after_view(protocol, before, list(replicas.values()))
    )


def after_view(protocol: HotStuff, before: ViewState, replicas: list[Replica]) -> ViewState:
    """Move undecided replicas to the next view, and rotate the next leader to the front."""
    held = {block for replica in replicas for block in (replica.prepared, replica.locked)}
    first, *others = (
        replica if replica.decided != GENESIS else protocol.next_view(replica).state
        for replica in replicas
    )
    after = (
        replace(
            replica,
            id=id_,
            prepared=pruned(replica.prepared, held),
            locked=pruned(replica.locked, held),
        )
        for id_, replica in zip(protocol.nodes, (*others, first), strict=False)
    )
    return ViewState(before.view + 1, max(before.views_before_gst - 1, 0), tuple(after))


def pruned(block: Block, held: AbstractSet[Block]) -> Block:
    """Return ``block`` without those of its ancestors that are not in ``held``.

    ``held`` contains the prepared block and the locked block of every replica.
    """
    if block.parent is None:
        return block
    ancestor = next(
        (earlier for earlier in reversed(block.parent.branch) if earlier in held), GENESIS
    )
    return replace(block, parent=pruned(ancestor, held))


def has_decided(state: ViewState) -> bool:
    """Return whether an honest replica has decided. This is all that properties observe."""
    return any(replica.decided != GENESIS for replica in state.states)


@always_eventually(Subject.NODE)
def a_block_is_decided(decided: bool) -> bool:  # noqa: FBT001
    """Some honest replica decides a block."""
    return decided


@suite(
    "",
    costly=(
        "--views-before-gst 2",
        "--nodes 7",
    ),
)
class HotstuffLivenessModel(ProtocolModel):
    """Liveness of basic HotStuff over unbounded views.

    Checks that a block is decided after the global stabilization time (GST). One step of the model
    is one view. The number of Byzantine replicas is the maximum that the protocol tolerates, and
    the honest replicas lead in rotation. Source: Yin et al., HotStuff, PODC 2019, section 4.4.
    """

    protocol: type[HotStuff] = HotStuff
    nodes: Annotated[ByzantineNodeCount, Limits(2)] = 4  # a view needs a replica besides its leader
    views_before_gst: Annotated[
        int, "Number of initial views in which all votes are late.", Limits(0), Vary(0, 1, 2)
    ] = 1

    def build(self) -> Model:
        """Return the model."""
        names = self.names
        nodes = self.nodes
        late_views = self.views_before_gst
        quorum = byzantine(names).first
        commands = values(1)
        replicas = self.protocol(
            nodes=names, quorum=quorum, leaders=names[:1], commands=commands, **self.extra_fields()
        )
        return Model(
            name=self.model_name,
            protocol=BasicViews(protocol=replicas, views_before_gst=late_views),
            properties=(a_block_is_decided,),
            observe=has_decided,
            rounds=UnboundedRounds(current=lambda replica: replica.view),
            assumptions=(
                worded(
                    f"all but the Byzantine replicas ({replicas.tolerates} of {nodes}) "
                    "lead in turn",
                    f"honest_leaders={nodes - replicas.tolerates}/{nodes}",
                ),
                worded(
                    f"views before GST: {late_views}; after GST, only Byzantine replicas vote late",
                    f"late_views={late_views}",
                ),
                worded(
                    "all honest replicas enter each view together; "
                    "the number of views is unbounded",
                    "synchronized_views",
                ),
                worded(
                    "Byzantine replicas report no block, and never withhold a vote", "late_only"
                ),
                worded(
                    "a step sends only its first message; blocks that no replica holds are dropped",
                    "first_messages",
                ),
            ),
        )


hotstuff_liveness = model_function(HotstuffLivenessModel)
