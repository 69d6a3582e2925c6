"""A quorum register in a bounded environment."""

from functools import partial
from typing import Annotated

from paxiom.impl.names import values
from paxiom.impl.register import QuorumRegister
from paxiom.impl.requests import Read, Write
from paxiom.model_check.base.errors import require_counts
from paxiom.model_check.model.environment import Faults, Network, Requests
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import CallMonitor, register_operation
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.assumptions import assuming, only
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    GridRows,
    NodeCount,
    ProtocolModel,
    RequestCount,
    ValueCount,
    is_safe_quorum,
)
from paxiom.model_check.protocols.quorums import phases
from paxiom.spec.properties import linearizability as spec

READ_SIZES = Vary(None, 1, 3, where=partial(is_safe_quorum, "queried", "stored"))
WRITE_SIZES = Vary(None, 1, 3, where=partial(is_safe_quorum, "stored", "queried"))


@suite(
    "--nodes 2 --crash-stops 1",
    "--nodes 2 --read-quorum 2 --write-quorum 1 --values 2",
    "--clients 2 --read-quorum 3 --write-quorum 1",
    "--clients 2 --values 2",
    "--clients 1 --values 2 --requests 3 --network duplicating",
    "--nodes 2 --values 2 --requests 2",
    costly=(
        "--clients 3 --writers 1",
        "--walks 100 --nodes 5 --clients 5 --values 3 --requests 3 --crash-stops 2",
        "",
    ),
)
class RegisterModel(ProtocolModel):
    """An atomic register replicated by quorums (ABD).

    Checks linearizability. Every operation queries a read quorum, then stores on a write quorum if
    necessary. Source: Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing
    Systems, JACM 1995.
    """

    protocol: type[QuorumRegister] = QuorumRegister
    nodes: NodeCount = 3
    clients: Annotated[
        int | None, "Number of nodes that receive requests (default: all).", Vary(None, 1, 2)
    ] = None
    writers: Annotated[
        int | None, "Number of nodes that accept writes (default: all).", Vary(None, 1)
    ] = None
    value_count: Annotated[
        ValueCount, "Number of distinct values that clients write.", Vary(1, 2)
    ] = 1
    requests: RequestCount = 1
    read_quorum: Annotated[
        int | None, "Size of a quorum in the query phase (default: a majority).", READ_SIZES
    ] = None
    write_quorum: Annotated[
        int | None, "Size of a quorum in the store phase (default: a majority).", WRITE_SIZES
    ] = None
    grid_rows: Annotated[
        GridRows,
        "Arrange the nodes in a grid of this height. Read quorums are its horizontal lines, and "
        "write quorums are its columns.",
    ] = None
    network: AnyNetwork = Network()
    crash_stops: Annotated[
        int, "Maximum number of nodes that crash and never restart.", Vary(0, 1)
    ] = 0

    def build(self) -> Model:
        """Return the model."""
        names = self.names
        clients = self.clients
        written = values(self.value_count)
        require_counts(self.model_name, 1, self.nodes, clients=clients, writers=self.writers)
        quorums = phases(names, self.read_quorum, self.write_quorum, self.grid_rows)
        commands = (*map(Write, written), Read())
        writers = names[: self.writers]
        model = Model(
            name=self.model_name,
            protocol=self.protocol(
                nodes=names,
                queried=quorums.first,
                stored=quorums.second,
                writers=writers,
                **self.extra_fields(),
            ),
            properties=(spec.linearizable(spec.Register()), spec.some_value_is_read),
            network=self.network,
            faults=Faults(crash_stops=self.crash_stops),
            requests=Requests(nodes=names[:clients], commands=commands, per_node=self.requests),
            monitor=CallMonitor(register_operation),
            symmetry=(written, *([names[clients:]] if clients and not self.grid_rows else [])),
        )
        if names[:clients] != names:
            model = assuming(model, only(names[:clients], "get calls", "clients"))
        if writers != names:
            model = assuming(model, only(writers, "write", "writers"))
        return model


register = model_function(RegisterModel)
