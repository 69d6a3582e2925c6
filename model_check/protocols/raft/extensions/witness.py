"""Raft with witnesses, in a bounded environment."""

from dataclasses import replace
from functools import partial
from typing import Annotated, Any

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Server
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.base.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.assumptions import assuming
from paxiom.model_check.protocols.raft.model import RaftExtensionModel, replica
from paxiom.spec.properties import raft as spec
from paxiom.spec.properties import raft_witnesses
from paxiom.spec.properties.replicated_log import durability
from paxiom.spec.property import DOWN, Down

Witnesses = Annotated[
    int, "Number of nodes that are witnesses: they vote, but store no commands and never lead."
]


def observe_data_replica(witnesses: frozenset[NodeId], server: Server) -> spec.RaftReplica | Down:
    """Return the part of a server that properties observe. Witnesses count as down."""
    return DOWN if server.id in witnesses else replica(server)


def observe_voter(witnesses: tuple[NodeId, ...], server: Server) -> spec.RaftReplica:
    """Return the part of a server that properties observe: of a witness, only how it votes."""
    observed = replica(server)
    if server.id not in witnesses:
        return observed
    return raft_witnesses.Witness(
        server.term, log=(), commit=0, applied=0, last=observed.last_entry, retired=observed.retired
    )


@suite(
    "--nodes 2 --terms 1 --crashes 1",
    "--terms 1 --values 2 --requests 2 --crashes 1",
    "",
    "--terms 3 --requests 0",
    costly=(
        "--max-log 3",
        (
            "--walks 50 --nodes 5 --witnesses 2 --terms 10 --max-log 12 --values 3 --requests 6 "
            "--crashes 4"
        ),
    ),
)
class RaftWitnessModel(RaftExtensionModel, fixed=("liveness", "refinement")):
    """Raft with witnesses, which vote but store no commands.

    Checks the properties of the raft model on the servers that are not witnesses, and that one of
    them can be elected while all servers run. The witnesses are the last nodes.
    """

    protocol: type[WitnessedRaft] = WitnessedRaft
    nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3
    witnesses: Annotated[Witnesses, Vary(1, 2)] = 1
    terms: Annotated[int | None, "Maximum number of terms (default: 2)."] = None
    max_log: int = 2
    requests: Annotated[int, Vary(0, 1, 2)] = 1

    def extra_fields(self) -> dict[str, Any]:
        """Name the witnesses."""
        require_counts(self.model_name, 0, self.nodes - 1, witnesses=self.witnesses)
        return super().extra_fields() | {"witnesses": self.names[self.nodes - self.witnesses :]}

    def safety_model(self) -> Model:
        """Tell the properties which servers are witnesses."""
        model = super().safety_model()
        if self.witnesses:
            last_entry = "properties see only the last index and term of a witness's log"
            model = assuming(model, worded(last_entry, "witness_logs_hidden"))
        data_count = self.nodes - self.witnesses
        data_nodes = self.names[:data_count]
        witness_nodes = self.names[data_count:]
        properties = (
            raft_witnesses.durability if prop is durability else prop for prop in model.properties
        )
        return replace(
            model,
            properties=(*properties, raft_witnesses.some_server_is_electable),
            observe=partial(observe_voter, witness_nodes),
            symmetry=(
                *(group for group in (data_nodes, witness_nodes) if group),
                *model.symmetry[1:],
            ),
        )


raft_witness = model_function(RaftWitnessModel)
