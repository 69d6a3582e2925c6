"""A user's protocol whose state has a field ``log`` that is not a log of Raft's kind."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any

from paxiom import Model, NodeId, Protocol, Step, Subject, always, check, node_ids
from paxiom.model_check.traces.format import TraceDocument


@dataclass(frozen=True)
class Writer:
    """The state of a node."""

    log: tuple[int, ...] = ()


@dataclass(frozen=True)
class Journal(Protocol[Writer, None]):
    """Each node appends 7 to its log, once."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Writer]:
        return Step(Writer())

    def timers(self, state: Writer) -> tuple[str, ...]:
        return () if state.log else ("append",)

    def fire(self, state: Writer, timer: Hashable) -> Step[Writer]:
        return Step(Writer((7,)))


def journal(observe: Callable[[Writer], Hashable], holds: Callable[[Any, Any], bool]) -> Model:
    """Return a model of two nodes, with an invariant over the pair."""

    @always(Subject.PAIR)
    def one_writer(one: Any, other: Any) -> bool:
        return holds(one, other)

    return Model(protocol=Journal(node_ids(2)), properties=(one_writer,), observe=observe)


def counterexample(model: Model) -> TraceDocument:
    """Return the trace of the model's violation."""
    trace = check(model, reference=True).trace
    assert trace is not None
    return trace
