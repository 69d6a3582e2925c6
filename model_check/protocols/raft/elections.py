"""Elections in Raft, over any number of terms: votes may be split again and again."""

from dataclasses import replace

from paxiom.impl.raft import Leader, Raft
from paxiom.model_check.model.model import Bound, Model, Network, NoMonitor, UnboundedRounds
from paxiom.model_check.protocols.raft.model import raft
from paxiom.spec.properties.replicated_log import somebody_leads


def raft_elections(*, protocol: type[Raft] = Raft, nodes: int = 3, max_round_gap: int = 1) -> Model:
    """Raft among ``nodes`` servers until one is elected, over any number of terms.

    It may take for ever, if all timeouts expire together each time: random ones make that
    improbable (RAFT §5.2). The terms of two servers are at most ``apart``.
    """
    return replace(
        raft(protocol=protocol, nodes=nodes, network=Network()),
        name="raft-elections",
        properties=(somebody_leads,),
        monitor=NoMonitor(),
        bounds=(Bound("no leader yet", lambda server: not isinstance(server.role, Leader)),),
        symmetry=(),
        rounds=UnboundedRounds(current=lambda server: server.term, max_gap=max_round_gap),
    )
