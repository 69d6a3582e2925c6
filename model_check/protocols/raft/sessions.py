"""A service with client sessions on Raft, in a bounded environment where clients retry."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from functools import reduce
from typing import Annotated, Any

from paxiom.impl.names import values
from paxiom.impl.raft import Retired, Server
from paxiom.impl.raft.snapshots import SnapshotRaft
from paxiom.impl.requests import Client, Request
from paxiom.impl.service import Open, Replica, Replicated, Service, Sessions, Table, time_request
from paxiom.model_check.model.environment import Delivery, Faults, Network, Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.monitors import LoggedCallMonitor, RequestMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.model.source import with_rules
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    CrashFaults,
    NodeCount,
    OffOrOn,
    OneOrTwo,
    OneToThree,
    ZeroToTwo,
)
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.replicas import of_server
from paxiom.spec.properties import services as spec
from paxiom.spec.properties.linearizability import linearizable
from paxiom.spec.properties.replicated_log import applied_in_order
from paxiom.spec.property import DOWN, Down


@dataclass(frozen=True, slots=True)
class Preloaded:
    """Wraps ``service`` so that it starts in the state that results from ``operations``."""

    service: Service
    operations: tuple[Hashable, ...]

    @property
    def initial(self) -> Any:
        """The state after ``operations``."""
        first = self.service.initial
        return reduce(lambda state, each: self.apply(state, each)[0], self.operations, first)

    def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
        """Apply an operation to the wrapped service."""
        return self.service.apply(state, operation)


def observe_replica(node: Replica) -> spec.ServiceReplica | Down:
    """Return the part of a replica that properties observe."""
    server, table = node.server, node.machine
    assert isinstance(server, Server)
    assert isinstance(table, Table)
    if isinstance(server.role, Retired):
        return DOWN
    entries = [each.command for each in server.log[0 : node.applied]]
    requests = tuple(
        spec.Sent(each.client, each.number, each.operation)
        for each in entries
        if isinstance(each, Request) and each.operation is not None
    )
    return spec.ServiceReplica(node.applied, table, table.machine, requests)


def raft_sessions(
    *,
    protocol: type[Any] = Sessions,
    nodes: NodeCount = 3,
    terms: OneToThree = 2,
    max_log: Annotated[int, Vary(1, 2, 3, 4)] = 2,
    clients: OneOrTwo = 1,
    calls: OneOrTwo = 1,
    session_expiries: ZeroToTwo = 0,
    requests: OneToThree = 1,
    batch: OneOrTwo = 2,
    noop: OffOrOn = False,
    snapshots: OffOrOn = False,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
) -> Model:
    """Raft with client sessions that deduplicate requests.

    Checks linearizability and at-most-once execution. A client may retry a request at any server,
    or abandon it and make its next call. Source: Ongaro's thesis, section 6.3.

    Args:
        protocol: The class that implements sessions. Pass a subclass of ``Sessions`` or of
            ``Replicated`` to check a mutant.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        clients: Number of clients.
        calls: Maximum number of calls per client.
        session_expiries: Number of times that the clock may advance. Each advance expires all
            sessions that have been idle since the previous advance.
        requests: Maximum number of client requests per node.
        batch: Maximum number of entries per AppendEntries message.
        noop: A new leader appends a no-op, so logs grow even without clients.
        snapshots: Let servers take snapshots.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_sessions
        >>> check(raft_sessions(nodes=1, terms=1, requests=2)).verdict.name
        'HOLDS'
    """
    require_counts("raft-sessions", 1, clients=clients, calls=calls, requests=requests)
    require_counts("raft-sessions", 0, session_expiries=session_expiries)
    base_model = raft(
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        batch=batch,
        noop=noop,
        network=network,
        faults=faults,
        requests=0,
    )
    if snapshots:
        base_model = extended(base_model, SnapshotRaft)
    names = [Client(f"c{number}") for number in range(1, clients + 1)]
    open_requests = (Request(Client("c"), 1, Open()),) * clients
    service = Preloaded(Sessions(service=spec.Queue(), lifetime=0), open_requests)
    call_ids = [(client, number) for client in names for number in range(1, calls + 1)]
    commands = (
        *(
            Request(*call, value)
            for call, value in zip(call_ids, values(len(call_ids)), strict=True)
        ),
        *map(time_request, range(1, session_expiries + 1)),
    )
    expiry = spec.some_session_expires if session_expiries else spec.latest_takes_effect
    return replace(
        base_model,
        name="raft-sessions",
        protocol=with_rules(Replicated(log=base_model.log_protocol, service=service), protocol),
        properties=(
            spec.at_most_once,
            spec.replicas_agree,
            spec.retry_gets_same_response,
            linearizable(spec.Queue()),
            applied_in_order,
            expiry,
            spec.some_duplicate_request,
        ),
        requests=Requests(nodes=base_model.nodes, commands=commands, per_node=requests),
        monitor=LoggedCallMonitor(RequestMonitor()),
        observe=observe_replica,
        bounds=tuple(map(of_server, base_model.bounds)),
        symmetry=(base_model.nodes,),
    )
