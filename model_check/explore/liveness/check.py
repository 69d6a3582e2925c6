"""Check temporal properties on the state graph of a completed search."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import permutations
from typing import NamedTuple

from paxiom.model_check.explore.liveness import graph as graphs
from paxiom.model_check.explore.liveness.graph import Behaviour, Graph, GraphResult, Kind, fair_sccs
from paxiom.model_check.explore.result import LivenessResult, TemporalResult, Verdict, Violation
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.model.model import BYZANTINE, Model
from paxiom.model_check.semantics.environment import Deliver, Fire
from paxiom.model_check.semantics.fairness import Fairness, fairness, is_progress
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    beyond_bounds,
    link_of,
    observation,
)
from paxiom.model_check.semantics.purity import evaluate
from paxiom.model_check.semantics.rounds import without_rounds
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind as PropertyKind
from paxiom.spec.property import Property, Subject, visible

LAPS = 3  # times that a cycle is replayed, to confirm that it closes
WORST_FIRST = (Verdict.VIOLATED, Verdict.INCONCLUSIVE, Verdict.HOLDS)

Group = tuple[int, ...]  # positions of nodes


def check_liveness(
    states: States, visited: Iterable[GlobalState]
) -> tuple[LivenessResult | None, Violation | None]:
    """Check the model's temporal properties, given all states within the bounds."""
    model = states.model
    if not model.temporal_properties:
        return None, None
    global_states = [*visited]
    graph = graph_of(states, global_states)
    results = [
        (prop, worst(check_groups(model, graph, global_states, prop).values()))
        for prop in model.temporal_properties
    ]
    lasting = any(True for _ in fair_sccs(graph, graph.reached.keys()))
    state = global_states.__getitem__
    return concluded(results, lambda behaviour: trace_of(states, state, behaviour), lasting=lasting)


def concluded(
    results: Iterable[tuple[Property, GraphResult]],
    trace: Callable[[Behaviour], Trace],
    *,
    lasting: bool,
) -> tuple[LivenessResult, Violation | None]:
    """Combine per-property results, keeping the first violation and first exit from the bounds."""
    properties, traces = {}, dict[Verdict, tuple[Property, Trace]]()
    for prop, result in results:
        properties[prop.name] = TemporalResult(result.verdict, result.pending)
        if result.run is not None and result.verdict not in traces:
            traces[result.verdict] = prop, trace(result.run)
    violated, left = traces.get(Verdict.VIOLATED), traces.get(Verdict.INCONCLUSIVE)
    return LivenessResult(properties, left and left[1], lasting), violated and Violation.of(
        *violated
    )


def graph_of(states: States, global_states: list[GlobalState]) -> Graph:
    """Build the state graph; append each new successor, pruned or not, to ``global_states``."""
    numbers = {state: number for number, state in enumerate(global_states)}
    steps: list[list[tuple[int, Kind]]] = []
    fair: dict[Kind, Fairness] = {}
    raising = set[tuple[int, Kind]]()
    beyond, passive = set[int](), set[Kind]()
    for number, here in enumerate(global_states):  # grows during the loop
        steps.append([])
        for step, after in steps_from(states, here) if number not in beyond else ():
            there = states.lowered(after) if step.pruned_by else states.renamed(after)
            if there not in numbers:
                numbers[there] = len(numbers)
                global_states.append(there)
                if step.pruned_by:
                    beyond.add(numbers[there])
            kind = kind_of(states.model, step)
            steps[-1].append((numbers[there], kind))
            if there == here != after:
                raising.add((number, kind))
            if how := fairness(states.model, step.event, step.outcome):
                fair[kind] = how
            elif not is_progress(states.model, step.event, step.outcome):
                passive.add(kind)
    initial = tuple(numbers[start] for start in states.starts)
    return Graph(
        steps, fair, frozenset(beyond), initial, raising, passive, corruptions(states.model)
    )


def corruptions(model: Model) -> set[Kind]:
    """Return the actions (see :func:`kind_of`) that make a node Byzantine."""
    nodes = model.nodes if model.faults.byzantine else ()
    return {(node, BYZANTINE.label) for node in nodes}


def steps_from(states: States, state: GlobalState) -> Iterator[tuple[Transition, GlobalState]]:
    """Yield all steps from ``state`` with their successors, including those outside the bounds."""
    for step in states.successors(state):
        if step.pruned_by:
            yield step, beyond_bounds(states.model, state, step)
        elif step.target:
            yield step, step.target


def kind_of(model: Model, step: Transition) -> Kind:
    """Return the action that a step belongs to for fairness: its node, event and message.

    With unbounded rounds, messages or timers that differ only in their rounds are one action.
    """
    if step.outcome.fault == BYZANTINE or (step.outcome.fault and model.rounds):
        return step.node, step.outcome.action
    if isinstance(step.event, Fire) and model.rounds:
        timer = step.event.timer
        is_choice = isinstance(timer, model.rounds.choices)
        return step.node, Fire(type(timer) if is_choice else without_rounds(timer))
    if model.rounds and isinstance(step.event, Deliver):
        return link_of(step.event.envelope)
    return step.node, step.event, step.outcome.fault, fairness(model, step.event, step.outcome)


def trace_of(
    states: States, global_state: Callable[[int], GlobalState], behaviour: Behaviour
) -> Trace:
    """Replay ``behaviour`` through the real handlers, taking its cycle ``LAPS`` times."""
    model, cycle = states.model, behaviour.cycle or ()
    taken = (*behaviour.stem, *cycle * LAPS)
    ends = [*(state for state, _ in taken), behaviour.end][1:]
    here = start = states.starts[global_state(taken[0][0] if taken else behaviour.end)]
    steps = []
    for (_, kind), end in zip(taken, ends, strict=True):
        step, here = next(
            (step, after)
            for step, after in steps_from(states, here)
            if kind_of(model, step) == kind
            and global_state(end)
            == (states.lowered(after) if step.pruned_by else states.renamed(after))
        )
        steps.append(replace(step, target=here))
    shown = steps[: len(behaviour.stem) + len(cycle)]
    return Trace(start, tuple(shown), None if behaviour.cycle is None else len(behaviour.stem))


def groups_of(model: Model, prop: Property) -> list[Group]:
    """Return the groups of nodes for each of which a temporal property must hold separately."""
    count = len(model.nodes)
    if prop.subject is Subject.PAIR:
        return list(permutations(range(count), 2))
    return prop.subject.groups(count)


def check_groups(
    model: Model, graph: Graph, global_states: Sequence[GlobalState], prop: Property
) -> dict[Group, GraphResult]:
    """Check ``prop`` for each group of nodes."""
    seen = [
        tuple(observation(model, local) for local in global_state.locals)
        for global_state in global_states
    ]
    label, found = cache(partial(labels_of, prop)), {}
    for group in groups_of(model, prop):
        labels = [
            label(tuple(nodes[at] for at in group), global_state.history)
            for nodes, global_state in zip(seen, global_states, strict=True)
        ]
        goal = {state for state, each in enumerate(labels) if each.goal}
        start = {state for state, each in enumerate(labels) if each.start}
        down = {state for state, each in enumerate(labels) if each.down}
        match prop.kind:
            case PropertyKind.EVENTUALLY:
                found[group] = graphs.leads_to(graph, graph.starts, goal, down)
            case PropertyKind.ALWAYS_EVENTUALLY | PropertyKind.LEADS_TO:
                found[group] = graphs.leads_to(graph, start, goal, down)
            case PropertyKind.EVENTUALLY_ALWAYS:
                found[group] = graphs.eventually_always(graph, goal | down)
            case PropertyKind.STAYS_REACHABLE:
                found[group] = graphs.stays_reachable(graph, goal, down)
            case _:
                found[group] = graphs.at_terminal_states(graph, goal | down)
    return found


def worst(results: Iterable[GraphResult]) -> GraphResult:
    """Return the first result with the worst verdict, preferring one that is not vacuous."""
    return min(
        results,
        key=lambda each: (WORST_FIRST.index(each.verdict), not each.pending),
        default=GraphResult(Verdict.HOLDS, 0),
    )


class Labels(NamedTuple):
    """The atomic propositions of a temporal property in one state, for one group of nodes."""

    goal: bool  # the predicate holds
    start: bool  # the predicate must hold now or later; for <>P, the caller adds the initial states
    down: bool  # the predicate cannot be evaluated, because a node of the group is down


def labels_of(prop: Property, observed: tuple[Hashable, ...], history: Hashable) -> Labels:
    """Evaluate a temporal property on the observations of a group, in their order."""
    arguments = next(prop.subject.arguments(observed, history), None)
    if arguments is None:
        return Labels(goal=False, start=False, down=True)

    def holds(predicate: Callable[..., bool]) -> bool:
        return evaluate(lambda: f"property {prop.name!r}", predicate, *map(visible, arguments))

    start = holds(prop.after) if prop.after else prop.kind is not PropertyKind.EVENTUALLY
    return Labels(goal=holds(prop.predicate), start=start, down=False)
