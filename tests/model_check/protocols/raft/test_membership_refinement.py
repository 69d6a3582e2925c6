"""Raft refines its spec across membership changes, and each mutant violates a guard."""

from typing import Any

import pytest

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership
from support.agreement import no_violation
from support.mutants import killed
from support.traces import explanation_of

ZOO = {mutant.protocol.__name__: mutant for mutant in killed("raft-membership")}
ONE_LEAVES = {"nodes": 2, "spare": 0, "add": 0, "remove": 1}
ONE_REPLACES_ANOTHER = {"nodes": 1, "spare": 1, "add": 1, "remove": 1}


@pytest.mark.thorough(after=1)
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param({**ONE_REPLACES_ANOTHER, "terms": 1, "max_log": 3}, id="joint consensus"),
        pytest.param({**ONE_LEAVES, "terms": 2, "max_log": 2}, id="two terms"),
        pytest.param(
            {**ONE_LEAVES, "terms": 2, "max_log": 2, "faults": Faults(crashes=1)}, id="crash"
        ),
        pytest.param(
            {"nodes": 2, "terms": 2, "max_log": 2}, id="one joins", marks=pytest.mark.slow
        ),
    ],
)
def test_raft_refines_its_spec_while_members_change(bounds: dict[str, Any]) -> None:
    """Every step maps to actions of the spec or stutters, and every relation is populated."""
    result = explore(raft_membership(refinement=True, **bounds))

    assert no_violation(result)
    assert all(result.examples.values())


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
    mutant, (action, because) = ZOO[name], BREAKS[name]
    model = mutant.model(protocol=mutant.protocol, refinement=True, **mutant.arguments)
    violation = explore(model, shortest=True).violation

    assert violation is not None
    assert violation.name == "refines RaftMembership"
    found = explanation_of(model, violation)
    assert found.startswith(f"{action}(")
    assert because in found
    assert len(violation.trace) <= mutant.length
