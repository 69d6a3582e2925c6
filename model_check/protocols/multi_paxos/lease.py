"""Multi-Paxos with leader leases, in a bounded environment with clocks."""

from dataclasses import replace
from typing import Annotated, Any

from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos
from paxiom.impl.requests import Read, Write
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import CallMonitor, LoggedCallMonitor, register_operation
from paxiom.model_check.model.options import Limits
from paxiom.model_check.model.parameters import model_function
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.multi_paxos.model import MultiPaxosModel
from paxiom.model_check.protocols.parameters import LeaseMargin, LeaseTicks
from paxiom.spec.properties import linearizability
from paxiom.spec.properties import multi_paxos as spec
from paxiom.spec.properties.replicated_log import applied_in_order


class MultiPaxosLeaseModel(
    MultiPaxosModel, fixed=("window", "learners", "acceptors", "grid_rows", "liveness")
):
    """Multi-Paxos with local reads under leader leases.

    Extends multi-paxos with clocks, and checks that reads and writes are linearizable. Source:
    Chandra et al., Paxos Made Live, section 5.2.
    """

    protocol: type[LeasedMultiPaxos] = LeasedMultiPaxos
    lease_ticks: LeaseTicks = 3
    margin: LeaseMargin = 2
    skew: Annotated[int, "Maximum difference between two clocks, in ticks.", Limits(1)] = 1
    slots: int = 1
    value_count: Annotated[int, Vary(1, 2)] = 1
    requests: Annotated[int, "Maximum number of reads and writes per leader."] = 1
    window: int = 2
    faults: Faults = Faults()

    def extra_fields(self) -> dict[str, Any]:
        """Add the terms of the lease."""
        require_counts(self.model_name, 0, self.lease_ticks - 1, margin=self.margin)
        return super().extra_fields() | {"lease_ticks": self.lease_ticks, "margin": self.margin}

    def build(self) -> Model:
        """Add clocks, and clients that read and write."""
        model = super().build()
        commands = (*map(Write, model.commands), Read())
        model = replace(
            model, requests=replace(model.workloads[0], commands=commands), skew=self.skew
        )
        if self.refinement:
            return model
        return replace(
            model,
            properties=(
                linearizability.linearizable(linearizability.Register()),
                spec.agreement_in_a_slot,
                spec.applied_without_gaps,
                spec.leader_leaves_no_gap,
                applied_in_order,
                linearizability.some_value_is_read,
                linearizability.some_read_sees_another_client,
            ),
            monitor=LoggedCallMonitor(CallMonitor(register_operation, overlap=True)),
        )


multi_paxos_lease = model_function(MultiPaxosLeaseModel)
