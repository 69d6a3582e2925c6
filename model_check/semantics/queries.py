"""What the model's code says about one local state, without taking a step.

Apart from its handlers, a model answers questions such as these: which timers are set in this
state, does the state exceed a bound, and is this message a heartbeat? A search asks the same
question again for every global state that contains the local state. So the functions here call
the model's code under the checks of purity, reject an invalid answer, and cache a valid one.

Start at :func:`local_events`, which lists what can happen next at a node.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from functools import partial
from itertools import islice

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Fairness, Protocol
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.events import MonitorEvent
from paxiom.model_check.model.model import Cache, Model, observe_nothing, observe_state
from paxiom.model_check.semantics.adapter import Adapter, Viewed, with_views
from paxiom.model_check.semantics.declarations import (
    ClientRequest,
    ClockTimer,
    Envelope,
    Event,
    Fail,
    Fire,
    LocalState,
    Notice,
    Recover,
    Reset,
)
from paxiom.model_check.semantics.interning import in_order, memoized
from paxiom.model_check.semantics.purity.calls import (
    MAX_ALTERNATIVES,
    STATES,
    StateFunction,
    UserCodeError,
    call_pure,
    call_user_code,
    evaluate,
    intern,
)
from paxiom.model_check.semantics.purity.dependencies import describe
from paxiom.model_check.semantics.rounds import without_rounds

OBSERVATIONS = Cache[Hashable, Hashable]()  # interns them, with a part for each role
TIMER_FAIRNESS = Cache[tuple[NodeId, Hashable], Fairness]()
_FAIRNESS_WITHOUT_ROUNDS = Cache[tuple[NodeId, Hashable], tuple[Hashable, Fairness]]()
_TIMERS = Cache[Hashable, Hashable]()  # interns them
_IS_HEARTBEAT = Cache[tuple[LocalState, Envelope], bool]()
_CURRENT_ROUNDS = Cache[LocalState, int | None]()
_IS_STALE = Cache[tuple[LocalState, Hashable], bool]()
_IS_WATCHED = Cache[MonitorEvent, bool]()
_VIOLATED_BOUNDS = Cache[tuple[int, int], tuple[Hashable, str | None]]()
_ADAPTED_OBSERVATIONS = Cache[Viewed, Hashable]()


def uncached_local_events(model: Model, local: LocalState) -> Iterator[Event]:
    """Yield a node's events, other than the delivery or loss of a message.

    These are only candidates: an event that is not enabled has no outcome. A node's clock ticks
    even while the node is down, or else the bound on skew would soon stop all other clocks.
    """
    if model.protocols[local.role].nodes[0] in model.clocked:  # a role's nodes are all alike
        yield Fire(ClockTimer.TICK)
    if local.status is Status.DOWN:
        yield Recover()
    if model.network.resets is not None and local.status is not Status.STOPPED:
        yield from map(Notice, model.nodes)
        if model.network.resets:  # with resets=0, only a crash breaks a connection
            yield from map(Reset, model.nodes)
    if local.status is not Status.UP:
        return
    for timer in dict.fromkeys(_timers(model, local)):
        yield Fire(timer)
    yield from _requests_and_faults(model, local.role)


local_events = memoized(uncached_local_events)


@memoized
def _requests_and_faults(model: Model, role: int) -> Iterator[Event]:
    """Yield the events of a running node that do not depend on its state."""
    nodes = model.protocols[role].nodes  # an event may have outcomes at only some of them
    workloads = (model.requests_at[node] for node in nodes if node in model.requests_at)
    commands = (command for workload in workloads for command in workload.commands)
    yield from map(ClientRequest, dict.fromkeys(commands))
    if any(node in model.fallible for node in nodes):
        yield from (Fail(fault.label) for fault in model.faults.kinds)


def _timers(model: Model, local: LocalState) -> Iterable[Hashable]:
    """Return the enabled timers in an order that does not depend on the hash seed."""

    def describe_call() -> str:
        return "@action" if model.has_shared_variables else f"timers({local.state!r})"

    subject = "a choice of parameters" if model.has_shared_variables else "the timer"
    method = model.protocols[local.role].timers
    # The default is pure. It is still called, since only this call shows every state to listeners.
    is_default = getattr(method, "__func__", None) is Protocol.timers
    once = is_default or is_adapted(model, local)
    pure = partial(call_pure, model, convert=checked_timers, unordered=Counter, once=once)
    timers: Iterable[Hashable] = call_user_code(
        describe_call, pure, describe_call, method, local.state
    )
    for timer in timers:
        intern(_TIMERS.of(model), lambda: f"{describe_call()}: {subject}", timer)
    return in_order(model, timers)


def checked_timers(
    timers: Iterable[Hashable] | None,
) -> tuple[Hashable, ...] | frozenset[Hashable]:
    """Exhaust the result of ``timers``; raise TypeError or ValueError if it is invalid."""
    if timers is None:
        return ()
    if isinstance(timers, str) or hasattr(timers, "_fields"):
        kind = "a string" if isinstance(timers, str) else "a named tuple"
        raise TypeError(f"{kind} is not a tuple of timers: write ({timers!r},), with a comma")
    if isinstance(timers, (set, frozenset)):
        return frozenset(timers)
    listed = timers if type(timers) is tuple else tuple(islice(timers, MAX_ALTERNATIVES + 1))
    if len(listed) > MAX_ALTERNATIVES:
        raise ValueError(f"more than {MAX_ALTERNATIVES:,} timers: use a finite, smaller set")
    return listed


def timer_fairness(model: Model, node: NodeId, timer: Hashable) -> Fairness:
    """Ask the protocol for the fairness of a timer; raise ModelError if the answer is invalid."""
    if timer is ClockTimer.TICK:
        return Fairness.WEAK
    declared = TIMER_FAIRNESS.of(model)
    if (node, timer) in declared:
        return declared[node, timer]
    method = model.protocol_of(node).fairness

    def where() -> str:
        return f"{describe(method)} for the timer {timer!r}"

    strength: object = call_user_code(where, call_pure, model, where, method, timer)
    if not isinstance(strength, Fairness):
        raise ModelError(
            f"{where()} returned {strength!r}: return Fairness.WEAK, Fairness.STRONG or "
            "Fairness.NONE"
        )
    if model.rounds:
        key = node, without_rounds(timer)
        other, expected = _FAIRNESS_WITHOUT_ROUNDS.of(model).setdefault(key, (timer, strength))
        if strength is not expected:
            raise ModelError(
                f"{where()} returned {strength}, but {expected} for {other!r}: with rounds=, "
                "fairness must not depend on a round number"
            )
    declared[node, timer] = strength
    return strength


def is_heartbeat(model: Model, after: LocalState, envelope: Envelope) -> bool:
    """Whether a message that leaves its receiver in ``after`` resets election timers after GST."""
    return bool(model.election_timers) and is_declared_heartbeat(model, after, envelope)


def is_declared_heartbeat(model: Model, after: LocalState, envelope: Envelope) -> bool:
    """Whether the model's rule for heartbeats accepts a message, even if GST has not occurred.

    ``Run.settle`` needs that to decide which nodes have heard from a leader, and need not time out.
    """
    rule = model.declared_heartbeats(envelope.to)
    if not rule or after.status is not Status.UP:
        return False
    known = _IS_HEARTBEAT.of(model)
    key = after, envelope
    if key not in known:
        views = partial(with_views, model) if is_adapted(model, after) else None
        receiver = Viewed(after.role, after.state) if views else after.state
        arguments = receiver, envelope.source, envelope.message
        known[key] = evaluate(
            model, lambda: "the rule for heartbeats", rule, *arguments, views=views
        )
    return known[key]


def current_round(model: Model, local: LocalState) -> int | None:
    """Return what ``current=`` of the model's ``rounds`` says of a node; None if it is down."""
    assert model.rounds
    if local.state is None:
        return None
    known = _CURRENT_ROUNDS.of(model)
    if local not in known:
        current = model.rounds.current
        where = partial(describe, current)
        known[local] = call_user_code(where, call_pure, model, where, current, local.state)
    return known[local]


def may_be_dropped(model: Model, local: LocalState, message: Hashable) -> bool:
    """Whether ``rounds=`` may drop a message that a node ignores: see ``is_stale=``."""
    assert model.rounds
    is_stale = model.rounds.is_stale
    if is_stale is None:
        return True
    known = _IS_STALE.of(model)
    key = local, message
    if key not in known:
        known[key] = evaluate(model, partial(describe, is_stale), is_stale, local.state, message)
    return known[key]


def is_watched(model: Model, event: MonitorEvent) -> bool:
    """Whether the monitor records ``event``."""
    cache = _IS_WATCHED.of(model)
    if event not in cache:
        cache[event] = evaluate(
            model, lambda: "the monitor's watches()", model.monitor.watches, event
        )
    return cache[event]


def violated_bound(model: Model, local: LocalState) -> str | None:
    """Return the name of the bound that a running node's state exceeds, if any."""
    if not model.bounds or local.status is not Status.UP:
        return None
    # The cache is keyed by id(). Each entry holds a reference to its state, so the id stays valid.
    cache = _VIOLATED_BOUNDS.of(model)
    key = id(local.state), local.role
    if key not in cache:
        state = local.state
        views = None
        if is_adapted(model, local):
            state = Viewed(local.role, state)
            views = partial(with_views, model)
        exceeded = (
            str(bound.name)
            for bound in model.bounds_of(local.role)
            if not evaluate(
                model,
                lambda: f"a bound on {local.state!r}",
                bound.within,
                state,
                views=views,
                part=StateFunction.BOUND,
            )
        )
        cache[key] = local.state, next(exceeded, None)
    _, name = cache[key]
    return name


def exceeded_bound(model: Model, local: LocalState) -> str | None:
    """Like :func:`violated_bound`, for a state that may be unreachable: None if a bound raises."""
    try:
        return violated_bound(model, local)
    except UserCodeError:
        return None


def known_states(model: Model, role: int) -> list[Hashable]:
    """Return the states of a role that a search has met and not pruned, the earliest first."""
    pruned = {key for key, (_, bound) in _VIOLATED_BOUNDS.of(model).items() if bound}
    return [state for state in STATES.of(model, role) if (id(state), role) not in pruned]


def is_adapted(model: Model, local: LocalState) -> bool:
    """Whether a node runs existing code through an :class:`Adapter`."""
    return Adapter in type(model.protocols[local.role]).__mro__  # faster than isinstance on an ABC


def is_viewed_lazily(model: Model, role: int) -> bool:
    """Whether the observations of a role are :class:`Viewed`, so that properties need views.

    A *view* is what properties receive in place of an adapter's stored state, such as an instance
    of the user's class. A mutable view cannot be cached. So without ``observe=``, the observation
    is only a stand-in, and a new view is built for each call of a property.
    """
    adapter = model.protocols[role]
    is_default = model.observers[role] is observe_state
    return is_default and isinstance(adapter, Adapter) and not adapter.has_immutable_views


def adapted_observation(model: Model, local: LocalState) -> Hashable:
    """Return the observation of a running node of an adapter."""
    viewed = Viewed(local.role, local.state)
    observe = model.observers[local.role]
    if observe is observe_nothing:
        return None
    if is_viewed_lazily(model, local.role):
        return viewed

    def where() -> str:
        return f"observe({local.state!r})"

    cache = _ADAPTED_OBSERVATIONS.of(model)
    if viewed not in cache:
        pure = partial(call_pure, model, views=partial(with_views, model))
        observed = call_user_code(where, pure, where, observe, viewed, part=StateFunction.OBSERVE)
        known = OBSERVATIONS.of(model, local.role)
        cache[viewed] = intern(known, lambda: "the result of observe=", observed)
    return cache[viewed]
