"""Zab's properties: transactions are delivered in a total order that respects primary order.

Source: Junqueira, Reed and Serafini, "Zab: High-performance broadcast for primary-backup systems",
DSN 2011, which requires integrity, total order, agreement, local primary order, global primary
order and primary integrity. Deliveries are recorded as commits in the history of
:mod:`.replicated_log`, with epochs as terms. Total order and agreement then mean that no two nodes
ever deliver different transactions at an index, and no node skips an index.
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from paxiom.spec.properties import replicated_log as replication
from paxiom.spec.properties.replicated_log import (
    CommittedEntry,
    LogHistory,
    Names,
    applied_in_order,
    commit_within_log,
    durability,
    election_safety,
    entry_at,
    first_difference,
    leader_append_only,
    leader_completeness,
    monotone_commit,
    monotone_term,
    sound_commit_index,
    stable_committed_prefix,
    state_machine_safety,
)
from paxiom.spec.property import Explanation, Subject, always, implementation_rule, reachable, step


@dataclass(frozen=True, slots=True)
class Transaction:
    """A command with its zxid: the primary's epoch and a counter."""

    epoch: int
    counter: int
    command: Hashable

    @property
    def zxid(self) -> tuple[int, int]:
        """The transaction ID."""
        return self.epoch, self.counter

    def __str__(self) -> str:
        return f"transaction {self.epoch}.{self.counter} ({self.command})"


History = tuple[Transaction, ...]


@dataclass(frozen=True, slots=True)
class ZabReplica(replication.LogReplica):
    """The observation of a node: ``term`` is its current epoch, and ``log`` its history.

    A node delivers transactions as soon as they commit. ``primary`` is set once the prospective
    leader has selected the epoch's initial history.
    """

    era: ClassVar[str] = "epoch"

    log: History
    promised: int
    primary: bool = False

    @property
    def leads(self) -> bool:
        """Whether the node is the primary."""
        return self.primary

    @property
    def delivery(self) -> History:
        """The delivered transactions, in order."""
        return self.log[: self.applied]


# --- the paper's properties -----------------------------------------------------------------------


def _transaction(committed: CommittedEntry) -> Transaction:
    assert isinstance(committed.entry, Transaction), f"{committed} is not a Zab transaction"
    return committed.entry


def _not_broadcast(history: LogHistory) -> Explanation:
    unexpected = [
        committed for committed in history.committed if not _was_broadcast(history, committed)
    ]
    names = ", ".join(
        f"{committed.entry} at index {committed.index}" for committed in sorted(unexpected, key=str)
    )
    return Explanation(f"Delivered, but never broadcast by a primary: {names}.", tuple(unexpected))


def _was_broadcast(history: LogHistory, committed: CommittedEntry) -> bool:
    transaction = _transaction(committed)
    led_epochs = {epoch for epoch, _ in history.leaders}
    return transaction.command in history.proposed and transaction.epoch in led_epochs


@always(Subject.HISTORY, explain=_not_broadcast)
def integrity(history: LogHistory) -> bool:
    """Every transaction delivered was requested by a client and broadcast by a leader."""
    return all(_was_broadcast(history, committed) for committed in history.committed)


def _counters(replica: ZabReplica) -> dict[int, list[int]]:
    """Map each epoch to the counters of its delivered transactions, in order."""
    by_epoch: dict[int, list[int]] = {}
    for transaction in replica.delivery:
        by_epoch.setdefault(transaction.epoch, []).append(transaction.counter)
    return by_epoch


def _in_order(counters: list[int]) -> bool:
    return counters == list(range(1, len(counters) + 1))


def _out_of_order(names: Names, replica: ZabReplica) -> Explanation:
    by_epoch = _counters(replica)
    epoch = min(epoch for epoch, counters in by_epoch.items() if not _in_order(counters))
    zxids = ", ".join(f"{epoch}.{counter}" for counter in by_epoch[epoch])
    return Explanation(f"From epoch {epoch}, {names[0]} has delivered {zxids}, in this order.")


@always(Subject.NODE, explain=_out_of_order)
def local_primary_order(replica: ZabReplica) -> bool:
    """A node delivers each primary's transactions in broadcast order, without gaps."""
    return all(map(_in_order, _counters(replica).values()))


def _epochs_out_of_order(names: Names, replica: ZabReplica) -> Explanation:
    pairs = zip(replica.delivery, replica.delivery[1:], strict=False)
    first, second = next(pair for pair in pairs if pair[0].epoch > pair[1].epoch)
    return Explanation(f"{names[0]} has delivered {first} before {second}.")


@always(Subject.NODE, explain=_epochs_out_of_order)
def global_primary_order(replica: ZabReplica) -> bool:
    """A node delivers the transactions of earlier primaries first."""
    epochs = [transaction.epoch for transaction in replica.delivery]
    return epochs == sorted(epochs)


def _inherited(replica: ZabReplica) -> int:
    """Return the number of transactions in the replica's history that precede its current epoch."""
    own_positions = (
        at for at, transaction in enumerate(replica.log) if transaction.epoch == replica.term
    )
    return next(own_positions, len(replica.log))


def _has_broadcast(replica: ZabReplica) -> bool:
    return replica.leads and _inherited(replica) < len(replica.log)


def _missed(replica: ZabReplica, history: LogHistory) -> list[CommittedEntry]:
    """Return the transactions of earlier epochs that some node delivered, but not this primary."""
    delivered = replica.log[: min(_inherited(replica), replica.applied)]
    return [
        committed
        for committed in history.committed
        if _transaction(committed).epoch < replica.term
        and delivered[committed.index - 1 : committed.index] != (committed.entry,)
    ]


def _broadcast_too_early(names: Names, replica: ZabReplica, history: LogHistory) -> Explanation:
    if missed := _missed(replica, history):
        first = min(missed, key=lambda committed: committed.index)
        what = f"{first.entry} was delivered at index {first.index}"
        return Explanation(
            f"{names[0]}, primary of epoch {replica.term}, has broadcast; {what}, but "
            f"{names[0]} had not delivered it first.",
            (first,),
        )
    inherited = _inherited(replica)
    noun = "transaction" if inherited == 1 else "transactions"
    return Explanation(
        f"{names[0]}, primary of epoch {replica.term}, has broadcast, but delivered only "
        f"{replica.applied} of the {inherited} {noun} of its initial history."
    )


@always(Subject.NODE_AND_HISTORY, explain=_broadcast_too_early)
def primary_integrity(replica: ZabReplica, history: LogHistory) -> bool:
    """Before it broadcasts, a primary delivers every transaction delivered from earlier epochs.

    It must also have delivered all the transactions that it has inherited.
    """
    return not _has_broadcast(replica) or (
        replica.applied >= _inherited(replica) and not _missed(replica, history)
    )


# --- supporting invariants ------------------------------------------------------------------------


def _last_common(one: ZabReplica, other: ZabReplica) -> int:
    """Find the last index at which both histories have the same zxid."""
    common = range(min(len(one.log), len(other.log)), 0, -1)
    return next((n for n in common if one.log[n - 1].zxid == other.log[n - 1].zxid), 0)


def _histories_differ(names: Names, one: ZabReplica, other: ZabReplica) -> Explanation:
    last = _last_common(one, other)
    at = first_difference(one.log, other.log)
    epoch, counter = one.log[last - 1].zxid
    return Explanation(
        f"Both histories have a transaction {epoch}.{counter} at index {last}, but at index {at} "
        f"{names[0]} has {entry_at(one.log, at)} and {names[1]} {entry_at(other.log, at)}."
    )


@always(Subject.PAIR, explain=_histories_differ)
def one_history_for_a_zxid(one: ZabReplica, other: ZabReplica) -> bool:
    """Two histories that have the same zxid at an index are the same up to that index."""
    last = _last_common(one, other)
    return one.log[:last] == other.log[:last]


def _joined_without_promise(names: Names, replica: ZabReplica) -> Explanation:
    return Explanation(
        f"{names[0]} has joined epoch {replica.term}, but promised only epoch {replica.promised}."
    )


@implementation_rule
@always(Subject.NODE, explain=_joined_without_promise)
def joined_epoch_was_promised(replica: ZabReplica) -> bool:
    """A node joins no epoch that it has not promised."""
    return replica.term <= replica.promised


def _promise_decreased(names: Names, before: ZabReplica, after: ZabReplica) -> Explanation:
    return Explanation(
        f"{names[0]} lowered its promised epoch from {before.promised} to {after.promised}."
    )


@implementation_rule
@step(Subject.NODE, explain=_promise_decreased)
def monotone_promise(before: ZabReplica | None, after: ZabReplica | None) -> bool:
    """A node's promised epoch never decreases between crashes."""
    return before is None or after is None or before.promised <= after.promised


SAFETY = (
    election_safety,
    integrity,
    state_machine_safety,
    sound_commit_index,
    local_primary_order,
    global_primary_order,
    primary_integrity,
    leader_completeness,
    durability,
    leader_append_only,
    one_history_for_a_zxid,
    commit_within_log,
    joined_epoch_was_promised,
    monotone_promise,
    monotone_term,
    monotone_commit,
    stable_committed_prefix,
    applied_in_order,
)


# --- reachability and liveness --------------------------------------------------------------------


@reachable(Subject.HISTORY)
def delivered_in_a_later_epoch(history: LogHistory) -> bool:
    """A transaction is first delivered in a later epoch than that of its primary."""
    return any(committed.term > _transaction(committed).epoch for committed in history.committed)


@reachable(Subject.NODE)
def history_carried_over(replica: ZabReplica) -> bool:
    """A leader begins an epoch with a history that is not empty."""
    return replica.leads and _inherited(replica) > 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ZabProgress(ZabReplica):
    """The observation of a node for termination, once the oracle always names ``elected``."""

    elected: str

    def is_electable(self, group: Mapping[str, Self], nodes: frozenset[str]) -> bool:
        """Whether ``group`` is a quorum with the elected node, which is assumed to run."""
        return self.elected in group and self.is_quorum(frozenset(group), nodes)


LATER = (delivered_in_a_later_epoch, history_carried_over)  # these goals require two epochs
