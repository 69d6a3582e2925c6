"""Symmetry reduction for the direct search of a transition system.

The search keeps the first state that it finds in each orbit, so its traces are real behaviours. To
recognize an orbit, it renames a state so that the labels of each symmetry set are sorted by their
*signatures*, as Murphi sorts a scalarset (Ip and Dill, "Better verification through symmetry",
1996). The signature of a label is a hash of the state in which that label is marked, and the others
are anonymous. A poor signature only costs time: whatever is stored is a renaming of a real state.

The reduction is sound if actions, properties and bounds are symmetric. To test that in every state
would cost as much as a search without the reduction, so :meth:`Orbits.test` is given a sample.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import chain, islice, permutations, product
from random import Random
from typing import Any, NoReturn

from paxiom.impl.names import Label
from paxiom.model_check.explore.reduction.renaming import (
    Renaming,
    Shape,
    cached_by_identity,
    key,
    shape,
)
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.model.json_values import contrast
from paxiom.model_check.semantics.purity.calls import (
    MAX_ALTERNATIVES,
    UserCodeError,
    call_user_code,
)
from paxiom.model_check.semantics.purity.dependencies import describe
from paxiom.model_check.semantics.values import field_names
from paxiom.spec.property import Kind, truth

MAX_RENAMINGS = 1024  # how many are cached, each with the values that it has renamed
ALIKE = "Treat all labels of a symmetry set alike, or remove the set from symmetry=."
TIES = f"If it picks a label, as min() does, yield one state for each tie instead. {ALIKE}"

Signatures = tuple[int, ...]  # one for each interchangeable label
Call = tuple[Callable[..., Iterator[Any]], tuple[Hashable, ...]]  # an action with its parameters


class Orbits:
    """A set of states up to symmetry. ``calls`` are the action instances of the system."""

    def __init__(self, group: Symmetry, calls: Iterable[Call]) -> None:
        self.group, self.model, self.labels = group, group.model, group.labels
        self._keys = [*map(key, self.labels)]
        self._set_of = [number for number, each in enumerate(group.sets) for _ in each]
        self._sorted_states = set[Hashable]()  # several for an orbit in which signatures tie
        self._renaming = lru_cache(MAX_RENAMINGS)(self._new_renaming)
        self._by_class: dict[type, Callable[[Any], Signatures]] = {}
        self.calls = 0  # of the model's code, to test the symmetry
        self._rng = Random(0)  # noqa: S311 - no secrets
        self._parameters: dict[Callable[..., Iterator[Any]], list[tuple[Hashable, ...]]] = {}
        for method, arguments in calls:
            self._parameters.setdefault(method, []).append(arguments)

    def add(self, state: Hashable) -> bool:
        """Add the orbit of a state, and return whether it is new."""
        ranked = sorted(zip(self._set_of, self._signatures(state), self.labels, strict=True))
        first = self._renaming(*(label for _, _, label in ranked))(state)
        if first in self._sorted_states:
            return False
        # Add every other way to break the ties. A swap within a tie often changes nothing.
        tied = (at for at in range(1, len(ranked)) if ranked[at - 1][:2] == ranked[at][:2])
        labels = self.labels
        swaps = [
            self._renaming(*labels[: at - 1], labels[at], labels[at - 1], *labels[at + 1 :])
            for at in tied
        ]
        self._sorted_states.add(first)
        for each in (queue := [first]):
            for swap in swaps:
                if (image := swap(each)) is not each and image not in self._sorted_states:
                    self._sorted_states.add(image)
                    queue.append(image)
        return True

    def _new_renaming(self, *order: Label) -> Renaming:
        """Return the renaming that turns ``order`` into the declared order of the labels."""
        return Renaming(self.model.name, dict(zip(map(key, order), self.labels, strict=True)))

    # --- signatures ----------------------------------------------------------------------------

    def _signatures(self, value: Any) -> Signatures:
        kind = type(value)
        if (function := self._by_class.get(kind)) is None:
            function = self._by_class[kind] = self._for_class(kind)
        return function(value)

    def _for_class(self, kind: type) -> Callable[[Any], Signatures]:
        def of_label(label: Label) -> Signatures:
            if key(label) not in self._keys:
                return of_atom(label)
            own = self._keys.index(key(label))
            return tuple(hash((self._set_of[own], at == own)) for at in range(len(self.labels)))

        def of_atom(value: Hashable) -> Signatures:
            return (hash(value),) * len(self.labels)

        def of_sequence(parts: Iterable[Any]) -> Signatures:
            return tuple(map(hash, zip(*map(self._signatures, parts), strict=True))) or of_atom(0)

        def of_set(members: Iterable[Signatures]) -> Signatures:
            return tuple(map(sum, zip(*members, strict=True))) or of_atom(0)

        names = field_names(kind)
        functions: dict[Shape, Callable[[Any], Signatures]] = {
            Shape.TUPLE: of_sequence,
            Shape.RECORD: lambda record: of_sequence([getattr(record, name) for name in names]),
            Shape.SET: lambda members: of_set(map(self._signatures, members)),
            Shape.MAPPING: lambda mapping: of_set(map(of_sequence, mapping.items())),
        }
        if hasattr(kind, "__post_init__"):  # it may reorder the labels that a renaming puts in
            return lambda _: of_atom(0)
        if shape(kind) in functions:
            return cached_by_identity(functions[shape(kind)])
        return lru_cache(None)(of_label) if shape(kind) is Shape.LABEL else of_atom

    # --- testing the symmetry ------------------------------------------------------------------

    def test_initial(self, states: Sequence[Hashable]) -> None:
        """Raise ModelError unless every renaming of an initial state is an initial state."""
        initial = type(self.model.protocol).initial  # type: ignore[attr-defined]
        for rename in self.group.generators:
            _require_equal(initial, rename, {*map(rename, states)}, {*states})

    def test(self, state: Hashable, count: int) -> None:
        """Raise ModelError if one of up to ``count`` renamings of a state behaves differently."""
        steps = {method: self._successors(method, state) for method in self._parameters}
        for rename in self._renamings(count):
            try:
                self._compare(state, steps, rename)
            except UserCodeError as error:
                raise rename.error(f"only after {rename}, {error}. {ALIKE}") from error

    def _renamings(self, count: int) -> Iterator[Renaming]:
        """Yield all renamings but the identity or, if there are more than ``count``, a sample."""
        sets = self.group.sets
        orders: Iterable[Iterable[Iterable[Label]]]
        if self.group.order - 1 <= count:
            orders = islice(product(*map(permutations, sets)), 1, None)
        else:
            orders = ([self._rng.sample(each, len(each)) for each in sets] for _ in range(count))
        return (self._renaming(*chain(*order)) for order in orders)

    def _compare(self, state: Hashable, steps: dict[Any, set[Any]], rename: Renaming) -> None:
        for method, successors in steps.items():
            got = self._successors(method, rename(state))
            _require_equal(method, rename, {*map(rename, successors)}, got, rename(state))
        within = set[Any]().union(*steps.values())
        for bound in self.model.bounds:
            within = {each for each in within if self._agreed(bound.within, rename, each)}
        (observe,) = self.model.observers
        for prop in self.model.properties:
            cases = [(state, each) for each in within] if prop.kind is Kind.STEP else [(state,)]
            for case in cases:
                self._agreed(prop.predicate, rename, *case, observe=observe)

    def _successors(self, method: Any, state: Hashable) -> set[Any]:
        """Return the successors under an action, with any parameters."""
        system = self.model.protocol
        self.calls += len(self._parameters[method])
        found = chain.from_iterable(method(system, state, *x) for x in self._parameters[method])
        return call_user_code(lambda: describe(method), set, islice(found, MAX_ALTERNATIVES))

    def _agreed(
        self, predicate: Any, rename: Renaming, *states: Hashable, observe: Any = lambda x: x
    ) -> bool:
        """Return the value of a predicate, which must be the same for the renamed states."""
        self.calls += 2

        def holds(arguments: Iterable[Hashable]) -> bool:
            return truth(predicate(*map(observe, arguments)))

        value, renamed = (
            call_user_code(lambda: describe(predicate), holds, each)
            for each in (states, map(rename, states))
        )
        if value != renamed:
            shown = contrast(states[-1:], [rename(states[-1])], ("before", "renamed"))
            _reject(predicate, rename, f"turns it from {value} to {renamed}. {ALIKE}", shown)
        return value


def _require_equal(
    function: Any, rename: Renaming, expected: set[Any], got: set[Any], state: Hashable = None
) -> None:
    if expected != got:
        shown = contrast(expected, got, ("expected", "got"), state)
        _reject(function, rename, f"changes which states it yields. {TIES}", shown)


def _reject(function: Any, rename: Renaming, problem: str, shown: str) -> NoReturn:
    raise rename.error(f"{describe(function)} is not symmetric: {rename} {problem}\n{shown}")
