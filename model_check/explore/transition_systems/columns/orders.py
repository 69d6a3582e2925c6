"""Finds the lanes in which the order of a set or mapping may show in the result of a function.

``for m in state.sent: yield reply(m)`` has the same successors in every order, because no *turn* of
the loop can affect another. A turn includes all that a ``yield`` runs. It can reach beyond itself
in only these ways, and the evaluator reports each of them here:

1. It leaves the loop, as ``break``, ``return``, ``any`` and ``next`` do.
2. It assigns a variable that is read in another turn, or after the loop: see :class:`Fence`.
3. It changes a list, a set or a dict.
4. It hands an item to something that keeps the order: a list or a tuple with another item, or a
   set or a mapping that has an equal key already.

A set or a mapping that is built in some order is harmless until it is looped over, which is watched
in the same way, or until Python gets it, which is reported too. In all other lanes, each turn does
the same in every order, and so raises the same exceptions.
"""

from dataclasses import dataclass
from functools import reduce
from operator import or_

from paxiom.model_check.explore.transition_systems.columns.values import Lanes


@dataclass(slots=True)
class Fence:
    """Stands among the values of the variables that a loop assigns: before it, and after a turn.

    Attributes:
        unordered: The lanes in which a set or mapping has decided the order of the turns.
        crossed: The lanes that have read a value from before a fence.
    """

    unordered: Lanes = 0
    crossed: Lanes = 0


class Order:
    """What one evaluation has done with the orders of sets and mappings.

    Attributes:
        is_backwards: Whether loops take the members of a set in the opposite order.
        is_chosen: Whether a loop has met a set or mapping with several members in some lane.
        loops: For each such loop that is running, the lanes in which it has several turns.
        fences: Those of the loops whose turns have had such an order.
    """

    def __init__(self) -> None:
        self.is_backwards = False
        self.is_chosen = False
        self.loops: list[Lanes] = []
        self.fences: list[Fence] = []
        self._shown = 0

    def unordered(self, depth: int = 0) -> Lanes:
        """Return the lanes of the running loops, except for the first ``depth`` of those.

        Whatever takes items notes the depth at which it begins. Later loops supply its items.
        """
        return reduce(or_, self.loops[depth:], 0)

    def show(self, lanes: Lanes) -> None:
        """Report that the order may show in some lanes."""
        self._shown |= lanes

    @property
    def shown(self) -> Lanes:
        """The lanes that must be evaluated in another order too."""
        crossed = (fence.unordered & fence.crossed for fence in self.fences)
        return reduce(or_, crossed, self._shown) if self.is_chosen else 0
