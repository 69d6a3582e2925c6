"""Ranges that the built-in crash-fault models share.

The protocols tolerate disk loss: a node that restarts without its disk no longer participates.
"""

from typing import Annotated, Any

from paxiom.impl.quorum import QuorumPair, Threshold
from paxiom.model_check.model.model import Delivery, Faults, Model, Network
from paxiom.model_check.model.ranges import Vary

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
# With one message in flight to each node, a search can afford higher bounds on everything else.
LOW_CAPACITY = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)


def quorums_intersect(model: Model) -> bool:
    """Whether every phase 1 quorum of a Paxos variant intersects every phase 2 quorum."""
    protocol: Any = model.protocol
    return (
        QuorumPair(protocol.phase1, protocol.phase2, Threshold(model.nodes, 1)).mismatch() is None
    )


NodeCount = Annotated[int, Vary(3, 2, 4, 5, 1)]
OneOrTwo = Annotated[int, Vary(1, 2)]
CrashFaults = Annotated[Faults, Vary(crashes=range(4), disk_losses=range(3))]
AnyNetwork = Annotated[Network, Vary(DUPLICATING, LOW_CAPACITY, Network())]
QuorumSize = Annotated[int | None, Vary(None, 1, 3, where=quorums_intersect)]
