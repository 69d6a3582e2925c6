"""One-off models whose handlers are plain functions."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any

import pytest

from paxiom import Model, NodeId, Protocol, Step, Subject, always, node_ids
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.reference import explorer as reference
from support.helpers.explorers import with_keywords

N1, N2, N3 = NODES = node_ids(3)

default_explorers = pytest.mark.parametrize(
    "explore",
    [with_keywords(reference.explore, reduce=False), with_keywords(engine.explore)],
    ids=["reference", "engine"],
)


@dataclass(frozen=True)
class Scripted(Protocol[Any, Any]):
    """Each node takes one step: ``act(initial, timer)``, a Step or just the next state."""

    act: Callable[[Any, Any], Any]
    initial: Hashable = "idle"
    choices: tuple[Hashable, ...] = ("a", "b")
    nodes: tuple[NodeId, ...] = (N1,)

    def start(self, node: NodeId) -> Step[Any]:
        return Step(self.initial)

    def timers(self, state: Any) -> tuple[Hashable, ...]:
        return self.choices if state == self.initial else ()

    def fire(self, state: Any, timer: Hashable) -> Step[Any]:
        result = self.act(state, timer)
        return result if isinstance(result, Step) else Step(result)

    def receive(self, state: Any, source: NodeId, message: Any) -> Step[Any] | None:
        return None


def invariant(predicate: Callable[..., bool], subject: Subject = Subject.NODE) -> Any:
    """Make an invariant of a lambda."""
    predicate.__doc__ = "The predicate holds."
    return always(subject)(predicate)


def model_of(protocol: Protocol[Any, Any], *properties: Any, **parts: Any) -> Model:
    """Make a model that observes full states; by default, no state may be "bad"."""
    parts.setdefault("observe", lambda state: state)
    if not properties:
        properties = (invariant(lambda state: bool(state != "bad")),)
        parts.setdefault("accept", ("unknown bad",))  # many protocols have no such state
    return Model(name="scripted", protocol=protocol, properties=properties, **parts)
