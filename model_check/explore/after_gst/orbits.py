"""Symmetry across GST: the search after GST starts from one state of each orbit.

Suppose that the phase after GST commutes with some renaming. Then each behaviour from a renamed
state is the renamed behaviour of the original. It is fair if the original is, and has the same
values of all properties. So one start of each orbit is enough. The graph itself is not reduced: a
cycle up to symmetry could be unfair to a node without showing it.

The model has declared its symmetry only for the phase before GST. Afterwards a partition, a
property or another protocol may single out a node. So each call of the model's code that the search
has made is repeated with renamed arguments, as the engine does before GST. By induction on their
length, that covers the behaviours from all renamed starts. A difference is no error here. The
symmetry sets are split into the labels that can still be swapped, and the search gets more starts.
If the link between n1 and n3 stays broken, those two remain interchangeable, and n2 does not.
"""

from collections.abc import Iterable, Iterator, Sized
from functools import cache
from itertools import batched, chain, islice

from paxiom.impl.names import Label
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.after_gst.behaviour import behaviour
from paxiom.model_check.explore.after_gst.tables import (
    BUDGETS,
    HISTORY,
    NO_MESSAGES,
    NODES,
    Code,
    Tables,
)
from paxiom.model_check.explore.after_gst.views import Reading, Views
from paxiom.model_check.explore.reduction.renaming import Renaming
from paxiom.model_check.explore.reduction.symmetry import Symmetry, orbit_of
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.semantics.declarations import LocalState
from paxiom.model_check.semantics.history import canonical_history
from paxiom.model_check.semantics.interning import canonical
from paxiom.model_check.semantics.outcomes import OUTCOMES
from paxiom.model_check.semantics.purity.calls import polled
from paxiom.model_check.semantics.queries import current_round, local_events, violated_bound
from paxiom.spec.property import Kind, Property, Subject


class Orbits:
    """Chooses the starts of a search, and tests the symmetry on which that choice relies.

    Args:
        views: Those of the search.
        tables: Those of the search.
        symmetry: The declared symmetry.
        stand_for_orbits: Whether each given start stands for all its images under that symmetry.

    Attributes:
        symmetry: What remains of the symmetry after GST, as far as it has been tested.
    """

    def __init__(
        self, tables: Tables, views: Views, symmetry: Symmetry, *, stand_for_orbits: bool
    ) -> None:
        self._tables = tables
        self._views = views
        self._given: list[Code] = []
        self._covered: set[Code] = set()  # the orbits of the chosen starts
        self._declared = self._generators_of(symmetry) if stand_for_orbits else []
        # Existing code can be renamed only as it was before GST.
        self.symmetry = (
            Symmetry.permuting(symmetry.model, ()) if adapters(tables.model) else symmetry
        )
        self._generators = self._generators_of(self.symmetry)
        self._is_split = self.symmetry is not symmetry

    def _generators_of(self, symmetry: Symmetry) -> list[_Generator]:
        return [_Generator(self._tables, self._views, rename) for rename in symmetry.generators]

    def starts_for(self, given: Code) -> list[Code]:
        """Return the starts that a further given start adds."""
        self._given.append(given)
        return self._choose(given)

    def further_starts(self) -> Iterator[Code]:
        """Test the calls so far. If less symmetry remains, yield starts for the new orbits."""
        if _commute(self._generators):
            return
        while not _commute(self._generators):
            self._split()
        self._covered.clear()
        self._is_split = True
        for given in polled(self._given):
            yield from self._choose(given)

    def _choose(self, given: Code) -> list[Code]:
        chosen = []
        for start in _orbit(given, self._declared) if self._is_split else [given]:
            if start not in self._covered:
                self._covered.update(_orbit(start, self._generators))
                chosen.append(start)
        return chosen

    def _split(self) -> None:
        """Keep together only the labels that can be swapped with each other."""
        model = self.symmetry.model
        smaller: list[list[Label]] = []
        for labels in self.symmetry.sets:
            classes: list[list[Label]] = []
            for label in labels:
                for members in classes:
                    swap = Symmetry.permuting(model, [(members[0], label)])
                    if _commute(self._generators_of(swap)):
                        members.append(label)
                        break
                else:
                    classes.append([label])
            smaller += classes
        # Each swap may pass alone, although some combination of them has failed.
        has_split = len(smaller) > len(self.symmetry.sets)
        self.symmetry = Symmetry.permuting(model, smaller if has_split else ())
        self._generators = self._generators_of(self.symmetry)


def _orbit(start: Code, generators: list[_Generator]) -> list[Code]:
    members, _ = orbit_of(start, lambda code: [generator.image(code) for generator in generators])
    return members


def _commute(generators: list[_Generator]) -> bool:
    """Test all calls with each generator. That covers their orbits, as it adds calls."""
    try:
        while behind := [generator for generator in generators if generator.is_behind]:
            if not all(generator.test_new_calls() for generator in behind):
                return False
    except ModelError:  # if a start does lead to that call, the search reports the error
        return False
    return not any(generator.has_failed for generator in generators)


class _Generator:
    """A renaming of the numbers in the tables, which can test that the model commutes with it."""

    def __init__(self, tables: Tables, views: Views, rename: Renaming) -> None:
        model = tables.model
        self.model = model
        self.has_failed = False
        self._tables = tables
        self._views = views
        self._rename = rename
        self._positions = [model.nodes.index(rename(node)) for node in model.nodes]
        self._origins = [self._positions.index(at) for at in range(len(model.nodes))]
        self._observations: dict[int, int] = {}  # the image of each
        self._tested = [0] * len(self._sizes())
        self._value = cache(lambda value: canonical(model, rename(value)))
        self._part = cache(self._renamed_part)
        self._history = cache(self._renamed_history)
        self._budgets = cache(
            lambda number: tables.budgets[rename(tables.budgets.by_number[number])]
        )

    def image(self, start: Code) -> Code:
        """Rename a state without deferred messages."""
        parts = map(self._part, map(start[NODES].__getitem__, self._origins))
        return *parts, self._history(start[HISTORY]), self._budgets(start[BUDGETS]), NO_MESSAGES

    def _renamed_part(self, part: int) -> int:
        tables = self._tables
        number, inbox = tables.parts.by_number[part]
        position, local = tables.locals.by_number[number]
        envelopes = map(self._value, tables.envelopes_in(inbox))
        image = tables.local(self._positions[position], self._value(local))
        return tables.part(image, map(tables.envelopes.__getitem__, envelopes))

    def _renamed_history(self, number: int) -> int:
        histories = self._tables.histories
        return histories[canonical_history(self.model, self._rename(histories.by_number[number]))]

    # The test.

    def _sizes(self) -> list[int]:
        tables = self._tables
        sources: tuple[Sized, ...] = (
            self._views.locals,
            OUTCOMES.of(self.model),
            tables.recorded,
            *self._views.values,
        )
        return list(map(len, sources))

    @property
    def is_behind(self) -> bool:
        """Whether the model's code has been called with an input that is not tested yet."""
        return not self.has_failed and self._tested != self._sizes()

    def test_new_calls(self) -> bool:
        """Repeat the calls since the last test with renamed arguments; return whether all agree."""
        spans = iter(zip(self._tested, self._sizes(), strict=True))
        self._tested = self._sizes()

        def new[Key](keys: Iterable[Key]) -> Iterator[Key]:
            return polled(list(islice(keys, *next(spans))))

        model = self.model
        self.has_failed = True
        if not all(map(self._is_local_alike, new(self._views.locals))):
            return False
        for node, local, event in new(OUTCOMES.of(model)):
            renamed = self._rename(node), self._value(local), self._value(event)
            got = behaviour(model, *renamed, lambda same: same)
            if behaviour(model, node, local, event, self._value) != got:
                return False
        if not all(self._records_alike(*key) for key in new(self._tables.recorded)):
            return False
        for values in self._views.values:
            for reading in new(values):
                if values[reading] != values[self._renamed_reading(values.prop, reading)]:
                    return False
        self.has_failed = False
        return True

    def _is_local_alike(self, local: LocalState) -> bool:
        model = self.model
        image = self._value(local)
        observed = self._views.observed(image)
        if self._observations.setdefault(self._views.observed(local), observed) != observed:
            return False
        if violated_bound(model, local):
            return True
        if model.rounds and current_round(model, local) != current_round(model, image):
            return False
        return set(map(self._value, local_events(model, local))) == set(local_events(model, image))

    def _records_alike(self, history: int, record: int) -> bool:
        tables = self._tables
        renamed = tables.records[self._rename(tables.records.by_number[record])]
        expected = self._history(tables.record(history, record))
        return tables.record(self._history(history), renamed) == expected

    def _renamed_reading(self, prop: Property, reading: Reading) -> Reading:
        if prop.kind is not Kind.STEP:
            return self._renamed_half(prop, reading)
        halves = batched(reading, len(reading) // 2, strict=True)
        return tuple(chain.from_iterable(self._renamed_half(prop, half) for half in halves))

    def _renamed_half(self, prop: Property, reading: Reading) -> Reading:
        """Rename the reading of one state. If it has all nodes, they also change places."""
        history: Reading = ()
        if prop.subject.reads_history:
            history = (self._history(reading[-1]),)
            reading = reading[:-1]
        if prop.subject in (Subject.NODES, Subject.ALL):
            (group,) = self.model.groups(prop)
            reading = tuple([reading[group.index(self._origins[at])] for at in group])
        return *map(self._observations.__getitem__, reading), *history
