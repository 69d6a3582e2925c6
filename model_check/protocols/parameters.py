"""The base class, parameters and ranges that the built-in models share.

The protocols with crash recovery also tolerate disk loss: a node that restarts without its disk no
longer participates.
"""

from functools import partial
from typing import Annotated, Any

from paxiom.impl.names import MAX_LABELS, NodeId, node_ids
from paxiom.impl.quorum import QuorumPair, Threshold, majority, max_byzantine
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import is_ours
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import Parameters
from paxiom.model_check.parameters.options import Limits
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.protocols.mutant import require_checkable

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
# With at most one message in flight to each node, a search can afford to raise the other bounds.
LOW_CAPACITY = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)
CAPACITY_ONE = Network(lossy=True, capacity=1)  # the same, but unordered

# A row with these marks runs without --liveness and --refinement, even if the user gives them. It
# has a mark if the added check would take too long, or if its bounds do not suit that check: Raft
# without no-ops, for example, commits the entries of an earlier term only after a further request.
ONLY_SAFETY = "--no-liveness --no-refinement"


class ProtocolModel(Parameters):
    """The base of the built-in models. To check a variant or a mutant, pass it as ``protocol``."""

    protocol: type[Any]
    nodes: Annotated[int, "Number of nodes.", Limits(1, MAX_LABELS)] = 3

    @property
    def names(self) -> tuple[NodeId, ...]:
        """The names of all nodes."""
        return node_ids(self.nodes)

    def extra_fields(self) -> dict[str, Any]:
        """Return the arguments for the fields that a subclass of the protocol adds."""
        return {}

    def _validate(self) -> None:
        """Refuse a class that needs another model. A user's own model decides that for itself."""
        if is_ours(type(self)) and isinstance(self.protocol, type):
            require_checkable(self.model_name, self.protocol, type(self).protocol)


def default_faults(*, liveness: bool) -> Faults:
    """Allow one crash, or in a liveness check one crash-stop."""
    return Faults(crash_stops=1) if liveness else Faults(crashes=1)


def default_network(*, liveness: bool) -> Network:
    """Set a capacity only in liveness checks, which are much slower without."""
    return CAPACITY_ONE if liveness else DUPLICATING


def is_safe_quorum(field: str, other_field: str, model: Model) -> bool:
    """Whether the quorums of one phase are majorities, or intersect those of the other phase.

    Flexible Paxos (Howard et al., 2016) and the ABD register both assume that intersection.

    ``field`` and ``other_field`` name the protocol's fields for the two phases. Majorities are
    always accepted, so that a sweep still checks an unsafe size that the user has fixed for the
    other phase.
    """
    quorums, others = (getattr(model.protocol, name) for name in (field, other_field))
    pair = QuorumPair(quorums, others, Threshold(model.nodes, 1))
    return quorums == majority(model.nodes) or pair.mismatch() is None


def majority_survives(model: Model) -> bool:
    """Whether fewer than half of the nodes may stop or lose their disks.

    The papers promise progress only while a majority runs (RAFT §2, for example).
    """
    return 2 * (model.faults.crash_stops + model.faults.disk_losses) < len(model.nodes)


def byzantine_within_tolerance(model: Model) -> bool:
    """Whether the bound on Byzantine nodes is less than a third of all nodes.

    Each of the papers assumes at least 3f+1 nodes for f faults (PBFT 3, for example).
    """
    return model.faults.byzantine <= max_byzantine(len(model.nodes))


def only_byzantine(*nodes: NodeId) -> str:
    """Return the assumption that no other replica is Byzantine."""
    names = ", ".join(nodes)
    text = f"only {names} may be Byzantine; to check another replica, give --byzantine-node"
    return worded(text, f"byzantine_node={names}")


NodeCount = Annotated[int, Vary(3, 2, 4, 5, 1)]
ValueCount = Annotated[
    int, "Number of distinct values that clients propose.", Limits(1, MAX_LABELS)
]
RequestCount = Annotated[int, "Maximum number of client requests per node.", Limits(1), Vary(1, 2)]
Terms = Annotated[int, "Maximum number of terms.", Limits(1), Vary(1, 2, 3)]
Views = Annotated[int, "Maximum number of views.", Limits(1), Vary(1, 2, 3)]
Slots = Annotated[int, "Maximum number of log slots.", Limits(1)]
Refines = Annotated[
    bool,
    "Also check that the protocol refines its abstract spec. The spec is proved safe for any "
    "number of nodes.",
]
CrashFaults = Annotated[
    Faults | None,
    Vary(crashes=range(4), disk_losses=range(3)),
    # To a safety property, a node that has stopped is only a slow one.
    Vary(crashes=range(3), crash_stops=range(3), where=majority_survives, for_liveness=True),
]
AnyNetwork = Annotated[Network, Vary(DUPLICATING, LOW_CAPACITY)]
# Tries the low-capacity network first. Use it for models that can be exhausted on the other
# networks only at low bounds.
LowCapacityFirst = Annotated[Network | None, Vary(CAPACITY_ONE, DUPLICATING, Network())]

Ballots = Annotated[int, "Maximum number of ballots.", Limits(1)]
Acceptors = Annotated[
    int | None,
    "Number of acceptors, the nodes that count towards quorums (default: all).",
    Vary(None, 1),
]
Phase1Size = Annotated[
    int | None,
    "Size of a phase 1 quorum (default: a majority).",
    Vary(None, 1, where=partial(is_safe_quorum, "phase1", "phase2")),
]
Phase2Size = Annotated[
    int | None,
    "Size of a phase 2 quorum (default: a majority).",
    Vary(None, 1, where=partial(is_safe_quorum, "phase2", "phase1")),
]
GridRows = Annotated[
    int | None,
    "Arrange the acceptors in a grid of this height. Phase 1 quorums are its horizontal lines, and "
    "phase 2 quorums are its columns.",
    Vary(None, 2),
]

# Only the lease's duration varies. The skew is fixed, and the margin defaults to its smallest safe
# value.
LeaseTicks = Annotated[
    int, "Duration of a lease at the node that grants it, in clock ticks.", Limits(1), Vary(3, 4)
]
Skew = Annotated[
    int | None,
    "Maximum difference between two clocks, in ticks. With None, clocks do not advance.",
    Limits(1),
]
LeaseMargin = Annotated[
    int, "The leader gives up its lease this many ticks early, to allow for clock skew."
]

# Both ranges have the constraint, so that it still applies if one of them is fixed. The network
# does not vary, because Byzantine faults need a duplicating one.
ByzantineNodeCount = Annotated[int, Vary(4, 5, 3, where=byzantine_within_tolerance)]
ByzantineFaults = Annotated[Faults, Vary(byzantine=range(2), where=byzantine_within_tolerance)]
