"""Raft with witnesses, in a bounded environment."""

from dataclasses import replace
from functools import partial
from typing import Annotated, Any

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Server
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.parameters import model_function
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.raft.model import RaftExtensionModel, replica
from paxiom.spec.properties import raft as spec
from paxiom.spec.property import DOWN, Down

Witnesses = Annotated[
    int, "Number of nodes that are witnesses: they vote, but store no commands and never lead."
]


def observe_data_replica(witnesses: frozenset[NodeId], server: Server) -> spec.RaftReplica | Down:
    """Return the part of a server that properties observe. Witnesses count as down."""
    return DOWN if server.id in witnesses else replica(server)


class RaftWitnessModel(RaftExtensionModel, fixed=("liveness", "refinement")):
    """Raft with witnesses, which vote but store no commands.

    Checks the properties of the raft model on the servers that are not witnesses. The witnesses are
    the last nodes.
    """

    protocol: type[WitnessedRaft] = WitnessedRaft
    nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3
    witnesses: Annotated[Witnesses, Vary(1, 2)] = 1
    max_log: int = 2
    requests: Annotated[int, Vary(0, 1, 2)] = 1

    def extra_fields(self) -> dict[str, Any]:
        """Name the witnesses."""
        require_counts(self.model_name, 0, self.nodes - 1, witnesses=self.witnesses)
        return super().extra_fields() | {"witnesses": self.names[self.nodes - self.witnesses :]}

    def safety_model(self) -> Model:
        """Observe only the servers that store commands."""
        model, data_count = super().safety_model(), self.nodes - self.witnesses
        data_nodes, witness_nodes = self.names[:data_count], self.names[data_count:]
        return replace(
            model,
            observe=partial(observe_data_replica, frozenset(witness_nodes)),
            symmetry=(*(each for each in (data_nodes, witness_nodes) if each), *model.symmetry[1:]),
        )


raft_witness = model_function(RaftWitnessModel)
