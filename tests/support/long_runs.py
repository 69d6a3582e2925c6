"""Cheap long traces: a token travels around a ring of nodes."""

from dataclasses import dataclass

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.model_check.model.json_values import Json
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.trace.recording import behaviour_document
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.trace import Trace
from support.traces import as_json


@dataclass(frozen=True)
class Token:
    """Passed on from node to node."""

    last: int
    round: int


@dataclass(frozen=True)
class Ring(Protocol[int, Token]):
    """The first node sends the token; each passes it on, and counts."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[int]:
        place = self.nodes.index(node)
        token = Token(1, 1)
        return Step(place, (Send(self.nodes[1], token),) if place == 0 else ())

    def receive(self, state: int, source: NodeId, message: Token) -> Step[int]:
        del source
        size = len(self.nodes)
        place = state % size
        following = Token((place + 1) % size, message.round + (place == size - 1))
        return Step(state + size, (Send(self.nodes[following.last], following),))


def ring(*, nodes: int, steps: int) -> dict[str, Json]:
    """Return the trace of a ring as JSON."""
    model = Model(name="ring", protocol=Ring(node_ids(nodes)), properties=())
    state = initial = next(initial_states(model))
    taken = []
    for _ in range(steps):
        (step,) = successors(model, state)
        assert step.target is not None
        taken.append(step)
        state = step.target
    return as_json(behaviour_document(model, Trace(initial, tuple(taken))))
