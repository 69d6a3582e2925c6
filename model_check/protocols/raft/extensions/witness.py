"""Raft with witnesses, in a bounded environment."""

from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Server
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.model.model import (
    Delivery,
    Faults,
    Model,
    Network,
    extended,
    require_counts,
)
from paxiom.model_check.protocols.raft.model import raft, replica
from paxiom.spec.properties import raft as spec
from paxiom.spec.property import DOWN, Down


def replica_with_data(witnesses: frozenset[NodeId], server: Server) -> spec.RaftReplica | Down:
    """Return the part of a server that properties observe; they do not look at witnesses."""
    return DOWN if server.id in witnesses else replica(server)


def raft_witness(
    *,
    protocol: type[WitnessedRaft] = WitnessedRaft,
    nodes: int = 3,
    witnesses: int = 1,
    terms: int = 2,
    max_log: int = 2,
    value_count: int = 1,
    requests: int = 1,
    batch: int = 2,
    noop: bool = True,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(),
) -> Model:
    """Raft in which the last ``witnesses`` nodes vote but store no commands, and never lead.

    Otherwise it is like raft.
    """
    require_counts("raft-witness", 0, nodes - 1, witnesses=witnesses)
    plain = raft(
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        value_count=value_count,
        requests=requests,
        batch=batch,
        noop=noop,
        network=network,
        faults=faults,
    )
    data = nodes - witnesses
    first, last = plain.nodes[:data], plain.nodes[data:]
    values = plain.symmetry[1:]
    return replace(
        extended(plain, protocol, witnesses=last),
        name="raft-witness",
        observe=partial(replica_with_data, frozenset(last)),
        symmetry=(*(each for each in (first, last) if each), *values),
    )
