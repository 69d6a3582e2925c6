"""How far a model explains some logs, by visiting every combination of a state and positions."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any

Entry = dict[str, Any]
Steps = Callable[[Any], Iterable[tuple[list[Entry], Hashable]]]  # what each logs, and its target
Positions = tuple[int, ...]  # the number of explained lines of each log


def after_entry(entry: Entry, logs: Sequence[list[Entry]], start: Positions) -> set[Positions]:
    """Return each way to take a flat entry for the next line of a log."""
    return {
        tuple(position + (other == number) for other, position in enumerate(start))
        for number, log in enumerate(logs)
        if start[number] < len(log) and entry.items() <= log[start[number]].items()
    }


def furthest_positions(
    starts: Iterable[Hashable], steps: Steps, logs: Sequence[list[Entry]], limit: int = 150
) -> set[Positions] | None:
    """Return the positions with the most explained lines, or None if over ``limit`` pairs exist."""
    stack = [(start, (0,) * len(logs)) for start in starts]
    seen = set(stack)
    reached = {positions for _, positions in stack}
    while stack:
        if len(seen) > limit:
            return None
        state, positions = stack.pop()
        for entries, target in steps(state):
            ends = {positions}
            for entry in entries:
                ends = {end for start in ends for end in after_entry(entry, logs, start)}
                reached |= ends
            new = {(target, end) for end in ends} - seen
            seen |= new
            stack += new
    most = max(map(sum, reached))
    return {positions for positions in reached if sum(positions) == most}
