"""Mutants of basic and chained HotStuff."""

from dataclasses import replace

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, HotStuff, Phase, Received, Replica, Vote
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.model_check.protocols.hotstuff.chained import hotstuff_chained
from paxiom.model_check.protocols.hotstuff.liveness import hotstuff_liveness
from paxiom.model_check.protocols.hotstuff.model import hotstuff
from paxiom.model_check.protocols.mutant import mutant


@mutant(hotstuff, "state machine safety")
class NeverLocks(HotStuff):
    """A replica never locks on a block."""

    def lock(self, replica: Replica, block: Block) -> Block:
        return replica.locked


@mutant(hotstuff, "state machine safety")
class IgnoresLock(HotStuff):
    """A replica votes for a block regardless of its lock."""

    def is_safe(self, replica: Replica, block: Block) -> bool:
        return True


@mutant(hotstuff, "state machine safety")
class UnlocksForAnyLaterBlock(HotStuff):
    """A replica compares its lock with the view of a block, and not with that of its parent."""

    def is_above_lock(self, replica: Replica, block: Block) -> bool:
        return block.view > replica.locked.view


@mutant(hotstuff, "state machine safety", views=3, byzantine_node=1)
class UnlocksForAnyCertificate(HotStuff):
    """A replica gives up its lock for a certificate of any view, even of an earlier one.

    That takes three views: one for the certificate, one for the lock, and one for the proposal.
    """

    def is_above_lock(self, replica: Replica, block: Block) -> bool:
        return block.parent not in (None, GENESIS)


@mutant(hotstuff, "state machine safety", views=1, value_count=2)
class CountsDuplicateSignatures(HotStuff):
    """A certificate may contain two signatures from the same replica."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(signers) >= len(self.nodes) - self.tolerates


@mutant(hotstuff, "state machine safety", views=1, value_count=2)
class TrustsAnyTwoSignatures(HotStuff):
    """A certificate needs only f+1 signatures, which may all be from the same replica."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(signers) > self.tolerates


@mutant(hotstuff, "state machine safety")
class CountsVotesOfOtherViews(HotStuff):
    """A signature does not cover the view, so old votes certify the same command in a new view."""

    def counts_vote(self, vote: Vote, certified: Vote) -> bool:
        return replace(vote, block=replace(vote.block, view=certified.block.view)) == certified


@mutant(hotstuff, "state machine safety", quorum=2, views=1, value_count=2)
class TooFewSignatures(HotStuff):
    """A certificate needs only 2f signatures, so two certificates may share no honest signer."""


@mutant(hotstuff, "state machine safety", views=1, value_count=2)
class VotesAgain(HotStuff):
    """A replica votes for two blocks in a view."""

    def may_vote(self, replica: Replica, vote: Vote) -> bool:
        is_second_vote = vote.phase is Phase.PREPARE and vote.block.view == replica.view
        return is_second_vote or super().may_vote(replica, vote)


@mutant(hotstuff, "validity", views=1)
class AcceptsAnyCommand(HotStuff):
    """A replica votes for a command that no client has submitted."""

    def is_requested(self, block: Block) -> bool:
        return True


@mutant(hotstuff, "parent is certified")
class AcceptsOrphans(ChainedHotStuff):
    """A chained replica accepts a block without a parent, which needs no certificate."""

    def is_well_formed(self, block: Block) -> bool:
        return True


@mutant(hotstuff, "parent is certified")
class ExtendsAnyVote(ChainedHotStuff):
    """A chained leader extends the highest block that has a vote, even without a quorum."""

    def block_to_extend(self, leader: Replica, received: Received) -> Block:
        return HotStuff.block_to_extend(self, leader, received)


@mutant(hotstuff, "votes are used")
class ProposesEarly(ChainedHotStuff):
    """A chained leader proposes after any quorum of messages, whether or not they are votes."""

    def may_propose(self, leader: Replica, received: Received) -> bool:
        return HotStuff.may_propose(self, leader, received)


@mutant(hotstuff_liveness, "a block is decided")
class TwoPhases(HotStuff):
    """A replica locks on a block as soon as it is prepared, skipping the pre-commit phase.

    (HS 4.4, Livelessness with two-phases)
    """

    def phase_after(self, phase: Phase) -> Phase:
        return Phase.COMMIT if phase is Phase.PREPARE else HotStuff.phase_after(self, phase)


@mutant(hotstuff_chained, "state machine safety", views=7)
class IgnoresGaps(ChainedHotStuff):
    """Three chained certificates decide a block even if their views are not consecutive.

    (Locked view and 3-chains, hackmd.io, on HotStuff-rs)
    """

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return True


@mutant(hotstuff_chained, "state machine safety", views=7)
class IgnoresLaterGap(ChainedHotStuff):
    """Views may be skipped between the second and the third certificate.

    (Locked view and 3-chains, hackmd.io, on HotStuff-rs)
    """

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return super().may_commit(chain[:2])


@mutant(hotstuff_chained, "state machine safety", views=7)
class IgnoresEarlierGap(ChainedHotStuff):
    """Views may be skipped between the first and the second certificate."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return super().may_commit(chain[1:])


@mutant(hotstuff_chained, "state machine safety")
class IgnoresGapInTwoChain(TwoPhaseHotStuff):
    """With two phases, two certificates decide a block even if their views are not consecutive."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return True


@mutant(hotstuff_chained, "locks only rise")
class LockMovesBack(ChainedHotStuff):
    """The lock follows the latest proposal, even to an earlier view.

    (diem/diem#1713)
    """

    def lock(self, replica: Replica, block: Block) -> Block:
        return block


@mutant(hotstuff_chained, "votes only rise")
class VotesTwice(ChainedHotStuff):
    """A replica also votes for a proposal of the view that it has just left."""

    def on_proposal(self, replica: Replica, source: NodeId, block: Block) -> Step[Replica] | None:
        if block.view == replica.view - 1:
            replica = replace(replica, view=block.view)
        return super().on_proposal(replica, source, block)


@mutant(hotstuff_chained, "timing gains nothing")
class CatchesUpWithoutLock(ChainedHotStuff):
    """A replica that is behind joins the view of a proposal, and votes regardless of its lock."""

    def on_proposal(self, replica: Replica, source: NodeId, block: Block) -> Step[Replica] | None:
        if block.view <= replica.view:
            return super().on_proposal(replica, source, block)
        unlocked = replace(replica, view=block.view, locked=GENESIS)
        step = super().on_proposal(unlocked, source, block)
        if step is None:
            return None
        locked = self.lock(replica, step.state.locked)
        return Step(replace(step.state, locked=locked), step.effects)


@mutant(hotstuff_chained, "certificates overlap")
class CountsDuplicateVotes(ChainedHotStuff):
    """A certificate inside a block may contain two votes from the same replica."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(signers) >= len(self.nodes) - self.tolerates


@mutant(hotstuff_chained, "certificates overlap")
class NeedsOneVoteTooFew(ChainedHotStuff):
    """A certificate inside a block needs only 2f votes."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(set(signers)) >= len(self.nodes) - self.tolerates - 1


@mutant(hotstuff_chained, "certificates overlap")
class ReusesVotes(ChainedHotStuff):
    """A certificate inside a block may contain the votes of another view."""

    def counts_vote(self, vote: Vote, certified: Vote) -> bool:
        return replace(vote, block=replace(vote.block, view=certified.block.view)) == certified


@mutant(hotstuff_liveness, "a block is decided")
class RejectsLockedBranch(HotStuff):
    """A locked replica votes only for blocks with a certificate higher than its lock.

    (HS Algorithm 1)
    """

    def extends_lock(self, replica: Replica, block: Block) -> bool:
        return replica.locked == GENESIS


@mutant(hotstuff_chained, None, views=6)
class NeverUnlocks(ChainedHotStuff):
    """A replica never votes for a branch that does not extend its locked block.

    (HS Algorithm 1, for liveness only)

    Safe: a replica only withholds votes that the protocol allows, as if the proposals were lost. It
    costs progress: a replica that is locked on an abandoned branch cannot vote, so a quorum may
    need a Byzantine replica's vote. In hotstuff-liveness, such a vote is late but never missing.
    """

    def is_above_lock(self, replica: Replica, block: Block) -> bool:
        return False
