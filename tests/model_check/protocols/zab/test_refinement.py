"""Zab refines its spec, and without one of its rules it does not."""

import pytest

from paxiom import Run, Violated
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore as explore_by_reference
from paxiom.model_check.model.environment import Faults
from support.helpers.trace_json import explanation_of
from support.models.fault_free import zab
from support.models.mutants import KnownMutant, killed, mutant_named, survivors
from support.oracles.compare_explorers import no_violation

CRASH = Faults(crashes=1)


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    model = zab(nodes=2, leaders=1, epochs=1, elections=1, faults=CRASH, refinement=True)
    one, other = explore(model, Options(symmetry=False, reduce=False)), explore_by_reference(model)

    assert one.verdict is other.verdict
    assert no_violation(one)
    assert (one.states, one.transitions) == (other.states, other.transitions)


# Why the spec rejects a step of each mutant, at the bounds where the mutant is found.
FALLS = {
    "AcknowledgesBeforeWriting": "commit(",
    "DeliversUncommitted": "commit(",
    "WritesEpochFirst": "The nearest is start_view(",  # the view lacks an inherited entry
    "RespondsBeforePersisting": "start_view(",
    "DeliversOnJoining": "commit(",
    "SkipsSyncingFollowers": "append(",
    "CommitsFullHistory": "commit(",
    "PicksPromisedEpoch": "No action of ViewChange changes exactly these tuples: acked(",
    "PromisesTwice": "No action of ViewChange changes exactly these tuples: acked(",
    "ReportsPromisedEpoch": "start_view(",
    "CountsOldPromises": "start_view(",
    "StartsWithOwnHistory": "start_view(",
    "IgnoresHistoryLength": "start_view(",
    "JoinsAnyEpoch": "join(",
    "KeepsExtraTransactions": "append(",
    "AcceptsBeforeJoining": "append(",
    "CountsOldAcknowledgements": "commit(",
    "CommitsAlone": "commit(",
    "DeliversFullHistory": "commit(",
    "ForgetsPromises": "start_view(",
    "ForgetsHistory": "No action of ViewChange changes exactly these tuples: entry(",
    "RejoinsEmpty": "No action of ViewChange changes exactly these tuples: normal(",
    "ReorderingChannels": "append(",
    "PromisesLowerEpochs": "No action of ViewChange changes exactly these tuples: seen(",
    "OrdersByCounter": "append(",
    "FollowsAcrossReset": "append(",
    "IgnoresCurrentEpoch": "start_view(",
    "CreditsLaterProposals": "commit(",
    "ErasesHistoryBeforeWriting": "No action of ViewChange changes exactly these tuples: started(",
}
# The spec lets a primary append before a quorum has joined, and its values have no zxids.
UNSEEN = {"BroadcastsBeforeQuorum", "CounterOverflows"}
SLOW = {
    "WritesEpochFirst",
    "PicksPromisedEpoch",
    "PromisesTwice",
    "ReportsPromisedEpoch",
    "JoinsAnyEpoch",
    "KeepsExtraTransactions",
    "IgnoresCurrentEpoch",
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name",
    [pytest.param(n, marks=[pytest.mark.slow] if n in SLOW else []) for n in FALLS],
)
def test_a_mutant_takes_a_step_that_the_spec_does_not_allow(name: str) -> None:
    """Either a guard of the nearest action fails, or no action has the step's result."""
    found = mutant_named(f"zab.{name}")
    model = found.model(protocol=found.protocol, refinement=True, **found.arguments)
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == "refines ViewChange"
    explanation = explanation_of(model, violation)
    assert any(sentence.startswith(FALLS[name]) for sentence in explanation.split(". "))


@pytest.mark.parametrize(
    ("nodes", "leaders", "follower"), [(2, 1, "n2"), (3, 1, "n2"), (3, 2, "n3")]
)
def test_a_node_that_cannot_lead_does_not_start_an_epoch(
    nodes: int, leaders: int, follower: str
) -> None:
    """The leader announces its epoch and crashes, so the follower is the first to persist it."""
    protocol = mutant_named("zab.RespondsBeforePersisting").protocol
    run = Run(zab(protocol=protocol, nodes=nodes, leaders=leaders, faults=CRASH, refinement=True))
    run.fire("n1", "Trust(n1)")
    run.fire(follower, "Trust(n1)")
    run.deliver(follower, "n1", "CEpoch")
    run.deliver("n1", follower, "NewEpoch")
    run.deliver(follower, "n1", "AckEpoch", crash_after=1, sent_to=[follower])

    with pytest.raises(Violated, match="refines ViewChange"):
        run.deliver("n1", follower, "NewLeader")


@pytest.mark.slow
def test_the_spec_allows_to_broadcast_at_once() -> None:
    found = mutant_named("zab.BroadcastsBeforeQuorum")

    model = found.model(protocol=found.protocol, refinement=True, **found.arguments)

    assert no_violation(explore(model))


@pytest.mark.thorough
@pytest.mark.parametrize("survivor", survivors("zab"), ids=lambda survivor: survivor.name)
def test_a_surviving_mutant_refines_the_spec(survivor: KnownMutant) -> None:
    result = explore(
        survivor.model(protocol=survivor.protocol, refinement=True, **survivor.arguments)
    )

    assert no_violation(result)


def test_every_mutant_is_covered() -> None:
    of_progress = "termination", "restarted nodes take part"
    unsafe = {each.protocol.__name__ for each in killed("zab") if each.violates not in of_progress}

    assert unsafe == set(FALLS) | UNSEEN
