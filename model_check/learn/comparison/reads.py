"""The cost of a read in Raft: through the log, by ReadIndex, and under a lease."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from msgspec import Struct

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Effect, Lead, Reply
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Raft, Timer
from paxiom.impl.raft.lease import LeaseRaft
from paxiom.impl.raft.reads import FollowerReadRaft, ReadIndexRaft
from paxiom.model_check.learn.comparison.measure import SIZES, MeasuredCost, cost, polynomial
from paxiom.model_check.learn.comparison.rounds import Lockstep, Measurement

READ = "read"


@dataclass(frozen=True, kw_only=True)
class ReadMethod:
    """A way to serve reads. Node ``server_index`` serves them, and node 0 is the leader."""

    make: Callable[..., Raft]
    response_effect: type[Effect] = Reply
    server_index: int = 0

    def measure(self, count: int) -> tuple[Measurement, int]:
        """Return the cost of the second of two reads, and the number of disks that it writes to."""
        names = node_ids(count)
        execution = Lockstep.booted(self.make(nodes=names, quorum=majority(names)))
        execution.fire({names[0]: Timer.ELECTION}, names[0], Lead)
        execution.read(names[self.server_index], READ, self.response_effect)
        # Send a heartbeat, so that the followers learn the commit index.
        execution.fire({names[0]: Timer.HEARTBEAT}, None, Apply)
        before = _disks(execution)
        measurement = execution.read(names[self.server_index], READ, self.response_effect)
        return measurement, sum(before[node] != disk for node, disk in _disks(execution).items())


READ_METHODS = {
    "through the log": ReadMethod(make=Raft, response_effect=Apply),
    "ReadIndex, from the leader": ReadMethod(make=ReadIndexRaft),
    "ReadIndex, from a follower": ReadMethod(make=FollowerReadRaft, server_index=1),
    "from the leader, under a lease": ReadMethod(make=partial(LeaseRaft, lease_ticks=10, margin=2)),
}


class ReadRecord(Struct, frozen=True, kw_only=True):
    """The measured cost of a read method; ``disks`` counts the nodes that write to disk."""

    name: str
    read: MeasuredCost
    disks: str


def measure_reads() -> list[ReadRecord]:
    """Measure every read method."""
    records = []
    for name, method in READ_METHODS.items():
        measurements = {count: method.measure(count) for count in SIZES}
        disks = polynomial({count: writers for count, (_, writers) in measurements.items()})
        read = cost(
            {count: measurement for count, (measurement, _) in measurements.items()}.__getitem__,
            SIZES,
        )
        records.append(ReadRecord(name=name, read=read, disks=disks))
    return records


def _disks(execution: Lockstep) -> dict[NodeId, Any]:
    return {node: state.stable for node, state in execution.states.items()}
