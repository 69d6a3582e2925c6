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

Left out: turning a witness into a server with data (Pâris does so), and combining witnesses with
any other extension.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send
from paxiom.impl.raft.core import AppendEntries, Entry, Peer, Raft, Server, Timer


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class WitnessedRaft(Raft):
    """Raft in which the ``witnesses`` vote but store no commands."""

    witnesses: tuple[NodeId, ...]

    # Rules.

    def may_campaign(self, server: Server) -> bool:
        """A witness never campaigns: it has no data (Pâris 1986)."""
        return server.id not in self.witnesses

    def kept_by_witness(self, entry: Entry) -> Entry:
        """A witness gets only the term of an entry (Pâris 1986: version numbers)."""
        return Entry(entry.term)

    def may_send_before_write(self, before: Server, after: Server) -> bool:
        """With witnesses, a leader writes an entry before it sends it (unlike OD §10.2.1).

        Otherwise a crash could leave the entry only at a witness, which then denies every vote.
        """
        return not self.witnesses and super().may_send_before_write(before, after)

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
        if peer.node not in self.witnesses:
            return send
        assert isinstance(send.message, AppendEntries)
        entries = tuple(map(self.kept_by_witness, send.message.entries))
        return replace(send, message=replace(send.message, entries=entries))
