"""The messages of the runtime, as opposed to those of the consensus protocol."""

from dataclasses import dataclass
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.requests import Client, ConfChange, Members, Rejection, Request
from paxiom.impl.runtime.encoding.codec import Schema
from paxiom.impl.service import Response

VERSION = 8  # of the wire format
MAX_OPERATION = 1 << 20  # the largest encoded operation, in bytes
MAX_RESULT = 1 << 23  # the largest encoded result, in bytes

# The term and the index of an entry. The log whose last entry is greater is more up to date.
LogPosition = tuple[int, int]


@dataclass(frozen=True, slots=True)
class Hello:
    """The first message on every connection; ``node`` is None if the sender is a client.

    ``cluster`` and ``cluster_id`` are the description and the ID of the sender's cluster.
    ``incarnation`` identifies the node's data, and ``code`` is the version of its service.
    Other nodes reach the sender at ``address``. Each connection carries the messages of one
    ``group``. A node names the ``receiver`` that it means to reach. A client that ``wants_proof``
    gets a Challenge even from a node that admits everybody.
    """

    version: int = VERSION
    node: NodeId | None = None
    cluster: str = ""
    incarnation: str = ""
    address: str = ""
    group: int = 0
    code: str = ""
    cluster_id: str = ""
    receiver: NodeId | None = None
    wants_proof: bool = False


@dataclass(frozen=True, slots=True)
class Refusal:
    """The response to a Hello that is rejected; the connection then closes.

    If the reason is that the rejected node has lost its data, ``accuser`` identifies the sender.
    """

    reason: str
    accuser: Hello | None = None


@dataclass(frozen=True, slots=True)
class Welcome:
    """The response to a Hello that is admitted. A client also learns the classes and the members.

    ``operations`` are the wire names of the classes that occur in operations. A client gets another
    Welcome whenever the members change.
    """

    service: str
    nodes: Members
    schemas: tuple[Schema, ...] = ()
    operations: tuple[str, ...] = ()
    initial_members: tuple[NodeId, ...] = ()
    groups: int = 1
    cluster_id: str = ""


@dataclass(frozen=True, slots=True)
class Challenge:
    """Begins the proof that both ends run as one user. The node's secret is in ``directory``.

    A node that ``is_open`` admits other users too, if they want no proof.
    """

    directory: bytes
    nonce: bytes
    is_open: bool = False


@dataclass(frozen=True, slots=True)
class Proof:
    """Shows that the sender knows the node's secret; ``nonce`` is that of the end that dialled."""

    nonce: bytes
    digest: bytes


# --- between nodes ------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class SyncStamp:
    """Accompanies each message between nodes, so that peers can detect a rolled-back disk.

    ``boot`` is a random ID that the sender draws each time it starts. ``recovered`` is the sequence
    number that its write-ahead log had when it started, and ``synced`` is the current sequence
    number.
    """

    boot: int
    recovered: int
    synced: int


@dataclass(frozen=True, slots=True)
class Ping:
    """A keepalive message, with the sender's current list of ``members``."""

    members: Members


@dataclass(frozen=True, slots=True)
class RolledBack:
    """Tells a node that it has lost synced records; ``boot`` is the boot ID from its SyncStamp."""

    boot: int


@dataclass(frozen=True, slots=True)
class Diverged:
    """The last message of a replica that stops because it differs from the others."""


@dataclass(frozen=True, slots=True)
class Probe:
    """Sent instead of retransmitting the cumulative message ``number``; answered by ProbeReply."""

    number: int


@dataclass(frozen=True, slots=True)
class ProbeReply:
    """The reply to a Probe: if message ``number`` is still unacknowledged, it counts as lost."""

    number: int


# --- between clients and nodes ------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class NotLeader:
    """Tells a client to retry, with ``leader`` if known. The request may have been executed."""

    client: Client
    number: int
    leader: NodeId | None


@dataclass(frozen=True, slots=True)
class OtherGroup:
    """The result of a request that belongs to another ``group``."""

    group: int


@dataclass(frozen=True, slots=True)
class StaleRead:
    """A stale read, which one node serves from its local state."""

    number: int
    operation: Any


@dataclass(frozen=True, slots=True)
class StaleReadResponse:
    """The response to StaleRead."""

    number: int
    value: Any


@dataclass(frozen=True, slots=True)
class NoState:
    """Tells a client to send a stale read elsewhere: this node has applied none of the log."""

    number: int


@dataclass(frozen=True, slots=True)
class ConfChangeResponse:
    """The response to a ConfChange: the leader, and the rejection, if any."""

    leader: NodeId | None
    rejection: Rejection | None


@dataclass(frozen=True, slots=True)
class StatusRequest:
    """A request for the node's status."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A reason why ``node`` is unhealthy, as a sentence that names it."""

    node: NodeId
    text: str


@dataclass(frozen=True, slots=True)
class Status:
    """The status of a node. Counters reset when the process restarts; times are in seconds."""

    node: NodeId
    leader: NodeId | None
    term: int
    applied: int  # the index of the last applied entry
    waiting: int  # the number of pending requests
    completed_requests: int  # requests that were applied or redirected
    elections_won: int
    leader_changes: int
    lost_messages: int  # messages dropped because a peer could not be reached
    syncs: int
    last_sync: float  # the duration of the last sync
    busy: float  # the time spent handling events
    up: float  # uptime
    problems: tuple[Problem, ...] = ()  # of this node and of the other members; none if healthy
    last_entry: LogPosition = (0, 0)


Greeting = Hello | Refusal | Welcome
ToPeer = Ping | RolledBack | Diverged | Probe | ProbeReply
ToNode = Request | StaleRead | StatusRequest | ConfChange
ToClient = Response | NotLeader | StaleReadResponse | NoState | Status | ConfChangeResponse
