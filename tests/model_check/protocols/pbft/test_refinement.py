"""PBFT refines its spec whichever replica is Byzantine, and its mutants do not."""

from collections.abc import Hashable
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Bound
from paxiom.impl.byzantine.pbft import Pbft, Replica
from paxiom.impl.protocol import Reply, Step
from paxiom.model_check.base.errors import NoInstanceError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore as explore_by_reference
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.pbft.model import pbft
from support.helpers.trace_json import explanation_of
from support.models.mutants import killed
from support.oracles.compare_explorers import no_violation

MUTANTS = {mutant.protocol.__name__: mutant for mutant in killed("pbft")}
SLOW = {
    "CountsAnyPrepare",
    "SkipsCertificateValidation",
    "SkipsNewViewValidation",
    "IgnoresCertificates",
}


@pytest.mark.thorough
@pytest.mark.parametrize("byzantine_node", [1, 2, 3, 4])
def test_pbft_refines_its_spec_in_one_view(byzantine_node: int) -> None:
    """With one view, the relation ``left`` stays empty."""
    result = explore(pbft(views=1, byzantine_node=byzantine_node, refinement=True))

    assert no_violation(result)
    assert [name for name, seen in result.examples.items() if not seen] == ["some left"]


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    """One replica never moves, so the others need the Byzantine one to commit."""
    model = pbft(views=1, requests=1, refinement=True)
    start: Any = model.protocol.start(model.nodes[-1])
    is_slow = Bound("n4 is slow", lambda replica: replica.id != "n4" or replica == start.state)
    model = replace(model, bounds=(*model.bounds, is_slow))
    one, other = explore(model, Options(symmetry=False, reduce=False)), explore_by_reference(model)

    assert no_violation(one)
    assert "receive Commit" in one.actions
    assert one.verdict is other.verdict
    assert (one.states, one.transitions) == (other.states, other.transitions)


# By mutant: the closest action of the spec, and text from the guard that fails.
BREAKS = {
    "CountsAnyCommit": ("decide", "\N{NOT SIGN}commit("),  # without a quorum of COMMITs
    "CountsAnyPrepare": (
        "send_commit",
        "\N{NOT SIGN}prepare(",
    ),  # with PREPAREs for another request
    "PreparedTooEarly": ("send_commit", "\N{NOT SIGN}prepare("),  # with a PREPARE too few
    "CountsThePrimaryTwice": (
        "send_commit",
        "\N{NOT SIGN}prepare(",
    ),  # with the primary's vote counted twice
    "CommittedTooEarly": ("decide", "\N{NOT SIGN}commit("),  # with a COMMIT too few
    "StartsViewWithoutQuorum": (
        "send_prepare",
        "\N{NOT SIGN}left(",
    ),  # in a view that too few have moved to
    "SkipsCertificateValidation": (
        "send_prepare",
        "commit(",
    ),  # contradicts the prepared certificates
    "SkipsNewViewValidation": ("send_prepare", "commit("),  # contradicts the prepared certificates
    "IgnoresCertificates": ("send_prepare", "commit("),  # contradicts the prepared certificates
    "CommitsInAbandonedView": ("send_prepare", "\N{NOT SIGN}left("),  # in a view that it has left
    "AcceptsTwoProposals": ("send_prepare", "\N{NOT SIGN}prepare("),  # a second request
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name", [pytest.param(each, marks=[pytest.mark.slow] * (each in SLOW)) for each in BREAKS]
)
def test_a_mutant_violates_a_guard_of_the_spec(name: str) -> None:
    """The guard for the removed rule fails no later than the property is violated."""
    mutant, (action, because) = MUTANTS[name], BREAKS[name]
    model = mutant.model(protocol=mutant.protocol, refinement=True, **mutant.arguments)
    model = model.without({"certificates are genuine"})  # it may fail before any step
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    assert violation.name == "refines Pbft"
    found = explanation_of(model, violation)
    assert found.startswith(f"{action}(")
    assert because in found.partition(": the guard ")[2]
    assert len(violation.trace) <= mutant.length


@pytest.mark.parametrize("name", ["TooFewReplicas", "SmallQuorums"])
def test_small_quorums_violate_the_axiom(name: str) -> None:
    mutant = MUTANTS[name]
    with pytest.raises(NoInstanceError, match="quorums share an honest node"):
        mutant.model(protocol=mutant.protocol, refinement=True, **mutant.arguments)


class RepliesEarly(Pbft):
    """Replies to a request as soon as it arrives."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        step = super().request(state, command)
        return step and Step(step.state, (*step.effects, Reply(command)))


@pytest.mark.thorough
def test_clients_see_only_executed_requests() -> None:
    model = pbft(protocol=RepliesEarly, views=1, faults=Faults(), refinement=True)
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == "outputs are watched"
