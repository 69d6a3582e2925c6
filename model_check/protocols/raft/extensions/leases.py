"""Raft whose leaders read under leases, in a bounded environment with clocks."""

from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Candidate
from paxiom.impl.raft.lease import LeaseRaft
from paxiom.impl.raft.pre_vote import PreCandidate
from paxiom.impl.raft.transfer import TransferLeadership, TransferRaft, TransferServer
from paxiom.impl.service import Replica
from paxiom.model_check.model.model import Bound, Faults, Model, Network, Requests, require_counts
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads


def raft_leases(
    *,
    protocol: type[LeaseRaft] = LeaseRaft,
    lease_ticks: int = 3,
    margin: int = 2,
    skew: int | None = 1,
    nodes: int = 3,
    terms: int = 2,
    max_log: int = 1,
    requests: int = 2,
    network: Network = Network(lossy=True, capacity=1),
    faults: Faults = Faults(),
) -> Model:
    """Raft with leases of ``term`` ticks, which leaders hold for ``margin`` ticks less.

    Clocks are at most ``skew`` ticks apart, or stand still. Only the first two servers receive
    requests and time out; with leadership transfer, only the first one times out. Otherwise it is
    like raft-reads.
    """
    require_counts("raft-leases", 1, lease_ticks=lease_ticks, skew=skew)
    require_counts("raft-leases", 0, lease_ticks - 1, margin=margin)
    model = raft_reads(
        protocol=partial(protocol, lease_ticks=lease_ticks, margin=margin),  # type: ignore[arg-type]  # made once
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        requests=requests,
        noop=False,
        network=network,
        faults=faults,
    )
    assert model.requests
    kind: type = protocol
    first, leaves = model.nodes[:2], issubclass(kind, TransferRaft)
    commands = (*model.requests.commands, *((TransferLeadership(),) if leaves else ()))
    return replace(
        model,
        name="raft-leases",
        requests=Requests(nodes=first, commands=commands, per_node=requests),
        bounds=(*model.bounds, only_time_out(first[:1] if leaves else first)),
        symmetry=() if leaves else (first,),
        skew=skew,
    )


def only_time_out(nodes: tuple[NodeId, ...]) -> Bound:
    """Let only these servers time out; any may stand if a leader tells it to."""

    def within(node: Replica) -> bool:
        server = node.server
        stands = PreCandidate if isinstance(server, TransferServer) else Candidate
        return server.id in nodes or not isinstance(server.role, stands)

    return Bound(f"only {' and '.join(nodes)} time out", within)
