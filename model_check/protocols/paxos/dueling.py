"""Rival proposers in Paxos, over any number of ballots: they may interrupt each other for ever."""

from dataclasses import dataclass, replace

from paxiom.impl.paxos import Paxos, Server
from paxiom.model_check.model.model import Bound, Model, Network, NoMonitor, UnboundedRounds
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.spec.property import Subject, leads_to


@dataclass(frozen=True, slots=True)
class DuelProgress:
    """What is observed of a node."""

    has_proposed: bool
    has_voted: bool


def duel_progress(server: Server) -> DuelProgress:
    """Observe a node."""
    return DuelProgress(server.proposer is not None, has_voted(server))


def has_voted(server: Server) -> bool:
    """Whether a node has voted as an acceptor."""
    return server.acceptor is not None and server.acceptor.accepted is not None


def last_round(server: Server) -> int:
    """Return the round above which a proposer picks its next ballot, or in which it does."""
    promised = server.acceptor.promised if server.acceptor else None
    return max((ballot.round for ballot in (server.used, promised) if ballot), default=0)


@leads_to(Subject.NODES, after=lambda nodes: sum(node.has_proposed for node in nodes) >= 2)  # noqa: PLR2004
def an_acceptor_votes(nodes: tuple[DuelProgress, ...]) -> bool:
    """Once two nodes have proposed, some acceptor votes."""
    return any(node.has_voted for node in nodes)


def paxos_dueling(
    *, protocol: type[Paxos] = Paxos, nodes: int = 2, max_round_gap: int = 1
) -> Model:
    """Paxos among ``nodes``, of which two propose, until one votes, over any number of ballots.

    It may take for ever, if each proposer prepares a higher ballot before the other one has its
    votes: a leader must be elected to prevent that (PMS §2.4). Rounds are at most ``apart``.
    """
    return replace(
        paxos(protocol=protocol, nodes=nodes, value_count=1, network=Network()),
        name="paxos-dueling",
        properties=(an_acceptor_votes,),
        monitor=NoMonitor(),
        observe=duel_progress,
        bounds=(Bound("no vote yet", lambda server: not has_voted(server)),),
        symmetry=(),
        rounds=UnboundedRounds(current=last_round, max_gap=max_round_gap),
    )
