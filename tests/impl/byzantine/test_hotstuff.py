"""HotStuff, step by step: Yin et al., arXiv 1803.05069, cited as HS."""

from collections.abc import Iterable
from dataclasses import replace

import pytest

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import (
    GENESIS,
    Block,
    Certificate,
    HotStuff,
    Message,
    NewView,
    Phase,
    Proposal,
    Replica,
    Timer,
    Vote,
)
from paxiom.impl.names import NodeId, node_ids, values
from paxiom.impl.protocol import Apply, Send, Step
from paxiom.impl.quorum import byzantine

N1, N2, N3, N4 = NODES = node_ids(4)
(C,) = values(1)
BASIC, CHAINED, TWO_PHASE = (
    kind(nodes=NODES, quorum=byzantine(NODES).first, leaders=NODES, commands=(C,))
    for kind in (HotStuff, ChainedHotStuff, TwoPhaseHotStuff)
)


def branch(*views: int) -> Block:
    """Return the last of the blocks of these views, each on top of the one before."""
    block = GENESIS
    for view in views:
        block = Block(view, C, block)
    return block


def receive(protocol: HotStuff, state: Replica, source: NodeId, message: Message) -> Step[Replica]:
    step = protocol.receive(state, source, message)
    assert step is not None
    return step


def run(protocol: HotStuff, until: int) -> list[tuple[NodeId, Apply]]:
    """Deliver messages in order, those ignored again later; all time out if nothing is left to do.

    Returns what is decided before the replicas have all entered the view ``until``.
    """
    states, applied = dict[NodeId, Replica](), list[tuple[NodeId, Apply]]()
    waiting = list[tuple[NodeId, Send]]()

    def take(node: NodeId, step: Step[Replica]) -> None:
        states[node] = step.state
        applied.extend((node, each) for each in step.effects if isinstance(each, Apply))
        waiting.extend((node, each) for each in step.effects if isinstance(each, Send))

    def deliver() -> bool:
        for source, send in waiting:
            message = send.message
            assert isinstance(message, NewView | Proposal | Vote | Certificate)
            if step := protocol.receive(states[send.to], source, message):
                waiting.remove((source, send))
                take(send.to, step)
                return True
        return False

    for node in NODES:
        take(node, protocol.start(node))
    while any(state.view < until for state in states.values()):
        if not deliver():
            for node in NODES:
                take(node, protocol.fire(states[node], Timer.NEXT_VIEW))
    return applied


# --- views ------------------------------------------------------------------------------------


def test_correct_replicas_decide_a_block_in_each_view() -> None:
    first, second = branch(1), branch(1, 2)

    assert run(BASIC, until=3) == [
        *((node, Apply(1, first, 1)) for node in NODES),
        *((node, Apply(2, second, 2)) for node in NODES),
    ]


@pytest.mark.parametrize(("protocol", "views"), [(CHAINED, 4), (TWO_PHASE, 3)])
def test_a_chain_decides_a_block_as_soon_as_enough_are_certified_on_top(
    protocol: HotStuff, views: int
) -> None:
    """One proposal later than there are phases."""
    assert run(protocol, until=views) == []
    assert run(protocol, until=views + 1) == [(node, Apply(1, branch(1), views)) for node in NODES]


def test_a_leader_extends_the_highest_certificate_of_a_quorum() -> None:
    leader = Replica(N3, view=3)
    for source, prepared in ((N1, GENESIS), (N2, branch(2))):
        leader = receive(BASIC, leader, source, NewView(3, prepared)).state

    step = receive(BASIC, leader, N4, NewView(3, branch(1)))

    assert step.effects == tuple(Send(node, Proposal(branch(2, 3))) for node in NODES)
    assert BASIC.receive(step.state, N3, NewView(3, GENESIS)) is None


def test_a_chained_leader_extends_the_last_block_only_if_a_quorum_has_voted_for_it() -> None:
    def proposed(messages: Iterable[Message]) -> Block:
        state = Replica(N3, view=3)
        for source, message in zip(NODES, messages, strict=False):
            step = receive(CHAINED, state, source, message)
            state = step.state
            if step.effects:
                (first, *_) = step.effects
                assert isinstance(first, Send)
                assert isinstance(first.message, Proposal)
                return first.message.block
        raise AssertionError("nothing was proposed")

    vote = Vote(Phase.PREPARE, branch(1, 2))
    assert proposed([vote, vote, vote]) == branch(1, 2, 3)
    assert proposed([vote, vote, NewView(3, GENESIS), vote]) == branch(1, 2, 3)
    assert proposed([vote, *[NewView(3, GENESIS)] * 3]) == branch(1, 3)


# --- votes ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("block", "safe"),
    [
        (branch(2, 4), True),  # on the lock
        (branch(3, 4), True),  # on a certificate that is newer than the lock
        (branch(1, 4), False),
        (branch(4), False),
    ],
)
def test_a_locked_replica_votes_only_for_safe_blocks(block: Block, *, safe: bool) -> None:
    replica = Replica(N1, view=4, locked=branch(2))

    assert bool(BASIC.receive(replica, N4, Proposal(block))) is safe


def test_a_replica_votes_once_in_each_phase() -> None:
    block = branch(1)
    voted = receive(BASIC, Replica(N2), N1, Proposal(block))

    assert voted.effects == (Send(N1, Vote(Phase.PREPARE, block)),)
    assert BASIC.receive(voted.state, N1, Proposal(Block(1, None, GENESIS))) is None


def test_only_the_leader_may_propose() -> None:
    assert BASIC.receive(Replica(N2), N3, Proposal(branch(1))) is None
    assert CHAINED.receive(Replica(N2), N3, Proposal(branch(1))) is None


def test_a_replica_locks_on_a_block_that_a_quorum_knows_to_be_prepared() -> None:
    block = branch(1)
    prepared = receive(BASIC, Replica(N2), N1, Certificate(Vote(Phase.PREPARE, block))).state
    locked = receive(BASIC, prepared, N1, Certificate(Vote(Phase.PRE_COMMIT, block))).state

    assert (prepared.prepared, prepared.locked) == (block, GENESIS)
    assert locked.locked == block


def test_a_leader_keeps_one_message_of_each_replica() -> None:
    leader = receive(BASIC, Replica(N3, view=3), N4, NewView(3, GENESIS)).state

    assert BASIC.receive(leader, N4, NewView(3, branch(1))) is None


def test_a_certificate_needs_different_signers() -> None:
    assert BASIC.is_certificate((N1, N2, N3))
    assert not BASIC.is_certificate((N1, N2, N2))


@pytest.mark.parametrize(
    ("views", "locked", "decided"),
    [
        ((1, 2, 3, 4), branch(1, 2), branch(1)),
        ((1, 2, 4, 5), branch(1, 2), GENESIS),
        ((1, 3, 4, 5), branch(1, 3), GENESIS),
    ],
)
def test_a_gap_between_views_keeps_a_chain_from_deciding(
    views: tuple[int, ...], locked: Block, decided: Block
) -> None:
    replica = Replica(N1, view=views[-1])
    after = receive(CHAINED, replica, CHAINED.leader(views[-1]), Proposal(branch(*views))).state

    assert (after.locked, after.decided) == (locked, decided)


def test_a_replica_that_rejects_a_block_advances_to_the_next_view() -> None:
    """It still learns from the certificates in the block."""
    replica = Replica(N1, view=3, locked=branch(2))
    step = receive(CHAINED, replica, N3, Proposal(branch(1, 3)))

    assert step.state == replace(replica, view=4, prepared=branch(1))
    assert step.effects == (Send(N4, NewView(4, branch(1))),)


# --- lies -------------------------------------------------------------------------------------


def test_a_byzantine_leader_needs_correct_votes_for_a_certificate() -> None:
    """Two, with its own; then it also proposes blocks on top in its later views."""
    again = replace(BASIC, leaders=(N1, N1))
    vote = Vote(Phase.PREPARE, branch(1))
    one = again.byzantine_receive(None, N1, N2, vote)
    assert one is not None
    assert one.effects == ()

    assert again.byzantine_receive(one.state, N1, N2, vote) == one
    two = again.byzantine_receive(one.state, N1, N3, vote)

    assert two is not None
    assert {each.message for each in two.effects if isinstance(each, Send)} >= {
        Certificate(vote),
        Proposal(branch(1, 2)),
    }
