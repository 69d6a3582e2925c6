"""Invariants and reachability properties, on every combination of the members of closures."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from itertools import product
from operator import itemgetter

from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.spec.property import DOWN, Kind, Role, Subject


class ProductChecker:
    """Evaluates each property on the product of the sets of observations that it reads."""

    def __init__(self, tables: Tables, poll: Callable[[], None]) -> None:
        self._tables, self._model, self._poll = tables, tables.model, poll
        properties = self._model.properties
        self.examples = {prop.name: False for prop in properties if prop.kind is Kind.REACHABLE}
        self.combinations = 0  # the most that any property has passed
        ranks = defaultdict[tuple[Subject, Role], list[int]](list)
        for rank, prop in enumerate(properties):
            if prop.kind in (Kind.ALWAYS, Kind.REACHABLE):
                ranks[prop.subject, prop.role].append(rank)
        # Properties with the same subject and role share the sets and combinations that passed.
        self._groups = list[
            tuple[list[int], tuple[int, ...], Callable[..., object], set[object], set[object]]
        ]()
        for (subject, _), shared in ranks.items():
            passed = set[object](), set[object]()
            for group in self._model.groups(properties[shared[0]]):
                slots = group + (tables.history_slot,) * subject.reads_history
                self._groups.append((shared, slots, itemgetter(*slots), *passed))

    def violation(self, sets: Sequence[tuple[int, ...]]) -> dict[int, int] | None:
        """Return observations of some slots that violate an invariant, if there are any.

        ``sets`` has the possible observations of each node, and then that of the history.
        """
        for ranks, slots, select, passed_sets, passed in self._groups:
            if (key := select(sets)) in passed_sets:
                continue
            for combination in product(*(sets[slot] for slot in slots)):
                if not ranks:  # only reachability properties were left, and they are satisfied
                    break
                if combination not in passed:
                    if any(self._fails(rank, combination, ranks) for rank in [*ranks]):
                        return dict(zip(slots, combination, strict=True))
                    passed.add(combination)
                    self.combinations = max(self.combinations, len(passed))
                    self._poll()
            passed_sets.add(key)
        return None

    def _fails(self, rank: int, combination: tuple[int, ...], undecided: list[int]) -> bool:
        prop, observations = self._model.properties[rank], self._tables.objects.observations
        nodes = combination[: len(combination) - prop.subject.reads_history]
        shown = tuple(DOWN if observations[each] is DOWN else each for each in nodes)
        results = [
            self._tables.evaluations.evaluate(rank, arguments)
            for arguments in prop.arguments(shown, combination[-1])
        ]
        if prop.kind is Kind.ALWAYS:
            return not all(results)
        if any(results):
            self.examples[prop.name] = True
            undecided.remove(rank)
        return False
