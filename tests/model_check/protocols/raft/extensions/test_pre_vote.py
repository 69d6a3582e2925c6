"""PreVote and CheckQuorum keep a working leader stable, and each of their rules is needed."""

import pytest

from paxiom.impl.raft.pre_vote import PreVoteRaft
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.pre_vote import raft_pre_vote
from support.models.mutants import KnownMutant, each, killed, survivors
from support.oracles.compare_explorers import both_hold


@pytest.mark.parametrize("mutant", each([*killed("raft-pre-vote"), *survivors("raft-pre-vote")]))
def test_a_mutant_removes_one_rule(mutant: KnownMutant) -> None:
    assert mutant.rule in dir(PreVoteRaft)


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_pre_vote(nodes=2, max_log=0, noop=False, network=CAPACITY_ONE))


def test_a_broken_link_without_liveness_is_rejected() -> None:
    with pytest.raises(ModelError, match="needs liveness=True"):
        raft_pre_vote(broken_links="n1-n2")


@pytest.mark.parametrize("links", ["", "n1", "n1-n1", "n1-n4", "n1-n2-n3", "n1-n2-n9", "n1-n2,"])
def test_a_link_joins_two_nodes(links: str) -> None:
    with pytest.raises(ModelError, match="write two of n1, n2, n3"):
        raft_pre_vote(liveness=True, broken_links=links)


def test_links_break_only_after_gst() -> None:
    model = raft_pre_vote(liveness=True, broken_links="n3-n1,n2-n3")

    assert model.after_gst
    assert model.after_gst.network.partitioned == (("n1", "n3"), ("n2", "n3"))
    assert not model.network.partitioned
