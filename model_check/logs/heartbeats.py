"""A network on which each heartbeat stays forever, so that a search of all runs can end.

A *heartbeat* here is a message of a silent step that leaves its node as it is: a ping, a
retransmission, or the answer to one of those. A node may send any number of them, so a network that
does not duplicate has infinitely many states. In this graph, heartbeats are sent as soon as they
can be, and are kept apart from the flight. They arrive any number of times, in any order.

That allows all that the model does, and more. Unlike relaxation.py, it keeps the order and the
number of all other messages, without which a server's queue of requests would grow forever.
"""

from collections.abc import Iterator

from paxiom.model_check.logs.graph import NodeGraph, State
from paxiom.model_check.logs.steps import Move
from paxiom.model_check.semantics.channels import add_messages, envelopes_of
from paxiom.model_check.semantics.states import GlobalState

MAX_HEARTBEATS = 1_000  # in one state; two nodes may answer each other with ever new messages


class TooManyHeartbeatsError(Exception):
    """The graph is of no use for this model."""


class HeartbeatGraph(NodeGraph):
    """The graph of a model with nodes, on that network. Its runs need not be the model's."""

    def _state_of(self, start: GlobalState) -> State:
        return self._with_heartbeats(super()._state_of(start))

    def moves(self, state: State) -> Iterator[Move]:
        """Yield the enabled moves, and those that take a heartbeat."""
        yield from super().moves(state)
        for envelope in self.newest_first(list(state.heartbeats)):
            yield from (
                move for move in self._received(state, envelope) if self._is_useful(state, move)
            )

    def after(self, state: State, move: Move) -> State:
        """Return the state after a move, and after each step that then sends heartbeats."""
        return self._with_heartbeats(
            super().after(state, move)._replace(heartbeats=state.heartbeats)
        )

    def _with_heartbeats(self, state: State) -> State:
        heartbeats = set(state.heartbeats)
        moves = [move for local in state.locals for move in self.steps.own(local)]
        moves += (move for envelope in state.heartbeats for move in self._received(state, envelope))
        while moves:
            move = moves.pop()
            if move.target is move.source and not (move.entries or move.outcome.budget_ops):
                new = set(move.sent) - heartbeats
                heartbeats |= new
                moves += (answer for envelope in new for answer in self._received(state, envelope))
            if len(heartbeats) > MAX_HEARTBEATS:
                raise TooManyHeartbeatsError
        others = (sent for sent in envelopes_of(self.model, state.flight) if sent not in heartbeats)
        flight = add_messages(self.model, frozenset(), tuple(others))
        return state._replace(flight=flight, heartbeats=frozenset(heartbeats))
