"""The shared part of the mappings from Viewstamped Replication and Zab to the ViewChange spec."""

from collections.abc import Hashable, Mapping

from paxiom.impl.names import NodeId
from paxiom.impl.quorum import QuorumSystem
from paxiom.model_check.protocols.quorums import members, quorums
from paxiom.model_check.refinement.facts import Fact, Facts, rows_of
from paxiom.model_check.refinement.refinement import Refinement
from paxiom.spec.abstract.view_change import Index, Node, Quorum, Value, View, ViewChange


def initial_facts(nodes: tuple[NodeId, ...]) -> Facts:
    """Return the initial facts: view 0 has an empty log, and all nodes have joined it."""
    return started(0, {}) | {Fact("normal", (node, 0)) for node in nodes}


def started(view: int, log: Mapping[int, Hashable]) -> Facts:
    """Return the facts that hold once ``view`` has started with this log."""
    return frozenset(
        (
            Fact("started", (view,)),
            *(Fact("entry", (view, at, entry)) for at, entry in log.items()),
            *(Fact(name, (view, at)) for name in ("filled", "inherited") for at in log),
        )
    )


def entered_view(node: NodeId, view: int) -> Facts:
    """Return the facts that hold once ``node`` has left all views below ``view``."""
    return frozenset(
        (
            *(Fact("seen", (node, earlier)) for earlier in range(view + 1)),
            *(Fact("left", (node, earlier)) for earlier in range(view)),
        )
    )


def joined(facts: Facts, node: NodeId, view: int) -> Facts:
    """Record that ``node`` joins ``view`` and adopts the view's initial log."""
    inherited = rows_of(facts, "inherited")
    log = {
        Fact("acked", (node, view, index)) for entry_view, index in inherited if entry_view == view
    }
    return facts | entered_view(node, view) | log | {Fact("normal", (node, view))}


def appended(node: NodeId, view: int, index: int, entry: Hashable) -> Facts:
    """Return the facts that hold once an entry is in both the node's log and the view's log."""
    added = Fact("entry", (view, index, entry)), Fact("filled", (view, index))
    return frozenset((*added, Fact("acked", (node, view, index))))


def committed(view: int, index: int) -> Facts:
    """Return the facts that hold once the log of ``view`` is committed up to ``index``."""
    return frozenset(Fact("committed", (view, at)) for at in range(1, index + 1))


def without_later_views(facts: Facts, node: NodeId, view: int) -> Facts:
    """Retract the facts that ``node`` has gone beyond ``view``. No action of the spec does so."""

    def is_lost(fact: Fact) -> bool:
        match fact:
            case Fact("seen", (owner, int(seen))):
                return owner == node and seen > view
            case Fact("left", (owner, int(left))):
                return owner == node and left >= view
            case _:
                return False

    return frozenset(fact for fact in facts if not is_lost(fact))


def without_later_entries(facts: Facts, node: NodeId, view: int, index: int) -> Facts:
    """Retract the facts that ``node`` has a later log than that of ``view`` up to ``index``.

    No action of the spec does so.
    """

    def is_lost(fact: Fact) -> bool:
        match fact:
            case Fact("normal", (owner, int(fact_view))):
                return owner == node and fact_view > view
            case Fact("acked", (owner, int(fact_view), int(fact_index))):
                return owner == node and (fact_view, fact_index) > (view, index)
            case _:
                return False

    return frozenset(fact for fact in facts if not is_lost(fact))


def refinement(
    nodes: tuple[NodeId, ...],
    quorum: QuorumSystem,
    primaries: tuple[NodeId, ...],
    commands: tuple[Hashable, ...],
    indexes: int,
) -> Refinement:
    """Return the refinement of ViewChange; ``primaries[n]`` is the primary of view n."""
    all_quorums = quorums(nodes, quorum)
    return Refinement(
        ViewChange().system,
        {
            Node: nodes,
            View: tuple(range(len(primaries))),
            Index: tuple(range(1, indexes + 1)),
            Value: commands,
            Quorum: all_quorums,
        },
        rigid={"member": members(all_quorums)},
        functions={
            "first": {(): 0},
            "primary": {(view,): node for view, node in enumerate(primaries)},
        },
        # Three actions leave a view, start the next view and join it. Each index then needs one
        # action to store its entry and one to commit it.
        steps=3 + 2 * indexes,
    )
