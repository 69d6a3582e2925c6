"""A register kept by quorums, in a bounded environment."""

from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.register import QuorumRegister
from paxiom.impl.requests import Read, Write
from paxiom.model_check.model.model import Faults, Model, Network, Requests, require_counts
from paxiom.model_check.model.monitors import CallMonitor
from paxiom.model_check.protocols.quorums import phases
from paxiom.spec.properties import linearizability as spec


def register(
    *,
    protocol: type[QuorumRegister] = QuorumRegister,
    nodes: int = 3,
    clients: int | None = None,
    writers: int | None = None,
    value_count: int = 1,
    requests: int = 1,
    read_quorum: int | None = None,
    write_quorum: int | None = None,
    grid_rows: int | None = None,
    network: Network = Network(),
    crash_stops: int = 0,
) -> Model:
    """A register among ``nodes``, linearizable for all clients.

    The first ``clients`` nodes (default: all) receive up to ``requests`` requests each, to read or
    to write one of ``value_count`` values; only the first ``writers`` nodes may write. ``query``
    and ``store`` are the quorum sizes of the two phases of a call (default: majorities). With
    ``rows``, the nodes form a grid: calls query a row and store on a column. At most ``crash_stops``
    nodes stop.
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
        monitor=CallMonitor(),
        symmetry=(values(value_count), *([names[clients:]] if clients and not grid_rows else [])),
    )
