"""Mutants of the oral messages algorithm."""

from paxiom.impl.byzantine.oral_messages import General, OralMessages, Order
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.generals.model import generals

bugs = Bugs(
    generals,
    violates="agreement",
    found_at={"faults": Faults(byzantine=1)},
    missed_at={"faults": Faults()},
    source="Lamport, Shostak, Pease, TOPLAS 1982",
)


@bugs.add("B01", length=4, misconfiguration={"nodes": 3})
class ThreeGenerals(OralMessages):
    """Three generals try to tolerate one traitor."""


@bugs.add("B02", length=8)
class TrustsCommander(OralMessages):
    """A lieutenant obeys the commander's order and ignores what the others report."""

    def order_of(self, general: General) -> Order:
        return general.order or Order.RETREAT


@bugs.add("B03", length=4)
class DoesNotWait(OralMessages):
    """A lieutenant decides before all reports have arrived, and ignores the missing ones."""

    def has_heard_all(self, general: General) -> bool:
        return bool(general.reported)
