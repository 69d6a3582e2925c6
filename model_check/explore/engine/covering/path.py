"""The path along which the covering search has found a violation."""

from dataclasses import dataclass
from typing import NamedTuple

from paxiom.impl.names import NodeId
from paxiom.model_check.semantics.environment import Event, Outcome
from paxiom.spec.property import Property


class Move(NamedTuple):
    """An event at a node, and which of its ``cached_outcomes`` is taken."""

    node: NodeId
    event: Event
    outcome: Outcome


@dataclass(frozen=True, slots=True)
class CoveringPath:
    """A claim that these moves lead from an initial state to a violation.

    Symmetry is undone, and each message is the one that was really sent. Silent steps are listed,
    and so are the steps that discard dead messages from a FIFO queue. The path has not been
    replayed on global states. It is rarely a shortest one: many of its moves may be irrelevant.

    Attributes:
        starts: The outcome of ``start`` at each node, as ``booted`` takes them.
        moves: The steps, in order.
        violated: An invariant that is false in the last state, or an action property that the last
            move violates. None if the handler of the last move raises.

    """

    starts: tuple[Outcome, ...]
    moves: tuple[Move, ...]
    violated: Property | None
