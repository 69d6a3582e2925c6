"""A run that repeats its last steps for ever: whether it can, is fair, and violates a property."""

from collections.abc import Iterator
from dataclasses import dataclass

from paxiom.model_check.explore.liveness.check import (
    LAPS,
    Group,
    answers_to,
    kind_of,
    steps_from,
    worst,
)
from paxiom.model_check.explore.liveness.graph import Answer, Graph, Kind
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.model.model import BYZANTINE, Model
from paxiom.model_check.semantics.environment import Ask, Fire, Recover
from paxiom.model_check.semantics.fairness import Fairness, fairness
from paxiom.model_check.semantics.global_state import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property


@dataclass(frozen=True, slots=True)
class FairnessConstraint:
    """A kind of step that is possible in a loop, or a timer that was before.

    The loop takes it at step number ``taken``, counted from 1, or need not, since it is not
    possible after step ``impossible``. If neither is known, a fair run does not repeat the loop.
    """

    step: Transition
    fairness: Fairness | None  # None: it may happen, and need not
    taken: int | None = None
    impossible: int | None = None

    @property
    def is_pending(self) -> bool:
        """Whether a fair run would have to take it."""
        return self.fairness is not None and self.taken is None and self.impossible is None


def closes(model: Model, trace: Trace) -> bool:
    """Whether the steps of a loop can be taken again and again, always to the same states."""
    states, steps = States(model), trace.steps[trace.loop :]
    worlds = [states.renamed(world) for world in _worlds(trace)]
    here: GlobalState | None = trace.end
    for step, end in [*zip(steps, worlds[len(worlds) - len(steps) :], strict=True)] * (LAPS - 1):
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
    return worlds[trace.loop or 0] == worlds[-1]


def duties(model: Model, trace: Trace) -> list[FairnessConstraint]:
    """Return what fairness asks of a loop: first what it does, in its order."""
    return sorted(_duties(model, trace), key=lambda each: each.taken or len(trace) + 1)


def _duties(model: Model, trace: Trace) -> Iterator[FairnessConstraint]:
    assert trace.loop is not None
    states, worlds, first = States(model), _worlds(trace), trace.loop
    repeated = worlds[first:-1] or worlds[-1:]
    possible = [_possible(states, world) for world in repeated]
    taken = {
        kind_of(model, step): (number, step)
        for number, step in enumerate(trace.steps[first:], start=first + 1)
    }
    earlier = {
        kind: step
        for world in worlds[:first]
        for kind, step in _possible(states, world).items()
        if isinstance(step.event, Fire)
    }
    for kind, step in {**earlier, **{k: s for each in possible for k, s in each.items()}}.items():
        how = fairness(model, step.event, step.outcome)
        if how is None and not isinstance(step.event, Ask | Recover):
            continue  # faults and losses are not missed
        if kind in taken:
            number, step = taken[kind]  # noqa: PLW2901 - as it was taken
            yield FairnessConstraint(step, how, taken=number)
            continue
        without = [at for at, each in enumerate(possible) if kind not in each]
        needed = len(possible) if how is Fairness.STRONG else 1
        after = first + (without[0] or len(worlds) - 1 - first) if len(without) >= needed else None
        yield FairnessConstraint(step, how, impossible=after)


def verdict_on(model: Model, trace: Trace, prop: Property) -> Verdict:
    """Judge a property of whole runs by a single one; it is INCONCLUSIVE if the run ends too early."""
    return worst(_answers(model, trace, prop).values()).verdict


def failing_group(model: Model, trace: Trace, prop: Property) -> Group:
    """Return the nodes for which ``trace`` violates a liveness property, or leaves it pending."""
    answers = _answers(model, trace, prop)
    failure = worst(answers.values())
    return next(group for group, answer in answers.items() if answer is failure)


def _answers(model: Model, trace: Trace, prop: Property) -> dict[Group, Answer]:
    worlds, loop = _worlds(trace), trace.loop
    last = len(worlds) - 1
    back = [] if loop in (None, last) else [(loop + 1, "next")]
    steps = [*([(number + 1, "next")] for number in range(last)), back]
    beyond = frozenset({last} if loop is None else ())
    setup = (at for at, step in enumerate(trace.steps, 1) if step.outcome.fault == BYZANTINE)
    graph = Graph(steps, {"next": Fairness.WEAK}, beyond, initial=(max(setup, default=0),))
    return answers_to(model, graph, worlds, prop)


def _worlds(trace: Trace) -> list[GlobalState]:
    """Return the initial state, and that after each step."""
    return [trace.initial, *(step.world for step in trace.steps if step.world)]


def _possible(states: States, world: GlobalState) -> dict[Kind, Transition]:
    """Return a step of each kind that changes ``world``."""
    here = states.renamed(world)
    return {
        kind_of(states.model, step): step
        for step, after in steps_from(states, world)
        if step.cut or states.renamed(after) != here
    }
