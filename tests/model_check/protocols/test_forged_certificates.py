"""Each adversary offers a repeated signer, one item too few, and an item of another view."""

from collections.abc import Hashable, Iterable
from typing import Any

import pytest

from paxiom import Model, NodeId, Run, Send, Violated, node_ids
from paxiom.impl.byzantine import hotstuff, zyzzyva
from paxiom.impl.byzantine.certificates import offers
from paxiom.impl.byzantine.pbft import (
    Checkpoint,
    Commit,
    Committed,
    Executed,
    NewView,
    Prepare,
    Prepared,
    PrePrepare,
    Stable,
    ViewChange,
)
from paxiom.impl.names import Value
from paxiom.impl.requests import Client, Request
from paxiom.protocols import pbft
from support.models.mutants import mutant_named

N1, N2, N3, N4 = node_ids(4)
FIRST = Request(Client("c1"), 1)
SECOND = Request(Client("c2"), 1)
A = Value("a")
Received = list[tuple[NodeId, Hashable]]


def test_the_lists_for_a_claim_are_short_padded_or_mixed() -> None:
    held = [(N2, "new"), (N2, "old"), (N3, "old"), (N4, "older")]
    matching = (N1, "new"), (N2, "new")

    assert list(offers("new", N1, held, longest=4)) == [
        matching,
        (*matching, (N1, "new")),
        (*matching, (N1, "new"), (N1, "new")),
        (*matching, (N3, "old")),
        (*matching, (N4, "older")),
    ]


def sent_by_byzantine(model: Model, node: NodeId, received: Iterable[Any]) -> set[Hashable]:
    """Return all that a Byzantine node sends, from the start and on receiving these messages."""
    adversary = model.adversary(node)
    sent = set(adversary.byzantine_messages(node))
    collected = None
    for source, message in received:
        if step := adversary.byzantine_receive(collected, node, source, message):
            collected = step.state
            sent |= {effect.message for effect in step.effects if isinstance(effect, Send)}
    return sent


def from_nodes(message: Hashable, *nodes: NodeId) -> Received:
    return [(node, message) for node in nodes]


def report(view: int, *prepared: Prepared) -> ViewChange:
    return ViewChange(view, Stable(), frozenset(prepared))


def answer(view: int) -> Executed:
    return Executed(Stable(), frozenset({Committed(view, 1, FIRST)}))


def vote(view: int) -> hotstuff.Vote:
    return hotstuff.Vote(hotstuff.Phase.COMMIT, hotstuff.Block(view, A, hotstuff.GENESIS))


NEWER = report(2, Prepared(1, 1, FIRST))
RESTORE = Executed(Stable(1, (SECOND,)), frozenset())
CERTIFIED = zyzzyva.ViewChange(2, zyzzyva.Certificate(1, A))
CERTIFICATE = hotstuff.Certificate(vote(2))
# For each mutant: what the Byzantine n2 receives, and the forgery that it can then send.
FORGERIES: dict[str, tuple[Received, Hashable]] = {
    "pbft.AcceptsRepeatedPrepares": ([], NEWER),
    "pbft.AcceptsTooFewPrepares": (from_nodes(Prepare(1, 1, FIRST), N3), NEWER),
    "pbft.AcceptsPreparesOfOtherViews": (from_nodes(Prepare(0, 1, FIRST), N3, N4), NEWER),
    "pbft.AcceptsRepeatedCommits": ([], answer(0)),
    "pbft.AcceptsTooFewCommits": (from_nodes(Commit(0, 1, FIRST), N3), answer(0)),
    "pbft.AcceptsCommitsOfOtherViews": (from_nodes(Commit(0, 1, FIRST), N3, N4), answer(1)),
    "pbft.AcceptsRepeatedCheckpoints": ([], RESTORE),
    "pbft.TrustsOneCheckpoint": (from_nodes(Checkpoint(1, (SECOND,)), N3), RESTORE),
    "pbft.AcceptsCheckpointsOfOtherStates": (from_nodes(Checkpoint(1, (FIRST,)), N3, N4), RESTORE),
    "zyzzyva.CountsResponsesNotSigners": ([], CERTIFIED),
    "zyzzyva.AcceptsShortCertificates": (from_nodes(zyzzyva.SpecResponse(1, A), N3), CERTIFIED),
    "zyzzyva.CountsResponsesOfOtherViews": (
        from_nodes(zyzzyva.SpecResponse(0, A), N3, N4),
        CERTIFIED,
    ),
    "hotstuff.CountsDuplicateSignatures": (from_nodes(vote(2), N3), CERTIFICATE),
    "hotstuff.TrustsAnyTwoSignatures": (from_nodes(vote(2), N3), CERTIFICATE),
    "hotstuff.CountsVotesOfOtherViews": (from_nodes(vote(1), N3, N4), CERTIFICATE),
}


@pytest.mark.parametrize("name", FORGERIES)
def test_a_forgery_is_complete_only_under_a_lax_rule(name: str) -> None:
    mutant = mutant_named(name)
    received, forgery = FORGERIES[name]
    bounds = {"views": 3, "interval": 1} if mutant.model is pbft else {"views": 3}
    lax = mutant.model(protocol=mutant.protocol, **bounds)

    assert forgery in sent_by_byzantine(lax, N2, received)
    assert forgery not in sent_by_byzantine(mutant.model(**bounds), N2, received)


def test_a_correct_rule_makes_the_byzantine_replica_keep_no_commit() -> None:
    assert pbft().adversary(N2).byzantine_receive(None, N2, N3, Commit(0, 1, FIRST)) is None


def with_two_reports_of_n2(run: Run) -> NewView:
    """n1 executes slot 1. Return a NEW-VIEW that drops it, with reports of only n2 and n4."""
    run.corrupt(N2)
    for slot, request in enumerate((FIRST, SECOND), start=1):
        run.request(N1, request)
        run.deliver(N1, N3, PrePrepare(0, slot, request))
    run.deliver(N3, N2, Prepare(0, 2, SECOND))
    run.deliver(N2, N3, Prepare(0, 1, FIRST))
    for kind in (Prepare, Commit):
        for backup in (N2, N3):
            run.deliver(backup, N1, kind(0, 1, FIRST))
    run.fire(N4)
    run.deliver(N4, N2, ViewChange)
    reports = (N4, report(1)), (N2, report(1)), (N2, report(1, Prepared(0, 2, SECOND)))
    return NewView(1, frozenset(reports), frozenset({(1, None), (2, SECOND)}))


@pytest.mark.thorough
def test_a_new_view_with_a_repeated_sender_makes_replicas_disagree() -> None:
    run = Run(pbft(protocol=mutant_named("pbft.CountsOneSenderTwice").protocol, slots=2))
    forged = with_two_reports_of_n2(run)
    for backup in (N3, N4):
        run.deliver(N2, backup, forged)
    run.deliver(N3, N4, Prepare(1, 1, None))
    run.deliver(N4, N3, Prepare(1, 1, None))
    run.deliver(N2, N4, Commit(1, 1, None))

    with pytest.raises(Violated, match="state machine safety"):
        run.deliver(N3, N4, Commit(1, 1, None))
