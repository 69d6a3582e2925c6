"""Repairs a run at random: inserts a few steps near its end, and repeats the later ones if it can.

A plan (windows.py) cannot see that a heartbeat would block a queue, and it needs long to try
several requests. But few such details are wrong at a time, so chance soon finds them. The seed is
fixed, so the result is always the same.
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import takewhile
from random import Random

from paxiom.model_check.logs.effort import Search
from paxiom.model_check.logs.explainer import Explainer
from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.nearby import Nearby
from paxiom.model_check.logs.order import covers

BACK = 4  # lines; half of all retries go back further than this
NEAR = 12  # the least number of states in which a retry looks for a line
OWING = 30  # the lines within which a fault must get its sign
# The probabilities that a retry does these things.
INSERTS_MORE = 0.3
INSERTS_INTERRUPTED = 0.1  # a step within which a fault occurs
SETTLES = 0.5  # after the inserted steps
REPEATS = 0.8  # the later steps; otherwise the explainer finds its own
DELAYS = 0.3  # the node of the stuck log, by repeating only the steps of the others


def retries(nearby: Nearby, end: Point, stuck: Sequence[int]) -> Search[Point]:
    """Yield runs that explain more lines than the one to ``end``, whose logs ``stuck`` are."""
    owes = nearby.graph.owes
    rng = Random(0)  # noqa: S311 - no secret
    level = end.level
    while True:
        retry = _retried(nearby, end, end.last_advance(rng.choice(stuck)), rng)
        while owes(retry.point) and level < retry.point.level < level + OWING:
            if not retry.extend(retry.point.level + 1):
                break
        point = retry.furthest if retry.is_done else retry.point
        if point.level == level and point.positions != end.positions and not owes(point):
            end = point  # so that a later retry can build on this one
            stuck = nearby.logs.due(end.positions)
        yield point if point.level > level and not owes(point) else None


def _retried(nearby: Nearby, end: Point, anchor: Point, rng: Random) -> Explainer:
    """Change a run at or before ``anchor``, and try to explain one line more than it does."""
    graph = nearby.graph
    lines = int(BACK * (rng.paretovariate(1) - 1))
    run = list(takewhile(lambda point: point.level >= anchor.level - lines, end.backwards()))
    back = rng.choice([index for index, point in enumerate(run) if point.level == run[-1].level])
    point = run[back]
    point = (
        graph.mindful(point, 2 * lines) if point.previous else rng.choice(graph.starts(nearby.logs))
    )
    point = _after_any(nearby, point, rng)
    while rng.random() < INSERTS_MORE:
        point = _after_any(nearby, point, rng)
    if rng.random() < SETTLES:
        point = nearby.settled(point)
    # Both a short and a long way to a line get a share of the effort.
    retry = Explainer(nearby, point, near=round(NEAR * rng.paretovariate(1.5)))
    delayed = anchor.move.source.position if anchor.move and rng.random() < DELAYS else None
    later = reversed(run[:back]) if rng.random() < REPEATS else ()
    if all(_repeats(retry, old, delayed) for old in later):
        retry.extend(end.level + 1)
    return retry


def _repeats(retry: Explainer, old: Point, delayed: int | None) -> bool:
    """Repeat a step, or explain a line in some other way; return False if the run is stuck."""
    assert old.move
    point = retry.point
    if old.move.source.position == delayed or (
        old.lines and covers(point.positions, old.positions)
    ):
        return True
    if again := retry.nearby.after_same(point, old.move, retry.logs.due(point.positions)):
        retry.adopt(again)
        return True
    return not old.lines or retry.extend(point.level + 1)


def _after_any(nearby: Nearby, point: Point, rng: Random) -> Point:
    """Take a random step, if there is one. Each action of each node is as likely as another."""
    graph = nearby.graph
    logs = nearby.logs
    due = logs.due(point.positions)
    interrupts = rng.random() < INSERTS_INTERRUPTED
    by_action: dict[object, list[Point]] = defaultdict(list)
    nearby.effort.spend()
    for move in graph.moves(point.state):
        if move.target and (interrupts or not move.is_interrupted):
            for further in graph.taking(point, move, logs, due):
                if further.state is not None:
                    by_action[move.source.position, move.action].append(further)
    return rng.choice(rng.choice(list(by_action.values()))) if by_action else point
