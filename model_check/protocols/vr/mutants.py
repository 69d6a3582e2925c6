"""Mutants of Viewstamped Replication.

VR1 and VR2 are bugs of the protocol as published.
"""

from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist
from paxiom.impl.requests import Request
from paxiom.impl.vr import (
    Log,
    Normal,
    Prepare,
    PrepareOk,
    Recovering,
    RecoveryResponse,
    Replica,
    Stable,
    ViewChange,
    ViewstampedReplication,
)
from paxiom.impl.vr.core import Logs
from paxiom.impl.vr.recovery import Responses
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.vr.model import vr

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
IN_ORDER = Network(delivery=Delivery.FIFO, capacity=2)
CRASH, TWO_CRASHES, NO_FAULT = Faults(crashes=1), Faults(crashes=2), Faults()
LOST_DISK, TWO_LOST_DISKS = Faults(disk_losses=1), Faults(disk_losses=2)
# The counterexample of VR2 needs six distinct messages in flight to one node.
CAPACITY_SIX = {"views": 2, "network": Network(delivery=Delivery.DUPLICATING, capacity=6)}
TWO_COMMANDS = {"clients": 2, "requests": 2}
COMPLETENESS, DURABILITY = "leader completeness", "durability"
VANLIGHTLY = "VRR 5.2; Vanlightly, VR Revisited, part 3 (2022), and vsr-tlaplus"
SIMILAR_REPORT = "VRR 4.2, step 3; kimberlite.dev describes a similar bug"
DISC17 = "VRR 4.3; Michael, Ports, Sharma, Szekeres, DISC 2017"
TWO_RECOVERIES = (
    "A replica starts a view change, crashes, and recovers into the old view. A second replica "
    "does the same, and recovers with the help of the first. The view change messages that they "
    "sent before they crashed are still counted."
)

bugs = Bugs(
    vr,
    base={"faults": Faults()},
    omitted={
        "VR5": "The bug affects only liveness: if all replicas crash, none has a log to recover "
        "from."
    },
)


@bugs.add(
    "VR1",
    violates=COMPLETENESS,
    length=13,
    found_at={"views": 3},
    missed_at={"views": 2},
    source=VANLIGHTLY,
    note="A request is committed, but one of the two replicas that store it does not know that it "
    "is committed. That replica learns of the next view and truncates its log. The truncated log "
    "now counts as a log of the latest view.",
)
class TruncatesWhileCatchingUp(ViewstampedReplication):
    """A replica that learns of a later view removes requests not known to be committed."""

    def during_state_transfer(self, replica: Replica, view: int) -> Replica:
        stable, log = replace(replica.stable, view=view), replica.log[: replica.commit]
        return replace(replica, stable=stable, status=Normal(), normal=view, log=log)


@bugs.add(
    "VR2",
    violates=COMPLETENESS,
    length=16,
    found_at={**CAPACITY_SIX, "faults": TWO_CRASHES},
    missed_at={"faults": CRASH},
    source=DISC17,
    note=TWO_RECOVERIES,
)
class ForgetsView(ViewstampedReplication):
    """A replica persists only nonces, and forgets in a crash which views it has left."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(Stable(0, after.recoveries)),) if after != before else ()


@bugs.add(
    "VR2b",
    violates=COMPLETENESS,
    length=16,
    found_at={**CAPACITY_SIX, "faults": TWO_CRASHES},
    missed_at={"faults": CRASH},
    source="as VR2",
    note=TWO_RECOVERIES,
)
class RecoversIntoEarlierView(ViewstampedReplication):
    """A replica recovers into the view of the others, which it had left before the crash."""

    def view_to_rejoin(self, replica: Replica, view: int) -> int:
        return view


@bugs.add(
    "VR3",
    violates=COMPLETENESS,
    length=14,
    found_at={"views": 3, **TWO_COMMANDS, "nodes": 3},
    missed_at={"nodes": 2},
    source=SIMILAR_REPORT,
    note="An isolated primary has two requests in its log, while the next view commits a different "
    "request.",
)
class StartsWithLongestLog(ViewstampedReplication):
    """A view starts with the longest log, regardless of its last normal view."""

    def log_of_new_view(self, logs: Logs) -> Log:
        return max(logs, key=lambda report: (len(report[1].log), report[1].normal, report[0]))[
            1
        ].log


@bugs.add(
    "VR3b",
    violates=COMPLETENESS,
    length=7,
    found_at={"views": 2, "nodes": 3},
    missed_at={"nodes": 2},
)
class StartsWithShorterLog(ViewstampedReplication):
    """A view starts with a log of the latest normal view, but not with the longest."""

    def log_of_new_view(self, logs: Logs) -> Log:
        return max(logs, key=lambda report: (report[1].normal, -len(report[1].log), report[0]))[
            1
        ].log


@bugs.add(
    "VR4",
    violates=DURABILITY,
    length=13,
    found_at={"views": 2, "faults": CRASH},
    missed_at={"views": 1},
    source="VRR 4.3, step 3",
)
class RecoversFromAnyPrimary(ViewstampedReplication):
    """A replica recovers from the primary of an earlier view."""

    def response_to_adopt(self, responses: Responses) -> RecoveryResponse | None:
        states = (each for _, each in responses if each.state)
        return min(states, key=lambda each: each.view, default=None)


@bugs.add(
    "VR4b",
    violates=DURABILITY,
    length=13,
    found_at={"views": 1, "faults": TWO_CRASHES},
    missed_at={"faults": CRASH},
    source="VRR 4.3, step 3",
    note="The responses to the first recovery carry an empty log. They are delivered again during "
    "the second recovery.",
)
class CountsOldResponses(ViewstampedReplication):
    """A recovering replica ignores nonces, and counts responses to earlier recoveries."""

    def is_current_response(self, replica: Replica, response: RecoveryResponse) -> bool:
        return True


@bugs.add(
    "VR4c",
    violates=DURABILITY,
    length=13,
    found_at={"views": 1, "faults": TWO_CRASHES},
    missed_at={"faults": CRASH},
    source="VRR 4.3, step 1",
)
class ReusesNonce(ViewstampedReplication):
    """A replica always recovers with the same nonce."""

    def next_nonce(self, stable: Stable) -> int:
        return 1


@bugs.add(
    "VR4d",
    violates=DURABILITY,
    length=11,
    found_at={"views": 2, "faults": CRASH},
    missed_at={"views": 1},
    source="VRR 4.3, step 3",
)
class RecoversFromOneResponse(ViewstampedReplication):
    """A replica recovers from the first primary that responds."""

    def may_rejoin(self, responses: Responses) -> bool:
        return True


@bugs.add(
    "VR6",
    violates="executed once",
    length=5,
    found_at={"views": 1, "requests": 2},
    missed_at={"requests": 1},
)
class AcceptsRequestTwice(ViewstampedReplication):
    """A primary accepts a request that is already in its log."""

    def is_new(self, replica: Replica, request: Request) -> bool:
        return True


@bugs.add(
    "VR7",
    violates="one log in a view",
    length=3,
    found_at={"views": 1, "operations": 2, "requests": 2},
    missed_at={"requests": 1},
)
class PreparesWithGaps(ViewstampedReplication):
    """A backup prepares a request without the earlier ones."""

    def is_next(self, replica: Replica, prepare: Prepare) -> bool:
        return prepare.op > replica.op


@bugs.add(
    "VR8", violates=DURABILITY, length=1, found_at={"views": 1, "nodes": 3}, missed_at={"nodes": 1}
)
class CommitsAlone(ViewstampedReplication):
    """A primary commits a request that no backup has prepared."""

    def is_committed(self, replica: Replica, status: Normal, op: int) -> bool:
        return True


@bugs.add(
    "VR9",
    violates="monotone commit",
    length=6,
    found_at={"views": 1, "network": DUPLICATING},
    missed_at={"network": IN_ORDER},
)
class CommitDecreases(ViewstampedReplication):
    """A late message decreases a backup's commit-number."""

    def backup_commit(self, replica: Replica, commit: int) -> int:
        return commit


@bugs.add(
    "VR10",
    violates=COMPLETENESS,
    length=5,
    found_at={"views": 2, "nodes": 3},
    missed_at={"nodes": 2},
)
class StartsWithOneLog(ViewstampedReplication):
    """A view starts with the first log that the primary receives."""

    def may_start_view(self, logs: Logs) -> bool:
        return True


@bugs.add(
    "VR11",
    violates="leader append only",
    length=11,
    found_at={"views": 2, **TWO_COMMANDS},
    missed_at={"clients": 1},
)
class SendsStateOfAnyView(ViewstampedReplication):
    """A replica serves a state transfer during a view change."""

    def may_send_state(self, replica: Replica, view: int) -> bool:
        return True


@bugs.add(
    "VR12",
    violates="one log in a view",
    length=9,
    found_at={"views": 2, "clients": 2},
    missed_at={"clients": 1},
)
class KeepsUncommittedLog(ViewstampedReplication):
    """State transfer into a later view keeps uncommitted requests."""

    def known_prefix(self, replica: Replica, view: int) -> int:
        return replica.op


@bugs.add(
    "VR13",
    violates=DURABILITY,
    length=4,
    found_at={"views": 1, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="VRR 4.3 warns of this bug",
)
class RestartsWithEmptyLog(ViewstampedReplication):
    """A replica that has crashed continues in its view with an empty log."""

    def after_restart(self, node: NodeId, stable: Stable) -> Replica:
        return Replica(node, stable, Normal(), stable.view)


@bugs.add(
    "VR14",
    violates=DURABILITY,
    length=9,
    found_at={"views": 2, "faults": CRASH},
    missed_at={"views": 1},
)
class RespondsDuringViewChange(ViewstampedReplication):
    """A replica responds to a recovery request during a view change."""

    def may_respond_to_recovery(self, replica: Replica) -> bool:
        return True


@bugs.add(
    "VR15",
    violates=DURABILITY,
    length=14,
    found_at={"views": 1, "faults": TWO_LOST_DISKS},
    missed_at={"faults": LOST_DISK},
    note="The second recovery reuses the nonce of the first.",
)
class RecoversWithoutDisk(ViewstampedReplication):
    """A replica that has lost its disk recovers as if it had never recovered before."""

    def after_disk_loss(self, node: NodeId) -> Replica:
        return Replica(node, Stable(0, 1), Recovering())


@bugs.add(
    "VR16",
    violates=COMPLETENESS,
    length=7,
    found_at={"views": 2},
    missed_at={"views": 1},
    source="VRR 8.1 warns of this bug",
)
class PreparesInOldViews(ViewstampedReplication):
    """A backup prepares requests of a view that it has left."""

    def may_prepare(self, replica: Replica, prepare: Prepare) -> bool:
        return True


@bugs.survivor(
    "VRC1",
    found_at={"views": 2},
    source="ours",
    note="As VRR 8.2 states, one round of messages suffices if the view is persisted.",
)
class SkipsViewChangeQuorum(ViewstampedReplication):
    """A replica sends DoViewChange without waiting for f others to leave the view."""

    def may_send_log(self, status: ViewChange, node_id: NodeId) -> bool:
        return True


@bugs.survivor(
    "VRC2",
    found_at={"views": 4, "nodes": 2},
    source="ours",
    note="With three replicas, the primary and one backup that stored a request in the same view "
    "form a quorum, so the request is not lost. With five replicas, a request may be lost when the "
    "first primary leads again, in the sixth view.",
)
class CountsOldAcks(ViewstampedReplication):
    """A primary counts PrepareOk messages of an earlier view that it led."""

    def is_current_ack(self, replica: Replica, ok: PrepareOk) -> bool:
        return True
