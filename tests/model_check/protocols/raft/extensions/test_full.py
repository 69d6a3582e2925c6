"""Raft's extensions are correct in combination."""

from random import Random
from typing import Any

import pytest

from paxiom import ModelError, NodeId, Run, Step
from paxiom.impl.raft import Server
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.requests import ConfChange
from paxiom.model_check.explore.walks.fair import FairRuns
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.parameters.options import parse_options
from paxiom.model_check.parameters.space import Space
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.mutants.membership import FollowsOnlyKnownMembers
from paxiom.model_check.protocols.raft.mutants.reads import ReadsLocally
from support.oracles.compare_explorers import both_hold

CRASH = Faults(crashes=1)


def test_the_ranges_combine_clients_leases_restarts_and_changes() -> None:
    options = "--remove 1 --writers 2 --readers 2 --leases --crashes 1"
    space = Space(raft_full)
    wanted = parse_options("raft-full", space.options, options.split()).items()
    settings = [setting for axis in space.axes for setting in axis.settings]

    assert all(dict([option]) in settings for option in wanted)


def test_leases_are_refused_for_a_variant_that_lacks_them() -> None:
    with pytest.raises(ModelError, match="ReadsLocally has no leases"):
        raft_full(protocol=ReadsLocally, leases=True)


@pytest.mark.thorough
@pytest.mark.parametrize("leases", [False, True])
@pytest.mark.parametrize("walks", [10, pytest.param(3_000, marks=pytest.mark.slow)])
def test_nothing_is_found_at_random_beyond_these_bounds(walks: int, *, leases: bool) -> None:
    """Three servers, of which one may crash, and a fourth; several terms and snapshots."""
    model = raft_full(
        nodes=3, terms=3, max_log=5, requests=2, writers=2, readers=2, leases=leases, faults=CRASH
    )
    found = simulate(model, walks=walks, depth=120)

    assert found.violation is None
    assert found.examples


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_full(nodes=1, max_log=3, network=CAPACITY_ONE))


class IgnoresUnknownLeader(FullRaft):
    """Unlike FollowsOnlyKnownMembers it does not respond, so check-quorum deposes the leader."""

    def on_append_entries(self, server: Server, source: Any, append: Any) -> Step[Server] | None:
        if self.members_of(server).has_voter(source):
            return super().on_append_entries(server, source, append)
        return Step(self.follow(server, source)) if append.term == server.term else None


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", [FullRaft, FollowsOnlyKnownMembers, IgnoresUnknownLeader])
def test_a_new_voter_succeeds_the_leader_that_added_it(protocol: type[FullRaft]) -> None:
    run = Run(raft_full(protocol=protocol, liveness=True))
    run.fire("n1", "ELECTION")
    for _ in ("pre-vote", "vote", "no-op"):
        run.deliver("n1", "n2")
        run.deliver("n2", "n1")
    run.request("n1", ConfChange(add=frozenset({NodeId("n3")})))
    for link in ("n1", "n3"), ("n3", "n1"), ("n1", "n3"):
        run.deliver(*link)
    run.crash("n1", fault="crash-stop")

    (fair,) = FairRuns(run.model).continuing(run._cursor, Random(0))  # noqa: S311

    assert fair.is_decided == (protocol is FullRaft)
    assert bool(fair.violation) == (protocol is FollowsOnlyKnownMembers)
    if protocol is IgnoresUnknownLeader:  # each election adds a no-op, so there is no lasso
        server = fair.trace.end.locals[2].state.server
        assert fair.unmet == {"termination"}
        assert server.commit == 1
        assert server.last_index > 10
