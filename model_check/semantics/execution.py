"""Calls a handler, and lists its complete step and each way in which a fault can cut that short.

A handler only describes its effects. To *execute* them is to work out what the disk then holds,
which messages enter the network, and which events the monitor records. A step is executed once in
full, and again for each subset of its effects that a fault can leave. outcomes.py has an example,
and effects.py defines those subsets, as well as *batches* and *channels*.

Read :func:`run_handler`, :func:`_take` and :func:`execute`, in that order. :func:`boots` runs
``start`` in the same way.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, ChoiceError, Effect, Persist, Restore, Send, Step
from paxiom.model_check.base.errors import SETTLE_ADVICE, ModelError
from paxiom.model_check.model.environment import Delivery, Fault, Status
from paxiom.model_check.model.events import Emitted, Entered, MonitorEvent
from paxiom.model_check.model.model import Cache, Model, kind_name, observe_nothing
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.annotations import type_error
from paxiom.model_check.semantics.budgets import BudgetOp
from paxiom.model_check.semantics.declarations import (
    Alternative,
    Concurrent,
    Envelope,
    Forward,
    LocalState,
    MonitorEvents,
    Outcome,
)
from paxiom.model_check.semantics.effects import (
    batches_of,
    by_channel,
    out_of_order,
    partial_effects,
    sort_concurrent,
)
from paxiom.model_check.semantics.interning import (
    in_order,
    local_state,
    memoized,
    sorted_alternatives,
)
from paxiom.model_check.semantics.purity.calls import (
    MAX_ALTERNATIVES,
    Alternatives,
    Invocation,
    TooManyStepsError,
    call_pure,
    collect,
    describe_error,
    offered,
    repeat_if_sampling,
    validate_step,
)
from paxiom.model_check.semantics.purity.dependencies import runs_user_code
from paxiom.model_check.semantics.purity.user_code import raised_at
from paxiom.model_check.semantics.queries import (
    adapted_observation,
    exceeded_bound,
    is_adapted,
    is_viewed_lazily,
    is_watched,
    violated_bound,
)

TOO_MANY_STARTS = (
    f"initial() yields more than {MAX_ALTERNATIVES:,} states, which is too many for --reference, "
    "a replay, a Run or a fair run: use a smaller instance, or paxiom check alone"
)

BOOTS = Cache[NodeId, dict[LocalState, list[Outcome]]]()
_EXECUTED = Cache[Hashable, tuple[tuple[Envelope, ...], MonitorEvents]]()


class HandlerCall(NamedTuple):
    """A handler call, with its action name, the event that causes it and its budget operations."""

    action: str
    handler: Callable[..., object]
    arguments: tuple[Any, ...]
    cause: MonitorEvent | None = None
    budget_ops: tuple[BudgetOp, ...] = ()
    may_ignore: bool = False  # whether the handler may return None to ignore the event


def run_handler(
    model: Model, node: NodeId, local: LocalState, call: HandlerCall, *, once: bool = False
) -> Iterator[Outcome]:
    """Call a handler, and yield the outcomes of each step that it offers."""
    describe_call = partial(_describe_call, model, node, local, call)
    # A batch is normally put in a canonical order, so that steps which differ only in the order
    # across channels are equal. But a monitor may depend on the order in which a user's handler
    # sends, so that order is kept if the monitor watches the messages. It cannot be kept if it
    # comes from iterating over a set, where it depends on the hash seed. It is not kept either if
    # the model declares any symmetry, even one of values alone.
    ordered = model.has_monitor and runs_user_code(call.handler) and not model.symmetry

    def unordered(result: object) -> object:
        """Drop the order of messages. This is called only if a repetition gave another result."""
        nonlocal ordered
        ordered = False
        steps = [_without_send_order(model, node, step) for step in offered(result)]
        return frozenset(steps) if isinstance(result, Alternatives) else steps

    convert = partial(collect, describe_call)
    once = once or is_adapted(model, local)  # an adapter repeats a sample of its calls itself
    try:
        result = call_pure(
            model,
            describe_call,
            call.handler,
            *call.arguments,
            convert=convert,
            unordered=unordered,
            once=once,
        )
    except ModelError:
        raise
    except ChoiceError as error:
        raise ModelError(f"{describe_call()}: {error}") from error
    except BaseException as error:  # noqa: BLE001 - any exception of a handler is a violation
        reraise_interruption(error)
        text = describe_error(error)
        where = raised_at(error)
        yield Outcome(call.action, local, budget_ops=call.budget_ops, error=text, raised_at=where)
        return
    if result is None and call.may_ignore:
        return
    steps = _validate_steps(model, node, local, describe_call, result)
    if problem := _type_error(model, local, call, steps):
        yield Outcome(call.action, local, budget_ops=call.budget_ops, error=problem)
        return
    ordered = ordered and any(_has_watched_send(model, node, step) for step in steps)
    if ordered and not once:  # only a repetition shows whether the order comes from a set
        invocation = Invocation(call.handler, call.arguments, convert)
        repeat_if_sampling(model, describe_call, invocation, result, unordered)
    yield from _take_each(model, node, local, call, steps, ordered=ordered)


def _validate_steps(
    model: Model, node: NodeId, local: LocalState, describe_call: Callable[[], str], result: object
) -> list[Step[Any]]:
    """Validate and intern each step in the result of a handler."""
    unchecked_steps = offered(result) or (None,)  # validate_step() rejects a missing step
    steps: list[Step[Any]] = []
    for unchecked in unchecked_steps:
        step = validate_step(model, local.role, describe_call, unchecked)
        if model.faults.byzantine:
            _require_sent_to_all(model, node, describe_call, step.effects)
        steps.append(step)
    return steps


def _type_error(model: Model, local: LocalState, call: HandlerCall, steps: list[Step[Any]]) -> str:
    """Describe a field that its annotation does not allow, in a step within the bounds."""
    if not runs_user_code(call.handler) or is_adapted(model, local):
        return ""
    errors = (
        error
        for step in steps
        for error in map(type_error, (step.state, *step.effects))
        if error and not exceeded_bound(model, LocalState(Status.UP, step.state, role=local.role))
    )
    return min(errors, default="")


def _require_sent_to_all(
    model: Model, node: NodeId, describe_call: Callable[[], str], effects: Iterable[Effect]
) -> None:
    """Reject a ``broadcast_types`` message that is not sent to all other nodes.

    A Byzantine node replays such a message only to its signer. That is sound only if the signer has
    already sent it to all other nodes.
    """
    receivers = defaultdict[Hashable, set[NodeId]](set)
    for effect in effects:
        if isinstance(effect, Send) and isinstance(effect.message, model.broadcast_types):
            receivers[effect.message].add(effect.to)
    for message, reached in receivers.items():
        if missing := sorted(set(model.protocol.others(node)) - reached):
            owner = next(
                protocol
                for protocol in model.protocols
                if isinstance(message, getattr(protocol, "broadcast_types", ()))
            )
            raise ModelError(
                f"{describe_call()}: {kind_name(message)} is not sent to {', '.join(missing)}: "
                f"remove it from {type(owner).__name__}.broadcast_types"
            )


def _take_each(
    model: Model,
    node: NodeId,
    local: LocalState,
    call: HandlerCall,
    steps: list[Step[Any]],
    *,
    ordered: bool,
) -> Iterator[Outcome]:
    """Yield the outcomes of each distinct step, and number the steps if there are several."""
    if len(steps) == 1:  # the common case
        step = steps[0] if ordered else _with_sorted_messages(model, steps[0])
        yield from _take(model, node, local, call, step, ordered=ordered)
        return
    keeps_order: dict[Step[Any], bool] = {}
    for step in steps:
        if ordered and _has_watched_send(model, node, step):
            keeps_order[step] = True
        else:
            keeps_order[_with_sorted_messages(model, step)] = False
    for number, step in enumerate(sorted_alternatives(model, keeps_order), start=1):
        alternative = Alternative(number, len(keeps_order)) if len(keeps_order) > 1 else None
        for outcome in _take(model, node, local, call, step, ordered=keeps_order[step]):
            yield outcome._replace(alternative=alternative)


def _with_sorted_messages(model: Model, step: Step[Any]) -> Step[Any]:
    effects = sort_concurrent(model.nodes, step.effects)
    return step if effects is step.effects else Step(step.state, effects)


def _describe_call(model: Model, node: NodeId, local: LocalState, call: HandlerCall) -> str:
    if model.has_shared_variables:  # the state of all processes is too long
        return call.action
    return f"{call.action} at {node} in state {local.state!r}"


def _has_watched_send(model: Model, node: NodeId, step: Step[Any]) -> bool:
    """Whether the monitor watches a message that ``step`` sends."""
    sends = (effect for effect in step.effects if isinstance(effect, Send))
    return any(is_watched(model, Emitted(node, send)) for send in sends)


def _take(
    model: Model,
    node: NodeId,
    local: LocalState,
    call: HandlerCall,
    step: Step[Any],
    *,
    ordered: bool,
) -> Iterator[Outcome]:
    """Yield the outcome of a complete step, then each way that a fault can interrupt it."""
    effects = step.effects
    causes = _watched_causes(model, node, local, call, step) if model.has_monitor else ()
    disk, sent, watched = execute(model, node, local, effects, ordered=ordered)
    applied = local.applied
    for effect in effects:
        if isinstance(effect, (Apply, Restore)):
            applied = effect.index
    up = local_state(model, Status.UP, step.state, disk, applied, local.role)
    if model.monitor.watches_states and is_adapted(model, local):
        watched += _observation_events(model, node, local, up)
    yield Outcome(call.action, up, sent, causes + watched, call.budget_ops, effects)
    faults = _interrupting_faults(model)
    # No fault interrupts start(): atomic_start.py says when that is harmless.
    if call.action == "start" or not faults or node not in model.fallible:
        return
    # A step that exceeds a bound is pruned, and so is any fault during it. Bounds see only running
    # nodes, so a node could otherwise escape one: send a term that is too high, and then crash.
    if exceeded_bound(model, up):
        return
    for fault in faults:
        distinct = set()  # an effect that nothing observes leaves the outcome as it was
        for executed in partial_effects(effects):
            partial_result = execute(model, node, local, executed, ordered=ordered)
            if partial_result not in distinct:
                distinct.add(partial_result)
                disk, sent, watched = partial_result
                yield Outcome(
                    f"{call.action}, {fault.label}",
                    state_after_fault(model, fault, disk, local.role),
                    sent,
                    causes + watched,
                    (*call.budget_ops, *model.faults.cost(fault)),
                    executed,
                    fault,
                )


def _watched_causes(
    model: Model, node: NodeId, local: LocalState, call: HandlerCall, step: Step[Any]
) -> MonitorEvents:
    """Return the events that the monitor records before the effects of a step."""
    causes = (call.cause, _entry_event(model, node, local, step.state))
    return tuple([cause for cause in causes if cause and is_watched(model, cause)])


def _entry_event(model: Model, node: NodeId, local: LocalState, state: Any) -> Entered | None:
    """Return the event that a node enters ``state``, if that is new and the monitor sees states."""
    if model.monitor.watches_states and (local.status is Status.DOWN or state != local.state):
        return None if is_adapted(model, local) else Entered(node, state)
    return None


def _observation_events(
    model: Model, node: NodeId, before: LocalState, after: LocalState
) -> MonitorEvents:
    """Return the event that an adapter's node has a new observation, if the monitor watches it."""
    event = Entered(node, adapted_observation(model, after))
    is_new = before.status is Status.DOWN or event.state != adapted_observation(model, before)
    return (event,) if is_new and is_watched(model, event) else ()


def execute(
    model: Model,
    node: NodeId,
    local: LocalState,
    effects: tuple[Effect, ...],
    *,
    ordered: bool = True,
) -> tuple[Hashable, tuple[Envelope, ...], MonitorEvents]:
    """Execute ``effects``; return the disk, the messages sent and the events for the monitor."""
    disk = local.disk
    for effect in effects:
        if isinstance(effect, Persist):
            disk = effect.record
    # From here on, only a monitor reads the records. Without them, more steps share a cache entry.
    if not model.has_monitor:
        effects = tuple([kept for kept in effects if not isinstance(kept, Persist)])
    if not effects:
        return disk, (), ()
    # Effects are interned and never freed, so their ids are safe as keys.
    cache = _EXECUTED.of(model)
    key = node, local.applied, ordered, *map(id, effects)
    if key in cache:
        return disk, *cache[key]
    source = node if model.network.senders else None
    partitioned = model.network.partitioned
    sent = tuple(
        Envelope(source if isinstance(effect, Send) else effect.source, effect.to, effect.message)
        for effect in effects
        if isinstance(effect, Send | Forward)
        if (node, effect.to) not in partitioned and (effect.to, node) not in partitioned
    )
    if model.monitor.checks_apply_order:
        effects = (*effects, *out_of_order(local.applied, effects))
    cache[key] = sent, _monitor_events(model, node, effects, ordered=ordered)
    return disk, *cache[key]


def _monitor_events(
    model: Model, node: NodeId, effects: tuple[Effect, ...], *, ordered: bool
) -> MonitorEvents:
    """Return the watched effects as events. Unless ``ordered``, channels are concurrent."""
    emitted = partial(Emitted, node)
    events: list[MonitorEvent | Concurrent] = []
    for batch in batches_of(effects):
        watched = [effect for effect in batch if is_watched(model, emitted(effect))]
        channels = by_channel(watched).values()
        if ordered or len(channels) <= 1:
            events += map(emitted, watched)
        else:
            events.append(frozenset(tuple(map(emitted, channel)) for channel in channels))
    return tuple(events)


def state_after_fault(model: Model, fault: Fault, disk: Hashable, role: int) -> LocalState:
    """Return the state of a node after ``fault``."""
    return local_state(model, fault.status, None, disk if fault.keeps_disk else None, 0, role)


def has_interrupting_faults(model: Model) -> bool:
    """Whether a node may fail after only some of the effects of a step."""
    return bool(_interrupting_faults(model))


@memoized
def _interrupting_faults(model: Model) -> Iterator[Fault]:
    return (fault for fault in model.faults.kinds if fault.interrupts)


def recorded_effects(model: Model, node: NodeId, effects: tuple[Effect, ...]) -> tuple[Effect, ...]:
    """Return a step's effects in the order of a saved trace, which no hash seed changes.

    Where the order of the messages to one receiver is unobservable, a handler may take that order
    from a set. Such messages are sorted.
    """
    if _is_channel_order_observable(model):
        return effects
    result: list[Effect] = []
    for batch in batches_of(effects):
        watched = [member for member in batch if is_watched(model, Emitted(node, member))]
        unwatched = in_order(model, (member for member in batch if member not in watched))
        channels = by_channel([*watched, *unwatched])
        for effect in batch:  # each receiver keeps its positions in the batch
            receiver = effect.to if isinstance(effect, Send) else None
            result.append(channels[receiver].pop(0))
    return tuple(result)


def _is_channel_order_observable(model: Model) -> bool:
    """Whether the order of a step's messages to one receiver matters even if none is watched.

    A fault may let only the first get out, a FIFO network delivers them in order, and with
    ``rounds=``, a message may replace an earlier one that differs only in its rounds.
    """
    is_fifo = model.network.delivery is Delivery.FIFO
    return has_interrupting_faults(model) or bool(model.rounds) or is_fifo


def _without_send_order(model: Model, node: NodeId, step: object) -> object:
    """Normalize a step by dropping the order of messages wherever it is unobservable.

    The check of purity compares results in this form, so a handler may loop over a set to send.
    """
    if not (isinstance(step, Step) and isinstance(step.effects, tuple)):
        return step
    order_matters = _is_channel_order_observable(model)

    def visible(channel: list[Effect]) -> object:
        kept = [
            effect
            for effect in channel
            if order_matters or is_watched(model, Emitted(node, effect))
        ]
        return frozenset(Counter(channel).items()), tuple(kept)

    batches = []
    for batch in batches_of(step.effects):
        channels = by_channel(batch)
        batches.append(frozenset((to, visible(channel)) for to, channel in channels.items()))
    return step.state, tuple(batches)


def boots(model: Model, node: NodeId) -> dict[LocalState, list[Outcome]]:
    """Return the ways in which ``node`` can first start, grouped by the resulting local state.

    Raises ModelError if ``start`` fails.
    """
    cache = BOOTS.of(model)
    if node in cache:
        return cache[node]
    protocol = model.protocol_of(node)
    if isinstance(protocol, Adapter):
        _require_supported(model, protocol, model.role_of[node])
    by_state: dict[LocalState, list[Outcome]] = {}
    call = HandlerCall("start", protocol.start, (node,), may_ignore=True)
    down = LocalState(Status.DOWN, None, role=model.role_of[node])
    try:
        starts = list(run_handler(model, node, down, call))
    except TooManyStepsError:
        if model.has_shared_variables:
            raise ModelError(TOO_MANY_STARTS) from None
        raise
    for start in starts:
        _require_valid_start(model, node, start)
        by_state.setdefault(start.local, []).append(start)
    if not by_state:
        raise ModelError(
            f"start({node}) gives no initial state: return a Step, or yield at least one"
        )
    cache[node] = by_state
    return by_state


def _require_valid_start(model: Model, node: NodeId, start: Outcome) -> None:
    if start.error:
        where = f", at {start.raised_at}" if start.raised_at else ""
        raise ModelError(f"start({node}) raised {start.error}{where}")
    if bound := violated_bound(model, start.local):
        raise ModelError(f"start({node}) is outside the bound {bound!r}: {start.local.state!r}")
    if model.faults.byzantine and start.monitor_events:
        raise ModelError(
            f"the monitor records {start.monitor_events[0]!r} before it is known whether "
            f"{node} is Byzantine: move the effect from start() to a later step, such as a "
            "timer"
        )


def _require_supported(model: Model, adapter: Adapter[Any], role: int) -> None:
    """Raise ModelError if a model uses a feature that the adapter of a role cannot support."""
    if problem := adapter.unsupported(model):
        raise ModelError(problem)
    kind = type(adapter).__name__
    if model.rounds or model.last_phase.rounds:
        remedy = SETTLE_ADVICE if model.has_liveness else "Limit the rounds with a Bound"
        raise ModelError(
            f"{kind} does not support rounds=, which would have to renumber the rounds inside "
            f"existing code. {remedy}"
        )
    if model.monitor.watches_states and (
        model.observers[role] is observe_nothing or is_viewed_lazily(model, role)
    ):
        raise ModelError(
            f"{type(model.monitor).__name__} watches states, so with {kind} it receives "
            "observations: pass observe="
        )


@memoized
def all_boots(model: Model, node: NodeId) -> Iterator[Outcome]:
    """Yield each way in which ``node`` can first start."""
    return chain.from_iterable(boots(model, node).values())


def is_in_initial_state(model: Model, node: NodeId, local: LocalState) -> bool:
    """Whether a node is in a state that its first boot can give."""
    return local in boots(model, node)
