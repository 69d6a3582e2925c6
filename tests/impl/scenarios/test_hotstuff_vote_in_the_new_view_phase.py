"""A Byzantine replica sends a correct leader a vote for the phase NEW_VIEW, on a block of its own.

If the leader files it among the NewView messages, it takes the block for certified and extends it.
The block is newer than every lock. Replicas that accept the proposal abandon the branch that they
have decided; if they reject it, the view of a correct leader is lost.
"""

import pytest

from paxiom.impl.byzantine.hotstuff import GENESIS, Block, HotStuff, Phase, Vote
from support.cluster.scripted_hotstuff import A, B, applied_blocks


@pytest.mark.parametrize(
    "block",
    [Block(3, B, GENESIS), Block(4, None, Block(2, A, GENESIS)), Block(5, A, GENESIS)],
    ids=str,
)
def test_the_vote_changes_no_decision(block: Block) -> None:
    applied = applied_blocks(HotStuff, lambda _: [Vote(Phase.NEW_VIEW, block)])

    assert [(each.view, each.command) for each in applied] == [(view, A) for view in range(2, 14)]
