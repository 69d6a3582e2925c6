"""Bugs of HotStuff that cost liveness: no block need ever be decided on a calm network."""

from paxiom.impl.byzantine.hotstuff import HotStuff, Phase
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.hotstuff.liveness import hotstuff_liveness

bugs = Bugs(hotstuff_liveness)


@bugs.add(
    "B12",
    violates="a block is decided",
    length=4,
    found_at={"views_before_gst": 1},
    missed_at={"views_before_gst": 0},
    source="HS 4.4, Livelessness with two-phases",
    note=(
        "Only the leader sees its certificate, and locks. The next leader need not hear from it, "
        "and proposes what it must refuse; again the votes suffice too late. So it goes on."
    ),
)
class TwoPhases(HotStuff):
    """A replica locks on a block as soon as it is prepared, which nobody else may know."""

    def phase_after(self, phase: Phase) -> Phase:
        return Phase.COMMIT if phase is Phase.PREPARE else HotStuff.phase_after(self, phase)
