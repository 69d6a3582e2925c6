"""Raft with ReadIndex reads, in a bounded environment."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from paxiom.impl.names import values
from paxiom.impl.raft.reads import ReadIndexRaft
from paxiom.impl.requests import Client, Read, Request, Write
from paxiom.impl.service import Replica, Replicated, Response
from paxiom.model_check.model.environment import Faults, Network, Requests, UnboundedRounds
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import LoggedCallMonitor, RequestMonitor
from paxiom.model_check.protocols.parameters import (
    CrashFaults,
    LowCapacityFirst,
    NodeCount,
    OneOrTwo,
    OneToThree,
    OnOrOff,
)
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.replicas import of_server
from paxiom.spec.properties import linearizability
from paxiom.spec.properties.replicated_log import applied_in_order
from paxiom.spec.property import Subject, always_eventually

WRITER, READER = Client("writer"), Client("reader")


@dataclass(frozen=True, slots=True)
class Variable:
    """A read/write register: a service that stores one value."""

    initial: ClassVar[Hashable] = None

    def apply(self, state: Hashable, operation: Write | Read) -> tuple[Hashable, Hashable]:
        """Write or read the value."""
        return (operation.value, None) if isinstance(operation, Write) else (state, state)


@dataclass(frozen=True, slots=True)
class RequestVariable(Variable):
    """A register that takes client requests and returns responses, without deduplication."""

    def apply(self, state: Hashable, operation: Any) -> tuple[Hashable, Hashable]:
        """Apply the operation of a request."""
        after, value = Variable.apply(self, state, operation.operation)
        return after, Response(operation.client, operation.number, value)


def pending_read_count(node: Replica) -> int:
    """Return the number of pending reads at a server."""
    return len(node.server.reads)


@always_eventually(Subject.NODES)
def no_read_waits(pending_counts: tuple[int | None, ...]) -> bool:
    """Every read completes or is abandoned."""
    return not any(pending_counts)


def raft_reads(
    *,
    protocol: type[ReadIndexRaft] = ReadIndexRaft,
    nodes: NodeCount = 3,
    terms: OneToThree = 2,
    max_log: OneToThree = 3,
    requests: OneOrTwo = 1,
    noop: OnOrOff = True,
    network: LowCapacityFirst = Network(lossy=True, capacity=1),
    faults: CrashFaults = Faults(),
    liveness: bool = False,
) -> Model:
    """Raft with ReadIndex reads, which bypass the log.

    Checks the linearizability of a register with one writer and one reader. Source: Ongaro's
    thesis, section 6.4.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        requests: Maximum number of client requests per node.
        noop: A new leader appends a no-op, so logs grow even without clients.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        liveness: Also check that no read stays pending after GST.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_reads
        >>> check(raft_reads(nodes=1, terms=1, requests=2)).verdict.name
        'HOLDS'
    """
    require_counts("raft-reads", 0, requests=requests)
    base_model = raft(
        protocol=protocol,
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        noop=noop,
        network=network,
        faults=faults,
        liveness=liveness,
        requests=0,
    )
    commands = (
        *(Request(WRITER, 1, Write(each)) for each in values(1)),
        Request(READER, 1, Read()),
    )
    shared: dict[str, Any] = {
        "name": "raft-reads",
        "protocol": Replicated(log=base_model.log_protocol, service=RequestVariable()),
        "observe": pending_read_count,
    }
    if base_model.after_gst:
        rounds = UnboundedRounds(current=lambda node: node.server.term, max_gap=terms + 1)
        after_gst = replace(
            base_model.after_gst, properties=(no_read_waits,), rounds=rounds, **shared
        )
        base_model = replace(base_model, after_gst=after_gst)
    return replace(
        base_model,
        properties=(
            linearizability.linearizable(Variable()),
            applied_in_order,
            linearizability.some_value_is_returned,
        ),
        requests=Requests(nodes=base_model.nodes, commands=commands, per_node=requests),
        monitor=LoggedCallMonitor(RequestMonitor()),
        bounds=tuple(map(of_server, base_model.bounds)),
        **shared,
    )
