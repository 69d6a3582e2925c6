"""All that the steps after GST depend on at one node, in a form that can be compared.

Symmetry renames the nodes in a state, and unbounded rounds renumber its rounds. Either *mapping* is
sound only if the model's code commutes with it: the behaviour in a mapped local state must be the
mapped behaviour of the original.
"""

from collections import Counter
from collections.abc import Callable, Hashable
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.channels import add_messages
from paxiom.model_check.semantics.declarations import Deliver, Event, Fire, LocalState
from paxiom.model_check.semantics.outcomes import cached_outcomes
from paxiom.model_check.semantics.partial_synchrony import delivers_heartbeat, is_election_timeout
from paxiom.model_check.semantics.queries import may_be_dropped, timer_fairness, violated_bound

Mapping = Callable[[Any], Any]


def behaviour(
    model: Model, node: NodeId, local: LocalState, event: Event, mapping: Mapping
) -> Counter[Hashable]:
    """Return what an event does in a local state, with ``mapping`` applied to each value."""
    found = Counter[Hashable]()
    for outcome in cached_outcomes(model, node, local, event):
        bound = violated_bound(model, outcome.local)
        found[
            mapping(outcome.local),
            add_messages(model, frozenset(), tuple(map(mapping, outcome.sent))),
            outcome.monitor_events and mapping(outcome.monitor_events),
            outcome.budget_ops and mapping(outcome.budget_ops),
            outcome.fault,
            outcome.is_discard,
            outcome.error is not None,
            bound,
            not (outcome.error or bound) and delivers_heartbeat(model, event, outcome.local),
        ] += 1
    if found and isinstance(event, Fire):
        found[timer_fairness(model, node, event.timer), is_election_timeout(model, event)] += 1
    if model.drops_only_stale and isinstance(event, Deliver) and local.status is Status.UP:
        found[may_be_dropped(model, local, event.envelope.message)] += 1
    return found
