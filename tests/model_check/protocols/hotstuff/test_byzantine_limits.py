"""HotStuff is not safe with fewer than 3f + 1 nodes, or with more than f faults.

That it is safe otherwise is a row of the suite. For PBFT, see the mutant TooFewReplicas and the
claim that runs ``pbft --views 1 --byzantine 2``.
"""

import pytest

from paxiom import check
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Certificate, HotStuff, Proposal, Vote
from paxiom.impl.protocol import Send
from paxiom.protocols import hotstuff


@pytest.mark.thorough
def test_three_nodes_do_not_tolerate_one_fault() -> None:
    assert check(hotstuff(nodes=3, views=1, value_count=2)).violated == "state machine safety"


def test_four_nodes_do_not_tolerate_two_faults() -> None:
    """The leader and an accomplice certify every vote. A search for this takes minutes."""
    protocol = hotstuff(views=1, value_count=2).protocol
    assert isinstance(protocol, HotStuff)
    leader, accomplice, *correct = protocol.nodes
    blocks = [Block(1, command, GENESIS) for command in protocol.commands]

    for node, block in zip(correct, blocks, strict=True):
        assert protocol.is_certificate((leader, accomplice, node))
        step = protocol.receive(protocol.start(node).state, leader, Proposal(block))
        for _ in range(3):
            assert step
            (send,) = step.effects
            assert isinstance(send, Send)
            assert isinstance(send.message, Vote)
            step = protocol.receive(step.state, leader, Certificate(send.message))
        assert step
        assert step.state.decided == block
