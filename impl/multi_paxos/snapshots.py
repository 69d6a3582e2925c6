"""Snapshots for Multi-Paxos: log compaction.

Source: van Renesse and Altinbuken (PMMC, see :mod:`paxiom.impl.multi_paxos.core`), §4.2, "Garbage
Collection".

At any time a node may replace its votes and decisions for the applied slots with a *snapshot* of
the state machine. Nodes exchange their progress, and a node that is behind receives the missing
decisions, or the snapshot.

Why it is safe: votes only serve to discover what may have been decided, and a snapshot records what
was actually decided. A candidate that is behind an acceptor's snapshot receives the snapshot
instead of a promise, since the promise would omit votes.

Departures. PMMC discards a slot once f + 1 replicas have learned it, because its replicas have no
stable storage; here, a snapshot is persisted in place of the votes. In PMMC, a promise also reports
the first slot that the acceptor has retained; here, an acceptor that has discarded requested votes
withholds its promise.

Left out: sending a snapshot in chunks.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from typing import Any

from paxiom.impl.multi_paxos import core
from paxiom.impl.multi_paxos.core import (
    Accept,
    Accepted,
    Candidate,
    Decided,
    Follower,
    MultiPaxos,
    Prepare,
    Retired,
    Server,
    Stable,
    Votes,
)
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import SNAPSHOT, Persist, Restore, Send, Step, broadcast


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state machine after all slots up to ``slot``."""

    slot: int = 0
    machine: Any = None


# --- messages ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Progress:
    """The sender has applied all slots up to ``slot``."""

    slot: int


@dataclass(frozen=True, slots=True)
class CatchUp:
    """To a node that is behind: the missing decisions, or a snapshot."""

    votes: Votes
    snapshot: Snapshot | None = None


Message = core.Message | Progress | CatchUp


# --- state ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class CompactedStable(Stable):
    """The persistent state, including the snapshot."""

    snapshot: Snapshot = Snapshot()


@dataclass(frozen=True, slots=True)
class CompactedServer(Server):
    """One node. It stores votes and decisions only for the slots after its snapshot."""

    stable: CompactedStable = CompactedStable()

    @property
    def snapshot_slot(self) -> int:
        """The last slot in the snapshot."""
        return self.stable.snapshot.slot

    @property
    def first_undecided(self) -> int:
        """The first slot whose decision this node does not know."""
        known = {vote.slot for vote in self.decided}
        slot = self.snapshot_slot + 1
        while slot in known:
            slot += 1
        return slot


# --- the protocol -----------------------------------------------------------------------------


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class SnapshotPaxos(MultiPaxos):
    """Multi-Paxos that takes a snapshot after every ``snapshot_every`` applied slots."""

    snapshot_every: int = 1

    # Rules.

    def has_all_votes(self, server: CompactedServer, prepare: Prepare) -> bool:
        """Promise only if none of the requested votes has been compacted (PMMC §4.2)."""
        return prepare.first > server.snapshot_slot

    def last_compactible_slot(self, server: CompactedServer) -> int:
        """Compact only slots that the state machine has applied (PMMC §4.2)."""
        return server.applied

    def is_needed(self, server: CompactedServer, snapshot: Snapshot) -> bool:
        """Install only a snapshot that is ahead of the state machine."""
        return snapshot.slot > server.applied

    # Events.

    def start(self, node: NodeId) -> Step[Server]:
        """Boot without promises, as in Multi-Paxos."""
        return Step(CompactedServer(node), (Persist(CompactedStable()),))

    def recover(self, node: NodeId, record: Hashable) -> Step[Server]:
        """Restart from the persisted state, and restore the state machine from the snapshot."""
        if not isinstance(record, CompactedStable):
            return Step(self.after_disk_loss(node))
        snapshot = record.snapshot
        restore = (Restore(snapshot.slot, snapshot.machine),) if snapshot.slot else ()
        return Step(CompactedServer(node, record, applied=snapshot.slot), restore)

    def after_disk_loss(self, node: NodeId) -> Server:
        """Stop participating, as in Multi-Paxos."""
        return CompactedServer(node, role=Retired())

    def timers(self, state: Server) -> Iterable[Hashable]:
        """Take a snapshot once enough slots have been applied."""
        assert isinstance(state, CompactedServer)
        due = self.last_compactible_slot(state) >= state.snapshot_slot + self.snapshot_every
        return (*super().timers(state), *((SNAPSHOT,) if due else ()))

    def compact(self, state: Server, machine: Hashable) -> Step[Server]:
        """Replace the votes and decisions of applied slots with a snapshot (PMMC §4.2)."""
        assert isinstance(state, CompactedServer)
        after = self.with_snapshot(state, Snapshot(self.last_compactible_slot(state), machine))
        return self.finish_step(state, Step(after))

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Handle a message, unless the disk was lost."""
        # The base method only passes the message to ``dispatch``, which handles the new types.
        return super().receive(state, source, message)  # type: ignore[arg-type]

    def dispatch(self, server: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Dispatch a message, unless its slot has been compacted."""
        assert isinstance(server, CompactedServer)
        match message:
            case Progress(slot):
                return self.on_progress(server, source, slot)
            case CatchUp():
                return self.on_catch_up(server, message)
            case Prepare(_, first) if not self.has_all_votes(server, message):
                return Step(server, (Send(source, self.catch_up_for(server, first - 1)),))
            case Accept(slot) | Accepted(core.Vote(slot)) | Decided(core.Vote(slot)) if (
                slot <= server.snapshot_slot
            ):
                return None
            case _:
                return super().dispatch(server, source, message)

    def with_snapshot(self, server: CompactedServer, snapshot: Snapshot) -> CompactedServer:
        """Store ``snapshot``, and discard the votes and decisions that it covers."""
        acceptor = server.acceptor
        votes = frozenset(vote for vote in acceptor.votes if vote.slot > snapshot.slot)
        acceptor = replace(acceptor, votes=votes)
        return replace(
            server,
            stable=replace(server.stable, acceptor=acceptor, snapshot=snapshot),
            received=frozenset(
                (n, vote) for n, vote in server.received if vote.slot > snapshot.slot
            ),
            decided=frozenset(vote for vote in server.decided if vote.slot > snapshot.slot),
        )

    def slots_to_fill(self, server: Server, candidate: Candidate) -> set[int]:
        """Propose as in Multi-Paxos, except in slots that were compacted during phase 1."""
        assert isinstance(server, CompactedServer)
        return {s for s in super().slots_to_fill(server, candidate) if s > server.snapshot_slot}

    # Catching up.

    def retransmissions(self, server: Server) -> tuple[Send, ...]:
        """Resend the undecided proposals, and broadcast this node's progress."""
        leader = server.role
        assert isinstance(leader, core.Leader), f"{server.id} does not lead"
        accepts = sorted(leader.open, key=lambda accept: accept.slot)
        sends = tuple(send for accept in accepts for send in broadcast(self.nodes, accept))
        return (*sends, *broadcast(self.others(server.id), Progress(server.applied)))

    def on_progress(
        self, server: CompactedServer, source: NodeId, slot: int
    ) -> Step[Server] | None:
        """Send CatchUp to a node that is behind, or Progress to a node that is ahead."""
        if slot == server.applied:
            return None
        behind = slot < server.applied
        response = self.catch_up_for(server, slot) if behind else Progress(server.applied)
        return Step(server, (Send(source, response),))

    def catch_up_for(self, server: CompactedServer, applied: int) -> CatchUp:
        """Return the catch-up message for a node that has applied the slots up to ``applied``."""
        if applied < server.snapshot_slot:
            return CatchUp(frozenset(), server.stable.snapshot)
        slots = range(applied + 1, applied + 1 + self.window)
        return CatchUp(frozenset(vote for vote in server.decided if vote.slot in slots))

    def on_catch_up(self, server: CompactedServer, catch_up: CatchUp) -> Step[Server] | None:
        """Install the snapshot, and learn the decisions."""
        if catch_up.snapshot and self.is_needed(server, catch_up.snapshot):
            return self.install(server, catch_up.snapshot)
        effects: list[Any] = []
        after: Server = server
        for vote in sorted(catch_up.votes, key=lambda vote: vote.slot):
            if vote.slot > server.applied and (step := self.learn(after, vote)):
                after = step.state
                effects += step.effects
        return Step(after, tuple(effects)) if after != server else None

    def install(self, server: CompactedServer, snapshot: Snapshot) -> Step[Server]:
        """Restore the state machine, and step down if leading (PMMC §4.2)."""
        after = replace(
            self.with_snapshot(server, snapshot), applied=snapshot.slot, role=Follower()
        )
        return Step(after, (Restore(snapshot.slot, snapshot.machine),))
