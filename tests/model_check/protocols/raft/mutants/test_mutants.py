"""Mutants of Raft: checks beyond those that protocols/test_mutants.py makes of every mutant."""

import pytest

from paxiom.impl.raft import Raft
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.raft.mutants.elections import WinsWithHalfTheVotes
from paxiom.model_check.protocols.raft.mutants.logs import EmptyHeartbeats
from support.helpers.kill_table import RAFT
from support.models.mutants import SURVIVORS, KnownMutant, each
from support.oracles.compare_explorers import no_violation

RAFT_MUTANTS = list(RAFT.mutants)
RAFT_SURVIVORS = [mutant for mutant in SURVIVORS if mutant.model is raft]


@pytest.mark.slow
@pytest.mark.parametrize("mutant", each([x for x in RAFT_MUTANTS if x.length <= 7]))
def test_the_reference_explorer_finds_no_shorter_counterexample(mutant: KnownMutant) -> None:
    """Lengths are measured by two explorers that share no search."""
    result = reference.explore(mutant.mutant_model())

    assert result.violation is not None
    assert (result.violation.name, len(result.violation.trace)) == (mutant.violates, mutant.length)


@pytest.mark.parametrize("mutant", each([*RAFT_MUTANTS, *RAFT_SURVIVORS]))
def test_a_mutant_removes_exactly_one_rule(mutant: KnownMutant) -> None:
    """It overrides one method of Raft or of a variant that keeps its safety, and adds nothing."""
    members = {name for name in vars(mutant.protocol) if not name.startswith("_")}

    assert members == {mutant.rule}
    assert mutant.rule in vars(Raft)
    assert mutant.original in {
        Raft,
        EmptyHeartbeats,
        *(control.protocol for control in RAFT_SURVIVORS),
    }
    assert mutant.title


@pytest.mark.thorough
@pytest.mark.parametrize(("nodes", "length"), [(2, 2), (4, 6)])
def test_half_of_an_even_cluster_elects_two_leaders(nodes: int, length: int) -> None:
    """With four nodes, two candidates each get one vote. With two, each elects itself."""
    result = explore(
        raft(
            protocol=WinsWithHalfTheVotes,
            nodes=nodes,
            terms=1,
            max_log=0,
            noop=False,
            requests=0,
            faults=Faults(),
        )
    )

    assert result.violation is not None
    assert (result.violation.name, len(result.violation.trace)) == ("election safety", length)


@pytest.mark.thorough
def test_half_of_an_odd_cluster_rounded_up_is_a_majority() -> None:
    assert no_violation(
        explore(
            raft(protocol=WinsWithHalfTheVotes, terms=2, max_log=1, requests=0, faults=Faults())
        )
    )
