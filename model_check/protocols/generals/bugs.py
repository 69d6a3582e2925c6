"""Bugs of the Byzantine generals."""

from paxiom.impl.byzantine.generals import Order
from paxiom.impl.byzantine.oral_messages import General, OralMessages
from paxiom.model_check.model.model import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.generals.model import generals

bugs = Bugs(
    generals,
    violates="agreement",
    found_at={"faults": Faults(byzantine=1)},
    missed_at={"faults": Faults()},
    source="Lamport, Shostak, Pease, TOPLAS 1982",
)


@bugs.add("B01", length=4, examples=20, wrong={"nodes": 3})
class ThreeGenerals(OralMessages):
    """Three generals are to bear a traitor."""


@bugs.add("B02", length=8, examples=1000)
class TrustsCommander(OralMessages):
    """A lieutenant obeys what he was told, whatever the others were."""

    def order_of(self, general: General) -> Order:
        return general.told or Order.RETREAT


@bugs.add("B03", length=4, examples=12)
class DoesNotWait(OralMessages):
    """A lieutenant decides before all have reported, as if a missing report had no value."""

    def has_heard_all(self, general: General) -> bool:
        return bool(general.reported)
