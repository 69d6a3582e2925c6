"""PBFT: the messages that a Byzantine replica can send."""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from itertools import combinations, permutations, product

from paxiom.impl.byzantine.pbft.core import (
    Checkpoint,
    Commit,
    Committed,
    Entry,
    Executed,
    Message,
    NewView,
    Prepare,
    Prepared,
    PrePrepare,
    Reports,
    Stable,
    ViewChange,
)
from paxiom.impl.byzantine.pbft.view_change import ViewChanges
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step, broadcast


@dataclass(frozen=True, slots=True)
class Evidence:
    """The signed votes, certificates and reports that a Byzantine replica has collected."""

    checkpoints: frozenset[tuple[NodeId, Checkpoint]] = frozenset()
    prepares: frozenset[tuple[NodeId, Prepare]] = frozenset()
    prepared: frozenset[Prepared] = frozenset()
    reports: Reports = frozenset()


@dataclass(frozen=True, slots=True, kw_only=True)
class Pbft(ViewChanges):
    """PBFT, with all Byzantine messages for the first ``views`` views and ``slots`` slots.

    Fewer than a third of the ``nodes`` may be Byzantine. A ``quorum`` has 2f+1 of 3f+1 nodes. If
    ``byzantine_node`` is given, any other Byzantine replica stays silent.
    """

    broadcast_types = (PrePrepare, Prepare, Commit, Checkpoint, ViewChange, NewView)

    views: int = 2
    slots: int = 1
    byzantine_node: NodeId | None = None

    def byzantine_messages(self, node: NodeId) -> Iterator[Message]:
        """Yield every message that ``node`` can sign on its own, for every view and slot."""
        if self.byzantine_node not in (None, node):
            return
        for view, slot in product(range(self.views), range(1, self.slots + 1)):
            fillers = self.fill_gap() if view else ()
            for request in (*self.initial_requests, *fillers):
                if node == self.primary(view) and request is not None:
                    yield PrePrepare(view, slot, request)
                yield Prepare(view, slot, request)
                yield Commit(view, slot, request)
        yield from self._checkpoints()
        yield from self._answers()
        yield from self._provable(node, Evidence())

    def _checkpoints(self) -> Iterator[Checkpoint]:
        for slot in range(self.interval, self.slots + 1, self.interval):
            yield from (
                Checkpoint(slot, each) for each in permutations(self.initial_requests, slot)
            )

    def _answers(self) -> Iterator[Executed]:
        """Yield answers with an incomplete certificate."""
        for slot, request in product(range(1, self.slots + 1), self.initial_requests):
            yield Executed(Stable(), frozenset({Committed(0, slot, request, complete=False)}))

    def byzantine_receive(
        self, collected: Hashable, node: NodeId, source: NodeId, message: Message
    ) -> Step[Hashable] | None:
        """Build certificates from PREPAREs, and NEW-VIEW messages from VIEW-CHANGE reports."""
        if self.byzantine_node not in (None, node):
            return None
        before = collected if isinstance(collected, Evidence) else Evidence()
        match message:
            case Prepare() if source != self.primary(message.view):
                after = self._count(before, node, source, message)
            case Checkpoint() if self.views > 1:
                vote = source, message
                after = replace(before, checkpoints=before.checkpoints | {vote})
            case ViewChange() if self.primary(message.view) == node:
                after = replace(before, reports=before.reports | {(source, message)})
            case _:
                return None
        if replace(after, prepares=before.prepares) == before:
            return Step(after)
        new = set(self._provable(node, after)) - set(self._provable(node, before))
        sent = (each for message in new for each in broadcast(self.others(node), message))
        return Step(after, tuple(sent))

    def _count(
        self, evidence: Evidence, node: NodeId, source: NodeId, prepare: Prepare
    ) -> Evidence:
        """Record a PREPARE, and form a certificate if enough match, counting the node's own."""
        proof = Prepared(prepare.view, prepare.slot, prepare.request)
        if proof in evidence.prepared or prepare.view == self.views - 1:
            return evidence
        prepares = evidence.prepares | {(source, prepare)}
        signers = frozenset(each for each, message in prepares if message == prepare) | {node}
        entry = Entry(prepare.view, prepare.slot, prepare.request, prepares=signers)
        if not self.is_prepared(entry):
            return replace(evidence, prepares=prepares)
        rest = frozenset(each for each in prepares if each[1] != prepare)
        return replace(evidence, prepares=rest, prepared=evidence.prepared | {proof})

    def _provable(self, node: NodeId, evidence: Evidence) -> Iterator[Message]:
        """Yield every report that the evidence supports and, for a primary, every NEW-VIEW."""
        for view in range(1, self.views):
            reports = [*self._reports(node, view, evidence)]
            yield from reports
            if node == self.primary(view):
                yield from self._new_views(node, view, reports, evidence)

    def _reports(self, node: NodeId, view: int, evidence: Evidence) -> Iterator[ViewChange]:
        """Yield every report that would be accepted, with at most one certificate per slot."""
        claims = [
            [
                None,
                *(each for each in evidence.prepared if each.slot == slot),
                *(
                    Prepared(earlier, slot, request, complete=False)
                    for earlier, request in product(range(view), self.initial_requests)
                ),
            ]
            for slot in range(1, self.slots + 1)
        ]
        for stable, chosen in product(self._stable(node, evidence), product(*claims)):
            report = ViewChange(view, stable, frozenset(each for each in chosen if each))
            if self.is_valid_report(report):
                yield report

    def _stable(self, node: NodeId, evidence: Evidence) -> Iterator[Stable]:
        """Yield every checkpoint that is provably stable, counting the node's own signature."""
        yield Stable()
        for checkpoint in self._checkpoints():
            senders = frozenset(
                each for each, message in evidence.checkpoints if message == checkpoint
            )
            if self.is_stable(senders | {node}):
                yield Stable(checkpoint.slot, checkpoint.state)

    def _new_views(
        self, node: NodeId, view: int, own_reports: list[ViewChange], evidence: Evidence
    ) -> Iterator[NewView]:
        """Yield NEW-VIEW messages that would be accepted, for every quorum of reports."""
        received = [each for each in evidence.reports if each[1].view == view]
        proposals = [frozenset(((1, request),)) for request in self.initial_requests]
        for count in range(len(received) + 1):
            for others, report in product(combinations(received, count), own_reports):
                reports = frozenset((*others, (node, report)))
                if self.may_start_view(frozenset(each for each, _ in reports)):
                    for each in {self.proposals(reports), frozenset(), *proposals}:
                        message = NewView(view, reports, each)
                        if self.is_valid_new_view(message):
                            yield message
