"""Witnesses for Raft: servers that vote but store no commands.

Source: Jehan-François Pâris, "Voting with Witnesses: A Consistency Scheme for Replicated Files",
ICDCS 1986, where a witness stores a version number instead of a file; here it stores the terms of
entries.

If the servers are split evenly between two data centres, neither data centre has a majority on its
own, so a partition or the loss of one site stops the cluster. A witness at a third site breaks the
tie. It needs little storage and bandwidth, because it receives the terms of entries without their
commands.

Why it is safe: votes and acknowledgements depend only on terms and indexes. The cost is
availability: if the only data server that stores a committed entry fails, the witnesses' logs are
more up-to-date than any candidate's, and no leader is elected. An operator must then restore that
server, or accept the loss of the entry.

With snapshots, witnesses discard committed entries. Left out: turning a witness into a server with
data (Pâris does so).
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Send, Step
from paxiom.impl.raft.core import AppendEntries, Entry, Peer, Raft, Server, Timer
from paxiom.impl.raft.snapshots import InstallSnapshot, Snapshot, SnapshotRaft, SnapshotServer


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class WitnessedRaft(Raft):
    """Raft in which the ``witnesses`` vote but store no commands."""

    witnesses: tuple[NodeId, ...]

    # Rules.

    def may_campaign(self, server: Server) -> bool:
        """A witness never campaigns: it has no data (Pâris 1986)."""
        return server.id not in self.witnesses

    def kept_by_witness(self, entry: Entry) -> Entry:
        """A witness gets only the term of a client's entry (Pâris 1986: version numbers)."""
        return entry if self.command(entry) is None else Entry(entry.term)

    def follower_commit_index(self, server: Server, append: AppendEntries) -> int:
        """A witness has nothing to apply."""
        if server.id in self.witnesses:
            return server.commit
        return super().follower_commit_index(server, append)

    # Events.

    def timers(self, state: Server) -> Iterable[Hashable]:
        """A witness has no election timeout."""
        timers = super().timers(state)
        return timers if self.may_campaign(state) else set(timers) - {Timer.ELECTION}

    def replicate_to(self, server: Server, peer: Peer) -> Send:
        """Strip the commands from the entries that are sent to a witness."""
        send = super().replicate_to(server, peer)
        if peer.node not in self.witnesses or not isinstance(send.message, AppendEntries):
            return send
        entries = tuple(map(self.kept_by_witness, send.message.entries))
        return replace(send, message=replace(send.message, entries=entries))


@dataclass(frozen=True, kw_only=True)
class WitnessSnapshotRaft(SnapshotRaft, WitnessedRaft):
    """Raft with snapshots and witnesses; a witness receives only a snapshot's metadata."""

    def follower_commit_index(self, server: Server, append: AppendEntries) -> int:
        """A witness tracks the commit index, so that it can compact its log (RAFT §7)."""
        return super(WitnessedRaft, self).follower_commit_index(server, append)

    def finish_step(self, before: Server, step: Step[Server]) -> Step[Server]:
        """A witness has nothing to apply."""
        step = super().finish_step(before, step)
        if before.id not in self.witnesses:
            return step
        return Step(step.state, tuple(each for each in step.effects if not isinstance(each, Apply)))

    def receive_chunk(
        self, server: SnapshotServer, source: NodeId, install: InstallSnapshot
    ) -> Step[Server]:
        """A witness needs no chunks: the leader's offer has the snapshot's index and term."""
        if server.id not in self.witnesses:
            return super().receive_chunk(server, source, install)
        snapshot = Snapshot(install.index, install.last_term, None, install.members)
        return self.install(server, source, snapshot)
