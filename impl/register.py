"""A multi-writer, multi-reader atomic register, built on quorums without consensus or a leader.

Sources: Hagit Attiya, Amotz Bar-Noy and Danny Dolev, "Sharing Memory Robustly in Message-Passing
Systems", JACM 42(1), 1995 (ABD: one writer); Nancy Lynch and Alexander Shvartsman, "Robust
Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts", FTCS 1997 (LS: many
writers).

Every node is a replica and a client. A call has two phases. First the client *queries* the replicas
until a quorum has returned their latest values and *timestamps*. Then it *stores* a value on the
replicas: a writer stores its value with a higher timestamp, and a reader writes back the value that
it is about to return. When a quorum has stored the value, the call returns. A replica keeps the
value with the highest timestamp.

Why it is linearizable: the quorum that a call queries intersects the quorum on which any earlier
call stored its value, so timestamps never decrease from one call to the next. Write quorums need
not intersect each other, because writers query too.

Departures: only the names differ. Left out: recovery, since faults are crash-stop.
"""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import assert_never

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist, Protocol, Reply, Step, broadcast
from paxiom.impl.quorum import QuorumSystem
from paxiom.impl.requests import Read, Write


@dataclass(frozen=True, slots=True, order=True)
class Stamp:
    """The timestamp of a value, unique to its writer (LS: tags)."""

    number: int
    writer: NodeId


@dataclass(frozen=True, slots=True)
class Stamped:
    """A value with its timestamp; initially both are absent."""

    stamp: Stamp | None = None
    value: Hashable = None


Responses = frozenset[tuple[NodeId, Stamped]]


def newer(one: Stamped, other: Stamped) -> bool:
    """Return whether ``one`` has the higher timestamp."""
    return one.stamp is not None and (other.stamp is None or one.stamp > other.stamp)


def newest(responses: Responses) -> Stamped:
    """Return the value with the highest timestamp."""
    latest = Stamped()
    for _, stamped in responses:
        latest = stamped if newer(stamped, latest) else latest
    return latest


# --- messages ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Query:
    """Client to replicas: a request for the stored value; ``call`` is the call's number."""

    call: int


@dataclass(frozen=True, slots=True)
class QueryResponse:
    """The response to Query: the stored value."""

    call: int
    stored: Stamped


@dataclass(frozen=True, slots=True)
class Store:
    """Client to replicas: a value to store, unless the replica has a newer one."""

    call: int
    stamped: Stamped


@dataclass(frozen=True, slots=True)
class Stored:
    """The response to Store: this value, or a newer one, is stored."""

    call: int


Message = Query | QueryResponse | Store | Stored


# --- state ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Querying:
    """The first phase of a call, with the responses so far."""

    command: Write | Read
    responses: Responses = frozenset()


@dataclass(frozen=True, slots=True)
class Storing:
    """The second phase of a call. When it completes, the call returns ``result``."""

    stamped: Stamped
    result: Hashable
    nodes: frozenset[NodeId] = frozenset()  # the replicas that have stored the value


@dataclass(frozen=True, slots=True)
class Server:
    """One node: the value it stores, the number of its calls, and the pending call, if any."""

    id: NodeId
    stored: Stamped = Stamped()
    calls: int = 0
    call: Querying | Storing | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class QuorumRegister(Protocol[Server, Message]):
    """A register among ``nodes``, of which ``writers`` (default: all) may write.

    ``queried`` is the quorum system of the query phase (read quorums), and ``stored`` that of the
    store phase (write quorums). Every read quorum must intersect every write quorum.
    """

    nodes: tuple[NodeId, ...]
    queried: QuorumSystem
    stored: QuorumSystem
    writers: tuple[NodeId, ...] = ()

    # Rules.

    def has_queried(self, call: Querying) -> bool:
        """Both reads and writes wait for the responses of a read quorum (LS)."""
        return self.queried.is_quorum({node for node, _ in call.responses})

    def next_stamp(self, server: Server, responses: Responses) -> Stamp:
        """Write with a timestamp whose number is one above the highest received (LS)."""
        highest = newest(responses).stamp
        return Stamp(highest.number + 1 if highest else 1, server.id)

    def must_write_back(self, responses: Responses) -> bool:
        """Store a value before returning it, so that no later call returns an older one (ABD)."""
        return True

    def value_to_keep(self, stored: Stamped, stamped: Stamped) -> Stamped:
        """Never replace a value by one with a lower timestamp (ABD)."""
        return stamped if newer(stamped, stored) else stored

    # Start.

    def start(self, node: NodeId) -> Step[Server]:
        """Boot without a value."""
        return Step(Server(node))

    # Client.

    def request(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Start a call by querying all replicas, unless another call is pending."""
        if state.call is not None or not isinstance(command, Write | Read):
            return None
        if isinstance(command, Write) and self.writers and state.id not in self.writers:
            return None
        server = replace(state, calls=state.calls + 1, call=Querying(command))
        return Step(server, broadcast(self.nodes, Query(server.calls)))

    def on_response(
        self, server: Server, source: NodeId, response: QueryResponse
    ) -> Step[Server] | None:
        """Once a quorum has responded, store the new value, or write back the value read."""
        if response.call != server.calls or not isinstance(server.call, Querying):
            return None
        call = replace(server.call, responses=server.call.responses | {(source, response.stored)})
        if not self.has_queried(call):
            return Step(replace(server, call=call))
        if isinstance(call.command, Write):
            stamped = Stamped(self.next_stamp(server, call.responses), call.command.value)
            return self.store(server, Storing(stamped, result=None))
        latest = newest(call.responses)
        if not self.must_write_back(call.responses):
            return Step(replace(server, call=None), (Reply(latest.value),))
        return self.store(server, Storing(latest, result=latest.value))

    def store(self, server: Server, call: Storing) -> Step[Server]:
        """Start the second phase."""
        message = Store(server.calls, call.stamped)
        return Step(replace(server, call=call), broadcast(self.nodes, message))

    def on_stored(self, server: Server, source: NodeId, message: Stored) -> Step[Server] | None:
        """Return once a quorum has stored the value."""
        if message.call != server.calls or not isinstance(server.call, Storing):
            return None
        call = replace(server.call, nodes=server.call.nodes | {source})
        if not self.stored.is_quorum(call.nodes):
            return Step(replace(server, call=call))
        return Step(replace(server, call=None), (Reply(call.result),))

    # Replica.

    def on_store(self, server: Server, source: NodeId, store: Store) -> Step[Server]:
        """Persist the newer value before responding."""
        kept = self.value_to_keep(server.stored, store.stamped)
        response = broadcast([source], Stored(store.call))
        return Step(replace(server, stored=kept), (Persist(kept), *response))

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Call the handler of a message."""
        match message:
            case Query(call):
                return Step(state, broadcast([source], QueryResponse(call, state.stored)))
            case QueryResponse():
                return self.on_response(state, source, message)
            case Store():
                return self.on_store(state, source, message)
            case Stored():
                return self.on_stored(state, source, message)
        assert_never(message)
