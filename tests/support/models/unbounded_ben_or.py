"""Ben-Or's protocol with unbounded rounds: a model in which messages may arrive early."""

from dataclasses import replace

from paxiom import Bound, Model, Network, UnboundedRounds
from paxiom.impl.ben_or import Awaited, Node, Proposal, Report
from paxiom.protocols import ben_or


def until_decided(*, max_gap: int) -> Model:
    """Return a three-node model with unbounded rounds, cut off at the first decision."""
    return replace(
        ben_or(network=Network()),
        symmetry=(),
        rounds=UnboundedRounds(current=lambda node: node.round, max_gap=max_gap, is_stale=is_stale),
        bounds=(Bound("no decision yet", lambda node: node.decided is None),),
    )


def is_stale(node: Node, message: Report | Proposal) -> bool:
    """Whether ``node`` has finished the phase that ``message`` belongs to."""
    return message.round < node.round or (
        message.round == node.round and node.awaits is not Awaited.REPORTS
    )
