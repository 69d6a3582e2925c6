"""Viewstamped Replication's properties: those of any replicated log, and some about views.

Source: Liskov and Cowling, "Viewstamped Replication Revisited", MIT-CSAIL-TR-2012-021 (2012),
section 8. Views correspond to terms, and primaries to leaders. Entries carry no view number: a
replica's log belongs to the last view in which its status was normal.
"""

from dataclasses import dataclass
from typing import ClassVar

from paxiom.spec.properties import replicated_log as replication
from paxiom.spec.properties.replicated_log import (
    LogHistory,
    Names,
    acknowledged_was_committed,
    applied_in_order,
    applied_was_requested,
    commit_within_log,
    durability,
    election_safety,
    entry_at,
    first_difference,
    has,
    leader_append_only,
    leader_completeness,
    monotone_commit,
    monotone_term,
    some_commit,
    sound_commit_index,
    stable_committed_prefix,
    state_machine_safety,
)
from paxiom.spec.property import Explanation, Subject, always, always_eventually, reachable


@dataclass(frozen=True, slots=True)
class VrReplica(replication.LogReplica):
    """The observation of a node; ``normal`` is the last view in which its status was normal."""

    era: ClassVar[str] = "view"

    normal: int
    primary: bool = False
    recovering: bool = False

    @property
    def leads(self) -> bool:
        """Whether the node is the primary of a view that has started."""
        return self.primary


def _logs_diverge(names: Names, one: VrReplica, other: VrReplica) -> Explanation:
    at = first_difference(one.log, other.log)
    return Explanation(
        f"In view {one.normal}, {names[0]} has {entry_at(one.log, at)} at index {at}, and "
        f"{names[1]} {entry_at(other.log, at)}."
    )


@always(Subject.PAIR, explain=_logs_diverge)
def one_log_in_a_view(one: VrReplica, other: VrReplica) -> bool:
    """For any two logs of the same view, one is a prefix of the other."""
    common = min(len(one.log), len(other.log))
    return one.normal != other.normal or one.log[:common] == other.log[:common]


def _executed_twice(history: LogHistory) -> Explanation:
    entries = [committed.entry for committed in history.committed]
    duplicates = sorted(
        (committed for committed in history.committed if entries.count(committed.entry) > 1),
        key=str,
    )
    indexes = " and ".join(
        str(committed.index) for committed in duplicates if committed.entry == duplicates[0].entry
    )
    return Explanation(
        f"{duplicates[0].entry} was executed at the indexes {indexes}.", tuple(duplicates)
    )


@always(Subject.HISTORY, explain=_executed_twice)
def executed_once(history: LogHistory) -> bool:
    """No request is executed at two indexes, however often its client sends it."""
    entries = [committed.entry for committed in history.committed]
    return len(entries) == len(set(entries))


@always_eventually(Subject.NODE)
def recovery_completes(replica: VrReplica) -> bool:
    """No replica stays in recovery, even if there is no request for it to execute."""
    return not replica.recovering


@reachable(Subject.HISTORY)
def a_commit_in_a_later_view(history: LogHistory) -> bool:
    """Some request is not applied until after a view change."""
    return any(committed.term > 0 for committed in history.committed)


@reachable(Subject.NODE_AND_HISTORY)
def a_primary_inherits_a_commit(replica: VrReplica, history: LogHistory) -> bool:
    """A primary has an entry that was committed in an earlier view."""
    earlier = (committed for committed in history.committed if committed.term < replica.term)
    return replica.leads and any(has(replica, committed) for committed in earlier)


SAFETY = (
    election_safety,
    leader_append_only,
    one_log_in_a_view,
    leader_completeness,
    state_machine_safety,
    durability,
    applied_was_requested,
    executed_once,
    monotone_term,
    monotone_commit,
    stable_committed_prefix,
    commit_within_log,
    sound_commit_index,
    applied_in_order,
    acknowledged_was_committed,
)
REACHABILITY = (some_commit, a_primary_inherits_a_commit, a_commit_in_a_later_view)
