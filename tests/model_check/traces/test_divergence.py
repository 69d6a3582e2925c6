"""A mutant's counterexample, replayed on the correct protocol."""

import pytest

from paxiom.model_check.traces.divergence import divergence
from paxiom.model_check.traces.replay import compare_replay
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.trace_json import read
from support.models.mutants import KnownMutant, each, mutant_named

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize("mutant", each(map(mutant_named, SAMPLE)))
def test_the_rule_prevents_the_violation(mutant: KnownMutant) -> None:
    """The traces agree until they diverge, and the rest of the replay violates no property.

    If the bug is a wrong number of nodes, they diverge in the initial state.
    """
    first = read(mutant_trace(mutant.name))
    second = compare_replay(mutant.correct_model(), first)
    diverges_at = second.diverges_at

    assert diverges_at is not None
    assert (mutant.rule != "nodes") <= diverges_at <= len(first.steps)
    same = max(diverges_at - 1, 0)
    assert second.taken[:same] == tuple(range(1, same + 1))
    for one, other in zip(second.document.steps[:same], first.steps, strict=False):
        assert (one.node, one.event, one.after) == (other.node, other.event, other.after)
    assert [each for step in second.document.steps for each in step.violates] == []
    assert second.document.verdict == "EXAMPLE"
    assert second.document.origin is None


@pytest.mark.parametrize(
    ("name", "description"),
    [
        (
            "paxos.VotesDespitePromise",
            "n2 ignores Accept(ballot=Ballot(1, n1), value=a) from n1 at step ",
        ),
        ("raft.CountsOldVotes", " ignores RequestVoteResponse(term=1, granted=True) from "),
        (
            "raft.AlwaysTruncates",
            " and state.stable.log has Entry(term=1, command=a); disk.log has Entry(term=1, ",
        ),
        (
            "raft.RespondsBeforePersisting",
            ", and the order is Persist, Send, Send, not Send, Send, Persist.",
        ),
        ("raft.CommitDecreases", ", and state.commit is 1, not 0."),
        ("raft.NextStaysBehind", ", and does not send AppendEntries(term=1, prev_index=0, "),
        (
            "hotstuff.VotesAgain",
            "n2 ignores Proposal(b1(a)) from n1 at step 3",
        ),  # not what n1 sends at step 1
    ],
)
def test_what_the_rule_does_instead_is_described(name: str, description: str) -> None:
    first = read(mutant_trace(name))
    second = compare_replay(mutant_named(name).correct_model(), first)
    text = divergence(first, second)

    assert f"at step {second.diverges_at}" in text
    assert description in text


def test_a_trace_never_diverges_from_itself() -> None:
    first = read(mutant_trace("raft.CountsOldVotes"))
    second = compare_replay(mutant_named("raft.CountsOldVotes").mutant_model(), first)

    assert second.diverges_at is None
    assert second.document.steps == first.steps
    assert divergence(first, second) == "the trace is the same."
