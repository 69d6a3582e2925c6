"""Raft elections with unbounded terms: split votes can repeat forever."""

from dataclasses import replace
from typing import Annotated

from paxiom.impl.raft import Leader, Raft
from paxiom.model_check.model.environment import Bound, Faults, Network, UnboundedRounds
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.parameters import ProtocolModel
from paxiom.model_check.protocols.raft.model import raft
from paxiom.spec.properties.replicated_log import leader_exists


@suite("")
class RaftElectionsModel(ProtocolModel):
    """Repeated split votes in Raft: a livelock.

    If election timeouts keep expiring at the same time, no leader is ever elected. The expected
    result is a lasso-shaped counterexample. Randomised timeouts make this livelock improbable (RAFT
    §5.2).
    """

    protocol: type[Raft] = Raft
    max_gap: Annotated[
        int, "Maximum difference between the terms of two servers. Terms are otherwise unbounded."
    ] = 1

    def build(self) -> Model:
        """Return the model."""
        model = raft(nodes=self.nodes, network=Network(), max_log=2, requests=0, faults=Faults())
        return replace(
            extended(model, self.protocol, **self.extra_fields()),
            name=self.model_name,
            properties=(leader_exists,),
            monitor=NoMonitor(),
            bounds=(
                Bound(
                    worded("no leader yet", "leaders=0"),
                    lambda server: not isinstance(server.role, Leader),
                ),
            ),
            symmetry=(),
            rounds=UnboundedRounds(current=lambda server: server.term, max_gap=self.max_gap),
        )


raft_elections = model_function(RaftElectionsModel)
