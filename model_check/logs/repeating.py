"""Repairs a run by repeating one silent action many times.

A leader may log a batch only after many requests, and a monitor its suspicion after many ticks.
The other searches try all shorter sequences of steps first, so they would not get that far.
"""

from collections.abc import Iterator
from itertools import product
from random import Random

from paxiom.model_check.logs.effort import Search
from paxiom.model_check.logs.explainer import Explainer
from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.nearby import Nearby
from paxiom.model_check.logs.steps import Move

COST = 8  # states that take as long as one repetition, whose states are all new

Action = tuple[int, str]  # the position of a node, and the name of one of its actions


def repetitions(nearby: Nearby, end: Point, times: int) -> Search[Point]:
    """Yield runs that go on from ``end`` with up to ``times`` equal actions, and then a line."""
    graph = nearby.graph
    rng = Random(0)  # noqa: S311 - no secret
    actions = dict.fromkeys(action for action, _ in _changes(nearby, end))
    # The answers to a step may be needed for the next, or they may undo it, as a pong does a tick.
    points = dict.fromkeys(product(actions, (False, True)), end)
    for _ in range(times):
        for (action, settles), point in list(points.items()):
            moves = [move for own, move in _changes(nearby, point) if own == action]
            further = nearby.after_silent(point, rng.choice(moves)) if moves else None
            if not further:
                del points[action, settles]
                continue
            nearby.effort.spend(COST)
            further = nearby.settled(further) if settles else further
            yield Explainer(nearby, further, near=0).best(further)
            points[action, settles] = graph.quiet(further)


def _changes(nearby: Nearby, point: Point) -> Iterator[tuple[Action, Move]]:
    """Yield the silent moves that change their node without a message."""
    for move in nearby.graph.moves(point.state):
        if move.is_impulse and not move.is_interrupted:
            yield (move.source.position, move.action), move
