"""Each property of consensus means what its docstring says, for all small histories and nodes."""

from functools import partial
from itertools import combinations

import pytest

from paxiom.spec.properties import consensus
from paxiom.spec.properties.consensus import ConsensusHistory, Decision, Participant
from paxiom.spec.property import Observations
from support.helpers.truth_tables import (
    BOOLEANS,
    assert_means,
    clusters,
    instances,
    running,
    sequences,
    subsets,
)

VALUES = ("x", 0, None)  # a value may be falsy
DECISIONS = instances(Decision, node="abc", value=VALUES)
HISTORIES = instances(ConsensusHistory, proposed=subsets(VALUES), decisions=subsets(DECISIONS, 3))


def participants(*quorums: str) -> list[Participant]:
    return instances(
        partial(Participant, quorums=tuple(map(frozenset, quorums))),
        proposes=BOOLEANS,
        accepts=BOOLEANS,
        learns=BOOLEANS,
        has_decided=BOOLEANS,
    )


def test_agreement_means_that_no_two_decisions_differ() -> None:
    def sentence(history: ConsensusHistory) -> bool:
        return all(one.value == other.value for one, other in combinations(history.decisions, 2))

    assert_means(consensus.agreement, sentence, HISTORIES)


def test_validity_means_that_every_decided_value_was_proposed() -> None:
    def sentence(history: ConsensusHistory) -> bool:
        decided = {decision.value for decision in history.decisions}
        return decided.issubset(history.proposed)

    assert_means(consensus.validity, sentence, HISTORIES)


def test_some_decision_means_that_a_node_has_decided() -> None:
    assert_means(consensus.some_decision, lambda history: len(history.decisions) > 0, HISTORIES)


def test_a_recorded_run_is_judged_by_all_its_proposals_and_decisions() -> None:
    integrities = set()
    for proposals in sequences(VALUES[:2], 2):
        for decisions in sequences(DECISIONS, 3):
            history = ConsensusHistory()
            for value in proposals:
                history = history.propose(value)
            for decision in decisions:
                history = history.decide(decision.node, decision.value)
            deciders = [decision.node for decision in decisions]
            at_most_once = all(deciders.count(node) == 1 for node in deciders)

            assert history.proposed == set(proposals)
            assert history.decisions == set(decisions)
            assert consensus.integrity(history) == at_most_once, decisions
            integrities.add(at_most_once)

    assert integrities == {False, True}


@pytest.mark.parametrize(
    ("size", "nodes"),
    [
        (3, participants("ab", "ac", "bc")),
        (3, participants("a", "bc")),
        (2, participants("a") + participants("b") + participants("ab") + participants()),
    ],
    ids=["majorities", "unequal quorums", "each node has its own quorums"],
)
def test_termination_means_that_running_learners_decide_if_a_proposer_has_a_quorum(
    size: int, nodes: list[Participant]
) -> None:
    def has_a_quorum(cluster: Observations) -> bool:
        up = running(cluster)
        for node in up.values():
            for quorum in node.quorums:
                if node.proposes and all(name in up and up[name].accepts for name in quorum):
                    return True
        return False

    def sentence(cluster: Observations) -> bool:
        is_waiting = any(node.learns and not node.has_decided for node in running(cluster).values())
        return not (has_a_quorum(cluster) and is_waiting)

    cases = clusters(nodes, size)
    premise = consensus.termination.after
    assert_means(consensus.termination, sentence, cases)
    assert premise is not None
    assert list(map(premise, cases)) == list(map(has_a_quorum, cases))


def test_a_proposer_gives_up_if_it_runs_undecided_and_no_longer_proposes() -> None:
    def sentence(before: Participant | None, after: Participant | None) -> bool:
        if before is None or after is None:
            return True
        if before.proposes and not after.has_decided:
            return after.proposes
        return True

    nodes = [None, *participants("ab")]
    assert_means(consensus.no_proposer_gives_up, sentence, nodes, nodes)
