"""Mutants of PBFT, at least one for each rule.

Each mutant is checked with the smallest number of views that exposes its bug.
"""

from dataclasses import replace

from paxiom.impl.byzantine.pbft import (
    Checkpoint,
    Commit,
    Entry,
    Executed,
    NewView,
    Pbft,
    Phase,
    Prepare,
    Prepared,
    PrePrepare,
    Proposal,
    Replica,
    Reported,
    Stable,
    ViewChange,
)
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Reply, Step
from paxiom.impl.requests import Request
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.pbft.model import pbft


@mutant(pbft, "state machine safety", nodes=3, views=1)
class TooFewReplicas(Pbft):
    """Three replicas try to tolerate one Byzantine fault."""


@mutant(pbft, "state machine safety", quorum=2, views=1)
class SmallQuorums(Pbft):
    """Every quorum is one replica too small."""


@mutant(pbft, "state machine safety", views=1)
class CountsAnyCommit(Pbft):
    """A replica counts COMMITs before a proposal is prepared, and regardless of their digest."""

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return True


@mutant(pbft, "state machine safety")
class CountsAnyPrepare(Pbft):
    """A replica counts PREPAREs regardless of their digest."""

    def counts_prepare(self, entry: Entry, prepare: Prepare) -> bool:
        return True


@mutant(pbft, "state machine safety")
class PreparedTooEarly(Pbft):
    """A proposal becomes prepared with one PREPARE too few."""

    def is_prepared(self, entry: Entry) -> bool:
        return self.weak.is_quorum(entry.prepares | {self.primary(entry.view)})


@mutant(pbft, "state machine safety")
class CountsThePrimaryTwice(Pbft):
    """The primary is counted twice: for its PRE-PREPARE and for a PREPARE."""

    def is_prepared(self, entry: Entry) -> bool:
        return self.weak.is_quorum(entry.prepares)


@mutant(pbft, "state machine safety")
class CommittedTooEarly(Pbft):
    """A request becomes committed with one COMMIT too few."""

    def is_committed(self, entry: Entry) -> bool:
        return self.weak.is_quorum(entry.commits)


@mutant(pbft, "state machine safety")
class StartsViewWithoutQuorum(Pbft):
    """A new view starts with VIEW-CHANGE messages from only 2f replicas."""

    def may_start_view(self, senders: frozenset[NodeId]) -> bool:
        return self.weak.is_quorum(senders)


@mutant(pbft, "state machine safety")
class CountsOneSenderTwice(Pbft):
    """A backup counts the reports in a NEW-VIEW, although two of them may have one sender."""

    def has_enough_reports(self, message: NewView) -> bool:
        return len(message.reports) >= len(self.nodes) - self.tolerates


@mutant(pbft, "state machine safety")
class SkipsCertificateValidation(Pbft):
    """Certificates are not checked: one signer may sign several times."""

    def is_valid_report(self, report: ViewChange) -> bool:
        return True


@mutant(pbft, "state machine safety")
class SkipsNewViewValidation(Pbft):
    """Backups accept the proposals of a NEW-VIEW without recomputing them."""

    def is_valid_new_view(self, message: NewView) -> bool:
        return True


@mutant(pbft, "state machine safety", requests=1)
class AcceptsNullProposals(Pbft):
    """A NEW-VIEW may propose the null request for any slot, as if that could do no harm."""

    def is_valid_new_view(self, message: NewView) -> bool:
        expected = self.proposals(message.reports)
        nulls = {(slot, None) for slot, _ in expected}
        return len(message.proposals) == len(expected) and message.proposals <= expected | nulls


@mutant(pbft, "state machine safety")
class IgnoresCertificates(Pbft):
    """A new view starts with null requests, ignoring the prepared certificates."""

    def choose(self, reported: Reported) -> Proposal:
        return None


@mutant(pbft, "state machine safety")
class CommitsInAbandonedView(Pbft):
    """A replica that has left a view still sends COMMIT in it."""

    def takes_part_in(self, replica: Replica, view: int) -> bool:
        return view == replica.view - (not replica.active)


@mutant(pbft, "state machine safety", views=1)
class AcceptsTwoProposals(Pbft):
    """A backup accepts a second proposal for a slot."""

    def may_accept(self, replica: Replica, proposal: PrePrepare) -> bool:
        return True


@mutant(pbft, "state machine safety", views=3, faults=Faults())
class ChoosesTheLowestView(Pbft):
    """A new view proposes what was prepared in the earliest view."""

    def choose(self, reported: Reported) -> Proposal:
        return min(reported, key=lambda pair: (pair[1].view, pair[0]))[1].request


@mutant(pbft, "state machine safety", views=3, faults=Faults())
class ForgetsEarlierViews(Pbft):
    """A replica reports only what was prepared in the view that it leaves."""

    def report_prepared(self, replica: Replica) -> frozenset[Prepared]:
        return frozenset(
            certificate for certificate in replica.prepared if certificate.view == replica.view
        )


@mutant(pbft, "refines Pbft", views=3, requests=1, refinement=True)
class AcceptsOldReports(Pbft):
    """A NEW-VIEW may carry the reports of an earlier view, which miss what was prepared since."""

    def is_report_for(self, report: ViewChange, view: int) -> bool:
        return True


@mutant(pbft, "applied was requested", requests=1, faults=Faults())
class RenumbersRequests(Pbft):
    """A new view proposes a prepared request under a new number, which no client has sent."""

    def choose(self, reported: Reported) -> Proposal:
        request = Pbft.choose(self, reported)
        return None if request is None else replace(request, number=request.number + 1)


@mutant(pbft, "execution is final", slots=2, interval=1, nodes=2, faults=Faults())
class RestoresOldCheckpoint(Pbft):
    """A replica takes the state of a stable checkpoint although it has executed later slots."""

    def may_restore(self, replica: Replica, stable: Stable) -> bool:
        return True


@mutant(pbft, "executed once", views=1, slots=2)
class ExecutesAgain(Pbft):
    """A request that is committed in two slots is executed twice."""

    def is_new(self, replica: Replica, request: Request) -> bool:
        return True


@mutant(pbft, "applied in order", views=1, slots=2)
class ExecutesOutOfOrder(Pbft):
    """A replica does not wait for earlier slots."""

    def may_execute(self, replica: Replica, entry: Entry) -> bool:
        return entry.phase is Phase.COMMITTED and entry.slot > replica.executed


@mutant(pbft, "same order", interval=1)
class TrustsOneCheckpoint(Pbft):
    """A checkpoint is stable as soon as one replica has it."""

    def is_stable(self, senders: frozenset[NodeId]) -> bool:
        return True


@mutant(pbft, "state machine safety")
class TrustsOneAnswer(Pbft):
    """A replica that has fallen behind executes what another sends it, without certificates."""

    def may_catch_up(self, answer: Executed) -> bool:
        return True


@mutant(pbft, "state machine safety")
class ExecutesOncePrepared(Pbft):
    """A replica executes a prepared request tentatively, but never rolls it back (PBFT 5.1)."""

    def may_execute(self, replica: Replica, entry: Entry) -> bool:
        return entry.phase is not Phase.ACCEPTED and entry.slot == replica.executed + 1


@mutant(pbft, "termination", liveness=True, faults=Faults(), nodes=2)
class PrimaryNeverTimesOut(Pbft):
    """Only backups have a timer, so a primary that is left behind never catches up.

    (PBFT 4.4; hyperledger-labs/minbft#97)
    """

    def suspects(self, replica: Replica) -> bool:
        return Pbft.suspects(self, replica) and not self.is_primary(replica)


@mutant(pbft, "termination", liveness=True, faults=Faults(), nodes=2)
class WaitsForRetries(Pbft):
    """A new primary proposes only requests that arrive again, which may be after each timeout."""

    def requests_to_propose(self, replica: Replica) -> frozenset[Request]:
        return frozenset()


@mutant(
    pbft, "termination", nodes=2, requests=3, slots=3, interval=1, faults=Faults(), liveness=True
)
class SendsCheckpointsOnce(Pbft):
    """A replica never repeats a checkpoint, so the window stays full if they are lost.

    A new view replaces the messages about a slot, but not the checkpoints.
    """

    def checkpoints_to_repeat(self, replica: Replica) -> list[Checkpoint]:
        return []


@mutant(pbft, "termination", liveness=True, faults=Faults())
class NeverAnswersReports(Pbft):
    """A replica that has left its view alone executes nothing until the others follow it.

    (PBFT as published; hyperledger-archives/fabric#1120)
    """

    def answer_report(self, replica: Replica) -> Executed | None:
        return None


@mutant(pbft, None)
class IgnoresDigestsOfCommits(Pbft):
    """Once a proposal is prepared, a COMMIT counts regardless of its digest.

    Safe: only one request can be prepared in a slot and view, so every correct replica's COMMIT has
    the right digest. A Byzantine replica could as well have sent the right one. With real
    signatures, however, such COMMITs would not form a certificate that lets others catch up.
    """

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return entry.phase is Phase.PREPARED


@mutant(pbft, None)
class ExecutesUnprepared(Pbft):
    """A replica executes a request with 2f+1 COMMITs although it has not prepared it.

    Safe: f+1 of those COMMITs come from correct replicas that have prepared the request, and every
    later view starts with the report of one of them. The replica then sends no COMMIT of its own,
    so others may have to time out and catch up.
    """

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return commit.request == entry.request


@mutant(pbft, "state machine safety", views=1, interval=1)
class HasNoLowWaterMark(Pbft):
    """A replica accepts a proposal for a slot that its stable checkpoint has replaced."""

    def is_in_window(self, replica: Replica, slot: int) -> bool:
        return 0 < slot <= replica.stable.slot + 2 * self.interval


@mutant(pbft, None, views=1, slots=3, interval=1, requests=3, nodes=2, faults=Faults())
class HasNoWindow(Pbft):
    """A replica accepts proposals for any slot after its stable checkpoint.

    Safe: agreement on a slot does not depend on its number. But a Byzantine primary can fill the
    replicas' memory, or use so high a slot that the next view has a vast gap to fill (PBFT 4.2).
    """

    def is_in_window(self, replica: Replica, slot: int) -> bool:
        return slot > replica.stable.slot


@mutant(pbft, None, nodes=2, requests=1, operations=2, slots=2, faults=Faults())
class WaitsForSupersededRequests(Pbft):
    """A replica waits forever for a request, although a later one of its client was executed.

    Safe: waiting makes a replica time out, and propose the request if it is the primary. A
    Byzantine primary could cause both anyway, and ``is_new`` still prevents the execution. The cost
    is that view changes never end, and that the replica no longer helps others to catch up.
    """

    def still_waiting(self, replica: Replica) -> frozenset[Request]:
        return replica.waiting - frozenset(replica.state)


@mutant(pbft, "termination", liveness=True, faults=Faults(), nodes=2)
class NeverSuspects(Pbft):
    """There is no view change timer, so a view that makes no progress is never replaced."""

    def suspects(self, replica: Replica) -> bool:
        return False


@mutant(pbft, None)
class NeverJoinsViewChange(Pbft):
    """A replica leaves a view only when its own timer fires.

    Safe: the rule only decides when a replica leaves its view, and safety never requires it to
    leave. It costs progress if a request has reached only f+1 replicas, whose view change then
    lacks a quorum. In the model, every replica knows every request.
    """

    def join_later_view(self, replica: Replica) -> int | None:
        return None


@mutant(pbft, "termination", liveness=True, faults=Faults(), nodes=2, requests=2, slots=2)
class LeavesGaps(Pbft):
    """A new view does not fill gaps with null requests, so later slots wait forever."""

    def fill_gap(self) -> frozenset[Proposal]:
        return frozenset()


@mutant(pbft, "acknowledged was committed", views=1)
class RepliesOncePrepared(Pbft):
    """A replica replies once a request is prepared, but clients still wait for only f+1 replies."""

    def advance(self, replica: Replica, entry: Entry) -> Step[Replica]:
        step = super().advance(replica, entry)
        if entry.request and entry.phase is Phase.ACCEPTED and self.is_prepared(entry):
            return Step(step.state, (*step.effects, Reply(entry.request)))
        return step
