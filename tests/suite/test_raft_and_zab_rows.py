"""The rows of Raft and Zab leave room for disagreement: each exposes the flaw that it is for."""

from contextlib import suppress
from dataclasses import replace
from inspect import signature
from typing import Any

import pytest

from paxiom import Model, Run, check
from paxiom.impl import zab
from paxiom.impl.names import NodeId
from paxiom.impl.raft import Candidate, Leader, Peer, Raft, Server, Stable
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.model_check.choices import StepError
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols.mutant import Mutant
from paxiom.model_check.protocols.raft.mutants.elections import VotesForAnyLog
from paxiom.model_check.targets.lookup import find
from suite.rows import Row

pytestmark = pytest.mark.thorough


def row_with(name: str, options: str, *, is_cheap: bool = True) -> Row:
    """Return the first row of a model that has these options."""
    rows = (
        row for row in suite_of(find(name).source) if row.is_cheap == is_cheap and not row.walks
    )
    return next(Row(check=f"{name} {row.text}") for row in rows if options in row.text)


def flawed(row: Row, flaw: type) -> Model:
    """Return the model of a row, whose protocol also has the rules of ``flaw``."""
    target: Any = row.target
    original = signature(target.function()).parameters["protocol"].default
    variant = type(flaw.__name__, (flaw, original), {})
    return replace(row.target, mutant=Mutant(variant, target.source, None, {})).model()


def settle(run: Run, one: str, other: str) -> None:
    """Deliver all messages between two nodes of a FIFO network."""
    length = -1
    while len(run) > length:
        length = len(run)
        for link in (one, other), (other, one):
            with suppress(StepError):
                run.deliver(*link)


class ResumesLeading(Raft):
    """The mutant of that name, for any extension of Raft."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        server = super().after_restart(node, stable)
        if stable.vote != node or not server.last_index:
            return server
        peers = frozenset(Peer(peer, server.last_index + 1) for peer in self.peers_of(server))
        return replace(server, role=Leader(peers))


class WinsAlone(Raft):
    """Election quorums do not intersect."""

    def wins(self, server: Server, candidate: Candidate) -> bool:
        return True


class CommitsWithMinority(Raft):
    """In an odd cluster, a commit quorum misses an election quorum."""

    def is_stored(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        return 1 + sum(peer.match >= index for peer in peers) >= len(self.nodes) // 2


class ZabCommitsWithMinority(zab.Zab):
    """The same flaw in Zab."""

    def is_committed(self, server: zab.Server, leader: zab.Leader, index: int) -> bool:
        return 1 + sum((peer.acked or 0) >= index for peer in leader.peers) >= len(self.nodes) // 2


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("raft-full", "--writers 2"),
        ("raft-membership", "--remove 1 --requests 2"),
        ("raft-pre-vote", "--values 2"),
        ("raft-snapshots", "--values 2"),
        ("raft-transfer", "--values 2"),
        ("raft-witness", "--values 2"),
    ],
)
def test_a_cheap_row_exposes_a_leader_that_reuses_an_index(name: str, options: str) -> None:
    model = flawed(row_with(name, options), ResumesLeading)

    assert check(model, properties=["log matching"], workers=1).violated == "log matching"


def test_a_leader_of_zab_commits_different_commands_before_and_after_a_crash() -> None:
    run = Run(row_with("zab", "--leaders 1 --values 2").target.model())

    def lead_and_commit(command: str) -> None:
        run.fire("n1")
        run.fire("n2")
        settle(run, "n1", "n2")
        run.request("n1", command)
        settle(run, "n1", "n2")

    lead_and_commit("a")
    run.crash("n1")
    run.restart("n1")
    lead_and_commit("b")

    assert {each.entry.command for each in run.history.committed} == {"a", "b"}


def test_a_leader_with_sessions_appends_different_commands_before_and_after_a_crash() -> None:
    model = row_with("raft-sessions", "--clients 2", is_cheap=False).target.model()
    run = Run(model)

    for term, command in enumerate(model.commands, start=1):
        if term > 1:
            run.crash("n1")
            run.restart("n1")
        run.fire("n1")
        run.deliver("n1", "n2", "RequestVote", term=term)
        run.deliver("n2", "n1", "RequestVoteResponse", term=term)
        run.request("n1", command)

    assert len({entry.command for entry in run.nodes["n1"].server.log}) == 2


def test_a_cheap_row_of_full_raft_completes_a_transfer() -> None:
    run = Run(row_with("raft-full", "--terms 2").target.model())

    run.fire("n1")
    settle(run, "n1", "n2")
    run.request("n1", TransferLeadership())
    settle(run, "n1", "n2")

    assert isinstance(run.nodes["n2"].server.role, Leader)


def test_a_cheap_row_of_full_raft_needs_the_election_restriction() -> None:
    model = flawed(row_with("raft-full", "--nodes 3"), VotesForAnyLog)

    assert check(model, workers=1).violated == "leader completeness"


@pytest.mark.parametrize(
    ("name", "flaw", "violated"),
    [
        ("raft", WinsAlone, "election safety"),
        ("raft", CommitsWithMinority, "leader completeness"),
        ("zab", ZabCommitsWithMinority, "leader completeness"),
    ],
)
def test_a_default_exposes_disjoint_quorums(name: str, flaw: type, violated: str) -> None:
    model = flawed(Row(check=name), flaw)

    assert check(model, without=["durability"], workers=1).violated == violated


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "flaw"), [("raft", CommitsWithMinority), ("zab", ZabCommitsWithMinority)]
)
def test_a_row_loses_an_entry_that_two_of_five_nodes_store(name: str, flaw: type) -> None:
    model = flawed(row_with(name, "--nodes 5", is_cheap=False), flaw)

    assert check(model, without=["durability"], workers=1).violated == "leader completeness"
