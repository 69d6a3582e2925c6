"""Symmetry reduction for the direct search of a transition system.

The search keeps the first state that it finds in each orbit, so its traces are real behaviours. To
recognize an orbit, it renames a state so that the labels of each symmetry set are sorted by their
*signatures*, as Murphi sorts a scalarset (Ip and Dill, "Better verification through symmetry",
1996). The signature of a label is a hash of the state in which that label is marked, and the others
are anonymous. A poor signature only costs time: whatever is stored is a renaming of a real state.

The *complete test* of symmetry reaches each member of a visited orbit by renaming an earlier one.
The new member must have the renamed successors, and properties and bounds must agree on it. So each
member behaves like some renaming of the visited state. By induction on the length of a behaviour,
every reachable state lies in a visited orbit, and has the same truth values as the visited state.

The model's code may single out any one state, so no sound test can skip a member. This test calls
each action once in each member, however many renamings give that member. That is as often as a
search without symmetry does. A large search therefore tests only a sample, and cannot give HOLDS.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cache, lru_cache
from itertools import chain, islice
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
    poll,
)
from paxiom.model_check.semantics.purity.dependencies import describe
from paxiom.model_check.semantics.values import field_names
from paxiom.spec.property import Kind, truth

MAX_RENAMINGS = 1024  # how many are cached, each with the values that it has renamed
COMPLETE_CALLS = 200_000  # the complete test is given up after this many calls of the model's code
SAMPLED_CALLS = 100_000  # for this many further calls, a few renamings are tried in every state
SAMPLE_EVERY = 32  # after that, one renaming is tried in every 32nd state
ALIKE = "Treat all labels of a symmetry set alike, or remove the set from symmetry=."
TIES = f"If it picks a label, as min() does, yield one state for each tie instead. {ALIKE}"

Signatures = tuple[int, ...]  # one for each interchangeable label
Call = tuple[Callable[..., Iterator[Any]], tuple[Hashable, ...]]  # an action with its parameters


class Orbits:
    """A set of states up to symmetry. ``calls`` are the action instances of the system."""

    def __init__(self, group: Symmetry, calls: Iterable[Call]) -> None:
        self._tested = 0  # states
        # Results are kept during the test of one orbit.
        self._successors = cache(self._call_actions)
        self._truths = dict[Hashable, bool]()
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

    @property
    def is_test_complete(self) -> bool:
        """Whether every state that was given to :meth:`test` has had the complete test."""
        return self.calls <= COMPLETE_CALLS

    def test(self, state: Hashable, *, is_novel: bool) -> None:
        """Raise ModelError if a renaming of a state is found to behave differently.

        A sample always includes a state that ``is_novel``.
        """
        self._tested += 1
        self._successors.cache_clear()
        self._truths.clear()
        if self.is_test_complete:
            self._test_orbit(state)
        elif is_novel or self.calls < COMPLETE_CALLS + SAMPLED_CALLS:
            for rename in self._draw_rotations():
                self._test_renaming(state, rename)
        elif not self._tested % SAMPLE_EVERY:
            self._test_renaming(state, next(self._draw_rotations()))

    def _test_orbit(self, state: Hashable) -> None:
        members = {state}
        pending = [state]
        while pending and self.is_test_complete:
            member = pending.pop()
            for rename in self.group.generators:
                image = rename(member)
                if image not in members or member is state:  # the latter reveals a broken tie
                    self._test_renaming(member, rename)
                if image not in members:
                    members.add(image)
                    pending.append(image)

    def _draw_rotations(self) -> Iterator[Renaming]:
        """Yield the rotations of a random order, which put each label in each place."""
        orders = [self._rng.sample(labels, len(labels)) for labels in self.group.sets]
        for shift in range(max(map(len, orders))):
            yield self._renaming(*chain(*(each[shift:] + each[:shift] for each in orders)))

    def _test_renaming(self, state: Hashable, rename: Renaming) -> None:
        poll()
        steps = self._successors(state)
        try:
            self._compare(state, steps, rename)
        except UserCodeError as error:
            raise rename.error(f"only after {rename}, {error}. {ALIKE}") from error

    def _compare(self, state: Hashable, steps: dict[Any, set[Any]], rename: Renaming) -> None:
        image = rename(state)
        for method, got in self._successors(image).items():
            _require_equal(method, rename, {*map(rename, steps[method])}, got, image)
        within = set[Any]().union(*steps.values())
        for bound in self.model.bounds:
            within = {each for each in within if self._agreed(bound.within, rename, each)}
        (observe,) = self.model.observers
        for prop in self.model.properties:
            cases = [(state, each) for each in within] if prop.kind is Kind.STEP else [(state,)]
            for case in cases:
                self._agreed(prop.predicate, rename, *case, observe=observe)

    def _call_actions(self, state: Hashable) -> dict[Any, set[Any]]:
        return {method: self._call_action(method, state) for method in self._parameters}

    def _call_action(self, method: Any, state: Hashable) -> set[Any]:
        """Return the successors under an action, with any parameters."""
        system = self.model.protocol
        self.calls += len(self._parameters[method])
        found = chain.from_iterable(method(system, state, *x) for x in self._parameters[method])
        return call_user_code(lambda: describe(method), set, islice(found, MAX_ALTERNATIVES))

    def _holds(self, predicate: Any, observe: Any, *states: Hashable) -> bool:
        call = id(predicate), id(observe), states
        if call not in self._truths:
            self.calls += 1
            self._truths[call] = call_user_code(
                lambda: describe(predicate), lambda: truth(predicate(*map(observe, states)))
            )
        return self._truths[call]

    def _agreed(
        self, predicate: Any, rename: Renaming, *states: Hashable, observe: Any = lambda x: x
    ) -> bool:
        """Return the value of a predicate, which must be the same for the renamed states."""
        value = self._holds(predicate, observe, *states)
        renamed = self._holds(predicate, observe, *map(rename, states))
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
