"""A quorum register in a bounded environment."""

from functools import partial
from typing import Annotated

from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.register import QuorumRegister
from paxiom.impl.requests import Read, Write
from paxiom.model_check.model.environment import Faults, Network, Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import CallMonitor, register_operation
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    NodeCount,
    OneOrTwo,
    ZeroOrOne,
    is_safe_quorum,
)
from paxiom.model_check.protocols.quorums import phases
from paxiom.spec.properties import linearizability as spec

READ_SIZES = Vary(None, 1, 3, where=partial(is_safe_quorum, "queried", "stored"))
WRITE_SIZES = Vary(None, 1, 3, where=partial(is_safe_quorum, "stored", "queried"))


def register(
    *,
    protocol: type[QuorumRegister] = QuorumRegister,
    nodes: NodeCount = 3,
    clients: Annotated[int | None, Vary(None, 1, 2)] = None,
    writers: Annotated[int | None, Vary(None, 1)] = None,
    value_count: OneOrTwo = 1,
    requests: OneOrTwo = 1,
    read_quorum: Annotated[int | None, READ_SIZES] = None,
    write_quorum: Annotated[int | None, WRITE_SIZES] = None,
    grid_rows: Annotated[int | None, Vary(None, 2)] = None,
    network: AnyNetwork = Network(),
    crash_stops: ZeroOrOne = 0,
) -> Model:
    """An atomic register replicated by quorums (ABD).

    Checks linearizability. Every operation queries a read quorum, then stores on a write quorum if
    necessary. Source: Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing
    Systems, JACM 1995.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        clients: Number of nodes that receive requests (default: all).
        writers: Number of nodes that accept writes (default: all).
        value_count: Number of distinct values that clients write.
        requests: Maximum number of client requests per node.
        read_quorum: Size of a quorum in the query phase (default: a majority).
        write_quorum: Size of a quorum in the store phase (default: a majority).
        grid_rows: Arrange the nodes in a grid with this many rows. Read quorums are rows, and write
            quorums are columns.
        network: Delivery guarantees, message loss and capacity.
        crash_stops: Maximum number of nodes that crash and never restart.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import register
        >>> check(register(nodes=2, clients=1, requests=2)).verdict.name
        'HOLDS'
    """
    require_counts("register", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("register", 1, requests=requests)
    require_counts("register", 1, nodes, clients=clients, writers=writers)
    names = node_ids(nodes)
    quorums = phases(names, read_quorum, write_quorum, grid_rows)
    commands = (*map(Write, values(value_count)), Read())
    return Model(
        name="register",
        protocol=protocol(
            nodes=names, queried=quorums.first, stored=quorums.second, writers=names[:writers]
        ),
        properties=(spec.linearizable(spec.Register()), spec.some_value_is_read),
        network=network,
        faults=Faults(crash_stops=crash_stops),
        requests=Requests(nodes=names[:clients], commands=commands, per_node=requests),
        monitor=CallMonitor(register_operation),
        symmetry=(values(value_count), *([names[clients:]] if clients and not grid_rows else [])),
    )
