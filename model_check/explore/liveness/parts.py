"""When to check the expanded part of a state graph; see docs/liveness/fairness.md."""

from paxiom.model_check.model.model import Model
from paxiom.spec.property import Kind, Property

FIRST_PART = 4_000  # the least number of states in the first part
GROWTH = 8  # each part is at least this many times as large as the one before


class PartSchedule:
    """Chooses the levels before which a search checks the states that it has expanded."""

    def __init__(self) -> None:
        self.levels = 0
        self._last_size = 0
        self._expanded = 0
        self._next_part_size = FIRST_PART

    def add_level(self, size: int) -> bool:
        """Count the next level; return whether a check is due before it is expanded."""
        # Wait while the levels shrink: the search is likely to end soon, and check the whole graph.
        # Levels cannot shrink forever: either the search ends, or the check takes place.
        wants_check = self._expanded >= self._next_part_size and size >= self._last_size
        if wants_check:
            self._next_part_size = GROWTH * self._expanded
        self.levels += 1
        self._last_size = size
        self._expanded += size
        return wants_check


def graph_properties(model: Model) -> list[Property]:
    """Return the properties whose violations show in no single state or step."""
    return [prop for prop in model.temporal_properties if prop.kind is not Kind.AT_TERMINAL_STATES]
