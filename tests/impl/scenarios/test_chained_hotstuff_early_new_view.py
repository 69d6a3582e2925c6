"""In each view, a Byzantine replica tells the leader at once that it has timed out.

A leader that proposes after any three messages then has only two votes. No block is ever certified,
although all leaders are correct and no message is late.
"""

from collections.abc import Callable

import pytest

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Message, NewView, Phase, Vote
from support.cluster.scripted_hotstuff import N1, N2, N3, N4, B, applied_blocks


def times_out(view: int) -> list[Message]:
    return [NewView(view, GENESIS)]


def votes_for_another_block(view: int) -> list[Message]:
    return [Vote(Phase.PREPARE, Block(view - 1, B, GENESIS))]


def does_both(view: int) -> list[Message]:
    return times_out(view) + votes_for_another_block(view)


@pytest.mark.parametrize(("kind", "last"), [(ChainedHotStuff, 10), (TwoPhaseHotStuff, 11)])
@pytest.mark.parametrize("attack", [times_out, votes_for_another_block, does_both])
def test_every_block_is_decided(
    kind: type[ChainedHotStuff], last: int, attack: Callable[[int], list[Message]]
) -> None:
    assert [block.view for block in applied_blocks(kind, attack)] == [*range(2, last + 1)]


def test_a_decision_takes_one_more_consecutive_correct_leader_than_phases() -> None:
    """Each certificate is assembled by the next leader (Algorithm 3)."""
    assert applied_blocks(ChainedHotStuff, leaders=(N1, N2, N3, N1, N4))
    assert not applied_blocks(ChainedHotStuff, leaders=(N1, N2, N3, N4))
    assert applied_blocks(TwoPhaseHotStuff, leaders=(N1, N2, N3, N4))
