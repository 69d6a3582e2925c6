"""Recovery: a replica that has crashed gets its log from the others, since no log is on disk.

In VRR 4.3 nothing is on disk, so a crash makes a replica forget which views it has left. A view
change takes two rounds of messages, so that at least one of any f + 1 replicas remembers the new
view (VRR 8.2). That argument fails if replicas crash and recover one after another: all of them may
forget the new view, while the messages that they sent before crashing still help to start it
(Michael, Ports, Sharma, Szekeres, "Recovering Shared Objects Without Stable Storage", DISC 2017).

Here a replica persists its view before it sends messages in it, as in the original Viewstamped
Replication (VRR 8.2), and never recovers into an earlier view: if the others are still in an
earlier view, it resumes the view change. Nonces come from a persisted counter, as VRR 4.3 suggests.
Only the view and this counter survive a crash. A replica that has lost its disk has no fresh nonce,
and no longer participates.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step
from paxiom.impl.vr.core import (
    Message,
    Normal,
    Recovering,
    Recovery,
    RecoveryResponse,
    Replica,
    Replication,
    Retired,
    Stable,
    State,
    Timer,
)

Responses = frozenset[tuple[NodeId, RecoveryResponse]]


@dataclass(frozen=True, slots=True, kw_only=True)
class ViewstampedReplication(Replication):
    """Viewstamped Replication among ``nodes``, which take turns as primary in this order.

    Any two quorums must intersect; ``majority(nodes)`` is VRR's f + 1 of 2f + 1.
    """

    # Rules: recovery.

    def after_restart(self, node: NodeId, stable: Stable) -> Replica:
        """After a crash, do not participate until the log is recovered (VRR 4.3)."""
        return Replica(node, stable, Recovering())

    def next_nonce(self, stable: Stable) -> int:
        """Use a fresh nonce for each recovery (VRR 4.3)."""
        return stable.recoveries + 1

    def may_respond_to_recovery(self, replica: Replica) -> bool:
        """Respond to a recovering replica only with status normal (VRR 4.3, step 2)."""
        return isinstance(replica.status, Normal)

    def is_current_response(self, replica: Replica, response: RecoveryResponse) -> bool:
        """Count only responses to the current recovery (VRR 4.3, step 3)."""
        return response.nonce == replica.stable.recoveries

    def may_rejoin(self, responses: Responses) -> bool:
        """Wait for f + 1 responses, so that one has the latest view (VRR 4.3, step 3)."""
        return self.quorum.is_quorum({node for node, _ in responses})

    def response_to_adopt(self, responses: Responses) -> RecoveryResponse | None:
        """Adopt the state of the primary of the latest view reported (VRR 4.3, step 3)."""
        latest = max(response.view for _, response in responses)
        states = (
            response for _, response in responses if response.view == latest and response.state
        )
        return max(states, key=recency, default=None)

    def view_to_rejoin(self, replica: Replica, view: int) -> int:
        """Never rejoin a view below the persisted view: pre-crash messages still count."""
        return max(view, replica.view)

    def after_disk_loss(self, node: NodeId) -> Replica:
        """Retire after a disk loss: the replica might reuse a nonce, or rejoin an earlier view."""
        return Replica(node, status=Retired())

    # Events.

    def recover(self, node: NodeId, record: Hashable) -> Step[Replica]:
        """Request the state from the others, with a fresh nonce (VRR 4.3, step 1)."""
        if not isinstance(record, Stable):
            return Step(self.after_disk_loss(node))
        stable = replace(record, recoveries=self.next_nonce(record))
        replica = self.after_restart(node, stable)
        return Step(replica, (*self.persist(record, stable), *self.request_recovery(replica)))

    def timers(self, state: Replica) -> Iterable[Timer]:
        """A recovering replica retries when responses are late."""
        is_recovering = isinstance(state.status, Recovering)
        return (Timer.RECOVER,) if is_recovering else Replication.timers(self, state)

    def fire(self, state: Replica, timer: Hashable) -> Step[Replica]:
        """Resend the request for recovery, or handle another timer."""
        if timer is Timer.RECOVER:
            return Step(state, self.request_recovery(state))
        return Replication.fire(self, state, timer)

    def dispatch(self, replica: Replica, source: NodeId, message: Message) -> Step[Replica] | None:
        """A recovering replica ignores everything but recovery responses (VRR 4.3)."""
        match replica.status, message:
            case Recovering(), RecoveryResponse():
                return self.on_recovery_response(replica, source, message)
            case ((Recovering() | Retired()), _):
                return None
            case _, Recovery():
                return self.on_recovery(replica, source, message)
            case _:
                return Replication.dispatch(self, replica, source, message)

    # Recovery.

    def request_recovery(self, replica: Replica) -> tuple[Send, ...]:
        """Request the state from all others (VRR 4.3, step 1)."""
        return self.send_to_others(replica, Recovery(replica.stable.recoveries))

    def on_recovery(
        self, replica: Replica, source: NodeId, recovery: Recovery
    ) -> Step[Replica] | None:
        """Respond with the view; the primary adds its state (VRR 4.3, step 2)."""
        if not self.may_respond_to_recovery(replica):
            return None
        is_primary = self.primary(replica.view) == replica.id
        state = State(replica.log, replica.commit) if is_primary else None
        response = RecoveryResponse(replica.view, recovery.nonce, state)
        return Step(replica, (Send(source, response),))

    def on_recovery_response(
        self, replica: Replica, source: NodeId, response: RecoveryResponse
    ) -> Step[Replica] | None:
        """Rejoin with the primary's state after enough responses (VRR 4.3, step 3)."""
        status = replica.status
        assert isinstance(status, Recovering), f"{replica.id} is not recovering"
        previous = {(node, old) for node, old in status.responses if node == source}
        if not self.is_current_response(replica, response) or any(
            recency(old) >= recency(response) for _, old in previous
        ):
            return None
        responses = status.responses - previous | {(source, response)}
        adopted = self.response_to_adopt(responses) if self.may_rejoin(responses) else None
        if adopted is None or adopted.state is None:
            return Step(replace(replica, status=Recovering(responses)))
        return self.rejoin(replica, adopted.view, adopted.state)

    def rejoin(self, replica: Replica, view: int, state: State) -> Step[Replica]:
        """Enter the current view, or resume the view change to a later, persisted view."""
        target_view = self.view_to_rejoin(replica, view)
        if target_view == view:
            return self.enter_view(replica, view, state.log, state.commit)
        replica = replace(replica, log=state.log, normal=view)
        commit = self.backup_commit(replica, state.commit)
        return self.change_view(replace(replica, commit=commit), target_view)


def recency(response: RecoveryResponse) -> tuple[int, int]:
    """Return a key that orders responses: by view, then by the length of the log."""
    return response.view, len(response.state.log) if response.state else -1
