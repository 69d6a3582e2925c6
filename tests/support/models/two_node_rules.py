"""Models of two nodes that follow a table of rules, on a duplicating network."""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from paxiom import (
    Decide,
    Delivery,
    Emitted,
    Model,
    Monitor,
    Network,
    NodeId,
    Property,
    Protocol,
    Send,
    Step,
    Subject,
    node_ids,
)
from paxiom.model_check.model.events import MonitorEvent
from paxiom.spec.property import Kind
from support.models.random.covering import Explored, explore_all

A, B = node_ids(2)
DUPLICATING = Network(delivery=Delivery.DUPLICATING)
RAISES = Step("raises")  # a rule with this step raises an exception

Rules = Mapping[tuple[str, str], Step[str]]


@dataclass(frozen=True)
class Letter:
    """A message. Strings would be different kinds of message, which are never equivalent."""

    text: str


@dataclass(frozen=True)
class Letters(Protocol[str, Letter]):
    """Two nodes that start in "a0" and "b0", and follow rules by state and event.

    Messages are in upper case and timers in lower case. The event "!" is a tick of the clock.
    After a crash, a node is in the state that it has written, or else in "a9" or "b9".
    """

    rules: Rules
    nodes: tuple[NodeId, ...] = (A, B)

    def start(self, node: NodeId) -> Step[str]:
        return Step("a0" if node == A else "b0")

    def recover(self, node: NodeId, record: Any) -> Step[str]:
        return Step(record or ("a9" if node == A else "b9"))

    def timers(self, state: str) -> Iterable[str]:
        return [event for source, event in self.rules if source == state and event.islower()]

    def fire(self, state: str, timer: Hashable) -> Step[str]:
        if (step := self.rules[state, str(timer)]) is RAISES:
            raise KeyError(timer)
        return step

    def receive(self, state: str, source: NodeId, message: Letter) -> Step[str] | None:
        if (step := self.rules.get((state, message.text))) is RAISES:
            raise KeyError(message)
        return step

    def tick(self, state: str) -> Step[str]:
        return self.rules.get((state, "!"), Step(state))


def sending(state: str, messages: Iterable[str], to: NodeId = B) -> Step[str]:
    """Return a step that sends each letter as a message."""
    return Step(state, tuple(Send(to, Letter(each)) for each in messages))


def unless_numbered(state: str) -> str:
    """Observe a state such as "bad", but hide those such as "a0"."""
    return "" if state[-1].isdigit() else state


def prop(kind: Kind, subject: Subject, predicate: Any) -> Property:
    return Property(f"{kind.value} {subject.value}", "", kind, subject, predicate)


NEVER_BAD = prop(Kind.ALWAYS, Subject.NODE, lambda state: state != "bad")


@dataclass(frozen=True)
class AfterOpening(Monitor):
    """Records decisions, but ignores those that precede the decision "open"."""

    def initial(self) -> tuple[Hashable, ...]:
        return ()

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history: Any, event: Any) -> Any:
        value = event.effect.value
        return (*history, value) if history or value == "open" else history


def letters(rules: Rules, *properties: Property, skew: Any = None, **parts: Any) -> Model:
    """Make a model; by default, no state may be "bad"."""
    parts = {"network": DUPLICATING, "protocol": Letters(rules), **parts}
    return Model(properties=properties or (NEVER_BAD,), skew=skew, **parts)


def explored(rules: Rules, *properties: Property, **parts: Any) -> Explored:
    found = explore_all(letters(rules, *properties, **parts), 5_000)
    assert found
    return found
