"""Each deep variant breaks a guarantee under a schedule that the original protocol survives."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest
from variants import deep_variants as deep

from paxiom import Faults, Model, Run, Violated, check
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Certificate, Phase, Proposal, Vote
from paxiom.impl.names import NodeId, node_ids, values
from paxiom.impl.protocol import SNAPSHOT
from paxiom.impl.requests import Client, ConfChange, Read, Request, Write
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.targets.load import built_in
from paxiom.spec.property import Kind
from support.cluster.scripted_zab import broadcast, follow

N1, N2, N3, N4, N5 = node_ids(5)
A, B = values(2)
FIRST = Request(Client("c1"), 1)
SECOND = Request(Client("c2"), 1)
NARROW = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)
ALL_PHASES = (Phase.PREPARE, Phase.PRE_COMMIT, Phase.COMMIT)


def among(run: Run, nodes: tuple[NodeId, ...], step: Callable[..., None], *args: Any) -> None:
    """Take a step, and deliver once every message that it causes among ``nodes``."""
    seen = set(run.in_flight)
    step(*args)
    while fresh := [x for x in run.in_flight if x not in seen and x.to in nodes]:
        seen.add(fresh[0])
        run.deliver(fresh[0].source, fresh[0].to, fresh[0].message)


def elect(run: Run, *nodes: NodeId) -> None:
    among(run, nodes, run.fire, nodes[0], "election")


def submit(run: Run, command: object, *nodes: NodeId) -> None:
    among(run, nodes, run.request, nodes[0], command)


def stagger_followers(run: Run) -> None:
    elect(run, N1, N2, N3, N4)
    submit(run, A, N1, N2, N3)
    submit(run, A, N1, N2)
    elect(run, N3, N4, N5)


def read_in_two_terms(run: Run) -> None:
    elect(run, N1, N2)
    submit(run, Request(Client("reader1"), 1, Read()), N1, N2)
    elect(run, N2, N1)
    elect(run, N1, N2)
    elect(run, N2, N3)
    submit(run, Request(Client("writer"), 1, Write(A)), N2, N3)
    submit(run, Request(Client("reader2"), 1, Read()), N1)


def inherit_joint_configuration(run: Run) -> None:
    elect(run, N1, N2)
    submit(run, ConfChange(remove=frozenset({N2, N3})), N1)
    run.crash(N1)
    run.restart(N1)
    elect(run, N1)
    run.deliver(N1, N2, "RequestVote", term=2)
    run.deliver(N2, N1, "RequestVoteResponse", term=2)


def compact_ahead_of_two(run: Run) -> None:
    elect(run, N1, N2, N3)
    run.fire(N1, SNAPSHOT)
    submit(run, A, N1, N2)
    elect(run, N3, N4, N5)


def report_old_vote_last(run: Run) -> None:
    elect(run, N1, N4, N5)
    among(run, (N5,), run.request, N1, A)
    elect(run, N2, N3, N4)
    submit(run, B, N2, N3, N4)
    run.deliver(N2, N1, "Prepare")
    elect(run, N1, N4, N5)


def prepare(run: Run, leader: NodeId, *acceptors: NodeId) -> None:
    """Run phase 1, and deliver none of the new leader's proposals."""
    run.fire(leader, "election")
    ballot = run.nodes[leader].role.ballot
    for node in acceptors:
        run.deliver(leader, node, "Prepare", ballot=ballot)
        run.deliver(node, leader, "Promise", ballot=ballot)


def scatter_votes(run: Run) -> None:
    prepare(run, N1, N1, N3)
    submit(run, A, N1)
    prepare(run, N2, N2, N3)
    submit(run, B, N2)
    prepare(run, N3, N1, N3)
    run.deliver(N3, N3, "Accept")
    prepare(run, N1, N1, N3)
    run.deliver(N3, N2, "Prepare")
    elect(run, N2, N1)


def change_view(run: Run, view: int, *nodes: NodeId) -> None:
    while run.nodes[nodes[0]].view < view - 1:
        run.fire(nodes[0], "VIEW_CHANGE")
    among(run, nodes, run.fire, nodes[0], "VIEW_CHANGE")


def miss_a_turn(run: Run) -> None:
    change_view(run, 1, N3, N1)
    run.deliver(N1, N2, "DoViewChange")
    change_view(run, 2, N3, N1)
    submit(run, FIRST, N3, N1)
    change_view(run, 4, N2, N1)


def delay_prepare(run: Run) -> None:
    submit(run, FIRST, N1)
    change_view(run, 1, N2, N3)
    change_view(run, 3, N3, N1)
    run.deliver(N1, N3, "Prepare")
    submit(run, SECOND, N1, N3)


def miss_an_epoch(run: Run) -> None:
    follow(run, N1, N1, N3, N4)
    broadcast(run, A, N1, N3)
    follow(run, N2, N2, N4, N5)
    follow(run, N1, N1, N3, N5)
    broadcast(run, A, N1, N3, N5)


def rejoin_with_proposal(run: Run) -> None:
    follow(run, N1, N1, N3, N4)
    broadcast(run, A, N1, N3)
    follow(run, N1, N3)
    follow(run, N2, N2, N4, N5)


def deliver_if_sent(run: Run, source: NodeId, to: NodeId, message: object) -> None:
    """The original protocol withholds some of the votes and certificates that a variant sends."""
    if any((x.source, x.to, x.message) == (source, to, message) for x in run.in_flight):
        run.deliver(source, to, message)


def certify(run: Run, blocks: dict[NodeId, Block], *phases: Phase) -> None:
    """Let the Byzantine leader take each replica through ``phases``, with its block."""
    for node, block in blocks.items():
        if run.nodes[node].view < block.view:
            run.fire(node)
        run.deliver(N1, node, Proposal(block))
    for phase in phases:
        for node, block in blocks.items():
            deliver_if_sent(run, node, N1, Vote(phase, block))
        for node, block in blocks.items():
            deliver_if_sent(run, N1, node, Certificate(Vote(phase, block)))


def equivocate(run: Run) -> None:
    left = Block(1, A, GENESIS)
    right = Block(1, B, GENESIS)
    run.corrupt(N1)
    certify(run, {N2: left, N3: left, N4: right, N5: right}, *ALL_PHASES)


def revive_long_branch(run: Run) -> None:
    first = Block(1, A, GENESIS)
    second = Block(2, A, first)
    voters = (N2, N3)
    run.corrupt(N1)
    certify(run, dict.fromkeys(voters, first), Phase.PREPARE)
    certify(run, dict.fromkeys(voters, second), Phase.PREPARE)
    certify(run, dict.fromkeys(voters, Block(3, A, GENESIS)), *ALL_PHASES)
    certify(run, dict.fromkeys(voters, Block(4, A, second)), *ALL_PHASES)


@dataclass(frozen=True)
class Case:
    """A script, the guarantee that it breaks, its options, and the changes for a small search."""

    script: Callable[[Run], None]
    violates: str
    options: dict[str, Any]
    smaller: dict[str, Any]


CASES: dict[type, Case] = {
    deep.CommitsCommonestMatch: Case(
        stagger_followers,
        "leader completeness",
        {"nodes": 5, "max_log": 3, "requests": 2},
        {"nodes": 3, "network": NARROW},
    ),
    deep.KeepsConfirmationsWhenDeposed: Case(
        read_in_two_terms,
        "linearizability",
        {"terms": 4, "max_log": 1, "requests": 2, "noop": False},
        {"nodes": 2, "terms": 3, "network": NARROW},
    ),
    deep.LeavesInheritedJointAtOnce: Case(
        inherit_joint_configuration,
        "electable nodes are complete",
        {"max_log": 4, "spare": 0, "add": 0, "remove": 2, "faults": Faults(crashes=1)},
        {"max_log": 3, "network": NARROW, "faults": Faults()},
    ),
    deep.ExcludesSnapshotReceivers: Case(
        compact_ahead_of_two,
        "leader completeness",
        {"nodes": 5, "requests": 1},
        {"nodes": 3, "network": NARROW},
    ),
    deep.ComparesVotesWithFirstReport: Case(
        report_old_vote_last,
        "leader has applied commands",
        {"nodes": 5, "leaders": 2, "ballots": 3},
        {"nodes": 3, "network": NARROW},
    ),
    deep.DecidesOnMatchingPromises: Case(
        scatter_votes,
        "leader has applied commands",
        {"ballots": 5},
        {"ballots": 3, "leaders": 2, "network": NARROW},
    ),
    deep.KeepsLogsOfFailedViewChange: Case(
        miss_a_turn, "leader completeness", {"views": 5}, {"views": 3, "network": NARROW}
    ),
    deep.ChecksPrimaryInsteadOfView: Case(
        delay_prepare,
        "one log in a view",
        {"views": 4, "clients": 2, "requests": 2},
        {"views": 3, "requests": 1, "network": NARROW},
    ),
    deep.SkipsTruncationForSameLeader: Case(
        miss_an_epoch,
        "state machine safety",
        {"nodes": 5, "epochs": 3, "requests": 2},
        {"nodes": 3, "requests": 1},
    ),
    deep.CountsRejoinedFollowerTwice: Case(
        rejoin_with_proposal, "leader completeness", {"nodes": 5}, {"nodes": 3}
    ),
    deep.AssumesThreeFPlusOne: Case(
        equivocate,
        "state machine safety",
        {"nodes": 5, "views": 1, "value_count": 2, "faults": Faults(byzantine=1)},
        {"nodes": 4},
    ),
    deep.UnlocksForLongerBranch: Case(
        revive_long_branch,
        "state machine safety",
        {"views": 4, "faults": Faults(byzantine=1, nodes=(N1,))},
        {"views": 2},
    ),
}
# Numbers keep the names of the variants out of pytest's output, for a blind measurement.
each_variant = pytest.mark.parametrize("variant", deep.MODEL_OF, ids=range(len(deep.MODEL_OF)))


def model_for(variant: type, **changes: Any) -> Model:
    options = {"faults": Faults()} | CASES[variant].options | changes
    model = built_in()[deep.MODEL_OF[variant]](**options)
    assert isinstance(model, Model)
    return model


def guarantees(model: Model) -> list[str]:
    safety = [each for each in model.properties if each.kind in (Kind.ALWAYS, Kind.STEP)]
    return [each.name for each in safety if not each.is_implementation_rule]


@pytest.mark.thorough
@each_variant
def test_a_variant_breaks_a_guarantee(variant: type) -> None:
    model = model_for(variant, protocol=variant)
    run = Run(model, properties=guarantees(model))
    with pytest.raises(Violated):
        CASES[variant].script(run)
    assert run.violated == CASES[variant].violates


@pytest.mark.thorough
@each_variant
def test_the_original_survives_the_schedule(variant: type) -> None:
    run = Run(model_for(variant))
    CASES[variant].script(run)
    assert run.violated is None


@pytest.mark.slow
@each_variant
def test_a_small_search_finds_no_broken_guarantee(variant: type) -> None:
    model = model_for(variant, protocol=variant, **CASES[variant].smaller)
    report = check(model, properties=guarantees(model), workers=1)
    assert report.verdict.name == "HOLDS"
