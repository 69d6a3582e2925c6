"""Basic HotStuff in a bounded environment."""

from typing import Annotated

from paxiom.impl.byzantine.hotstuff import HotStuff
from paxiom.impl.names import MAX_LABELS, values
from paxiom.impl.quorum import Threshold, byzantine
from paxiom.model_check.model.environment import Bound, Faults, Network
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.options import Limits
from paxiom.model_check.model.parameters import model_function
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    DUPLICATING,
    ByzantineFaults,
    ByzantineNodeCount,
    ProtocolModel,
    Views,
)
from paxiom.spec.properties.replicated_log import (
    applied_in_order,
    some_commit,
    state_machine_safety,
)


class HotstuffModel(ProtocolModel):
    """Basic HotStuff with a Byzantine replica.

    Checks state machine safety. The first node leads every view: a Byzantine leader can imitate any
    sequence of honest and Byzantine leaders. Source: Yin et al., HotStuff, PODC 2019.
    """

    protocol: type[HotStuff] = HotStuff
    nodes: ByzantineNodeCount = 4
    views: Views = 2
    value_count: Annotated[
        int,
        "Number of distinct blocks that a leader may propose per parent and view.",
        Limits(1, MAX_LABELS),
        Vary(1, 2),
    ] = 1
    quorum: Annotated[
        int | None, "Number of votes in a quorum certificate (default: 2f+1 of 3f+1)."
    ] = None
    network: Network = DUPLICATING
    faults: ByzantineFaults = Faults(byzantine=1)

    def build(self) -> Model:
        """Return the model."""
        require_counts(self.model_name, 1, self.nodes, quorum=self.quorum)
        names, views = self.names, self.views
        return Model(
            name=self.model_name,
            protocol=self.protocol(
                nodes=names,
                quorum=Threshold(names, self.quorum) if self.quorum else byzantine(names).first,
                leaders=names[:1] * views,
                commands=values(self.value_count),
                **self.extra_fields(),
            ),
            properties=(state_machine_safety, applied_in_order, some_commit),
            network=self.network,
            faults=self.faults,
            monitor=LogMonitor(),
            bounds=(Bound(f"views <= {views}", lambda replica: replica.view <= views),),
            symmetry=(names[1:],),
        )


hotstuff = model_function(HotstuffModel)
