"""Validate a single lasso: check that its cycle closes, is fair and violates a property.

A *lasso* is a trace whose *stem* leads to a *cycle* that repeats forever. A lasso from a random
run, a saved trace or a user's test comes without a state graph, and may be no counterexample at
all. This module checks it from its own states, and the steps that those enable.

Suppose that a cycle fires the timer ``toggle`` twice, and that the timer ``finish`` is enabled only
between these two steps. If ``finish`` is weakly fair, the state that disables it *excuses* the
cycle from taking it. If it is strongly fair, the cycle *starves* it, and the answer is "the cycle
is not fair: 'fire finish' at n1 is enabled, but never taken".

Start at :func:`check_lasso`. In a trace that crosses GST, only the steps after GST are checked, and
``phase`` is the model that applies to them. Reports use :func:`fairness_constraints` to explain why
a cycle is fair.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.liveness.check import (
    LAPS,
    Group,
    check_groups,
    fairness_action,
    postponed_actions,
    steps_from,
    worst,
)
from paxiom.model_check.explore.liveness.graph import Action, Graph, GraphResult
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.explore.result import Verdict, Violation
from paxiom.model_check.model.environment import BYZANTINE
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.declarations import ClientRequest, Fire, Recover
from paxiom.model_check.semantics.fairness import (
    fairness,
    is_being_reset,
    is_progress,
    postponed_steps,
)
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace, gst_suffix
from paxiom.spec.property import Kind, Property


@dataclass(frozen=True, slots=True)
class FairnessConstraint:
    """An action that is enabled in a cycle, or a timer that was enabled in the stem.

    The constraint is met if the cycle takes the action (at step ``taken``, counted from 1) or
    disables it (after step ``disabled``). If the cycle does neither and the action is fair, the
    cycle is unfair. An election timer is also disabled by a heartbeat, at step ``reset``.
    """

    step: Transition
    fairness: Fairness
    taken: int | None = None
    disabled: int | None = None
    reset: int | None = None

    @property
    def is_starved(self) -> bool:
        """Whether the cycle starves this action, and is therefore unfair."""
        return self.fairness is not Fairness.NONE and self.taken is None and self.disabled is None


def check_lasso(
    model: Model, lasso: Trace, is_chosen: Callable[[str], bool]
) -> tuple[str | None, Violation | None]:
    """Return why a trace is not a fair lasso, or the first chosen property that it violates.

    The result is a pair of that text and that violation, of which at least one is None.
    """
    phase, suffix = gst_suffix(model, lasso)
    if flaw := why_no_fair_cycle(phase, lasso, suffix):
        return flaw, None
    # The steps that keep the last state from being terminal.
    live = [
        step
        for step in _enabled(States(phase), suffix.end).values()
        if is_progress(phase, step)
        and not (isinstance(step.event, ClientRequest) and step.node in phase.lifting.unlimited)
    ]
    problem = None
    for prop in phase.temporal_properties:
        if not is_chosen(prop.name):
            continue
        if prop.kind is Kind.AT_TERMINAL_STATES and live:
            if lasso.cycle_start == len(lasso):
                reason = f"{live[0].outcome.action!r} at {live[0].node} is enabled"
                problem = f"the last state is not terminal: {reason}"
        elif prop.kind is not Kind.STAYS_REACHABLE and (
            verdict_on(phase, suffix, prop) is Verdict.VIOLATED
        ):
            return None, Violation.of(model, prop, lasso)
    return problem, None


def why_no_fair_cycle(phase: Model, lasso: Trace, suffix: Trace) -> str | None:
    """Say why a cycle is open or unfair. ``suffix`` is the part of the lasso in its last phase."""
    assert lasso.cycle_start is not None
    if (lasso.gst or 0) > lasso.cycle_start or not closes(phase, suffix):
        first = lasso.cycle_start + 1
        last = len(lasso)
        steps = f"steps {first} to {last} do" if first < last else f"step {last} does"
        return f"{steps} not lead back to the start of the cycle: the trace is not a lasso"
    for constraint in fairness_constraints(phase, suffix):
        if constraint.is_starved:
            reason = f"{constraint.step.outcome.action!r} at {constraint.step.node} is enabled"
            return f"the cycle is not fair: {reason}, but never taken"
    return None


def closes(model: Model, trace: Trace) -> bool:
    """Whether the cycle of ``trace`` can be repeated, visiting the same states each time."""
    states = States(model)
    steps = trace.steps[trace.cycle_start :]
    global_states = [states.checked_representative(state) for state in _global_states(trace)]
    targets = global_states[len(global_states) - len(steps) :]
    current = trace.end
    for _ in range(LAPS - 1):
        for step, target in zip(steps, targets, strict=True):
            action = fairness_action(model, step)
            for candidate, after in steps_from(states, current):
                if (
                    fairness_action(model, candidate) == action
                    and states.checked_representative(after) == target
                ):
                    current = after
                    break
            else:
                return False
    return global_states[trace.cycle_start or 0] == global_states[-1]


def fairness_constraints(model: Model, trace: Trace) -> list[FairnessConstraint]:
    """Return a cycle's fairness constraints.

    The constraints of the actions that the cycle takes come first, in the order of its steps.
    """
    return sorted(
        _constraints(model, trace), key=lambda constraint: constraint.taken or len(trace) + 1
    )


def _constraints(model: Model, trace: Trace) -> Iterator[FairnessConstraint]:
    assert trace.cycle_start is not None
    states = States(model)
    global_states = _global_states(trace)
    first = trace.cycle_start
    cycle_states = global_states[first:-1] or global_states[-1:]
    enabled = [_enabled(states, state) for state in cycle_states]
    postponed = [postponed_actions(model, state) for state in cycle_states]
    taken = {
        fairness_action(model, step): (number, step)
        for number, step in enumerate(trace.steps[first:], start=first + 1)
    }
    candidates = _other_timers(states, global_states[:first], cycle_states)
    for enabled_here in enabled:
        candidates |= enabled_here
    for action, step in candidates.items():
        strength = fairness(model, step)
        if not _may_be_required(model, step):
            continue
        if action in taken:
            number, own_step = taken[action]
            yield FairnessConstraint(own_step, strength, taken=number)
            continue
        disabled_at = _excusing_states(action, strength, enabled, postponed)
        disabled_after = None
        if disabled_at:  # the cycle's first state is also the state after its last step
            disabled_after = first + disabled_at[0] if disabled_at[0] else len(global_states) - 1
        reset = _last_reset(model, trace, step)
        yield FairnessConstraint(step, strength, disabled=disabled_after, reset=reset)


def _other_timers(
    states: States, stem_states: list[GlobalState], cycle_states: list[GlobalState]
) -> dict[Action, Transition]:
    """Return the timers that the cycle keeps resetting, and those that the stem enables.

    The cycle may never enable these timers. They are listed so that a report can say why they do
    not fire.
    """
    model = states.model
    stem_timers = {
        action: step
        for state in stem_states
        for action, step in _enabled(states, state).items()
        if isinstance(step.event, Fire)
    }
    reset_timers = {  # a node that expects its heartbeats never enables these
        fairness_action(model, step): step
        for state in cycle_states
        for step in postponed_steps(model, state)
        if not step.outcome.fault
        if any(
            is_being_reset(model, cycle_state, step.node, step.event)
            for cycle_state in cycle_states
        )
    }
    return reset_timers | stem_timers


def _may_be_required(model: Model, step: Transition) -> bool:
    """Whether fairness can apply to a step. Faults and losses are never required to occur."""
    if step.outcome.fault:
        return False
    return is_progress(model, step) or isinstance(step.event, Recover)


def _excusing_states(
    action: Action,
    strength: Fairness,
    enabled: list[dict[Action, Transition]],
    postponed: list[set[Action]],
) -> list[int]:
    """Return the positions in a cycle of the states that excuse it from taking an action."""
    disabled_at = [index for index, actions in enumerate(enabled) if action not in actions]
    if len(disabled_at) == len(enabled):
        return disabled_at
    if strength is Fairness.STRONG:  # only weak fairness excuses an action that is ever enabled
        return []
    return [index for index in disabled_at if action not in postponed[index]]


def _last_reset(model: Model, trace: Trace, timeout: Transition) -> int | None:
    """Return the number of the cycle's last step that resets the timer of ``timeout``, if any."""
    assert trace.cycle_start is not None
    cycle_states = _global_states(trace)[trace.cycle_start : -1]
    last = None
    for index, state in enumerate(cycle_states, start=trace.cycle_start):
        is_reset = is_being_reset(model, state, timeout.node, timeout.event)
        if is_reset and trace.steps[index].node == timeout.node:
            last = index + 1
    return last


def verdict_on(model: Model, trace: Trace, prop: Property) -> Verdict:
    """Evaluate a temporal property on one trace; return INCOMPLETE if the trace is too short."""
    return result_on(model, trace, prop).verdict


def result_on(model: Model, trace: Trace, prop: Property) -> GraphResult:
    """Return the verdict on one trace, and the number of states where the property is pending."""
    return worst(_results(model, trace, prop).values())


def failing_group(model: Model, trace: Trace, prop: Property) -> Group:
    """Return the nodes for which ``trace`` violates a liveness property, or leaves it pending."""
    results = _results(model, trace, prop)
    failure = worst(results.values())
    return next(group for group, result in results.items() if result is failure)


def _results(model: Model, trace: Trace, prop: Property) -> dict[Group, GraphResult]:
    """Check a property for each group of nodes, on a graph whose only behaviour is the trace."""
    global_states = _global_states(trace)
    cycle_start = trace.cycle_start
    last = len(global_states) - 1
    back_edge = [] if cycle_start in (None, last) else [(cycle_start + 1, "next")]
    steps = [[(number + 1, "next")] for number in range(last)]
    steps.append(back_edge)
    beyond = frozenset({last} if cycle_start is None else ())
    setup = (
        number for number, step in enumerate(trace.steps, 1) if step.outcome.fault == BYZANTINE
    )
    graph = Graph(steps, {"next": Fairness.WEAK}, beyond, initial=(max(setup, default=0),))
    return check_groups(model, graph, global_states, prop)


def _global_states(trace: Trace) -> list[GlobalState]:
    """Return the initial state and the state after each step."""
    return [trace.initial, *(step.target for step in trace.steps if step.target)]


def _enabled(states: States, state: GlobalState) -> dict[Action, Transition]:
    """Return one non-stuttering step for each action that is enabled in ``state``."""
    current = states.checked_representative(state)
    return {
        fairness_action(states.model, step): step
        for step, after in steps_from(states, state)
        if after != state
        if step.pruned_by or states.checked_representative(after) != current
    }
