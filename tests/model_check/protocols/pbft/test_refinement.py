"""PBFT refines its spec whichever replica is Byzantine, and its mutants do not."""

from collections.abc import Hashable
from typing import Any

import pytest

from paxiom.impl.byzantine.pbft import Pbft, Replica
from paxiom.impl.protocol import Reply, Step
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explore as explore_by_reference
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.errors import NoInstanceError
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.protocols.pbft.mutants import bugs
from support.agreement import no_violation
from support.traces import explanation_of

ZOO = {bug.number: bug for bug in bugs.listed}
SLOW = {"PB20", "PB19", "PB6", "B07"}


@pytest.mark.thorough
@pytest.mark.parametrize("byzantine_node", [1, 2, 3, 4])
def test_pbft_refines_its_spec_in_one_view(byzantine_node: int) -> None:
    """With one view, the relation ``left`` stays empty."""
    result = explore(pbft(views=1, byzantine_node=byzantine_node, refinement=True))

    assert no_violation(result)
    assert [name for name, seen in result.examples.items() if not seen] == ["some left"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "bounds",
    [
        {"byzantine_node": 1},
        {"byzantine_node": 2},
        {"byzantine_node": 3},
        {"byzantine_node": 4},
        {"faults": Faults()},
    ],
)
def test_pbft_refines_its_spec_in_two_views(bounds: dict[str, Any]) -> None:
    """Every step maps to actions of the spec or stutters, and every relation is populated."""
    result = explore(pbft(refinement=True, **bounds))

    assert no_violation(result)
    assert all(result.examples.values())
    assert len(result.examples) == 4


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    model = pbft(views=1, requests=1, refinement=True)
    one, other = explore(model, symmetry=False, reduce=False), explore_by_reference(model)

    assert no_violation(one)
    assert one.verdict is other.verdict
    assert (one.states, one.transitions) == (other.states, other.transitions)


# By mutant: the closest action of the spec, and text from the guard that fails.
BREAKS = {
    "B05": ("decide", "\N{NOT SIGN}commit("),  # without a quorum of COMMITs
    "PB20": ("send_commit", "\N{NOT SIGN}prepare("),  # with PREPAREs for another request
    "PB2": ("send_commit", "\N{NOT SIGN}prepare("),  # with a PREPARE too few
    "PB3": ("send_commit", "\N{NOT SIGN}prepare("),  # with the primary's vote counted twice
    "PB4": ("decide", "\N{NOT SIGN}commit("),  # with a COMMIT too few
    "PB5": ("send_prepare", "\N{NOT SIGN}left("),  # in a view that too few have moved to
    "PB19": ("send_prepare", "commit("),  # contradicts the prepared certificates
    "PB6": ("send_prepare", "commit("),  # contradicts the prepared certificates
    "B07": ("send_prepare", "commit("),  # contradicts the prepared certificates
    "PB7": ("send_prepare", "\N{NOT SIGN}left("),  # in a view that it has left
    "PB8": ("send_prepare", "\N{NOT SIGN}prepare("),  # a second request
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "number", [pytest.param(each, marks=[pytest.mark.slow] * (each in SLOW)) for each in BREAKS]
)
def test_a_mutant_violates_a_guard_of_the_spec(number: str) -> None:
    """The guard for the removed rule fails no later than the property is violated."""
    bug, (action, because) = ZOO[number], BREAKS[number]
    model = bug.model(protocol=bug.protocol, refinement=True, **bug.found_at)
    violation = explore(model, shortest=True).violation

    assert violation is not None
    assert violation.name == "refines Pbft"
    found = explanation_of(model, violation)
    assert found.startswith(f"{action}(")
    assert because in found.partition(": the guard ")[2]
    assert len(violation.trace) <= bug.length


@pytest.mark.parametrize("number", ["B04", "PB1"])
def test_small_quorums_violate_the_axiom(number: str) -> None:
    bug = ZOO[number]
    with pytest.raises(NoInstanceError, match="quorums share an honest node"):
        bug.model(protocol=bug.protocol, refinement=True, **bug.misconfiguration, **bug.found_at)


class RepliesEarly(Pbft):
    """Replies to a request as soon as it arrives."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        step = super().request(state, command)
        return step and Step(step.state, (*step.effects, Reply(command)))


def test_clients_see_only_executed_requests() -> None:
    model = pbft(protocol=RepliesEarly, views=1, faults=Faults(), refinement=True)
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == "outputs are covered by the spec"
