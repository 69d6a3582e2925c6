"""Membership changes in Raft: they hold, and each of their rules is needed."""

from dataclasses import replace
from typing import Any

import pytest

from paxiom import ModelError, Requests, Subject, always, step
from paxiom.impl.raft import Candidate, Follower, Leader, Server
from paxiom.impl.raft.membership import Membership
from paxiom.impl.requests import DONE, ConfChange
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.parameters import LOW_CAPACITY
from paxiom.model_check.protocols.raft.extensions.membership import (
    raft_membership,
    tolerates_new_voters,
)
from support.models.joint_consensus_mutants import ReportsSuccessEarly, StepsDownWhileOutgoing
from support.models.mutants import explore
from support.oracles.compare_explorers import both_hold


@pytest.mark.parametrize("kind", ["liveness", "refinement"])
def test_clients_request_no_empty_change(kind: str) -> None:
    options: dict[str, Any] = {kind: True}

    assert raft_membership(nodes=1, add=0, remove=0, **options).commands == ()


def test_learners_need_a_server_to_add() -> None:
    with pytest.raises(ModelError, match="--learners needs a server to add"):
        raft_membership(nodes=1, add=0, remove=0, learners=True)


def test_a_change_of_more_servers_than_there_are_is_refused() -> None:
    with pytest.raises(ModelError, match="add must be 0 to 1"):
        raft_membership(spare=1, add=2)
    with pytest.raises(ModelError, match="remove must be 0 to 1"):
        raft_membership(nodes=1, remove=2)


def test_engine_and_reference_agree() -> None:
    """One server replaces another: joint consensus, and a leader that removes itself."""
    both_hold(raft_membership(nodes=1, remove=1, terms=1, max_log=3))


@pytest.mark.thorough
def test_engine_and_reference_agree_on_a_server_that_is_removed() -> None:
    both_hold(raft_membership(nodes=2, spare=0, add=0, remove=1))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "violated"),
    [
        (Membership, None),
        (StepsDownWhileOutgoing, "a voter that wins leads"),
        (ReportsSuccessEarly, "done means not joint"),
    ],
)
def test_a_new_leader_inherits_a_committed_joint_configuration(
    protocol: type[Membership], violated: str | None
) -> None:
    """These rules concern a role and an answer that the built-in model does not observe."""
    model = raft_membership(
        protocol=protocol, spare=0, add=0, remove=2, max_log=3, network=LOW_CAPACITY
    )
    raft: Any = model.protocol

    @step(Subject.NODE)
    def a_voter_that_wins_leads(before: Server, after: Server) -> bool:
        has_resigned = isinstance(before.role, Candidate) and after.role == Follower()
        is_joint = bool(raft.members_of(after).outgoing)
        return not (has_resigned and before.term == after.term and is_joint)

    @always(Subject.NODE)
    def done_means_not_joint(server: Server) -> bool:
        is_done = isinstance(server.role, Leader) and raft.rejection(server, ConfChange()) == DONE
        return not (is_done and raft.members_of(server).outgoing)

    first, second, _ = model.nodes
    change = ConfChange(remove=frozenset({first, second}))
    result = explore(
        replace(
            model,
            properties=(a_voter_that_wins_leads, done_means_not_joint),
            requests=Requests(nodes=(first,), commands=(change,)),
            observe=lambda server: server,
            symmetry=(),
        )
    )

    assert not result.stopped
    assert (result.violation and result.violation.name) == violated


class ForgetsThatItWasAdded(Membership):
    """Only the applied and the latest configuration count, and a restart resets the former."""

    def may_campaign(self, server: Server) -> bool:
        configurations = self.applied_configuration(server), self.members_of(server)
        return any(members.has_voter(server.id) for members in configurations)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "violated"),
    [(Membership, None), (ForgetsThatItWasAdded, "some server is electable")],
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
