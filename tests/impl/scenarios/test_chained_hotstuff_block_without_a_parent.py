"""A Byzantine replica signs a block without a parent, which needs no certificate.

A replica that looks for the certified parent of that block finds the block itself. A correct leader
then extends it, every lock yields, and index 1 is applied a second time.
"""

import pytest

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import Block, HotStuff, Message, Phase, Proposal, Vote
from support.cluster.scripted_hotstuff import N1, N2, N3, N4, B, applied_blocks


@pytest.mark.parametrize("kind", [ChainedHotStuff, TwoPhaseHotStuff])
@pytest.mark.parametrize(
    "message",
    [Vote(Phase.PREPARE, Block(7)), Vote(Phase.PREPARE, Block(7, B)), Proposal(Block(7))],
)
def test_the_block_changes_no_decision(kind: type[HotStuff], message: Message) -> None:
    """n4 leads view 7, so no certified block of that view competes with its block."""
    leaders = (N1, N2, N3, N1, N2, N4)
    applied = applied_blocks(kind, lambda _: [message], leaders)

    assert applied[-1].view > 7
    assert tuple(applied) == applied[-1].branch
