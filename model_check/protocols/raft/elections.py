"""Raft elections with unbounded terms: split votes can repeat forever."""

from dataclasses import replace

from paxiom.impl.raft import Leader, Raft
from paxiom.model_check.model.environment import Bound, Faults, Network, UnboundedRounds
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.raft.model import raft
from paxiom.spec.properties.replicated_log import leader_exists


def raft_elections(*, protocol: type[Raft] = Raft, nodes: int = 3, max_gap: int = 1) -> Model:
    """Repeated split votes in Raft: a livelock.

    If election timeouts keep expiring at the same time, no leader is ever elected. The expected
    result is a lasso-shaped counterexample. Randomised timeouts make this livelock improbable (RAFT
    §5.2).

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        max_gap: Maximum difference between the terms of two servers. Terms are otherwise
            unbounded.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_elections
        >>> check(raft_elections(nodes=2)).verdict.name
        'VIOLATED'
    """
    return replace(
        raft(
            protocol=protocol,
            nodes=nodes,
            network=Network(),
            max_log=2,
            requests=0,
            faults=Faults(),
        ),
        name="raft-elections",
        properties=(leader_exists,),
        monitor=NoMonitor(),
        bounds=(Bound("no leader yet", lambda server: not isinstance(server.role, Leader)),),
        symmetry=(),
        rounds=UnboundedRounds(current=lambda server: server.term, max_gap=max_gap),
    )
