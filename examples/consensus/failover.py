"""Failover from a primary that is only slow: paxiom check examples/consensus/failover.py:model.

Both servers write to an external store. The model compares three defences against split brain:
fencing tokens, leases and STONITH.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from dataclasses import dataclass, replace

from paxiom import (
    Model,
    NodeId,
    Observations,
    Protocol,
    Requests,
    Roles,
    Send,
    Step,
    Subject,
    always,
    reachable,
)

OLD = NodeId("old")
NEW = NodeId("new")
STORE = NodeId("store")
LEASE = 2  # ticks
OFF = "off"


@dataclass(frozen=True)
class Server:
    """A server; each primary has a higher ``token`` than the one before, and a standby has 0."""

    token: int
    ticks: int = 0  # since the current lease was granted
    other_is_off: bool = False


State = Server | str  # a server that is running, or "off"
Written = tuple[int, ...]  # the tokens of the writes that the store has accepted


@dataclass(frozen=True)
class Store(Protocol[Written, int]):
    """The external store, which may check fencing tokens."""

    nodes: tuple[NodeId, ...] = (STORE,)
    tokens: bool = False

    def accepts(self, written: Written, token: int) -> bool:
        """The store rejects tokens lower than the last (Burrows 2006, §2.4; Kleppmann 2016)."""
        return not self.tokens or token >= max(written, default=0)

    def start(self, node: NodeId) -> Step[Written]:
        return Step(())

    def tick(self, state: Written) -> Step[Written]:
        return Step(state)

    def receive(self, state: Written, source: NodeId, message: int) -> Step[Written] | None:
        return Step((*state, message)) if self.accepts(state, message) else None


@dataclass(frozen=True)
class Failover(Protocol[State, str]):
    """The primary and its standby, which may use leases or STONITH."""

    nodes: tuple[NodeId, ...] = (OLD, NEW)
    leases: bool = False
    stonith: bool = False

    def holds_lease(self, server: Server) -> bool:
        """A primary writes until its lease ends, by its own clock (Gray and Cheriton 1989)."""
        return not self.leases or server.ticks < LEASE

    def lease_is_over(self, server: Server) -> bool:
        """The standby waits a tick longer, since clocks differ (Gray and Cheriton 1989)."""
        return not self.leases or server.ticks > LEASE

    def primary_is_fenced(self, server: Server) -> bool:
        """The standby waits for confirmation that the primary is powered off (Pacemaker)."""
        return not self.stonith or server.other_is_off

    def start(self, node: NodeId) -> Step[State]:
        fences_primary = node == NEW and self.stonith
        state = Server(token=int(node == OLD))
        return Step(state, (Send(OLD, "switch off"),) if fences_primary else ())

    def timers(self, state: State) -> tuple[str, ...]:
        return ("take over",) if isinstance(state, Server) and self.may_take_over(state) else ()

    def may_take_over(self, server: Server) -> bool:
        return not server.token and self.lease_is_over(server) and self.primary_is_fenced(server)

    def fire(self, state: State, timer: object) -> Step[State]:
        return Step(Server(token=2))

    def tick(self, state: State) -> Step[State]:
        if not isinstance(state, Server):
            return Step(state)
        return Step(replace(state, ticks=min(state.ticks, LEASE) + 1))

    def request(self, state: State, command: object) -> Step[State] | None:
        if not isinstance(state, Server) or not self.may_write(state):
            return None
        return Step(state, (Send(STORE, state.token),))

    def may_write(self, server: Server) -> bool:
        return server.token > 0 and self.holds_lease(server)

    def receive(self, state: State, source: NodeId, message: str) -> Step[State] | None:
        match state, message:
            case Server(), "switch off":  # in any state
                return Step(OFF, (Send(source, "is off"),))
            case Server(), "is off":
                return Step(replace(state, other_is_off=True))
            case _:
                return None

    def observe(self, state: State) -> bool:
        """Observe whether a server may write."""
        return isinstance(state, Server) and self.may_write(state)


@always(Subject.NODES)
def one_primary(nodes: Observations) -> bool:
    """At most one server acts as primary."""
    return not (nodes[OLD] and nodes[NEW])


@always(Subject.NODES)
def latest_write_wins(nodes: Observations) -> bool:
    """The old primary never overwrites a write of the new one."""
    written = nodes[STORE]
    return list(written) == sorted(written)


@reachable(Subject.NODES)
def new_primary_writes(nodes: Observations) -> bool:
    """The new primary has written."""
    written = nodes[STORE]
    return max(written, default=0) > 1


def model(
    *,
    tokens: bool = False,
    leases: bool = False,
    stonith: bool = False,
    skew: int = 1,
    primaries: bool = False,
) -> Model:
    """Each server writes once. Check for lost writes or, with ``primaries``, for two primaries."""
    servers = Failover(leases=leases, stonith=stonith)
    return Model(
        name="failover",
        protocol=Roles(server=servers, store=Store(tokens=tokens)),
        properties=(one_primary if primaries else latest_write_wins, new_primary_writes),
        requests=Requests(nodes="server", commands=("write",)),
        observe={"server": servers.observe},
        skew=skew if leases else None,
    )
