"""Mutants of PBFT, one for each safety rule.

Each mutant is checked with the smallest number of views that exposes its bug.
"""

from typing import Any

from paxiom.impl.byzantine.pbft import (
    Commit,
    Entry,
    NewView,
    Pbft,
    Phase,
    Prepare,
    Prepared,
    PrePrepare,
    Proposal,
    Replica,
    Reported,
    ViewChange,
)
from paxiom.impl.names import NodeId
from paxiom.impl.requests import Request
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.pbft.model import pbft

SAFETY = "state machine safety"
ONE_VIEW: dict[str, Any] = {"found_at": {"views": 1}, "missed_at": {"requests": 1}}
TWO_VIEWS: dict[str, Any] = {"found_at": {"views": 2}, "missed_at": {"views": 1}}
TWO_SLOTS: dict[str, Any] = {"found_at": {"views": 1, "slots": 2}, "missed_at": {"slots": 1}}
# The bugs that need three views occur even without a Byzantine replica.
THREE_VIEWS: dict[str, Any] = {
    "found_at": {"views": 3, "faults": Faults()},
    "missed_at": {"views": 2},
    "slow": True,
}

bugs = Bugs(pbft, violates=SAFETY)


@bugs.add("B04", length=5, misconfiguration={"nodes": 3}, **ONE_VIEW)
class TooFewReplicas(Pbft):
    """Three replicas try to tolerate one Byzantine fault."""


@bugs.add("PB1", length=5, misconfiguration={"quorum": 2}, **ONE_VIEW)
class SmallQuorums(Pbft):
    """Every quorum is one replica too small."""


@bugs.add("B05", length=11, **ONE_VIEW)
class CountsAnyCommit(Pbft):
    """A replica counts COMMITs before a proposal is prepared, and regardless of their digest."""

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return True


@bugs.add("PB20", length=19, **TWO_VIEWS)
class CountsAnyPrepare(Pbft):
    """A replica counts PREPAREs regardless of their digest."""

    def counts_prepare(self, entry: Entry, prepare: Prepare) -> bool:
        return True


@bugs.add("PB2", length=14, **TWO_VIEWS)
class PreparedTooEarly(Pbft):
    """A proposal becomes prepared with one PREPARE too few."""

    def is_prepared(self, entry: Entry) -> bool:
        return self.weak.is_quorum(entry.prepares | {self.primary(entry.view)})


@bugs.add("PB3", length=19, **TWO_VIEWS)
class CountsThePrimaryTwice(Pbft):
    """The primary is counted twice: for its PRE-PREPARE and for a PREPARE."""

    def is_prepared(self, entry: Entry) -> bool:
        return self.weak.is_quorum(entry.prepares)


@bugs.add("PB4", length=14, **TWO_VIEWS)
class CommittedTooEarly(Pbft):
    """A request becomes committed with one COMMIT too few."""

    def is_committed(self, entry: Entry) -> bool:
        return self.weak.is_quorum(entry.commits)


@bugs.add("PB5", length=17, **TWO_VIEWS)
class StartsViewWithoutQuorum(Pbft):
    """A new view starts with VIEW-CHANGE messages from only 2f replicas."""

    def may_start_view(self, senders: frozenset[NodeId]) -> bool:
        return self.weak.is_quorum(senders)


@bugs.add("PB19", length=18, **TWO_VIEWS)
class SkipsCertificateValidation(Pbft):
    """Certificates are not checked: one signer may sign several times."""

    def is_valid_report(self, report: ViewChange) -> bool:
        return True


@bugs.add("PB6", length=18, **TWO_VIEWS)
class SkipsNewViewValidation(Pbft):
    """Backups accept the proposals of a NEW-VIEW without recomputing them."""

    def is_valid_new_view(self, message: NewView) -> bool:
        return True


@bugs.add(
    "B07",
    length=17,
    **TWO_VIEWS,
)
class IgnoresCertificates(Pbft):
    """A new view starts with null requests, ignoring the prepared certificates."""

    def choose(self, reported: Reported) -> Proposal:
        return None


@bugs.add("PB7", length=19, **TWO_VIEWS)
class CommitsInAbandonedView(Pbft):
    """A replica that has left a view still sends COMMIT in it."""

    def takes_part_in(self, replica: Replica, view: int) -> bool:
        return view == replica.view - (not replica.active)


@bugs.add("PB8", length=13, **ONE_VIEW)
class AcceptsTwoProposals(Pbft):
    """A backup accepts a second proposal for a slot."""

    def may_accept(self, replica: Replica, proposal: PrePrepare) -> bool:
        return True


@bugs.add("B06", length=35, **THREE_VIEWS)
class ChoosesTheLowestView(Pbft):
    """A new view proposes what was prepared in the earliest view."""

    def choose(self, reported: Reported) -> Proposal:
        return min(reported, key=lambda each: (each[1].view, each[0]))[1].request


@bugs.add("PB9", length=28, **THREE_VIEWS)
class ForgetsEarlierViews(Pbft):
    """A replica reports only what was prepared in the view that it leaves."""

    def report_prepared(self, replica: Replica) -> frozenset[Prepared]:
        return frozenset(each for each in replica.prepared if each.view == replica.view)


@bugs.add("PB12", violates="executed once", length=13, **TWO_SLOTS)
class ExecutesAgain(Pbft):
    """A request that is committed in two slots is executed twice."""

    def is_new(self, replica: Replica, request: Request) -> bool:
        return True


@bugs.add("PB13", violates="applied in order", length=7, **TWO_SLOTS)
class ExecutesOutOfOrder(Pbft):
    """A replica does not wait for earlier slots."""

    def may_execute(self, replica: Replica, entry: Entry) -> bool:
        return entry.phase is Phase.COMMITTED and entry.slot > replica.executed


@bugs.add(
    "PB14",
    violates="same order",
    length=7,
    found_at={"views": 2, "interval": 1},
    missed_at={"views": 1},
)
class TrustsOneCheckpoint(Pbft):
    """A checkpoint is stable as soon as one replica has it."""

    def is_stable(self, senders: frozenset[NodeId]) -> bool:
        return True


@bugs.survivor("PB10", found_at={"views": 2})
class IgnoresDigestsOfCommits(Pbft):
    """Once a proposal is prepared, a COMMIT counts regardless of its digest."""

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return entry.phase is Phase.PREPARED


@bugs.survivor("PB11", found_at={"views": 2})
class ExecutesUnprepared(Pbft):
    """A replica executes a request with 2f+1 COMMITs although it has not prepared it."""

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return commit.request == entry.request


@bugs.survivor("PB15", found_at={"views": 1, "slots": 3, "interval": 1, "requests": 1})
class HasNoWindow(Pbft):
    """A replica accepts proposals for any slot, which is safe but needs unbounded memory."""

    def is_in_window(self, replica: Replica, slot: int) -> bool:
        return slot > replica.stable.slot


@bugs.survivor("PB16", found_at={"views": 2})
class NeverSuspects(Pbft):
    """There is no view change timer, so a Byzantine primary is never replaced."""

    def suspects(self, replica: Replica) -> bool:
        return False


@bugs.survivor("PB17", found_at={"views": 2})
class NeverJoinsViewChange(Pbft):
    """A replica leaves a view only when its own timer fires."""

    def join_later_view(self, replica: Replica) -> int | None:
        return None


@bugs.survivor("PB18", found_at={"views": 2})
class LeavesGaps(Pbft):
    """A new view does not fill gaps with null requests, so later slots wait forever."""

    def fill_gap(self) -> frozenset[Proposal]:
        return frozenset()
