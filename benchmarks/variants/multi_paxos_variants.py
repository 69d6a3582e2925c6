"""Held-out variants of Multi-Paxos, model-written without running any search on them."""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from dataclasses import dataclass, replace

from paxiom.impl import multi_paxos as mp
from paxiom.impl.ballots import Ballot
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step


class _BreaksTies(mp.MultiPaxos):
    """If a flaw puts two commands in one ballot, the choice must not depend on their hashes.

    Acceptors are ranked by name, as the base class ranks proposers.
    """

    def votes_in_slot(self, candidate: mp.Candidate, slot: int) -> mp.Votes:
        promises = sorted(candidate.promises, key=lambda promise: promise[0])
        by_ballot = {v.ballot: v for _, votes in promises for v in votes if v.slot == slot}
        return frozenset(by_ballot.values())


class KeepsOneBallot(_BreaksTies):
    """An acceptor has one ballot variable, so its votes seem as recent as its previous promise.

    This is transplanted from EPaxos: see Sutra, "On the correctness of Egalitarian Paxos",
    arXiv:1906.10917, and efficient/epaxos#20.
    """

    def votes_to_report(self, acceptor: mp.Acceptor, first: int) -> mp.Votes:
        votes = super().votes_to_report(acceptor, first)
        return frozenset(replace(vote, ballot=acceptor.promised or vote.ballot) for vote in votes)


class KeepsTallyAcrossBallots(mp.MultiPaxos):
    """When a command is proposed again in its slot, the votes of earlier ballots still count.

    This is transplanted from Viewstamped Replication (tigerbeetle/tigerbeetle#145).
    """

    def is_chosen(self, received: frozenset[tuple[NodeId, mp.Vote]], vote: mp.Vote) -> bool:
        voters = {
            n for n, cast in received if (cast.slot, cast.command) == (vote.slot, vote.command)
        }
        return self.phase2.is_quorum(voters)


class LeadsOnInRivalBallot(_BreaksTies):
    """A leader that promises a higher ballot adopts it, but stays in its role.

    This is transplanted from Raft (willemt/raft#10).
    """

    def on_prepare(
        self, server: mp.Server, source: NodeId, prepare: mp.Prepare
    ) -> Step[mp.Server] | None:
        step = super().on_prepare(server, source, prepare)
        if step is None or not isinstance(server.role, mp.Leader):
            return step
        role = replace(server.role, ballot=max(server.role.ballot, prepare.ballot))
        return Step(replace(step.state, role=role), step.effects)


@dataclass(frozen=True, slots=True)
class Refusal:
    """An acceptor has refused a request because it has promised ``ballot``."""

    ballot: Ballot


class FastForwardsBallot(mp.MultiPaxos):
    """A refusal names the higher ballot, so that the proposer's next attempt starts above it.

    This is transplanted from CASPaxos (peterbourgon/caspaxos#6). It is safe because the proposer
    only raises its own promise and steps down, as on a Prepare whose response is then lost.
    """

    def dispatch(
        self, server: mp.Server, source: NodeId, message: mp.Message | Refusal
    ) -> Step[mp.Server] | None:
        if isinstance(message, Refusal):
            if not self.may_promise(server, message.ballot):
                return None
            acceptor = replace(server.acceptor, promised=message.ballot)
            return Step(self.with_acceptor(server, acceptor))
        promised = server.acceptor.promised
        if isinstance(message, mp.Prepare | mp.Accept) and promised and message.ballot < promised:
            is_news = source not in (server.id, promised.proposer)
            return Step(server, (Send(source, Refusal(promised)),)) if is_news else None
        return super().dispatch(server, source, message)


FLAWED = (KeepsOneBallot, KeepsTallyAcrossBallots, LeadsOnInRivalBallot)
CORRECT = (FastForwardsBallot,)
