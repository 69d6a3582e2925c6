"""The local state of a node, the events that it meets, and the form of their outcomes."""

from collections.abc import Hashable
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NamedTuple

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect
from paxiom.model_check.model.environment import Fault, Status
from paxiom.model_check.model.events import Emitted, MonitorEvent
from paxiom.model_check.semantics.budgets import BudgetOp
from paxiom.model_check.semantics.values import HashedOnce

# --- local states and messages -----------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class LocalState(HashedOnce):
    """The local state of a node: its in-memory state (None while it is down) and its disk.

    ``applied`` is a ghost variable: the index of the last Apply or Restore since the node started.
    The variable does not enlarge the state space if the node also keeps that index in its state, as
    the built-in logs do. ``role`` is the number of the node's role, which never changes.

    ``draining`` belongs to the network, so it survives a crash. For each peer, it counts the
    connections that the node has closed, but whose :class:`EndOfStream` has yet to arrive.
    """

    __hash__ = HashedOnce.__hash__

    status: Status
    state: Any
    disk: Hashable = None
    applied: int = 0
    role: int = field(default=0, repr=False)
    draining: frozenset[tuple[NodeId, int]] = field(default=frozenset(), repr=False)


@dataclass(frozen=True, slots=True)
class Envelope(HashedOnce):
    """A message in flight.

    Attributes:
        source: The sender, or None on a network without senders.
        to: The receiver.
        message: The message.
    """

    __hash__ = HashedOnce.__hash__

    source: Any
    to: NodeId
    message: Hashable


@dataclass(frozen=True, slots=True)
class OptionalEnvelope(Envelope):
    """A message that may arrive, but need not: a duplicate, or one that a Byzantine node controls.

    Such envelopes occur only if ``Model.tracks_optional`` is true.
    """

    __hash__ = HashedOnce.__hash__


@dataclass(frozen=True, slots=True)
class Deferred:
    """A message sent after GST, which is delivered only after the messages already in flight."""

    message: Hashable


@dataclass(frozen=True, slots=True)
class EndOfStream:
    """In a FIFO queue, separates the messages of one connection from those of the next."""


class ClockTimer(Enum):
    """The timer that advances a node's clock; it is enabled within the bound on clock skew."""

    TICK = "tick"


@dataclass(frozen=True, slots=True)
class Forward(Effect):
    """A Byzantine node replays a message that ``source`` has signed."""

    source: NodeId
    to: NodeId
    message: Hashable


# --- events and outcomes -----------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Deliver:
    """A message arrives."""

    envelope: Envelope


@dataclass(frozen=True, slots=True)
class Lose:
    """The network loses a message."""

    envelope: Envelope


@dataclass(frozen=True, slots=True)
class Fire:
    """A timer fires."""

    timer: Hashable


@dataclass(frozen=True, slots=True)
class ClientRequest:
    """A client sends a request."""

    command: Hashable


@dataclass(frozen=True, slots=True)
class Fail:
    """A fault occurs between two steps; ``label`` names its kind."""

    label: str


@dataclass(frozen=True, slots=True)
class Recover:
    """A crashed node restarts."""


@dataclass(frozen=True, slots=True)
class Reset:
    """The connection to ``peer`` is reset, and this end is the first to learn of it."""

    peer: NodeId


@dataclass(frozen=True, slots=True)
class Notice:
    """A node learns that its connection to ``peer`` has broken, after the other end has."""

    peer: NodeId


Event = Deliver | Lose | Fire | ClientRequest | Fail | Recover | Reset | Notice
RESET = "reset connection"  # the action of a Reset
NOTICE = "notice disconnection"  # the action of a Notice

# Messages that are sent to several nodes at once. Each receiver has one ordered sequence of
# messages, but there is no order between receivers.
Concurrent = frozenset[tuple[Emitted, ...]]
MonitorEvents = tuple[MonitorEvent | Concurrent, ...]


class Alternative(NamedTuple):
    """One of the steps that a handler offers. They are sorted by value and numbered from 1."""

    number: int
    of: int


class Outcome(NamedTuple):
    """One possible outcome of an event at a node."""

    action: str  # such as "receive Prepare"
    local: LocalState
    sent: tuple[Envelope, ...] = ()
    monitor_events: MonitorEvents = ()  # the events that the monitor watches, in order
    budget_ops: tuple[BudgetOp, ...] = ()
    executed_effects: tuple[Effect, ...] = ()  # all effects, unless a fault interrupted the step
    fault: Fault | None = None  # the fault that occurred after those effects
    # The exception that the handler raised, in which case no state follows.
    error: str | None = None
    raised_at: str | None = None  # its file and line
    alternative: Alternative | None = None  # None unless the handler offers several steps
    is_discard: bool = False  # whether a message is consumed without being handled
