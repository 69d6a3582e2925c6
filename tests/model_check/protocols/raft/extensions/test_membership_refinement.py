"""Raft refines its spec across membership changes, and each mutant violates a guard."""

import pytest

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from support.helpers.trace_json import explanation_of
from support.models.mutants import killed

MUTANTS = {mutant.protocol.__name__: mutant for mutant in killed("raft-membership")}


# By mutant: the closest action of the spec, and text from the guard that fails.
BREAKS = {
    "OverlapsChanges": (
        "change",
        "(1, 2) \N{LESS-THAN OR EQUAL TO} (1, 1) does not hold",
    ),  # not committed
    "SkipsJointConsensus": (
        "change",
        "one_apart(({n1, n2, n3}), ({n3}))",
    ),  # quorums need not intersect
    "CountsNonVoters": (
        "elect",
        "quorum_of({n1}, ({n1}, {n2})) does not hold",
    ),  # a non-voter's vote
    "LeavesJointConsensusEarly": (
        "change",
        "(1, 2) \N{LESS-THAN OR EQUAL TO} (1, 1) does not hold",
    ),  # joint consensus
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", BREAKS)
def test_a_mutant_violates_a_guard_of_the_spec(name: str) -> None:
    """The guard for the removed rule fails no later than the property is violated."""
    mutant, (action, because) = MUTANTS[name], BREAKS[name]
    model = mutant.model(protocol=mutant.protocol, refinement=True, **mutant.arguments)
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    assert violation.name == "refines RaftMembership"
    found = explanation_of(model, violation)
    assert found.startswith(f"{action}(")
    assert because in found
    assert len(violation.trace) <= mutant.length
