"""How far a model explains some logs, by visiting every combination of a state and positions."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any, NamedTuple

Entry = dict[str, Any]
Positions = tuple[int, ...]  # the number of explained lines of each log
FOREVER = "a fault that no later line can show"


class Move(NamedTuple):
    """A step, with what it logs. ``signs`` are the entries that it has because its node fails."""

    entries: list[Entry]
    target: Hashable
    node: str = ""
    fails: bool = False
    signs: Sequence[Entry] = ()
    restarts: bool = False
    resets: bool = False


Steps = Callable[[Any], Iterable[Move]]


class Reached(NamedTuple):
    """Where runs get in the logs."""

    by_any: set[Positions]  # also with a fault whose sign is still to come
    with_signs: set[Positions]  # the lines so far show each fault so far


def unshown_after(unshown: frozenset[str], move: Move, done: int) -> frozenset[str]:
    """Return the nodes with a fault that no line shows, after ``done`` entries of a step."""
    logged = move.entries[:done]
    has_own_line = any(entry not in move.signs for entry in logged)
    if move.restarts and move.node in unshown:
        unshown = unshown - {move.node} if has_own_line else unshown | {FOREVER}
    if move.resets and not has_own_line:
        unshown |= {FOREVER}
    if move.fails and not any(entry in move.signs for entry in logged):
        unshown |= {move.node}
    return unshown


def after_entry(entry: Entry, logs: Sequence[list[Entry]], start: Positions) -> set[Positions]:
    """Return each way to take a flat entry for the next line of a log."""
    return {
        tuple(position + (other == number) for other, position in enumerate(start))
        for number, log in enumerate(logs)
        if start[number] < len(log) and entry.items() <= log[start[number]].items()
    }


def keeps_order(logs: Sequence[list[Entry]], start: Positions, end: Positions, skew: int) -> bool:
    """Whether no line that is still to come is more than ``skew`` older than the one just taken."""
    (taken,) = [log[old] for log, old, new in zip(logs, start, end, strict=True) if new > old]
    later = [line for log, position in zip(logs, end, strict=True) for line in log[position:]]
    return all(taken["time"] - line["time"] <= skew for line in later)


def reached_positions(
    starts: Iterable[Hashable],
    steps: Steps,
    logs: Sequence[list[Entry]],
    skew: int | None = None,
    limit: int = 150,
) -> Reached | None:
    """Return the positions that runs reach, or None if over ``limit`` combinations exist.

    With a ``skew``, the first line of each step must keep the order of the times.
    """
    stack = [(start, (0,) * len(logs), frozenset[str]()) for start in starts]
    seen = set(stack)
    reached = {(positions, unshown) for _, positions, unshown in stack}
    while stack:
        if len(seen) > limit:
            return None
        state, positions, before = stack.pop()
        for move in steps(state):
            ends = {positions}
            for done, entry in enumerate(move.entries, start=1):
                ends = {end for start in ends for end in after_entry(entry, logs, start)}
                if done == 1 and skew is not None:
                    ends = {end for end in ends if keeps_order(logs, positions, end, skew)}
                reached |= {(end, unshown_after(before, move, done)) for end in ends}
            unshown = unshown_after(before, move, len(move.entries))
            new = {(move.target, end, unshown) for end in ends if FOREVER not in unshown} - seen
            seen |= new
            stack += new
    return Reached({end for end, _ in reached}, {end for end, unshown in reached if not unshown})
