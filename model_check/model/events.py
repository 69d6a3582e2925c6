"""Monitors, and the events from which they record a history."""

from abc import ABC, abstractmethod
from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect


@dataclass(frozen=True, slots=True)
class Requested:
    """A monitor event: a node accepted a client request.

    Attributes:
        node: The node.
        command: The client's command.
    """

    node: NodeId
    command: Hashable


@dataclass(frozen=True, slots=True)
class Received:
    """A monitor event: a node handled a message.

    Attributes:
        node: The receiver.
        source: The sender, or None on a network without senders.
        message: The message.
    """

    node: NodeId
    source: NodeId | None
    message: Hashable


@dataclass(frozen=True, slots=True)
class Emitted:
    """A monitor event: a node executed an effect.

    Attributes:
        node: The node.
        effect: The effect. Effects that a crash preempted are not reported.
    """

    node: NodeId
    effect: Effect


@dataclass(frozen=True, slots=True)
class Entered:
    """A monitor event: a node started, restarted or changed its state.

    Only a monitor that sets ``watches_states = True`` receives it. It precedes the effects of its
    step, and is reported even if a crash preempts them.

    Attributes:
        node: The node.
        state: The new state itself, not its observation. The state of an adapter is opaque, so for
            an adapter it is the observation. The event then follows the effects of each
            uninterrupted step that changes the observation.
    """

    node: NodeId
    state: Any


@dataclass(frozen=True, slots=True)
class OutOfOrder(Effect):
    """A ghost effect for monitors: a node applied ``index`` when ``expected`` was next."""

    index: int
    expected: int


MonitorEvent = Requested | Received | Entered | Emitted


class Monitor[History: Hashable = Any](ABC):
    """Maintains a history variable (Abadi and Lamport, 1991), which only properties can read.

    The events are :class:`Requested`, :class:`Received` and :class:`Emitted`. The history is part
    of the state, so it must be immutable, and should record no more than the properties need.
    Its type is the optional argument in ``Monitor[History]``; that of an event is ``MonitorEvent``.

    Attributes:
        watches_states: Set it to True to receive :class:`Entered` events as well.

    Example:
        >>> from paxiom import Decide, Emitted, Monitor, NodeId
        >>> class Decisions(Monitor):
        ...     def initial(self):
        ...         return frozenset()
        ...     def watches(self, event):
        ...         return isinstance(event, Emitted) and isinstance(event.effect, Decide)
        ...     def record(self, history, event):
        ...         return history | {event.effect.value}
        >>> Decisions().record(frozenset(), Emitted(NodeId("n1"), Decide("a")))
        frozenset({'a'})

    """

    watches_states = False
    checks_apply_order = False  # whether the monitor receives the effect OutOfOrder

    @abstractmethod
    def initial(self) -> History:
        """Return the initial history."""

    @abstractmethod
    def watches(self, event: MonitorEvent, /) -> bool:
        """Return whether ``event`` can change the history. Only such events reach ``record``."""

    @abstractmethod
    def record(self, history: History, event: Any, /) -> History:
        """Return the history after ``event``, which is one that ``watches`` accepts."""


class NoMonitor(Monitor[Hashable]):
    """The default monitor, which records nothing."""

    def initial(self) -> None:
        """Return None: there is no history."""

    def watches(self, event: MonitorEvent) -> bool:
        """Ignore every event."""
        return False

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        """Return ``history`` unchanged."""
        return history
