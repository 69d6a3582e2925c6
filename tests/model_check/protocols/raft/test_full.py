"""Raft's extensions are correct in combination."""

from collections.abc import Hashable
from functools import partial
from random import Random
from typing import Any

import pytest

from paxiom import ModelError, NodeId, Reply, Run, Step, check
from paxiom.impl.raft import Server
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.requests import ConfChange
from paxiom.model_check.explore.walks.fair import FairRuns
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.ranges import Space
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads
from paxiom.model_check.protocols.raft.extensions.snapshots import raft_snapshots
from paxiom.model_check.protocols.raft.mutants.membership import FollowsOnlyKnownMembers
from support.agreement import both_hold
from support.mutants import assert_holds


@pytest.mark.thorough
def test_a_server_joins_another() -> None:
    assert_holds(raft_full(nodes=1))


@pytest.mark.thorough
def test_a_server_joins_by_a_snapshot() -> None:
    assert_holds(raft_full(network=CAPACITY_ONE))


CRASH = Faults(crashes=1)
TWO_VOTERS = {"nodes": 2, "spare": 0, "add": 0}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param({"max_log": 3, "requests": 2, "faults": CRASH}, id="one joins, one restarts"),
        pytest.param(
            {"max_log": 3, "requests": 2, "leases": True, "snapshot_every": 4},
            id="one joins, with leases",
        ),
        pytest.param(
            {"faults": CRASH, "leases": True, "snapshot_every": 4}, id="a restart with leases"
        ),
        pytest.param(
            {"max_log": 3, "requests": 2, "terms": 2},
            id="one joins and leads",
            marks=pytest.mark.slow,
        ),
        pytest.param(
            {**TWO_VOTERS, "remove": 1, "requests": 2}, id="one leaves", marks=pytest.mark.slow
        ),
    ],
)
def test_clients_write_and_read_while_the_members_change(bounds: dict[str, Any]) -> None:
    assert_holds(partial(raft_full, nodes=1, writers=1, readers=1)(**bounds))


class ReadsLocally(FullRaft):
    """A server answers a read from its state machine at once."""

    def read(self, state: Server, command: Hashable) -> Step[Server]:
        return Step(state, (Reply(command),))


def test_a_stale_read_at_any_node_violates_linearizability() -> None:
    model = raft_full(protocol=ReadsLocally, nodes=1, writers=1, readers=1)

    assert check(model).violated == "linearizability"


def test_the_ranges_combine_clients_leases_restarts_and_changes() -> None:
    options = "--remove 1 --writers 2 --readers 2 --leases --crashes 1"
    space = Space(raft_full)
    wanted = space.parse(options).items()
    settings = [setting for axis in space.axes for setting in axis.settings]

    assert all(dict([option]) in settings for option in wanted)


def test_leases_are_refused_for_a_variant_that_lacks_them() -> None:
    with pytest.raises(ModelError, match="ReadsLocally is a subclass of FullLeaseRaft"):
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


@pytest.mark.thorough
@pytest.mark.parametrize(
    "model",
    [
        raft_reads(protocol=FullRaft, nodes=2, max_log=1, noop=False, network=CAPACITY_ONE),
        raft_leases(protocol=FullLeaseRaft, nodes=2, requests=1),
    ],
    ids=["ReadIndex", "leases"],
)
def test_reads_are_linearizable_at_leaders_and_followers(model: Model) -> None:
    assert_holds(model)


@pytest.mark.thorough
@pytest.mark.parametrize(("nodes", "terms"), [pytest.param(3, 1, marks=pytest.mark.slow), (2, 2)])
def test_full_raft_refines_the_raft_spec_with_a_fixed_configuration(nodes: int, terms: int) -> None:
    assert_holds(
        raft_snapshots(
            protocol=FullRaft,
            nodes=nodes,
            terms=terms,
            max_log=1,
            network=CAPACITY_ONE,
            refinement=True,
        )
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param({"nodes": 1}, id="one joins another"),
        pytest.param({"nodes": 2}, id="one joins two", marks=pytest.mark.slow),
        pytest.param(
            {"nodes": 1, "terms": 2, "max_log": 3}, id="two terms", marks=pytest.mark.slow
        ),
    ],
)
def test_full_raft_refines_the_membership_spec(bounds: dict[str, Any]) -> None:
    assert_holds(raft_full(refinement=True, **bounds))


@pytest.mark.slow
def test_full_raft_holds_though_a_server_crashes() -> None:
    assert_holds(raft_full(terms=2, faults=Faults(crashes=1), network=CAPACITY_ONE))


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
        assert fair.pending == {"termination"}
        assert server.commit == 1
        assert server.last_index > 10
