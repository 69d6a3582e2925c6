"""A run that repeats its last steps for ever: whether it can, is fair, and violates a property."""

from collections.abc import Iterator
from dataclasses import dataclass

from paxiom.model_check.explore.liveness.check import (
    LAPS,
    Group,
    check_groups,
    kind_of,
    steps_from,
    worst,
)
from paxiom.model_check.explore.liveness.graph import Graph, GraphResult, Kind
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.model.model import BYZANTINE, Model
from paxiom.model_check.semantics.environment import ClientRequest, Fire, Recover
from paxiom.model_check.semantics.fairness import Fairness, fairness
from paxiom.model_check.semantics.global_state import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property


@dataclass(frozen=True, slots=True)
class FairnessConstraint:
    """A kind of step that is possible in a loop, or a timer that was before.

    The loop takes it at step number ``taken``, counted from 1, or need not, since it is not
    possible after step ``disabled``. If neither is known, a fair run does not repeat the loop.
    """

    step: Transition
    fairness: Fairness | None  # None: it may happen, and need not
    taken: int | None = None
    disabled: int | None = None

    @property
    def is_pending(self) -> bool:
        """Whether a fair run would have to take it."""
        return self.fairness is not None and self.taken is None and self.disabled is None


def closes(model: Model, trace: Trace) -> bool:
    """Whether the steps of a loop can be taken again and again, always to the same states."""
    states, steps = States(model), trace.steps[trace.cycle_start :]
    global_states = [states.renamed(state) for state in _global_states(trace)]
    here: GlobalState | None = trace.end
    for step, end in [
        *zip(steps, global_states[len(global_states) - len(steps) :], strict=True)
    ] * (LAPS - 1):
        assert here is not None
        here = next(
            (
                after
                for again, after in steps_from(states, here)
                if kind_of(model, again) == kind_of(model, step) and states.renamed(after) == end
            ),
            None,
        )
        if here is None:
            return False
    return global_states[trace.cycle_start or 0] == global_states[-1]


def fairness_constraints(model: Model, trace: Trace) -> list[FairnessConstraint]:
    """Return what fairness asks of a loop: first what it does, in its order."""
    return sorted(_constraints(model, trace), key=lambda each: each.taken or len(trace) + 1)


def _constraints(model: Model, trace: Trace) -> Iterator[FairnessConstraint]:
    assert trace.cycle_start is not None
    states, global_states, first = States(model), _global_states(trace), trace.cycle_start
    repeated = global_states[first:-1] or global_states[-1:]
    possible = [_possible(states, state) for state in repeated]
    taken = {
        kind_of(model, step): (number, step)
        for number, step in enumerate(trace.steps[first:], start=first + 1)
    }
    earlier = {
        kind: step
        for state in global_states[:first]
        for kind, step in _possible(states, state).items()
        if isinstance(step.event, Fire)
    }
    for kind, step in {**earlier, **{k: s for each in possible for k, s in each.items()}}.items():
        how = fairness(model, step.event, step.outcome)
        if how is None and not isinstance(step.event, ClientRequest | Recover):
            continue  # faults and losses are not missed
        if kind in taken:
            number, step = taken[kind]  # noqa: PLW2901 - as it was taken
            yield FairnessConstraint(step, how, taken=number)
            continue
        without = [at for at, each in enumerate(possible) if kind not in each]
        needed = len(possible) if how is Fairness.STRONG else 1
        after = (
            first + (without[0] or len(global_states) - 1 - first)
            if len(without) >= needed
            else None
        )
        yield FairnessConstraint(step, how, disabled=after)


def verdict_on(model: Model, trace: Trace, prop: Property) -> Verdict:
    """Judge a property of whole runs by a single one; it is INCONCLUSIVE if the run ends too early."""
    return worst(_answers(model, trace, prop).values()).verdict


def failing_group(model: Model, trace: Trace, prop: Property) -> Group:
    """Return the nodes for which ``trace`` violates a liveness property, or leaves it pending."""
    answers = _answers(model, trace, prop)
    failure = worst(answers.values())
    return next(group for group, answer in answers.items() if answer is failure)


def _answers(model: Model, trace: Trace, prop: Property) -> dict[Group, GraphResult]:
    global_states, loop = _global_states(trace), trace.cycle_start
    last = len(global_states) - 1
    back = [] if loop in (None, last) else [(loop + 1, "next")]
    steps = [*([(number + 1, "next")] for number in range(last)), back]
    beyond = frozenset({last} if loop is None else ())
    setup = (at for at, step in enumerate(trace.steps, 1) if step.outcome.fault == BYZANTINE)
    graph = Graph(steps, {"next": Fairness.WEAK}, beyond, initial=(max(setup, default=0),))
    return check_groups(model, graph, global_states, prop)


def _global_states(trace: Trace) -> list[GlobalState]:
    """Return the initial state, and that after each step."""
    return [trace.initial, *(step.target for step in trace.steps if step.target)]


def _possible(states: States, state: GlobalState) -> dict[Kind, Transition]:
    """Return a step of each kind that changes ``state``."""
    here = states.renamed(state)
    return {
        kind_of(states.model, step): step
        for step, after in steps_from(states, state)
        if step.pruned_by or states.renamed(after) != here
    }
