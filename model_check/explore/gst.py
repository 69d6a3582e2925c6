"""The search after GST: a second search that starts from every state that the first one reached."""

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from enum import Enum
from functools import partial
from itertools import chain
from typing import get_args

from paxiom.impl.protocol import Protocol, Send
from paxiom.model_check.explore.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.coverage import declared
from paxiom.model_check.explore.result import Result, verdict_of
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.model.options import type_hints
from paxiom.model_check.model.source import layers
from paxiom.model_check.semantics.budgets import initial_budgets
from paxiom.model_check.semantics.environment import ClockTimer, Fire, local_events
from paxiom.model_check.semantics.global_state import GlobalState, reconnected
from paxiom.model_check.semantics.in_flight import envelopes_of
from paxiom.model_check.semantics.partial_synchrony import periodic_events
from paxiom.model_check.semantics.trace import Trace, replay_steps

LOOKAHEAD = 20_000  # how many states beyond a violation are searched for a timer or a heartbeat


def search_after_gst(
    before: Result,
    model: Model,
    gst_states: Iterable[GlobalState],
    trace_to: Callable[[GlobalState], Trace],
    max_states: int | None,
    max_seconds: float | None,
    max_memory: int | None = None,
    *,
    reduce: bool,
) -> Result:
    """Run the search after GST from ``gst_states``, and merge the results of the two searches.

    ``before`` is the result of the first search, and ``trace_to`` returns a trace to a state of
    that search. ``max_states`` applies to each search separately; the other limits apply to both
    searches together.
    """
    assert model.after_gst
    if not initial_budgets(model.after_gst).left <= initial_budgets(model).left:
        raise ModelError(
            f"model {model.name!r}: the budgets of faults, losses and requests continue at GST: in "
            "after_gst(), give each the limit that it has before GST, or leave it out"
        )
    search = BreadthFirstSearch(model.after_gst, gst_states, reduce=reduce)
    search.start_time -= before.seconds
    search.visit_all(max_states, max_seconds, max_memory)
    if not (search.parents or search.stopped):
        raise ModelError(
            f"model {model.name!r}: no reachable state has an empty network, so GST never occurs; "
            "remove empty_at_gst=True"
        )

    def with_prefix(suffix: Trace) -> Trace:
        """Prepend the steps before GST to a trace of the second search."""
        prefix = trace_to(suffix.initial)
        steps = replay_steps(model.reconnected, reconnected(model, prefix.end), suffix.steps)
        cycle_start = None if suffix.cycle_start is None else len(prefix) + suffix.cycle_start
        return replace(
            prefix, steps=(*prefix.steps, *steps), cycle_start=cycle_start, gst=len(prefix)
        )

    after = search.result()
    violation, liveness = after.violation, after.liveness
    _require_known_names(search, is_violated=violation is not None)
    if violation:
        violation = replace(violation, trace=with_prefix(violation.trace))
    if liveness and liveness.exit:
        liveness = replace(liveness, exit=with_prefix(liveness.exit))
    if liveness and before.liveness:
        liveness = replace(
            liveness,
            properties=before.liveness.properties | liveness.properties,
            exit=before.liveness.exit or liveness.exit,
            timers=before.liveness.timers | liveness.timers,
        )
    liveness, examples = liveness or before.liveness, before.examples | after.examples
    return replace(
        before,
        verdict=verdict_of(violation, after.stopped, examples, liveness),
        violation=violation,
        liveness=liveness,
        stopped=after.stopped,
        examples=examples,
        max_multiplicity=(after if after.stopped else before).max_multiplicity,
        states_after_gst=after.states,
        seconds=after.seconds,
    )


def _require_known_names(search: BreadthFirstSearch, *, is_violated: bool) -> None:
    """Raise ModelError if the name of an election timer or of a heartbeat matches nothing."""
    model = search.model
    unknown_in = partial(_unknown_name, model, is_violated=is_violated)
    error = unknown_in(search.parents) if model.election_timers else None
    if error and search.violations:  # the name may occur in a state that was not yet visited
        limit = len(search.parents) + LOOKAHEAD
        search = BreadthFirstSearch(replace(model, properties=()), search.parents)
        search.visit_all(limit, None)
        error = unknown_in(search.parents)
    if error and not (search.stopped or search.violations):
        raise ModelError(f"model {model.name!r}: {error}")


def _unknown_name(
    model: Model, states: Collection[GlobalState], *, is_violated: bool
) -> str | None:
    """Describe a name that matches nothing in ``states``.

    A name that the protocol declares may be unused at small bounds, so it passes. The exception is
    a message that is sent, but never as a heartbeat, unless that may be the bug that was found.
    """
    assert model.synchrony
    timers, messages = set[str](), {*_declared_messages(model)}
    flights = set() if is_violated else {state.flight for state in states}
    messages -= {kind_name(each.message) for at in flights for each in envelopes_of(model, at)}
    for node, local in {each for s in states for each in zip(model.nodes, s.locals, strict=True)}:
        set_here = {each.timer for each in local_events(model, local) if isinstance(each, Fire)}
        for timer in set_here - {ClockTimer.TICK}:
            timers.update(map(kind_name, type(timer) if isinstance(timer, Enum) else [timer]))
        for step in chain.from_iterable(periodic_events(model, node, local)):
            sends = (each for each in step.executed_effects if isinstance(each, Send))
            messages.update(kind_name(each.message) for each in sends)
    for argument, known, what in (
        ("election_timers", timers, "no node sets"),
        ("heartbeats", messages, "no fair timer sends"),
    ):
        for name in getattr(model.synchrony, argument) or ():
            if name not in known:
                others = f"; choose from {', '.join(sorted(known))}" if known else ": remove it"
                return f"{argument}= names {name!r}, which {what} after GST{others}"
    return None


def _declared_messages(model: Model) -> Iterator[str]:
    """Yield the classes in ``Protocol[State, A | B]``, and in the annotations of ``receive``."""
    for layer in (each for each in layers(model.protocol) if isinstance(each, Protocol)):
        kinds = get_args(type_hints(layer.receive).get("message"))
        yield from declared(type(layer))
        yield from (each.__name__ for each in kinds if isinstance(each, type))
