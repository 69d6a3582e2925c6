"""The covering search finds mutants, alone and in the default check, with traces that replay."""

import pytest

from paxiom.model_check.protocols.parameters import DUPLICATING
from support.covering import assert_replays, covering_search, is_supported
from support.mutants import KILLED, KnownMutant, each, explore, mutant_named

IN_CI = {
    "multi-paxos.PromisesLowerBallots",
    "raft.VotesForAnyLog",
    "raft.AcknowledgesBeforePersisting",
    "raft-snapshots.RestartsWithCommitIndexZero",
    "vr.CommitsAlone",
    "generals.DoesNotWait",
}


def is_coverable(mutant: KnownMutant) -> bool:
    """Whether the model may be handed over, and has several nodes and no clocks.

    The prototype did not finish the models of leases, or those whose one node is a whole system.
    """
    model = mutant.mutant_model()
    return is_supported(model) and not model.skew and len(model.nodes) > 1


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", each(KILLED, slow={mutant.name for mutant in KILLED} - IN_CI))
def test_a_mutant_is_found(mutant: KnownMutant) -> None:
    if mutant.name not in IN_CI and not is_coverable(mutant):
        pytest.skip("left to the breadth-first search")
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


@pytest.mark.slow
@pytest.mark.parametrize("mutant", each(KILLED))
def test_the_default_check_finds_a_mutant(mutant: KnownMutant) -> None:
    """The mutants' own tests ask for a shortest counterexample, so they never hand over."""
    if not is_supported(model := mutant.mutant_model()):
        pytest.skip("left to the breadth-first search")
    result = explore(model)

    assert result.violation
    assert_replays(model, result.violation)
    if result.covering:
        assert len(result.violation.trace) >= mutant.length
    else:
        assert (result.violation.name, len(result.violation.trace)) == (
            mutant.violates,
            mutant.length,
        )
