"""Ballots: the proposal numbers of the Paxos family, unique to each proposer."""

from collections.abc import Iterable
from dataclasses import dataclass

from paxiom.impl.names import NodeId, Round


@dataclass(frozen=True, slots=True, order=True)
class Ballot:
    """A proposal number, ordered by round, then by proposer (Paxos Made Simple, §2.2)."""

    round: Round
    proposer: NodeId

    def __str__(self) -> str:
        return f"Ballot({self.round}, {self.proposer})"


def ballot_above(node: NodeId, known: Iterable[Ballot | None]) -> Ballot:
    """Return the lowest ballot of ``node`` that is above all ``known`` ones."""
    highest = max((ballot for ballot in known if ballot), default=None)
    if highest is None:
        return Ballot(1, node)
    same_round = Ballot(highest.round, node)
    return same_round if same_round > highest else Ballot(highest.round + 1, node)
