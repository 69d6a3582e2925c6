"""Mutants of HotStuff that violate liveness: even after GST, they may never decide a block."""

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
        "Only the leader receives the certificate and locks on its block. The next leader does not "
        "hear from the locked replica, and proposes a conflicting block, which the locked replica "
        "rejects. The new certificate is also late, so the pattern repeats."
    ),
)
class TwoPhases(HotStuff):
    """A replica locks on a block as soon as it is prepared, skipping the pre-commit phase."""

    def phase_after(self, phase: Phase) -> Phase:
        return Phase.COMMIT if phase is Phase.PREPARE else HotStuff.phase_after(self, phase)
