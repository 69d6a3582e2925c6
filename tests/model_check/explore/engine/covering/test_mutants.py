"""The covering search finds mutants, alone and in the default check, with traces that replay."""

import pytest

from paxiom.model_check.protocols.parameters import DUPLICATING
from support.models.mutants import KnownMutant, each, mutant_named
from support.oracles.compare_covering import assert_replays, covering_search

IN_CI = {
    "multi-paxos.PromisesLowerBallots",
    "raft.VotesForAnyLog",
    "raft.AcknowledgesBeforePersisting",
    "raft-snapshots.RestartsWithCommitIndexZero",
    "vr.CommitsAlone",
    "generals.DoesNotWait",
}
SLOW = {
    *("paxos.ReusesBallots", "multi-paxos.ForgetsVotes", "multi-paxos.MergesByPosition"),
    *("raft.IgnoresPreviousTerm", "raft.KeepsVotesOfLostElection", "raft-pre-vote.SkipsPreVote"),
    *("raft-membership.OverlapsChanges", "raft-snapshots.MixesSnapshots", "vr.ReusesNonce"),
    *("vr.StartsWithLongestLog", "pbft.AcceptsTwoProposals", "zyzzyva.ExecutesTwice"),
}


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", each(map(mutant_named, sorted(IN_CI | SLOW)), SLOW))
def test_a_mutant_is_found(mutant: KnownMutant) -> None:
    model = mutant.mutant_model()
    result, _ = covering_search(model)

    assert result.violation
    assert_replays(model, result.violation)
    assert len(result.violation.trace) >= mutant.length


@pytest.mark.slow
def test_figure_8_is_found_without_its_capacity() -> None:
    """The mutant needs its capacity to find a shortest counterexample. Reaching the limit fails."""
    mutant = mutant_named("raft.CommitsOldTerms")
    model = mutant.mutant_model(network=DUPLICATING)
    result, _ = covering_search(model, max_states=100_000)

    assert result.violation, result.stopped
    assert_replays(model, result.violation)
