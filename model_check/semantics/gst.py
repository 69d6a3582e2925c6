"""When the global stabilization time (GST) may occur, and the state from which its phase starts."""

from dataclasses import replace

from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.model.model import Cache, Model
from paxiom.model_check.semantics.budgets import Budgets, initial_budgets
from paxiom.model_check.semantics.channels import channels_of, envelopes_of
from paxiom.model_check.semantics.declarations import OptionalEnvelope
from paxiom.model_check.semantics.history import history_at_gst
from paxiom.model_check.semantics.states import Flight, GlobalState
from paxiom.model_check.semantics.timing import without_discarded

_BUDGETS_AT_GST = Cache[Budgets, Budgets]()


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
    flight: Flight = frozenset() if model.empty_at_gst else state.flight
    if model.tracks_optional:
        flight = channels_of(model).narrowed(
            flight, lambda envelope: not isinstance(envelope, OptionalEnvelope)
        )
    history = history_at_gst(model, state.history)
    at_gst = GlobalState(state.locals, flight, history, budgets_at_gst(model, state.budgets))
    return without_discarded(after, at_gst) if after.drops_only_stale else at_gst


def budgets_at_gst(model: Model, budgets: Budgets) -> Budgets:
    """Return what the phase after GST keeps of the budgets."""
    known = _BUDGETS_AT_GST.of(model)
    if (kept := known.get(budgets)) is None:
        ops_after_gst = {op for op, _ in initial_budgets(model.last_phase).left}
        left = frozenset((op, count) for op, count in budgets.left if op in ops_after_gst)
        kept = known[budgets] = replace(budgets, left=left)
    return kept


def reconnected(model: Model, state: GlobalState) -> GlobalState:
    """Return the state from which a trace continues at GST.

    In an unordered network, messages that are lost at GST can stay in the state and simply never
    arrive. In a FIFO network they must be removed, because they would block their queues.
    """
    blocked = model.empty_at_gst and model.network.delivery is Delivery.FIFO
    return replace(state, flight=frozenset()) if blocked else state
