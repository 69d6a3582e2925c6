"""Puts the messages that a search has dropped as dead back into a trace.

A dead message has no effect on its receiver, so the engine leaves it out of its states. But a real
behaviour still has it. Fairness requires that it arrives, a state with it is not terminal, and
after GST its wave does not end without it. The real trace therefore takes the same steps, and also
*discards* each dead message as soon as it can::

    search                          real trace
    n1 sends Vote to n2             n1 sends Vote to n2
                                    n2 discards Vote
    n1 fires retry                  n1 fires retry

The first lap of a cycle may meet dead messages of the stem, so the cycle may close a lap later.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import chain
from operator import eq
from typing import Any

from paxiom.model_check.explore.liveness.check import LAPS
from paxiom.model_check.explore.liveness.lasso import why_no_fair_cycle
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.declarations import Deliver, Lose
from paxiom.model_check.semantics.global_state import pruned_successor, steps_at, successors
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.timing import released_messages
from paxiom.model_check.semantics.trace import Trace


class DeadMessagesMatterError(Exception):
    """A search must be repeated, with the messages that have been marked as live.

    With a reason as its text, the search must be repeated with all messages.
    """


def with_dead_messages(model: Model, start: GlobalState, reduced: Trace) -> Trace:
    """Return the real trace from ``start`` that has the steps of a trace without dead messages.

    Raises:
        DeadMessagesMatterError: If a cycle sends a dead message that can never leave the network.
            The real behaviour then repeats no state, so it is no lasso.
    """
    stem = len(reduced) if reduced.cycle_start is None else reduced.cycle_start
    cycle = reduced.steps[stem:]
    if cycle:
        reduced = States(model).retraced(reduced.initial, reduced.steps + cycle * LAPS)
    # On a lossy network an ignored message is not discarded, but it can be lost.
    for kinds in (Deliver, Deliver | Lose):
        groups = list(_real_steps(model, start, reduced, kinds))
        if reduced.cycle_start is None and not cycle:
            return Trace(start, tuple(chain.from_iterable(groups)))
        for lap in range(LAPS):
            first = 1 + stem + lap * len(cycle)
            steps = tuple(chain.from_iterable(groups[: first + len(cycle)]))
            lasso = Trace(start, steps, sum(map(len, groups[:first])))
            if not why_no_fair_cycle(model, lasso, lasso):
                return lasso
    raise DeadMessagesMatterError("a cycle sends dead messages, which stay in flight forever")


def _real_steps(
    model: Model, start: GlobalState, reduced: Trace, kinds: Any
) -> Iterator[list[Transition]]:
    """Yield the discards at the start, and then each step with the discards that follow it."""
    steps = _discards(model, start, reduced.initial, kinds)
    yield steps
    state = Trace(start, tuple(steps)).end
    for step in reduced.steps:
        position = model.nodes.index(step.node)
        candidates = steps_at(model, state, position, partial(eq, step.event))
        real = next((real for real in candidates if real.outcome == step.outcome), None)
        if real is None:
            raise DeadMessagesMatterError(
                f"with its dead messages, {step.outcome.action} must wait"
            )
        if step.target is None:  # the handler raises
            yield [step]
            return
        state = real.target or pruned_successor(model, state, real)
        steps = [replace(step, target=state)]
        if not (step.pruned_by or step.violates_beyond):
            steps += _discards(model, state, step.target, kinds)
        yield steps
        state = Trace(state, tuple(steps)).end


def _discards(
    model: Model, state: GlobalState, reduced: GlobalState, kinds: Any
) -> list[Transition]:
    """Return steps of these kinds which take from ``state`` messages that ``reduced`` lacks."""
    wanted = Counter(released_messages(model, reduced))

    def is_discard(step: Transition) -> bool:
        event: Any = step.event
        changes = step.target != state and not step.outcome.fault
        return changes and isinstance(event, kinds) and event.envelope in dead

    taken: list[Transition] = []
    while dead := Counter(released_messages(model, state)) - wanted:
        step = next(filter(is_discard, successors(model, state)), None)
        if step is None or step.target is None:
            break
        taken.append(step)
        state = step.target
    return taken
