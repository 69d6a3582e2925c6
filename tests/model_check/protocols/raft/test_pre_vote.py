"""PreVote and CheckQuorum keep a working leader stable, and each of their rules is needed."""

from typing import Any

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Raft, RequestVote, Server
from paxiom.impl.raft.pre_vote import PreVoteRaft
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.pre_vote import raft_pre_vote
from support.agreement import both_hold, no_violation
from support.mutants import (
    KnownMutant,
    assert_holds,
    each,
    explore,
    killed,
    mutant_named,
    rules,
    survivors,
)


@pytest.mark.parametrize("mutant", each([*killed("raft-pre-vote"), *survivors("raft-pre-vote")]))
def test_a_mutant_removes_one_rule(mutant: KnownMutant) -> None:
    assert mutant.rule in dir(PreVoteRaft)


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = (rules(of) for of in (PreVoteRaft, Raft))

    assert ours - theirs <= {
        mutant.rule for mutant in (*killed("raft-pre-vote"), *survivors("raft-pre-vote"))
    }


class PlainRaft(PreVoteRaft):
    """Raft without PreVote and CheckQuorum."""

    def needs_pre_votes(self, server: Server) -> bool:
        return False

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return False

    def hears_quorum(self, server: Server) -> bool:
        return True


@pytest.mark.thorough
def test_one_broken_link_prevents_a_stable_leader_in_plain_raft() -> None:
    bounds = mutant_named("raft-pre-vote.NoLeaderStickiness").arguments
    plain, whole = (
        explore(raft_pre_vote(protocol=each, **bounds)) for each in (PlainRaft, PreVoteRaft)
    )

    assert plain.violation
    assert plain.violation.name == "stable leadership"
    assert no_violation(whole)


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_pre_vote(nodes=2, max_log=0, noop=False, network=CAPACITY_ONE))


@pytest.mark.thorough
@pytest.mark.parametrize("nodes", [2, pytest.param(3, marks=pytest.mark.slow)])
def test_raft_with_pre_votes_holds_over_two_terms(nodes: int) -> None:
    assert_holds(raft_pre_vote(nodes=nodes))


@pytest.mark.thorough
def test_raft_with_pre_votes_refines_the_spec_of_raft() -> None:
    assert_holds(raft_pre_vote(terms=1, refinement=True))


def test_a_broken_link_without_liveness_is_rejected() -> None:
    with pytest.raises(ModelError, match="need liveness=True"):
        raft_pre_vote(reachable_peers=1)


@pytest.mark.parametrize("partition", [{"isolated": True}, {"reachable_peers": 1}], ids=str)
def test_a_partition_with_refinement_is_rejected(partition: dict[str, Any]) -> None:
    with pytest.raises(ModelError, match="a partition and refinement separately"):
        raft_pre_vote(liveness=True, refinement=True, **partition)
