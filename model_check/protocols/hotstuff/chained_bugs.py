"""Mutants of chained HotStuff, and harmless deviations from its rules."""

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Replica
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.hotstuff.chained import hotstuff_chained

SEVEN = {"length": 8, "found_at": {"views": 7}, "missed_at": {"views": 6}, "slow": True}
PUBLISHED = "Locked view and 3-chains, hackmd.io, on HotStuff-rs"
TAKING_TURNS = (
    "Two branches grow by turns. The leader of the last view shows a block on each of them to "
    "another replica."
)

bugs = Bugs(hotstuff_chained, violates="state machine safety")


@bugs.add("B13", **SEVEN, source=PUBLISHED, note=TAKING_TURNS, random_miss="not found in 338 runs")
class IgnoresGaps(ChainedHotStuff):
    """A block is decided by three certificates of any views."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return True


@bugs.add("B13b", **SEVEN, source=PUBLISHED, note=TAKING_TURNS, random_miss="not found in 246 runs")
class IgnoresLaterGap(ChainedHotStuff):
    """Views may be skipped between the second and the third certificate."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return super().may_commit(chain[:2])


@bugs.add("B13c", **SEVEN, note=TAKING_TURNS, random_miss="not found in 193 runs")
class IgnoresEarlierGap(ChainedHotStuff):
    """Views may be skipped between the first and the second certificate."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return super().may_commit(chain[1:])


@bugs.add(
    "B13d",
    length=6,
    found_at={"views": 5},
    missed_at={"views": 4},
    note=TAKING_TURNS,
    random_miss="found after 44 runs with one seed, not in 261 with another",
)
class IgnoresOnlyGap(TwoPhaseHotStuff):
    """With two phases, a block is decided by two certificates of any views."""

    def may_commit(self, chain: tuple[Block, ...]) -> bool:
        return True


@bugs.survivor("HSC1", found_at={"views": 5}, source="HS Algorithm 1")
class RejectsOwnBranch(ChainedHotStuff):
    """A replica with a lock votes only for blocks on a later certificate."""

    def extends_lock(self, replica: Replica, block: Block) -> bool:
        return replica.locked == GENESIS


@bugs.survivor("HSC2", found_at={"views": 5}, source="HS Algorithm 1, for liveness only")
class NeverUnlocks(ChainedHotStuff):
    """A replica never votes for a branch without the block that it is locked on."""

    def is_above_lock(self, replica: Replica, block: Block) -> bool:
        return False
