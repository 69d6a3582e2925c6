"""Ranges and defaults that the built-in models share.

The protocols with crash recovery also tolerate disk loss: a node that restarts without its disk no
longer participates.
"""

from functools import partial
from typing import Annotated

from paxiom.impl.quorum import QuorumPair, Threshold, majority, max_byzantine
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.ranges import Vary

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
# With at most one message in flight to each node, a search can afford to raise the other bounds.
LOW_CAPACITY = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)


def default_faults(*, liveness: bool, refinement: bool) -> Faults:
    """Allow one crash, except in liveness and refinement checks, which would then take minutes."""
    return Faults() if liveness or refinement else Faults(crashes=1)


def is_safe_quorum(field: str, other_field: str, model: Model) -> bool:
    """Whether the protocol's quorums in ``field`` are majorities, or intersect its other quorums.

    Majorities are always accepted, so that a sweep still checks an unsafe size that the user has
    fixed for the other quorums.
    """
    quorums, others = (getattr(model.protocol, each) for each in (field, other_field))
    pair = QuorumPair(quorums, others, Threshold(model.nodes, 1))
    return quorums == majority(model.nodes) or pair.mismatch() is None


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
Phase1Size = Annotated[int | None, Vary(None, 1, where=partial(is_safe_quorum, "phase1", "phase2"))]
Phase2Size = Annotated[int | None, Vary(None, 1, where=partial(is_safe_quorum, "phase2", "phase1"))]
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
