"""Ranges and defaults that the built-in models share.

The protocols with crash recovery also tolerate disk loss: a node that restarts without its disk no
longer participates.
"""

from typing import Annotated, Any

from paxiom.impl.quorum import QuorumPair, Threshold, max_byzantine
from paxiom.model_check.model.model import Delivery, Faults, Model, Network
from paxiom.model_check.model.ranges import Vary

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
# With at most one message in flight to each node, a search can afford to raise the other bounds.
LOW_CAPACITY = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)


def default_faults(*, liveness: bool, refinement: bool) -> Faults:
    """Allow one crash, except in liveness and refinement checks, which would then take minutes."""
    return Faults() if liveness or refinement else Faults(crashes=1)


def quorums_intersect(model: Model) -> bool:
    """Whether every phase 1 quorum of a Paxos variant intersects every phase 2 quorum."""
    protocol: Any = model.protocol
    return (
        QuorumPair(protocol.phase1, protocol.phase2, Threshold(model.nodes, 1)).mismatch() is None
    )


def supports_restarts(model: Model) -> bool:
    """Whether the model has no restarts, or does not rename rounds after GST.

    A node that restarts after GST may be arbitrarily far behind, which renaming cannot express.
    """
    return not (model.faults.allow_recovery and model.after_gst and model.after_gst.rounds)


def byzantine_within_tolerance(model: Model) -> bool:
    """Whether the bound on Byzantine nodes is less than a third of all nodes."""
    return model.faults.byzantine <= max_byzantine(len(model.nodes))


NodeCount = Annotated[int, Vary(3, 2, 4, 5, 1)]
ZeroOrOne = Annotated[int, Vary(0, 1)]
ZeroToTwo = Annotated[int, Vary(0, 1, 2)]
OneOrTwo = Annotated[int, Vary(1, 2)]
OneToThree = Annotated[int, Vary(1, 2, 3)]
OnOrOff = Annotated[bool, Vary(True, False)]
OffOrOn = Annotated[bool, Vary(False, True)]
FEW_CRASHES = Vary(crashes=range(4), disk_losses=range(3), where=supports_restarts)
CrashFaults = Annotated[Faults, FEW_CRASHES]
OptionalCrashFaults = Annotated[Faults | None, FEW_CRASHES]
AnyNetwork = Annotated[Network, Vary(DUPLICATING, LOW_CAPACITY)]
QuorumSize = Annotated[int | None, Vary(None, 1, where=quorums_intersect)]
# Tries the low-capacity network first. Use it for models that can be exhausted on the other
# networks only at the lowest bounds.
LowCapacityFirst = Annotated[Network, Vary(Network(lossy=True, capacity=1), DUPLICATING, Network())]
# Only the lease's duration varies. The skew is fixed, and the margin defaults to its smallest safe
# value.
LeaseTicks = Annotated[int, Vary(3, 4)]

# Both ranges have the constraint, so that it still applies if one of them is fixed. The network
# does not vary, because Byzantine faults need a duplicating one.
ByzantineNodeCount = Annotated[int, Vary(4, 5, 3, where=byzantine_within_tolerance)]
ByzantineFaults = Annotated[Faults, Vary(byzantine=range(2), where=byzantine_within_tolerance)]
