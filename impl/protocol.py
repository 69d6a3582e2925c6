"""What a protocol is: an immutable configuration with pure handlers.

A handler takes a node's state and one event and returns a :class:`Step`: the next state, and the
effects to carry out in order. It does no I/O and uses no clock or random numbers, so that the
checker can explore the same object that a real cluster runs.

States, messages, timers, commands and records are immutable values, compared by ``==``: frozen
dataclasses, enums, tuples, frozensets, frozendicts. No field may hold a list, a dict or a set.
"""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from typing import Final, Generic, TypeVar

from paxiom.impl.names import NodeId, Round

State = TypeVar("State", bound=Hashable)
Message = TypeVar("Message", bound=Hashable)


SNAPSHOT: Final = "snapshot"  # the timer of a log that can be compacted


class Effect:
    """An action that a handler requests; the effects of a step are carried out in order."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Send(Effect):
    """Send ``message`` to node ``to``, which may be the sender itself."""

    to: NodeId
    message: Hashable


@dataclass(frozen=True, slots=True)
class Persist(Effect):
    """Replace all that survives a crash by ``record``, before any later effect of the step."""

    record: Hashable


@dataclass(frozen=True, slots=True)
class Decide(Effect):
    """Notify the application that ``value`` is decided."""

    value: Hashable


@dataclass(frozen=True, slots=True)
class Apply(Effect):
    """Apply ``entry``, committed at ``index`` of the log, to the state machine.

    ``term`` is the term (view, epoch) in which the node learned that it is committed.
    """

    index: int
    entry: Hashable
    term: Round


@dataclass(frozen=True, slots=True)
class Restore(Effect):
    """Replace the state machine by ``machine``, which has applied the log up to ``index``."""

    index: int
    machine: Hashable


@dataclass(frozen=True, slots=True)
class Lead(Effect):
    """Notify the application that this node is now the leader of ``term``."""

    term: Round


@dataclass(frozen=True, slots=True)
class Reply(Effect):
    """Return ``value`` to the client whose request this node has accepted."""

    value: Hashable


@dataclass(frozen=True, slots=True)
class Step(Generic[State]):
    """What a handler returns: the next state, and the effects in order."""

    state: State
    effects: tuple[Effect, ...] = ()


class Protocol(ABC, Generic[State, Message]):
    """The base class of protocols: subclass it as a frozen dataclass with a field ``nodes``.

    ``receive`` and ``request`` may return None to ignore a message or command. An ignored message
    is lost in a real network; the checker leaves it in flight (unordered networks) or discards it
    (FIFO). No node can observe the difference.
    """

    nodes: tuple[NodeId, ...]

    @abstractmethod
    def start(self, node: NodeId) -> Step[State]:
        """Return the state after the first boot of ``node``."""

    @abstractmethod
    def receive(self, state: State, source: NodeId, message: Message) -> Step[State] | None:
        """Handle ``message`` from ``source``, or return None to ignore it.

        ``source`` is None on a network without senders.
        """

    def timers(self, state: State) -> Iterable[Hashable]:
        """Return the timers that may fire in ``state``; the checker fires each at any time."""
        return ()

    def fire(self, state: State, timer: Hashable) -> Step[State]:
        """Handle ``timer``, one of ``timers(state)``."""
        raise NotImplementedError

    def request(self, state: State, command: Hashable) -> Step[State] | None:
        """Handle a client's ``command``, or return None to ignore it."""
        raise NotImplementedError

    def tick(self, state: State) -> Step[State]:
        """Handle a tick of the node's clock, in models with clocks."""
        raise NotImplementedError

    def recover(self, node: NodeId, record: Hashable) -> Step[State]:
        """Restart after a crash with the last persisted record, or None if the disk is lost.

        A node that persists something in ``start`` can distinguish a lost disk from a first boot.
        """
        raise NotImplementedError

    def others(self, node: NodeId) -> tuple[NodeId, ...]:
        """Return all nodes except ``node``."""
        return tuple(each for each in self.nodes if each != node)


def broadcast(nodes: Iterable[NodeId], message: Hashable) -> tuple[Send, ...]:
    """Send ``message`` to each of ``nodes``; a crash may interrupt this anywhere."""
    return tuple(Send(node, message) for node in nodes)
