"""ReadIndex and lease reads are linearizable, and each of their rules is needed."""

from collections.abc import Hashable
from dataclasses import replace

import pytest

from paxiom import Reply, Requests, Step, Verdict, check, node_ids
from paxiom.impl.protocol import Effect
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Leader, RequestVote, Server
from paxiom.impl.raft.lease import LeaseRaft, LeaseServer, LeaseTransferRaft, LeaseTransferServer
from paxiom.impl.raft.reads import FollowerReadRaft, PendingRead, ReadServer
from paxiom.impl.raft.transfer import PermittedRequestVote
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads
from paxiom.model_check.protocols.raft.mutants.reads import FOLLOWER_READS
from support.oracles.compare_explorers import both_hold


class KeepsLeaseForever(LeaseRaft):
    """A lease that was once granted never expires."""

    def holds_lease(self, server: LeaseServer) -> bool:
        return bool(server.confirmed)


@pytest.mark.slow
def test_the_default_bounds_expose_a_lease_that_never_expires() -> None:
    report = check(raft_leases(protocol=KeepsLeaseForever))

    assert report.violated == "no election during lease"
    assert "base class" not in dict(report.overview)


class ReadsWithoutLease(LeaseRaft):
    """A leader answers every read at once, although ``holds_lease`` is false."""

    def read(self, state: Server, command: Hashable) -> Step[Server] | None:
        return Step(state, (Reply(command),)) if isinstance(state.role, Leader) else None


@pytest.mark.thorough
def test_a_local_read_counts_as_a_lease() -> None:
    model = raft_leases(protocol=ReadsWithoutLease, skew=None).without({"linearizability"})

    assert check(model).violated == "no election during lease"


def test_a_grant_yields_only_to_a_transferee_or_to_time() -> None:
    """No model checks liveness with leases, so none notices a server that never votes again."""
    nodes = node_ids(3)
    raft = LeaseTransferRaft(nodes=nodes, quorum=majority(nodes), lease_ticks=2, margin=1)
    server: Server = LeaseTransferServer(nodes[0], grant=2)
    may_vote = []

    assert raft.may_grant_vote(server, nodes[1], PermittedRequestVote(0, 0, 0))
    for _ in range(3):
        server = raft.tick(server).state
        may_vote.append(raft.may_grant_vote(server, nodes[1], RequestVote(0, 0, 0)))
    assert may_vote == [False, True, True]


class FollowerKeepsReads(FollowerReadRaft):
    """A follower never serves a read, even once it has the read index."""

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        return isinstance(server.role, Leader) and super().is_confirmed(server, read)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "violated"), [(FollowerReadRaft, None), (FollowerKeepsReads, "no read waits")]
)
def test_a_follower_must_serve_a_read_once_it_has_the_index(
    protocol: type[FollowerReadRaft], violated: str | None
) -> None:
    model = raft_reads(
        protocol=protocol, liveness=True, nodes=2, max_log=1, readers=1, faults=Faults()
    )

    report = check(model)

    assert report.violated == violated
    assert violated or report.verdict is Verdict.HOLDS


class PlainCommands(FollowerReadRaft):
    """Hides the client's request from the protocol, which can then name a read only by number."""

    def read(self, state: Server, command: Hashable) -> Step[Server] | None:
        return super().read(state, (command,))

    def serve_read(self, server: Server, read: PendingRead) -> Effect:
        if isinstance(read.command, tuple):
            return Reply(*read.command)
        return super().serve_read(server, read)


class ForwardsAfterRestart(PlainCommands):
    """A restarted follower asks for a read index under a number that it may have used before."""

    def may_forward(self, server: Server, command: Hashable) -> bool:
        return True


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "verdict"), [(PlainCommands, "HOLDS"), (ForwardsAfterRestart, "VIOLATED")]
)
def test_plain_commands_at_a_follower_that_restarts(
    protocol: type[PlainCommands], verdict: str
) -> None:
    model = raft_reads(protocol=protocol, **FOLLOWER_READS)
    (leader, follower), (write, *reads) = model.nodes, model.commands
    model = replace(
        model,
        requests=(
            Requests(nodes=(leader,), commands=(write, reads[0]), per_node=2),
            Requests(nodes=(follower,), commands=tuple(reads), per_node=2),
        ),
        faults=Faults(crashes=1, nodes=(follower,)),
        symmetry=(),
    )

    assert check(model).verdict.name == verdict


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_reads(nodes=2, max_log=1, noop=False, network=CAPACITY_ONE))
    both_hold(raft_leases(nodes=2, terms=1, requests=1))
