"""A standby takes a slow primary for dead: paxiom check examples/failover.py:model.

Both write to a store outside their cluster. docs/explanation/split-brain.md compares what prevents harm.
"""
# ruff: noqa: D102 - the methods are those of Protocol, explained there

from dataclasses import dataclass, replace

from paxiom import Model, NodeId, Protocol, Requests, Send, Step, Subject, always, reachable

OLD, NEW, STORE = NODES = (NodeId("old"), NodeId("new"), NodeId("store"))
LEASE = 2  # ticks
OFF = "off"


@dataclass(frozen=True)
class Server:
    """A server; each primary has a higher ``token`` than the one before, and a standby has 0."""

    token: int
    ticks: int = 0  # since it had its lease, or the other one did
    other_is_off: bool = False


State = Server | str | tuple[int, ...]  # a server, one that is off, or the tokens in the store


@dataclass(frozen=True)
class Failover(Protocol[State, int | str]):
    """Two servers and a store, with any of three strategies; each rule belongs to one of them."""

    nodes: tuple[NodeId, ...] = NODES
    tokens: bool = False
    leases: bool = False
    stonith: bool = False

    def accepts(self, written: tuple[int, ...], token: int) -> bool:
        """The store refuses tokens lower than the last (Burrows 2006, §2.4; Kleppmann 2016)."""
        return not self.tokens or token >= max(written, default=0)

    def holds_lease(self, server: Server) -> bool:
        """A primary writes until its lease ends, by its own clock (Gray and Cheriton 1989)."""
        return not self.leases or server.ticks < LEASE

    def lease_is_over(self, server: Server) -> bool:
        """The standby waits a tick longer, since clocks differ (Gray and Cheriton 1989)."""
        return not self.leases or server.ticks > LEASE

    def is_alone(self, server: Server) -> bool:
        """The standby waits until the power switch says that the other is off (Pacemaker)."""
        return not self.stonith or server.other_is_off

    def start(self, node: NodeId) -> Step[State]:
        shoots = node == NEW and self.stonith
        state = () if node == STORE else Server(token=int(node == OLD))
        return Step(state, (Send(OLD, "switch off"),) if shoots else ())

    def timers(self, state: State) -> tuple[str, ...]:
        return ("take over",) if isinstance(state, Server) and self.may_take_over(state) else ()

    def may_take_over(self, server: Server) -> bool:
        return not server.token and self.lease_is_over(server) and self.is_alone(server)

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

    def receive(self, state: State, source: NodeId, message: int | str) -> Step[State] | None:
        match state, message:
            case tuple(), int() if self.accepts(state, message):
                return Step((*state, message))
            case Server(), "switch off":  # whatever the server is doing
                return Step(OFF, (Send(source, "is off"),))
            case Server(), "is off":
                return Step(replace(state, other_is_off=True))
            case _:
                return None

    def shown(self, state: State) -> bool | tuple[int, ...]:
        """Return whether a server may write, or what is in the store."""
        if isinstance(state, tuple):
            return state
        return isinstance(state, Server) and self.may_write(state)


Shown = tuple[bool, bool, tuple[int, ...]]


@always(Subject.NODES)
def one_primary(shown: Shown) -> bool:
    """Only one server thinks that it may write."""
    old, new, _ = shown
    return not (old and new)


@always(Subject.NODES)
def latest_write_wins(shown: Shown) -> bool:
    """No write of the old primary replaces one of the new."""
    *_, written = shown
    return list(written) == sorted(written)


@reachable(Subject.NODES)
def new_primary_writes(shown: Shown) -> bool:
    """The new primary has written."""
    *_, written = shown
    return max(written, default=0) > 1


def model(
    *,
    tokens: bool = False,
    leases: bool = False,
    stonith: bool = False,
    skew: int = 1,
    primaries: bool = False,
) -> Model:
    """Each server writes once. With ``primaries``, ask how many there are, not what they write."""
    protocol = Failover(tokens=tokens, leases=leases, stonith=stonith)
    return Model(
        name="failover",
        protocol=protocol,
        properties=(one_primary if primaries else latest_write_wins, new_primary_writes),
        requests=Requests(nodes=(OLD, NEW), commands=("write",)),
        observe=protocol.shown,
        skew=skew if leases else None,
    )
