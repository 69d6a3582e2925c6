"""Mutants of the oral messages algorithm."""

from paxiom.impl.byzantine.oral_messages import General, OralMessages, Order
from paxiom.impl.names import NodeId
from paxiom.model_check.protocols.generals.model import generals
from paxiom.model_check.protocols.mutant import mutant


@mutant(generals, "agreement", nodes=3)
class ThreeGenerals(OralMessages):
    """Three generals try to tolerate one traitor (Lamport, Shostak, Pease, TOPLAS 1982)."""


@mutant(generals, "agreement")
class TrustsCommander(OralMessages):
    """A lieutenant obeys the commander's order and ignores what the others report.

    (Lamport, Shostak, Pease, TOPLAS 1982)
    """

    def order_of(self, general: General) -> Order:
        return general.order or Order.RETREAT


@mutant(generals, "agreement")
class DoesNotWait(OralMessages):
    """A lieutenant decides before all reports have arrived, and ignores the missing ones.

    (Lamport, Shostak, Pease, TOPLAS 1982)
    """

    def has_heard_all(self, general: General) -> bool:
        return bool(general.reported)


@mutant(generals, "agreement")
class CountsCommanderTwice(OralMessages):
    """A lieutenant counts the commander twice: for his order, and for a report."""

    def counts_report(self, general: General, source: NodeId) -> bool:
        return source not in dict(general.reported)
