"""Mutants of Viewstamped Replication.

TruncatesWhileCatchingUp and ForgetsView are bugs of the protocol as published.
"""

from collections.abc import Hashable, Iterable
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist, Reply, Step
from paxiom.impl.requests import Request
from paxiom.impl.vr import (
    Commit,
    DoViewChange,
    Log,
    Message,
    Normal,
    Prepare,
    PrepareOk,
    Recovering,
    RecoveryResponse,
    Replica,
    Stable,
    StartViewChange,
    Timer,
    ViewChange,
    ViewstampedReplication,
)
from paxiom.impl.vr.core import Logs
from paxiom.impl.vr.recovery import Responses
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.vr.model import vr

CRASH = Faults(crashes=1)
TWO_CRASHES = Faults(crashes=2)
TWO_LOST_DISKS = Faults(disk_losses=2)


@mutant(vr, "leader completeness", faults=Faults(), views=3)
class TruncatesWhileCatchingUp(ViewstampedReplication):
    """A replica that learns of a later view removes requests not known to be committed.

    (VRR 5.2; Vanlightly, VR Revisited, part 3, 2022, and vsr-tlaplus)
    """

    def during_state_transfer(self, replica: Replica, view: int) -> Replica:
        stable = replace(replica.stable, view=view)
        log = replica.log[: replica.commit]
        return replace(replica, stable=stable, status=Normal(), normal=view, log=log)


@mutant(
    vr,
    "leader completeness",
    faults=TWO_CRASHES,
    network=Network(delivery=Delivery.DUPLICATING, capacity=6),
)
class ForgetsView(ViewstampedReplication):
    """A replica persists only nonces, and forgets in a crash which views it has left.

    (VRR 4.3; Michael, Ports, Sharma, Szekeres, DISC 2017)
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(Stable(0, after.recoveries)),) if after != before else ()


@mutant(
    vr,
    "leader completeness",
    faults=TWO_CRASHES,
    network=Network(delivery=Delivery.DUPLICATING, capacity=6),
)
class RecoversIntoEarlierView(ViewstampedReplication):
    """A replica recovers into the view of the others, which it had left before the crash.

    (VRR 4.3; Michael, Ports, Sharma, Szekeres, DISC 2017)
    """

    def view_to_rejoin(self, replica: Replica, view: int) -> int:
        return view


@mutant(vr, "leader completeness", faults=Faults(), views=3, clients=2, requests=2)
class StartsWithLongestLog(ViewstampedReplication):
    """A view starts with the longest log, regardless of its last normal view.

    (VRR 4.2, step 3; kimberlite.dev describes a similar bug)
    """

    def log_of_new_view(self, logs: Logs) -> Log:
        return max(logs, key=lambda report: (len(report[1].log), report[1].normal, report[0]))[
            1
        ].log


@mutant(vr, "leader completeness", faults=Faults())
class StartsWithShorterLog(ViewstampedReplication):
    """A view starts with a log of the latest normal view, but not with the longest."""

    def log_of_new_view(self, logs: Logs) -> Log:
        return max(logs, key=lambda report: (report[1].normal, -len(report[1].log), report[0]))[
            1
        ].log


@mutant(vr, "durability", faults=CRASH)
class RecoversFromAnyPrimary(ViewstampedReplication):
    """A replica recovers from the primary of an earlier view (VRR 4.3, step 3)."""

    def response_to_adopt(self, responses: Responses) -> RecoveryResponse | None:
        states = (response for _, response in responses if response.state)
        return min(states, key=lambda response: response.view, default=None)


@mutant(vr, "durability", faults=TWO_CRASHES, views=1)
class CountsOldResponses(ViewstampedReplication):
    """A recovering replica ignores nonces, and counts responses to earlier recoveries.

    (VRR 4.3, step 3)
    """

    def is_current_response(self, replica: Replica, response: RecoveryResponse) -> bool:
        return True


@mutant(vr, "durability", faults=TWO_CRASHES, views=1)
class ReusesNonce(ViewstampedReplication):
    """A replica always recovers with the same nonce (VRR 4.3, step 1)."""

    def next_nonce(self, stable: Stable) -> int:
        return 1


@mutant(vr, "durability", faults=CRASH)
class RecoversFromOneResponse(ViewstampedReplication):
    """A replica recovers from the first primary that responds (VRR 4.3, step 3)."""

    def may_rejoin(self, responses: Responses) -> bool:
        return True


@mutant(vr, "executed once", faults=Faults(), views=1, requests=2)
class AcceptsRequestTwice(ViewstampedReplication):
    """A primary accepts a request that is already in its log."""

    def is_new(self, replica: Replica, request: Request) -> bool:
        return True


@mutant(vr, "one log in a view", faults=Faults(), views=1, operations=2, requests=2)
class PreparesWithGaps(ViewstampedReplication):
    """A backup prepares a request without the earlier ones."""

    def is_next(self, replica: Replica, prepare: Prepare) -> bool:
        return prepare.op > replica.op


@mutant(vr, "durability", faults=Faults(), views=1)
class CommitsAlone(ViewstampedReplication):
    """A primary commits a request that no backup has prepared."""

    def is_committed(self, replica: Replica, status: Normal, op: int) -> bool:
        return True


@mutant(vr, "monotone commit", faults=Faults(), views=1)
class CommitDecreases(ViewstampedReplication):
    """A late message decreases a backup's commit-number."""

    def backup_commit(self, replica: Replica, commit: int) -> int:
        return commit


@mutant(vr, "leader completeness", faults=Faults())
class StartsWithOneLog(ViewstampedReplication):
    """A view starts with the first log that the primary receives."""

    def may_start_view(self, logs: Logs) -> bool:
        return True


@mutant(vr, "leader append only", faults=Faults(), clients=2, requests=2)
class SendsStateOfAnyView(ViewstampedReplication):
    """A replica serves a state transfer during a view change."""

    def may_send_state(self, replica: Replica, view: int) -> bool:
        return True


@mutant(vr, "one log in a view", faults=Faults(), clients=2)
class KeepsUncommittedLog(ViewstampedReplication):
    """State transfer into a later view keeps uncommitted requests."""

    def known_prefix(self, replica: Replica, view: int) -> int:
        return replica.op


@mutant(vr, "durability", faults=CRASH, views=1)
class RestartsWithEmptyLog(ViewstampedReplication):
    """A replica that has crashed continues in its view with an empty log.

    (VRR 4.3 warns of this bug)
    """

    def after_restart(self, node: NodeId, stable: Stable) -> Replica:
        return Replica(node, stable, Normal(), stable.view)


@mutant(vr, "durability", faults=CRASH)
class RespondsDuringViewChange(ViewstampedReplication):
    """A replica responds to a recovery request during a view change."""

    def may_respond_to_recovery(self, replica: Replica) -> bool:
        return True


@mutant(vr, "durability", faults=TWO_LOST_DISKS, views=1)
class RecoversWithoutDisk(ViewstampedReplication):
    """A replica that has lost its disk recovers as if it had never recovered before."""

    def after_disk_loss(self, node: NodeId) -> Replica:
        return Replica(node, Stable(0, 1), Recovering())


@mutant(vr, "leader completeness", faults=Faults())
class PreparesInOldViews(ViewstampedReplication):
    """A backup prepares requests of a view that it has left (VRR 8.1 warns of this bug)."""

    def may_prepare(self, replica: Replica, prepare: Prepare) -> bool:
        return True


@mutant(vr, "durability", faults=CRASH)
class ChangesViewWhileRecovering(ViewstampedReplication):
    """A recovering replica joins a view change, with its empty log (UWSysLab/tapir#15)."""

    def dispatch(self, replica: Replica, source: NodeId, message: Message) -> Step[Replica] | None:
        match replica.status, message:
            case Recovering(), StartViewChange(view) | DoViewChange(view) if view > replica.view:
                replica = replace(replica, status=ViewChange())
        return super().dispatch(replica, source, message)


@mutant(vr, "durability", faults=Faults(), nodes=4, views=1, operations=2, requests=2)
class PoolsAcksOfAllRequests(ViewstampedReplication):
    """A primary keeps one set of backups that have sent PrepareOk, not one for each request."""

    def is_committed(self, replica: Replica, status: Normal, op: int) -> bool:
        backups = {node for node, _ in status.prepared}
        is_acknowledged = not backups or any(up_to >= op for _, up_to in status.prepared)
        return is_acknowledged and self.quorum.is_quorum({replica.id, *backups})


@mutant(vr, "leader completeness", faults=Faults(), nodes=5)
class ComparesLastLogWithOwn(ViewstampedReplication):
    """A new primary compares its own log only with the one that completes the quorum."""

    def collect_log(self, replica: Replica, source: NodeId, change: DoViewChange) -> Step[Replica]:
        status = replica.status
        assert isinstance(status, ViewChange)
        logs = status.logs | {(source, change)}
        if source == replica.id or not self.may_start_view(logs):
            return super().collect_log(replica, source, change)
        own = DoViewChange(replica.view, replica.log, replica.normal, replica.commit)
        compared = frozenset({(replica.id, own), (source, change)})
        return self.start_view(replica, replace(status, logs=compared))


@mutant(vr, "termination", liveness=True, faults=Faults(), views=1)
class NeverResendsPrepare(ViewstampedReplication):
    """The heartbeat is always a Commit: it prevents a view change, but repairs no lost Prepare.

    (vmware-archive/haret#128)
    """

    def heartbeat(self, replica: Replica) -> Prepare | Commit:
        return Commit(replica.view, replica.commit)


@mutant(vr, "termination", liveness=True, faults=Faults(), views=1)
class AcknowledgesOnce(ViewstampedReplication):
    """A backup ignores a Prepare that is already in its log, although its PrepareOk may be lost.

    (vmware-archive/haret#128; penberg/vsr-rs#4)
    """

    def on_prepare(self, replica: Replica, prepare: Prepare) -> Step[Replica] | None:
        if self.may_prepare(replica, prepare) and prepare.op <= replica.op:
            return None
        return ViewstampedReplication.on_prepare(self, replica, prepare)


@mutant(vr, "termination", liveness=True, faults=CRASH, views=1)
class NeverResendsRecovery(ViewstampedReplication):
    """A recovering replica asks only once (penberg/vsr-rs#4)."""

    def timers(self, state: Replica) -> Iterable[Timer]:
        timers = ViewstampedReplication.timers(self, state)
        return [timer for timer in timers if timer is not Timer.RECOVER]


@mutant(vr, None, faults=Faults())
class SkipsViewChangeQuorum(ViewstampedReplication):
    """A replica sends DoViewChange without waiting for f others to leave the view.

    Safe: the wait only serves to make others remember the new view if the sender crashes (VRR 8.2).
    Here the sender has that view on its disk, and never recovers into an earlier one. The view
    still starts with the logs of a quorum.
    """

    def may_send_log(self, status: ViewChange, node_id: NodeId) -> bool:
        return True


@mutant(vr, "durability", faults=Faults(), nodes=5, views=6, clients=2, requests=2)
class CountsOldAcks(ViewstampedReplication):
    """A primary counts PrepareOk messages of an earlier view that it led.

    The old request must have been lost although a backup had it, which takes five replicas. The
    first primary then leads again in the sixth view. That is too deep for an exhaustive search, so
    the tests script the counterexample.
    """

    def is_current_ack(self, replica: Replica, ok: PrepareOk) -> bool:
        return True


@mutant(vr, "applied was requested", faults=Faults(), nodes=2, views=1, operations=2)
class RenumbersRequests(ViewstampedReplication):
    """A primary logs a request with its op-number in place of the client's request-number."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        assert isinstance(command, Request)
        return super().request(state, replace(command, number=state.op + 1))


@mutant(vr, "acknowledged was committed", faults=Faults(), views=1)
class RepliesAtOnce(ViewstampedReplication):
    """A primary replies to the client before any backup has the request (VRR 4.1, step 5)."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        step = super().request(state, command)
        return step and Step(step.state, (*step.effects, Reply(command)))


@mutant(vr, "restarted nodes take part", liveness=True, faults=CRASH, views=1)
class IgnoresItsDisk(ViewstampedReplication):
    """A replica retires after every crash, as if it had lost its disk."""

    def recover(self, node: NodeId, record: Hashable) -> Step[Replica]:
        return super().recover(node, None)
