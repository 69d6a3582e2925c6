"""When the global stabilization time (GST) may occur, and the state from which its phase starts."""

from dataclasses import replace
from functools import partial

from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import initial_budgets
from paxiom.model_check.semantics.channels import channels_of, envelopes_of
from paxiom.model_check.semantics.declarations import OptionalEnvelope
from paxiom.model_check.semantics.history import canonical_history, history_at_gst
from paxiom.model_check.semantics.interning import canonical
from paxiom.model_check.semantics.states import Flight, GlobalState
from paxiom.model_check.semantics.timing import without_discarded


def allows_gst(model: Model, state: GlobalState) -> bool:
    """Whether GST may occur in ``state``."""
    if model.drains_before_gst:
        receivers = {
            model.nodes.index(envelope.to) for envelope in envelopes_of(model, state.flight)
        }
        if any(state.locals[position].status is not Status.STOPPED for position in receivers):
            return False
    if model.restarts_before_gst:
        return all(local.status is not Status.DOWN for local in state.locals)
    return True


def state_at_gst(model: Model, state: GlobalState) -> GlobalState:
    """Return the initial state of ``model.after_gst`` if GST occurs in ``state``.

    Every message that is kept must then arrive, so those that are marked as optional are
    removed. A budget continues with what is left of it, if the later phase has that budget too.
    """
    after = model.last_phase
    ops_after_gst = {op for op, _ in initial_budgets(after).left}
    left = frozenset((op, count) for op, count in state.budgets.left if op in ops_after_gst)
    history = history_at_gst(model, state.history)
    flight: Flight = frozenset()
    if not model.empty_at_gst:
        flight = channels_of(model).narrowed(
            state.flight, lambda envelope: not isinstance(envelope, OptionalEnvelope)
        )
    at_gst = GlobalState(state.locals, flight, history, replace(state.budgets, left=left))
    return without_discarded(after, at_gst) if after.drops_only_stale else at_gst


def interned(model: Model, state: GlobalState) -> GlobalState:
    """Return an equal state whose parts ``model`` has interned, so that it compares faster.

    The search after GST starts from states that the earlier phase has built, and each phase interns
    its own values.
    """
    intern_part = partial(canonical, model)
    flight = frozenset((intern_part(key), content) for key, content in state.flight)
    nodes = tuple(map(intern_part, state.locals))
    history = canonical_history(model, state.history)
    return GlobalState(nodes, intern_part(flight), history, intern_part(state.budgets))


def reconnected(model: Model, state: GlobalState) -> GlobalState:
    """Return the state from which a trace continues at GST.

    In an unordered network, messages that are lost at GST can stay in the state and simply never
    arrive. In a FIFO network they must be removed, because they would block their queues.
    """
    blocked = model.empty_at_gst and model.network.delivery is Delivery.FIFO
    return replace(state, flight=frozenset()) if blocked else state
