"""Membership changes in Raft: they hold, and each of their rules is needed."""

from dataclasses import replace
from typing import Any

import pytest

from paxiom.impl.raft import Raft, Server
from paxiom.impl.raft.membership import Membership
from paxiom.impl.requests import ConfChange
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.raft.extensions.membership import (
    raft_membership,
    tolerates_new_voters,
)
from support.agreement import both_hold
from support.mutants import assert_holds, explore, killed, rules


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = (rules(of) for of in (Membership, Raft))

    assert ours - theirs <= {mutant.rule for mutant in killed("raft-membership")} | {
        "applied_configuration"
    }


def test_engine_and_reference_agree() -> None:
    """One server replaces another: joint consensus, and a leader that removes itself."""
    both_hold(raft_membership(nodes=1, remove=1, terms=1, max_log=3))


@pytest.mark.thorough
def test_engine_and_reference_agree_on_a_server_that_is_removed() -> None:
    both_hold(raft_membership(nodes=2, spare=0, add=0, remove=1))


@pytest.mark.thorough
def test_a_server_is_added_though_another_crashes() -> None:
    assert_holds(raft_membership(nodes=2, faults=Faults(crashes=1), terms=1))


@pytest.mark.thorough
def test_a_server_may_begin_as_a_learner() -> None:
    assert_holds(raft_membership(nodes=2, learners=True, requests=2, terms=1, max_log=3))


class ForgetsThatItWasAdded(Membership):
    """Only the applied and the latest configuration count, and a restart resets the former."""

    def may_campaign(self, server: Server) -> bool:
        configurations = self.applied_configuration(server), self.members_of(server)
        return any(members.has_voter(server.id) for members in configurations)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "violated"), [(Membership, None), (ForgetsThatItWasAdded, "termination")]
)
def test_an_added_leader_removes_itself_and_restarts(
    protocol: type[Membership], violated: str | None
) -> None:
    """The model's own clients remove only initial voters."""
    bounds: dict[str, Any] = {"nodes": 1, "terms": 2, "max_log": 4, "faults": Faults(crashes=1)}
    model = raft_membership(protocol=protocol, add=1, remove=0, liveness=True, **bounds)
    (add,) = model.commands
    assert isinstance(add, ConfChange)
    assert model.after_gst
    requests = replace(model.workloads[0], commands=(add, ConfChange(remove=add.add)))
    after_gst = replace(model.after_gst, requests=None)
    result = explore(replace(model, requests=requests, after_gst=after_gst))

    assert not result.stopped
    assert (result.violation and result.violation.name) == violated


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("faults", "violated"), [(Faults(crashes=1), None), (Faults(crash_stops=1), "termination")]
)
def test_the_range_excludes_the_additions_that_need_pre_vote(
    faults: Faults, violated: str | None
) -> None:
    model = raft_membership(nodes=2, add=1, remove=0, faults=faults, liveness=True)
    violation = explore(model).violation

    assert (violation and violation.name) == violated
    assert tolerates_new_voters(model) is (violated is None)
