"""Mutants of PBFT that accept a forged certificate.

Each of the three kinds of certificate has a mutant for a repeated signer, one for a missing vote,
and one for votes of another view. A checkpoint has no view, so its votes are for another state.
Its mutant for missing votes is ``TrustsOneCheckpoint``. A proof that lacks only one vote does no
harm here: a correct replica has still signed the state, and the proof carries that state.
"""

from collections.abc import Hashable
from dataclasses import replace

from paxiom.impl.byzantine.certificates import Signed, signers_of
from paxiom.impl.byzantine.pbft import Checkpoint, Commit, Pbft, Prepare
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.pbft.model import pbft


def count_matching[Vote: Hashable](claim: Vote, votes: Signed[Vote]) -> int:
    """Count the votes for ``claim``, whoever has signed them."""
    return sum(vote == claim for _, vote in votes)


@mutant(pbft, "certificates are genuine", refinement=True)
class AcceptsRepeatedPrepares(Pbft):
    """A prepared certificate may contain the PREPARE of one replica several times."""

    def proves_prepared(self, claim: Prepare, votes: Signed[Prepare]) -> bool:
        return count_matching(claim, votes) >= len(self.nodes) - self.tolerates


@mutant(pbft, "certificates are genuine", refinement=True)
class AcceptsTooFewPrepares(Pbft):
    """A prepared certificate needs only 2f-1 PREPAREs."""

    def proves_prepared(self, claim: Prepare, votes: Signed[Prepare]) -> bool:
        signers = signers_of(claim, votes) | {self.primary(claim.view)}
        return len(signers) >= len(self.nodes) - self.tolerates - 1


@mutant(pbft, "certificates are genuine", refinement=True)
class AcceptsPreparesOfOtherViews(Pbft):
    """A prepared certificate may contain PREPAREs of any view, so an old one can look new."""

    def proves_prepared(self, claim: Prepare, votes: Signed[Prepare]) -> bool:
        moved = tuple((signer, replace(vote, view=claim.view)) for signer, vote in votes)
        return super().proves_prepared(claim, moved)


@mutant(pbft, "state machine safety")
class AcceptsRepeatedCommits(Pbft):
    """A commit certificate may contain the COMMIT of one replica several times."""

    def proves_committed(self, claim: Commit, votes: Signed[Commit]) -> bool:
        return count_matching(claim, votes) >= len(self.nodes) - self.tolerates


@mutant(pbft, "refines Pbft", refinement=True)
class AcceptsTooFewCommits(Pbft):
    """A commit certificate needs only 2f COMMITs."""

    def proves_committed(self, claim: Commit, votes: Signed[Commit]) -> bool:
        return len(signers_of(claim, votes)) >= len(self.nodes) - self.tolerates - 1


@mutant(pbft, "refines Pbft", refinement=True)
class AcceptsCommitsOfOtherViews(Pbft):
    """A commit certificate may contain COMMITs of any view."""

    def proves_committed(self, claim: Commit, votes: Signed[Commit]) -> bool:
        moved = tuple((signer, replace(vote, view=claim.view)) for signer, vote in votes)
        return super().proves_committed(claim, moved)


@mutant(pbft, "acknowledged was committed", interval=1)
class AcceptsRepeatedCheckpoints(Pbft):
    """The proof of a checkpoint may contain the CHECKPOINT of one replica several times."""

    def proves_stable(self, claim: Checkpoint, votes: Signed[Checkpoint]) -> bool:
        return count_matching(claim, votes) >= len(self.nodes) - self.tolerates


@mutant(pbft, "same order", interval=1)
class AcceptsCheckpointsOfOtherStates(Pbft):
    """The proof of a checkpoint may contain CHECKPOINTs of its slot with any state."""

    def proves_stable(self, claim: Checkpoint, votes: Signed[Checkpoint]) -> bool:
        moved = tuple((signer, replace(vote, state=claim.state)) for signer, vote in votes)
        return super().proves_stable(claim, moved)
