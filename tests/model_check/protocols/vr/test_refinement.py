"""Viewstamped Replication refines the ViewChange spec, and its mutants do not."""

from collections.abc import Hashable
from dataclasses import replace

import pytest

from paxiom.impl.protocol import Apply, Effect, Reply, Step
from paxiom.impl.requests import Request
from paxiom.impl.vr import Replica, ViewstampedReplication
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore as explore_by_reference
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import Model
from support.helpers.trace_json import explanation_of
from support.models.fault_free import vr
from support.models.mutants import KnownMutant, killed
from support.oracles.compare_explorers import no_violation

MUTANTS = {mutant.protocol.__name__: mutant for mutant in killed("vr")}


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    model = vr(nodes=2, faults=Faults(crashes=1), refinement=True)
    one, other = explore(model, Options(symmetry=False, reduce=False)), explore_by_reference(model)

    assert one.verdict is other.verdict
    assert no_violation(one)
    assert (one.states, one.transitions) == (other.states, other.transitions)


def test_a_single_replica_is_rejected() -> None:
    with pytest.raises(ModelError, match="use 2 or more"):
        vr(refinement=True, nodes=1)


def refining(mutant: KnownMutant) -> Model:
    """Return the mutant at its bounds with refinement checking."""
    return mutant.model(protocol=mutant.protocol, refinement=True, **mutant.arguments)


# By mutant: the closest action of the spec, and text from the guard that fails.
BREAKS = {
    "ForgetsView": ("start_view", "\N{NOT SIGN}seen("),  # the view change is not persisted
    "StartsWithLongestLog": ("start_view", "0 < 1"),  # a quorum member was normal in a later view
    "StartsWithShorterLog": ("start_view", ", acked("),  # a quorum member has a longer log
    "CommitsAlone": ("commit", "\N{NOT SIGN}acked("),  # without a quorum
    "StartsWithOneLog": ("start_view", ", acked("),  # with too few logs
    "PreparesWithGaps": ("append", "filled("),  # at an index that has another entry
    "PreparesInOldViews": ("acknowledge", "\N{NOT SIGN}left("),  # in a view that it has left
}

# By mutant: a relation that it changes in a way that resembles no action.
CHANGES = {
    "TruncatesWhileCatchingUp": "inherited",  # it is in a view whose initial log it lacks
    "SendsStateOfAnyView": "started",  # a backup is in a view that has not started
    "KeepsUncommittedLog": "entry",  # it has an entry that the view's log lacks
    "RecoversIntoEarlierView": "left",
    "CountsOldResponses": "acked",
    "ReusesNonce": "acked",
    "RecoversWithoutDisk": "acked",
}

# The spec has no client table and no per-replica commit number.
UNSEEN = ("AcceptsRequestTwice", "CommitDecreases")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name",
    [pytest.param(n, marks=[pytest.mark.slow] * (n == "StartsWithLongestLog")) for n in BREAKS],
)
def test_a_mutant_violates_a_guard_of_the_spec(name: str) -> None:
    """The guard for the removed rule fails no later than the property is violated."""
    mutant, (action, because) = MUTANTS[name], BREAKS[name]
    model = refining(mutant)
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    assert violation.name == "refines ViewChange"
    found = explanation_of(model, violation)
    assert found.startswith(f"{action}(")
    assert because in found.partition(": the guard ")[2]
    assert len(violation.trace) <= mutant.length


@pytest.mark.thorough
@pytest.mark.parametrize("name", CHANGES)
def test_a_step_without_an_action_is_reported(name: str) -> None:
    model = refining(MUTANTS[name])
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    found = explanation_of(model, violation)
    assert found.startswith("No action of ViewChange changes exactly these tuples: ")
    assert f"{CHANGES[name]}(" in found


@pytest.mark.thorough
@pytest.mark.parametrize("name", UNSEEN)
def test_a_refinement_misses_bugs_in_state_that_the_spec_does_not_have(name: str) -> None:
    model = refining(MUTANTS[name])  # it also has its own properties, which find the bug

    assert no_violation(explore(replace(model, properties=model.refinement.properties)))


class RepliesEarly(ViewstampedReplication):
    """Replies to a request as soon as it is numbered."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        step = super().request(state, command)
        return step and Step(step.state, (*step.effects, Reply(command)))


class AppliesTwins(ViewstampedReplication):
    """Executes a different request from the committed one."""

    def finish_step(self, before: Replica, step: Step[Replica]) -> Step[Replica]:
        settled = super().finish_step(before, step)
        return Step(settled.state, tuple(map(self.other, settled.effects)))

    def other(self, effect: Effect) -> Effect:
        match effect:
            case Apply(index, Request(client, number), view):
                return Apply(index, Request(client, 3 - number), view)
            case _:
                return effect


@pytest.mark.parametrize(
    ("mutant", "broken"),
    [(RepliesEarly, "outputs are watched"), (AppliesTwins, "refines ViewChange")],
)
def test_clients_and_the_application_see_only_committed_requests(
    mutant: type[ViewstampedReplication], broken: str
) -> None:
    violation = explore(vr(protocol=mutant, operations=2, views=1, refinement=True)).violation

    assert violation is not None
    assert violation.name == broken
