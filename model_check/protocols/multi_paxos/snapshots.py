"""Multi-Paxos with snapshots, in a bounded environment.

The state machine records the command of every slot, so the compacted decisions can be recovered
from a snapshot. The observation of a node includes those decisions, so all properties of
Multi-Paxos apply unchanged.
"""

from collections.abc import Hashable
from dataclasses import replace
from typing import Annotated, Any

from paxiom.impl.multi_paxos.snapshots import CompactedServer, SnapshotPaxos
from paxiom.impl.protocol import SNAPSHOT
from paxiom.impl.service import Replica, Replicated
from paxiom.model_check.model.model import (
    Delivery,
    Faults,
    Model,
    Network,
    extended,
    require_counts,
)
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.model.source import with_rules
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos, replica
from paxiom.model_check.protocols.ranges import (
    AnyNetwork,
    CrashFaults,
    NodeCount,
    OneOrTwo,
    OneToThree,
)
from paxiom.model_check.protocols.replicas import of_server
from paxiom.spec.properties import multi_paxos as spec
from paxiom.spec.properties.services import Queue
from paxiom.spec.property import Down


class SlotRecorder(Replicated):
    """Passes the command of every slot, including no-ops, to the service."""

    def command(self, entry: Hashable) -> Hashable:
        """Wrap the command in a tuple, so that a no-op (None) is not skipped."""
        return (entry,)


def observe_replica(node: Replica) -> spec.MultiPaxosMachine | Down:
    """Return what properties observe of a node, including the decisions in its snapshot."""
    server = node.server
    assert isinstance(server, CompactedServer)
    observed = replica(server)
    if isinstance(observed, Down):
        return observed
    commands = server.stable.snapshot.machine or ()
    compacted = {(slot, command) for slot, (command,) in enumerate(commands, 1)}
    machine = tuple(command for (command,) in node.machine)
    decided = observed.decided | compacted
    return spec.MultiPaxosMachine(
        observed.promised, decided, observed.applied, observed.leading, machine
    )


def multi_paxos_snapshots(
    *,
    protocol: type[Any] = SnapshotPaxos,
    nodes: NodeCount = 3,
    leaders: Annotated[int | None, Vary(None, 2)] = None,
    ballots: OneToThree = 2,
    slots: OneToThree = 1,
    snapshot_every: OneOrTwo = 1,
    value_count: OneOrTwo = 1,
    requests: OneOrTwo = 1,
    window: int = 2,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
) -> Model:
    """Multi-Paxos with snapshots and log compaction.

    Checks the properties of multi-paxos, and that each state machine reflects exactly the applied
    slots.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        leaders: Number of nodes that may lead (default: one per ballot).
        ballots: Maximum number of ballots.
        slots: Maximum number of log slots.
        snapshot_every: Number of newly applied slots after which a node may take a snapshot.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per leader.
        window: Maximum number of undecided slots in which a leader proposes.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import multi_paxos_snapshots
        >>> check(multi_paxos_snapshots(nodes=2, ballots=1)).verdict.name
        'HOLDS'
    """
    require_counts("multi-paxos-snapshots", 1, snapshot_every=snapshot_every)
    plain = multi_paxos(
        nodes=nodes,
        leaders=leaders,
        ballots=ballots,
        slots=slots,
        value_count=value_count,
        requests=requests,
        window=window,
        network=network,
        faults=faults,
    )
    server = extended(plain, SnapshotPaxos, snapshot_every=snapshot_every).log_protocol
    return replace(
        plain,
        name="multi-paxos-snapshots",
        protocol=with_rules(SlotRecorder(log=server, service=Queue()), protocol),
        properties=(*plain.properties, spec.state_machine_matches_log),
        observe=observe_replica,
        bounds=tuple(map(of_server, plain.bounds)),
        expected_actions=(f"fire {SNAPSHOT}", "receive Progress", "receive CatchUp"),
    )
