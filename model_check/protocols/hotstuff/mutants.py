"""Mutants of HotStuff."""

from paxiom.impl.byzantine.hotstuff import Block, HotStuff, Phase, Replica, Vote
from paxiom.impl.names import NodeId
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.hotstuff.model import hotstuff

TWO_BLOCKS = {"views": 1, "value_count": 2}

bugs = Bugs(hotstuff, violates="state machine safety")


@bugs.add(
    "B14",
    length=29,
    found_at={"views": 2},
    missed_at={"views": 1},
    source="a classic error",
)
class NeverLocks(HotStuff):
    """A replica never locks on a block."""

    def lock(self, replica: Replica, block: Block) -> Block:
        return replica.locked


@bugs.add(
    "B14b",
    length=29,
    found_at={"views": 2},
    missed_at={"views": 1},
    source="a classic error",
)
class IgnoresLock(HotStuff):
    """A replica votes for a block regardless of its lock."""

    def is_safe(self, replica: Replica, block: Block) -> bool:
        return True


@bugs.add(
    "B20",
    length=15,
    found_at=TWO_BLOCKS,
    missed_at={"value_count": 1},
)
class CountsDuplicateSignatures(HotStuff):
    """A certificate may contain two signatures from the same replica."""

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        return len(signers) >= len(self.nodes) - self.tolerates


@bugs.add(
    "HS1",
    length=15,
    misconfiguration={"quorum": 2},
    found_at=TWO_BLOCKS,
    missed_at={"value_count": 1},
)
class TooFewSignatures(HotStuff):
    """A certificate needs only 2f signatures, so two certificates may share no honest signer."""


@bugs.add(
    "HS2",
    length=28,
    found_at=TWO_BLOCKS,
    missed_at={"value_count": 1},
    slow=True,
)
class VotesAgain(HotStuff):
    """A replica votes for two blocks in a view."""

    def may_vote(self, replica: Replica, vote: Vote) -> bool:
        is_second_vote = vote.phase is Phase.PREPARE and vote.block.view == replica.view
        return is_second_vote or super().may_vote(replica, vote)
