"""The refinement of basic HotStuff. The suite searches it, and the fuzzer tries more views."""

from dataclasses import replace

import pytest

from paxiom import Apply, Faults, Step, check
from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, HotStuff, Phase, Replica, Vote
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.refinement.facts import WATCHED
from paxiom.proofs.axioms import quorum_mismatch
from paxiom.proofs.quorum import THEOREMS
from paxiom.protocols import hotstuff


class ExecutesOnItsOwnVote(HotStuff):
    """A replica executes a block as soon as it votes to commit it."""

    def vote(self, replica: Replica, vote: Vote) -> Step[Replica]:
        step = super().vote(replica, vote)
        if vote.phase is not Phase.COMMIT:
            return step
        return Step(step.state, (*step.effects, *self.decide(replica, vote.block).effects))


class ExecutesAnotherBlock(HotStuff):
    """A replica executes an empty block in place of the decided one."""

    def decide(self, replica: Replica, block: Block) -> Step[Replica]:
        return super().decide(replica, replace(block, command=None))


class ExecutesAtAnotherIndex(HotStuff):
    """A replica executes the decided block one position too late."""

    def decide(self, replica: Replica, block: Block) -> Step[Replica]:
        return Step(replica, (Apply(len(block.branch) + 1, block, replica.view),))


class UnlocksInNextView(HotStuff):
    """A replica forgets its lock when it changes views."""

    def next_view(self, replica: Replica) -> Step[Replica]:
        return super().next_view(replace(replica, locked=GENESIS))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "violated"),
    [
        (ExecutesOnItsOwnVote, "refines HotStuff"),
        (ExecutesAnotherBlock, WATCHED),
        (ExecutesAtAnotherIndex, WATCHED),
        (UnlocksInNextView, "refines HotStuff"),
    ],
)
def test_an_unjustified_output_or_a_forgotten_lock_is_noticed(
    protocol: type[HotStuff], violated: str
) -> None:
    """The leader is honest, so no replica is ever asked to vote against its lock."""
    model = hotstuff(protocol=protocol, nodes=2, faults=Faults(), refinement=True)

    assert check(model).violated == violated


@pytest.mark.thorough
def test_the_quorums_of_six_nodes_meet_the_theorem_that_the_axiom_cites() -> None:
    """They have four members, which is fewer than all but f."""
    scope = hotstuff(nodes=6, refinement=True).refinement.scope
    assert scope is not None
    name = "quorums share an honest node"
    axiom = scope.system.axioms[name]

    assert not quorum_mismatch(axiom, THEOREMS[scope.system.theorems[name]], scope)
    assert quorum_mismatch(axiom, THEOREMS["all but f share an honest node"], scope)


@pytest.mark.parametrize("protocol", [ChainedHotStuff, TwoPhaseHotStuff])
def test_a_variant_without_a_spec_is_refused(protocol: type[HotStuff]) -> None:
    with pytest.raises(ModelError, match="covers only basic HotStuff"):
        hotstuff(protocol=protocol, refinement=True)


def test_bounds_with_too_many_blocks_are_refused() -> None:
    with pytest.raises(ModelError, match="lower --views or --values"):
        hotstuff(views=6, refinement=True)
