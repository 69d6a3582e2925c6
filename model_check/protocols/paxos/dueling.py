"""Dueling proposers in Paxos, with unbounded ballots: they can preempt each other forever."""

from dataclasses import dataclass, replace
from typing import Annotated

from paxiom.impl.paxos import Paxos, Server
from paxiom.model_check.model.environment import Bound, Faults, Network, UnboundedRounds
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.parameters import ProtocolModel
from paxiom.model_check.protocols.paxos.model import last_round, paxos
from paxiom.spec.property import Subject, leads_to


@dataclass(frozen=True, slots=True)
class DuelProgress:
    """The part of a node's state that the liveness property observes."""

    has_proposed: bool
    has_voted: bool


def duel_progress(server: Server) -> DuelProgress:
    """Return whether a node has proposed and whether it has voted."""
    return DuelProgress(server.proposer is not None, has_voted(server))


def has_voted(server: Server) -> bool:
    """Whether a node has voted as an acceptor."""
    return server.acceptor is not None and server.acceptor.accepted is not None


@leads_to(Subject.NODES, after=lambda nodes: sum(node.has_proposed for node in nodes) >= 2)  # noqa: PLR2004
def an_acceptor_votes(nodes: tuple[DuelProgress, ...]) -> bool:
    """Once two nodes have proposed, some acceptor votes."""
    return any(node.has_voted for node in nodes)


@suite("")
class PaxosDuelingModel(ProtocolModel):
    """Dueling proposers in Paxos: a livelock.

    Two proposers can preempt each other forever, each preparing a higher ballot before the other's
    proposal is accepted. The expected result is a lasso-shaped counterexample. Electing a leader
    prevents this livelock (Lamport, Paxos Made Simple, section 2.4).
    """

    protocol: type[Paxos] = Paxos
    nodes: int = 2
    max_gap: Annotated[
        int, "Maximum difference between the rounds of two nodes. Rounds are otherwise unbounded."
    ] = 1

    def build(self) -> Model:
        """Return the model."""
        model = paxos(nodes=self.nodes, value_count=1, network=Network(), faults=Faults())
        return replace(
            extended(model, self.protocol, **self.extra_fields()),
            name=self.model_name,
            properties=(an_acceptor_votes,),
            monitor=NoMonitor(),
            observe=duel_progress,
            bounds=(Bound(worded("no vote yet", "votes=0"), lambda server: not has_voted(server)),),
            symmetry=(),
            rounds=UnboundedRounds(current=last_round, max_gap=self.max_gap),
        )


paxos_dueling = model_function(PaxosDuelingModel)
