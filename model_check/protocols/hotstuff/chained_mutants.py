"""Mutants of chained HotStuff."""

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Replica
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.hotstuff.chained import hotstuff_chained

SEVEN_VIEWS = {"length": 8, "found_at": {"views": 7}, "missed_at": {"views": 6}, "slow": True}
PUBLISHED = "Locked view and 3-chains, hackmd.io, on HotStuff-rs"
ALTERNATING_BRANCHES = (
    "Two branches grow alternately. The last leader equivocates: it sends a block on each branch "
    "to a different replica."
)

bugs = Bugs(hotstuff_chained, violates="state machine safety")


@bugs.add(
    "B13",
    **SEVEN_VIEWS,
    source=PUBLISHED,
    note=ALTERNATING_BRANCHES,
)
class IgnoresGaps(ChainedHotStuff):
    """Three chained certificates decide a block even if their views are not consecutive."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return True


@bugs.add(
    "B13b",
    **SEVEN_VIEWS,
    source=PUBLISHED,
    note=ALTERNATING_BRANCHES,
)
class IgnoresLaterGap(ChainedHotStuff):
    """Views may be skipped between the second and the third certificate."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return super().may_commit(chain[:2])


@bugs.add("B13c", **SEVEN_VIEWS, note=ALTERNATING_BRANCHES)
class IgnoresEarlierGap(ChainedHotStuff):
    """Views may be skipped between the first and the second certificate."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return super().may_commit(chain[1:])


@bugs.add(
    "B13d",
    length=6,
    found_at={"views": 5},
    missed_at={"views": 4},
    note=ALTERNATING_BRANCHES,
)
class IgnoresGapInTwoChain(TwoPhaseHotStuff):
    """With two phases, two certificates decide a block even if their views are not consecutive."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return True


@bugs.survivor("HSC1", found_at={"views": 5}, source="HS Algorithm 1")
class RejectsLockedBranch(ChainedHotStuff):
    """A locked replica votes only for blocks with a certificate higher than its lock."""

    def extends_lock(self, replica: Replica, block: Block) -> bool:
        return replica.locked == GENESIS


@bugs.survivor("HSC2", found_at={"views": 5}, source="HS Algorithm 1, for liveness only")
class NeverUnlocks(ChainedHotStuff):
    """A replica never votes for a branch that does not extend its locked block."""

    def is_above_lock(self, replica: Replica, block: Block) -> bool:
        return False
