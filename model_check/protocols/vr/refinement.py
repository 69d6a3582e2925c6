"""The refinement mapping from Viewstamped Replication to the ViewChange spec.

- ``seen``, ``left``: a replica persists a higher view number.
- ``started``, ``inherited``: StartView is sent, with the initial log of the view.
- ``normal``: the primary sends StartView, or a backup receives StartView or NewState.
- ``entry``, ``filled``: Prepare is sent.
- ``acked``: a replica stores a prefix of the view's log. The prefix grows when the primary sends
  Prepare, and when a backup sends PrepareOk or receives NewState.
- ``committed``: a replica executes a request that is not yet recorded as committed in its view or
  an earlier one. The request must already be an ``entry`` of the view's log. A replica may reply
  only to a committed request.

Replicas in the spec never lose state, so the mapping holds only in models without crash recovery.
"""

from collections.abc import Hashable

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Persist, Reply, Send
from paxiom.impl.requests import Request
from paxiom.impl.vr import (
    NewState,
    Prepare,
    PrepareOk,
    Stable,
    StartView,
    ViewstampedReplication,
)
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent, Received
from paxiom.model_check.protocols import view_change
from paxiom.model_check.protocols.view_change import (
    appended,
    committed,
    entered_view,
    initial_facts,
    joined,
    started,
)
from paxiom.model_check.refinement.facts import Fact, Facts, rows_of, unknown
from paxiom.model_check.refinement.refinement import Refinement


class VrMapping(Monitor):
    """Maps the events of Viewstamped Replication to tuples of the spec's relations."""

    def __init__(self, protocol: ViewstampedReplication) -> None:
        self.nodes = protocol.nodes

    def initial(self) -> Facts:
        """Return the initial facts: all replicas are in view 0, with status normal."""
        return initial_facts(self.nodes)

    def watches(self, event: MonitorEvent) -> bool:
        """Watch persisted views, prepared and executed requests, and received logs."""
        match event:
            case Received(message=StartView() | NewState()) | Emitted(effect=Apply() | Reply()):
                return True
            case Emitted(effect=Persist(Stable(view=view))):
                return view > 0
            case Emitted(effect=Send(_, Prepare() | PrepareOk() | StartView())):
                return True
            case _:
                return False

    def record(self, history: Hashable, event: MonitorEvent) -> Facts:
        """Add the facts that the event establishes."""
        assert isinstance(history, frozenset)
        facts, node = history, event.node
        match event:
            case Received(message=StartView(view)):
                return joined(facts, node, view)
            case Received(message=NewState(view, op, log)):
                return joined(facts, node, view) | acknowledged(node, view, op + len(log))
            case Emitted(effect=Persist(Stable(view))):
                return facts | entered_view(node, view)
            case Emitted(effect=Send(_, StartView(view, log))):
                return joined(facts | started(view, dict(enumerate(log, 1))), node, view)
            case Emitted(effect=Send(_, Prepare(view, op, request))):
                return facts | appended(node, view, op, request)
            case Emitted(effect=Send(_, PrepareOk(view, op))):
                return facts | acknowledged(node, view, op)
            case Emitted(effect=Apply(index, request, view)):
                already_committed = is_committed(facts, view, index)
                entry = Fact("entry", (view, index, request))
                return (
                    facts | {entry} | (frozenset() if already_committed else committed(view, index))
                )
            case Emitted(effect=Reply(request) as reply):
                return facts if is_committed_request(facts, request) else facts | unknown(reply)
            case _:
                return facts


def acknowledged(node: NodeId, view: int, up_to: int) -> Facts:
    """Return the facts that hold once ``node`` stores the log of ``view`` up to ``up_to``."""
    return frozenset(Fact("acked", (node, view, at)) for at in range(1, up_to + 1))


def is_committed(facts: Facts, view: int, index: int) -> bool:
    """Return whether an entry is known to be committed, in this view or an earlier one."""
    return any(Fact("committed", (each, index)) in facts for each in range(view + 1))


def is_committed_request(facts: Facts, request: Hashable) -> bool:
    """Return whether a request is committed at some index."""
    entries = rows_of(facts, "entry")
    return any(
        Fact("committed", (view, index)) in facts
        for view, index, value in entries
        if value == request
    )


def refinement(
    protocol: ViewstampedReplication, commands: tuple[Request, ...], views: int, log: int
) -> Refinement:
    """Return the refinement of ViewChange with ``views`` views and up to ``log`` log entries."""
    primaries = tuple(map(protocol.primary, range(views)))
    return view_change.refinement(protocol.nodes, protocol.quorum, primaries, commands, log)
