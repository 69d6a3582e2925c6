"""A brute-force liveness oracle for small graphs, straight from the definitions.

The steps that a behaviour takes infinitely often form a strongly connected subgraph, or else it
stutters in one state. On a small graph every set of steps can be tried, so this shares no SCC
algorithm, trimming or search order with the code under test.
"""

import json
import random
from collections.abc import Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from itertools import combinations
from pathlib import Path

from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.liveness.graph import Action, Graph
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.declarations import Fire
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.model_check.semantics.fairness import fairness
from paxiom.model_check.semantics.global_state import successors
from paxiom.spec.property import Kind

Edge = tuple[int, Action, int]
HOW = {"W": Fairness.WEAK, "S": Fairness.STRONG}
FOLDER = Path(__file__).parents[2] / "model_check/explore/liveness"
CASES = json.loads((FOLDER / "cases.json").read_text())


def graph_of(steps: str, fair: str) -> Graph:
    """Parse "0a1 1aX": action a leads from state 0 to 1, and from 1 out of bounds."""
    triples = [(int(text[0]), text[1], text[2:]) for text in steps.split()]
    found: list[list[tuple[int, str]]] = [[] for _ in range(10)]
    outside = set()
    for state, kind, to in triples:
        if to == "X":
            outside.add(len(found))
            found.append([])
        found[state].append((len(found) - 1 if to == "X" else int(to), kind))
    return Graph(found, {text[1]: HOW[text[0]] for text in fair.split()}, frozenset(outside))


def random_graph(chance: random.Random) -> Graph:
    size = chance.randint(1, 5)
    steps: list[list[tuple[int, str]]] = [[] for _ in range(size)]
    for _ in range(chance.randint(0, 8)):
        steps[chance.randrange(size)].append((chance.randrange(size), chance.choice("abc")))
    beyond = frozenset(s for s in range(1, size) if not steps[s] and chance.random() < 0.5)
    ways = (None, Fairness.WEAK, Fairness.STRONG)
    fair: dict[Action, Fairness] = {k: how for k in "abc" if (how := chance.choice(ways))}
    return Graph(steps, fair, beyond)


def edges(graph: Graph) -> list[Edge]:
    """List the non-stuttering steps."""
    return [(s, kind, to) for s, steps in enumerate(graph.steps) for to, kind in steps if to != s]


def reached_from(state: int, steps: Iterable[Edge]) -> set[int]:
    """Return the states reachable in one or more steps."""
    steps, found = list(steps), set[int]()
    while new := {to for s, _, to in steps if s in found | {state}} - found:
        found |= new
    return found


def lasting(graph: Graph) -> Iterator[tuple[set[int], Sequence[Edge]]]:
    """Yield each set of states and steps that a behaviour can repeat forever."""
    for state in range(len(graph.steps)):
        if state not in graph.beyond:
            yield {state}, ()
    steps = edges(graph)
    for count in range(1, len(steps) + 1):
        for some in combinations(steps, count):
            states = {end for s, _, to in some for end in (s, to)}
            if all(reached_from(state, some) == states for state in states):
                yield states, some


def is_fair(graph: Graph, states: AbstractSet[int], steps: Iterable[Edge]) -> bool:
    """Whether a behaviour that repeats these forever meets every fairness constraint."""
    taken = {kind for _, kind, _ in steps}
    for kind, how in graph.fairness.items():
        possible = [any(k == kind and s == state for s, k, _ in edges(graph)) for state in states]
        if (all if how is Fairness.WEAK else any)(possible) and kind not in taken:
            return False
    return True


def is_violated(
    graph: Graph, question: str, after: AbstractSet[int] | None, goal: AbstractSet[int]
) -> bool:
    """Whether some fair behaviour violates the property."""
    steps = edges(graph)
    reached = {0} | reached_from(0, steps)
    inner = [(s, kind, to) for s, kind, to in steps if not {s, to} & goal]
    start = reached - goal if after is None else (reached & after) - goal
    for states, some in lasting(graph):
        if not states <= reached or not is_fair(graph, states, some):
            continue
        if question == "eventually_always":
            wrong = bool(states - goal)
        else:
            wrong = not states & goal and any(
                s in states or states & reached_from(s, inner) for s in start
            )
        if wrong:
            return True
    return False


def is_fair_violation(model: Model, violation: Violation) -> bool:
    """Whether a lasso's cycle is closed and fair, and never satisfies the property."""
    prop = next(each for each in model.properties if each.name == violation.name)
    trace = violation.trace
    assert trace.cycle_start is not None
    global_states = [trace.initial, *(step.target for step in trace.steps if step.target)]
    loop, taken = global_states[trace.cycle_start :], trace.steps[trace.cycle_start :]
    possible = [
        {
            (step.node, step.event): how
            for step in successors(model, here)
            if step.target != here and (how := fairness(model, step)) is not Fairness.NONE
        }
        for here in loop
    ]
    events = {(step.node, step.event) for step in taken if not step.outcome.fault}
    for event, how in {each: how for some in possible for each, how in some.items()}.items():
        times = [event in each for each in possible]
        if event not in events and (any(times) if how is Fairness.STRONG else all(times)):
            return False
    if prop.kind is Kind.AT_TERMINAL_STATES:
        timers = (s for s in successors(model, loop[0]) if isinstance(s.event, Fire))
        can_fire = any(s.target != loop[0] and not s.outcome.fault for s in timers)
        return not (can_fire or any(possible)) and not satisfied(model, global_states[-1], prop)
    if prop.kind is Kind.EVENTUALLY_ALWAYS:
        return loop[0] == loop[-1] and not all(satisfied(model, each, prop) for each in loop)
    return loop[0] == loop[-1]
