"""What a node knows of its peers outside the protocol: which are alive, and which have lost data.

Consensus assumes that a synced record is never lost. A node restored from a backup, or whose
write-ahead log was truncated, breaks that assumption and cannot detect this by itself. So each
message carries the sequence number of the sender's write-ahead log. If a peer sees that number
decrease across a restart, it ignores the node and tells it to stop. This evidence is kept in memory
only.
"""

from collections.abc import Callable, Hashable

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.messages import RolledBack, SyncStamp
from paxiom.impl.runtime.ports import Clock, Network, Random


class RolledBackError(Exception):
    """A peer knows that this node has had data that its directory lacks."""


class Peers:
    """A :class:`~paxiom.impl.runtime.ports.Network` that adds a SyncStamp to each message.

    The (stamp, message) pairs are sent on ``network``. ``synced`` returns the sequence number of
    this node's write-ahead log.
    """

    def __init__(
        self, network: Network, clock: Clock, random: Random, synced: Callable[[], int]
    ) -> None:
        self.network = network
        self.clock = clock
        self.synced = synced
        self.boot = int(random.uniform(0, 2**53))
        self.recovered = synced()
        self.latest: dict[NodeId, SyncStamp] = {}
        self.last_heard: dict[NodeId, float] = {}  # when each peer's last message arrived
        self.rolled_back: set[NodeId] = set()

    def send(self, to: NodeId, message: Hashable) -> None:
        """Send ``message`` with this node's stamp."""
        self.network.send(to, (SyncStamp(self.boot, self.recovered, self.synced()), message))

    def admit(self, source: NodeId, stamp: SyncStamp) -> bool:
        """Return whether a message comes from a node that has not lost synced data."""
        latest = self.latest.get(source, stamp)
        if stamp.boot != latest.boot and stamp.recovered < latest.synced:
            # A delayed message from before a restart looks the same. In that case the restarted
            # node ignores the RolledBack, and its next message removes it from rolled_back.
            self.rolled_back.add(source)
            self.send(source, RolledBack(stamp.boot))
            return False
        if stamp.synced >= latest.synced:
            self.latest[source] = stamp
        self.rolled_back.discard(source)
        self.last_heard[source] = self.clock.now()
        return True

    def on_rolled_back(self, source: NodeId, notice: RolledBack) -> None:
        """Raise RolledBackError if the notice carries this node's current boot ID."""
        if notice.boot == self.boot:
            raise RolledBackError(f"this node is missing records that {source} saw it sync")
