"""A Byzantine leader proposes a command of its own. If the replicas vote for it, it is executed."""

import pytest

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, HotStuff, Proposal, Replica
from paxiom.impl.names import Value
from paxiom.impl.quorum import byzantine
from support.cluster.scripted_hotstuff import N1, N2, N3, N4, NODES, A, B, applied_blocks


@pytest.mark.parametrize("kind", [ChainedHotStuff, TwoPhaseHotStuff])
@pytest.mark.parametrize(("command", "first"), [(B, B), (None, None), (Value("z"), A)])
def test_only_a_submitted_command_or_an_empty_block_is_applied(
    kind: type[HotStuff], command: Value | None, first: Value | None
) -> None:
    proposal = Proposal(Block(2, command, GENESIS))

    assert applied_blocks(kind, lambda _: [proposal], (N4, N1, N2, N3, N1))[0].command == first


def test_a_basic_replica_does_not_vote_for_the_command() -> None:
    basic = HotStuff(nodes=NODES, quorum=byzantine(NODES).first, leaders=(N4,), commands=(A,))

    assert basic.receive(Replica(N1), N4, Proposal(Block(1, A, GENESIS)))
    assert not basic.receive(Replica(N1), N4, Proposal(Block(1, B, GENESIS)))
