"""The refinement mapping from Zab to the ViewChange spec.

In the spec, each view has a fixed primary, whereas in Zab any of several nodes may lead an epoch.
Each pair of an epoch and a possible leader is therefore a separate view. At most one view of each
epoch ever starts. All nodes begin in epoch 0, which is view 0. The spec's values are transactions.

- ``seen``, ``left``: a node promises an epoch. Until a view of that epoch starts, the promise is
  treated as a promise for the epoch's first view.
- ``started``, ``inherited``: of the possible leaders, the first to persist an epoch as its current
  epoch leads that epoch, and the view starts with that node's history. Nodes that promised the
  epoch then count as having seen this view.
- ``normal``: a node persists an epoch as its current epoch.
- ``entry``, ``filled``, ``acked``: a node that has joined the epoch persists its history. Only the
  leader extends the history, and each follower's history must match the leader's, so every such
  history is a prefix of the view's log.
- ``committed``: a node delivers a transaction. That transaction and all earlier ones are then
  committed in the node's epoch.

If a node loses persisted state, the facts about that state are retracted. No action of the spec
allows such a step.
"""

from collections.abc import Hashable, Mapping

from paxiom.impl.names import NodeId
from paxiom.impl.names import Value as Command
from paxiom.impl.protocol import Apply, Persist
from paxiom.impl.zab import Stable, Transaction, Zab, Zxid
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent
from paxiom.model_check.protocols import view_change
from paxiom.model_check.protocols.view_change import (
    appended,
    committed,
    entered_view,
    initial_facts,
    joined,
    started,
    without_later_entries,
    without_later_views,
)
from paxiom.model_check.refinement.facts import Fact, Facts
from paxiom.model_check.refinement.refinement import Refinement


class ZabMapping(Monitor):
    """Maps the effects of Zab to tuples of the spec's relations."""

    def __init__(self, protocol: Zab) -> None:
        """Number the views by epoch, then by the leader's position in ``protocol.leaders``."""
        self.nodes = protocol.nodes
        self.leaders = protocol.leaders or protocol.nodes

    def initial(self) -> Facts:
        """Return the initial facts: all nodes have joined epoch 0, whose history is empty."""
        return initial_facts(self.nodes)

    def watches(self, event: MonitorEvent) -> bool:
        """Watch persisted state and delivered transactions."""
        match event:
            case Emitted(effect=Persist(Stable()) | Apply()):
                return True
            case _:
                return False

    def record(self, history: Hashable, event: MonitorEvent) -> Facts:
        """Add the facts that the event establishes."""
        assert isinstance(history, frozenset)
        assert isinstance(event, Emitted)
        facts = history
        match event.effect:
            case Persist(Stable() as stable):
                return self.record_persist(facts, event.node, stable)
            case Apply(index, transaction, epoch):
                view = self.view(facts, epoch)
                entry = Fact("entry", (view, index, transaction))
                return facts | committed(view, index) | {entry}
            case _:
                return facts

    def first_view(self, epoch: int) -> int:
        """Return the view in which the first of the possible leaders leads ``epoch``."""
        return (epoch - 1) * len(self.leaders) + 1 if epoch else 0

    def started_view(self, facts: Facts, epoch: int) -> int | None:
        """Return the view of ``epoch`` that has started, or None if there is no such view."""
        views = range(self.first_view(epoch), self.first_view(epoch + 1))
        return next((view for view in views if Fact("started", (view,)) in facts), None)

    def view(self, facts: Facts, epoch: int) -> int:
        """Return the view of ``epoch`` that has started, or its first view if none has."""
        view = self.started_view(facts, epoch)
        return self.first_view(epoch) if view is None else view

    def record_persist(self, facts: Facts, node: NodeId, stable: Stable) -> Facts:
        """Add the facts that a persisted state implies, and retract those it contradicts."""
        facts |= entered_view(node, self.view(facts, stable.promised))
        entries = dict(enumerate(stable.history, 1))
        is_new = stable.current and self.started_view(facts, stable.current) is None
        if is_new and node in self.leaders:
            facts |= self.start_epoch(facts, node, stable.current, entries)
        view = self.view(facts, stable.current)
        if Fact("normal", (node, view)) not in facts:
            facts = joined(facts, node, view)
        facts = facts.union(*(appended(node, view, at, entry) for at, entry in entries.items()))
        facts = without_later_views(facts, node, self.view(facts, stable.promised))
        return without_later_entries(facts, node, view, len(entries))

    def start_epoch(
        self, facts: Facts, node: NodeId, epoch: int, log: Mapping[int, Hashable]
    ) -> Facts:
        """Return the facts that hold once ``node`` has started ``epoch`` as its leader.

        Every node that has promised the epoch counts as having seen the view that starts.
        """
        first = self.first_view(epoch)
        view = first + self.leaders.index(node)
        promised = (node for node in self.nodes if Fact("seen", (node, first)) in facts)
        return started(view, log).union(*(entered_view(follower, view) for follower in promised))


def refinement(
    protocol: Zab, commands: tuple[Command, ...], epochs: int, requests: int
) -> Refinement:
    """Return the refinement of ViewChange for epochs 0 to ``epochs``.

    The spec's log has room for one more transaction than clients can request, because a step that
    exceeds the bounds is checked before it is pruned, and ``start_view`` needs an unused index.
    """
    leaders = protocol.leaders or protocol.nodes
    indexes = requests * len(leaders) + 1
    transactions = tuple(
        Transaction(Zxid(epoch, counter), command)
        for epoch in range(1, epochs + 1)
        for counter in range(1, indexes + 1)
        for command in commands
    )
    primaries = (leaders[0], *(leaders * epochs))
    return view_change.refinement(protocol.nodes, protocol.quorum, primaries, transactions, indexes)
