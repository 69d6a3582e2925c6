"""``durability`` requires a declared commit quorum, or else a majority."""

from collections.abc import Callable
from functools import partial

import pytest

from paxiom import Faults, Model, Verdict, check
from paxiom.impl.quorum import Threshold
from paxiom.impl.raft import Peer, Raft, Server
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.reads import ReadIndexRaft
from paxiom.impl.raft.snapshots import SnapshotRaft
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.protocols.raft.partition import PreElectedRaft
from paxiom.protocols import (
    raft,
    raft_full,
    raft_partition,
    raft_reads,
    raft_snapshots,
    raft_witness,
)

pytestmark = pytest.mark.thorough
one_term = partial(raft, terms=1, requests=0, faults=Faults())


class DeclaresOneCopy(Raft):
    """Safe only if an election needs every vote."""

    def commit_quorum_of(self, server: Server) -> Threshold:
        return Threshold(self.nodes, 1)


class ElectsUnanimously(DeclaresOneCopy):
    """An election needs every vote."""

    def quorum_of(self, server: Server) -> Threshold:
        return Threshold(self.nodes, len(self.nodes))


class CommitsUndeclared(Raft):
    """Commits with one copy, but declares nothing."""

    def is_stored(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        return True


class BreaksItsDeclaration(Raft):
    """Declares that it needs all servers, but commits with two."""

    def commit_quorum_of(self, server: Server) -> Threshold:
        return Threshold(self.nodes, len(self.nodes))

    def is_stored(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        return any(peer.match >= index for peer in peers)


class DeclaresTwoCopies(Raft):
    """Safe for up to four servers."""

    def commit_quorum_of(self, server: Server) -> Threshold:
        return Threshold(self.nodes, min(2, len(self.nodes)))


def test_a_leader_commits_with_the_declared_quorum() -> None:
    protocol = one_term(protocol=DeclaresOneCopy, nodes=2).protocol

    assert isinstance(protocol, Raft)
    assert protocol.become_leader(Server(protocol.nodes[0])).state.commit == 1


@pytest.mark.parametrize(
    ("model", "base"), [(raft, Raft), (raft_snapshots, SnapshotRaft), (raft_witness, WitnessedRaft)]
)
def test_a_declared_minority_is_enough(model: Callable[..., Model], base: type) -> None:
    variant = type("Variant", (ElectsUnanimously, base), {})

    report = check(model(protocol=variant, terms=1, max_log=1, requests=0), workers=1)

    assert report.verdict is Verdict.HOLDS


def test_without_a_declaration_half_of_the_servers_are_too_few() -> None:
    assert check(one_term(protocol=CommitsUndeclared, nodes=2)).violated == "durability"


def test_a_majority_is_too_few_if_more_are_declared() -> None:
    report = check(one_term(protocol=BreaksItsDeclaration))

    assert report.violated == "durability"
    assert "{n1, n2}" in str(report)


@pytest.mark.parametrize(
    ("model", "base"),
    [
        (one_term, Raft),
        (partial(one_term, refinement=True), Raft),
        (partial(one_term, liveness=True), Raft),
        (partial(raft_full, nodes=3), FullRaft),
        (raft_reads, ReadIndexRaft),
        (raft_witness, WitnessedRaft),
        (raft_partition, PreElectedRaft),
    ],
)
def test_disjoint_quorums_violate_durability(model: Callable[..., Model], base: type) -> None:
    report = check(model(protocol=type("Variant", (DeclaresOneCopy, base), {})), workers=1)

    assert report.violated == "durability"
    assert "--without" not in str(report)


def test_a_suite_does_not_leave_out_a_row_with_disjoint_quorums() -> None:
    report = check(
        partial(raft, protocol=DeclaresTwoCopies, nodes=5, value_count=1), suite=True, workers=1
    )

    assert report.violated == "durability"
