"""Whatever a ``__post_init__`` does, the search finds the reference explorer's states."""

from collections.abc import Iterator
from dataclasses import InitVar, dataclass, field
from functools import cached_property
from itertools import permutations

import pytest

from paxiom import Model, TransitionSystem, Verdict, action, always, values
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import MAX_GROUP_ORDER, Options
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.transition_systems import batches
from paxiom.model_check.explore.transition_systems.codes import Codes, NewFactError
from paxiom.model_check.semantics.values import is_generated

LABELS = values(3)


@dataclass(frozen=True)
class Validates:
    """In this class and in its subclasses, ``given()`` returns the constructor's argument."""

    number: int

    def __post_init__(self) -> None:
        assert self.number >= 0

    def given(self) -> int:
        return getattr(self, "extra", self.number)


@dataclass(frozen=True)
class Shifts(Validates):
    """It changes its field."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "number", self.number + 10)

    def given(self) -> int:
        return self.number - 10


@dataclass(frozen=True)
class StoresIfOdd(Validates):
    """Only some instances have more than their field."""

    def __post_init__(self) -> None:
        if self.number % 2:
            object.__setattr__(self, "extra", self.number)
            object.__setattr__(self, "number", -self.number)


@dataclass(frozen=True)
class StoresInSlot(StoresIfOdd):
    """Its ``__dict__`` has only the field."""

    __slots__ = ("extra",)


@dataclass(frozen=True)
class FillsCache(StoresIfOdd):
    """Some instances get their further entry only when it is read."""

    @cached_property
    def extra(self) -> int:
        return self.number


@dataclass(frozen=True)
class Derives(Validates):
    """Its constructor takes other parameters than its fields, but as many."""

    offset: InitVar[int] = 10
    extra: int = field(init=False)

    def __post_init__(self, offset: int) -> None:
        object.__setattr__(self, "extra", self.number)
        object.__setattr__(self, "number", self.number + offset)


@pytest.mark.parametrize("start", [0, 1])
@pytest.mark.parametrize(
    "kind", [Validates, Shifts, StoresIfOdd, StoresInSlot, FillsCache, Derives]
)
def test_no_state_is_lost_or_invented(kind: type[Validates], start: int) -> None:
    class Counter(TransitionSystem[Validates]):
        def initial(self) -> Iterator[Validates]:
            yield kind(start)

        @action
        def count(self, state: Validates) -> Iterator[Validates]:
            yield kind((state.given() + 1) % 6)
            yield state

    model = Model(protocol=Counter(), properties=(always(lambda state: 0 <= state.given() < 6),))

    for result in (search(model), search(model, Options(reference=True))):
        assert (result.verdict, result.states) == (Verdict.HOLDS, 6)


@dataclass(frozen=True)
class Quota:
    """It has no ``__post_init__``. Its factory stores something in one instance."""

    used: int
    spare = 0

    @classmethod
    def of(cls, used):
        quota = cls(used)
        if used == 500:
            object.__setattr__(quota, "spare", 3)
        return quota


@dataclass(frozen=True)
class SlottedQuota(Quota):
    """Its ``__dict__`` has only the field."""

    __slots__ = ("spare",)


@dataclass(frozen=True)
class CachingQuota(Quota):
    """It has a cache too."""

    @cached_property
    def double(self):
        return 2 * self.used


@dataclass(frozen=True)
class DisguisedQuota(Quota):
    """Its field reads otherwise than it is stored."""

    def __getattribute__(self, name):
        value = object.__getattribute__(self, name)
        return -value if name == "used" else value


@pytest.mark.parametrize("kind", [Quota, SlottedQuota, CachingQuota, DisguisedQuota])
def test_what_a_factory_stores_beside_the_fields_is_kept(kind):
    class Using(TransitionSystem):
        def initial(self):
            yield kind.of(0)

        @action
        def use(self, quota):
            if abs(quota.used) < 600:
                yield kind.of(abs(quota.used) + 1)

    none_spare = always(lambda quota: getattr(quota, "spare", 0) == 0)
    result = search(Model(protocol=Using(), properties=(none_spare,)))

    assert (result.verdict, len(result.violation.trace.steps)) == (Verdict.VIOLATED, 500)


def test_a_method_under_exec_is_not_taken_for_a_generated_one():
    scope = {}
    exec("def __eq__(self, other): return True", scope)  # noqa: S102 - as a notebook does

    assert is_generated(Quota.__eq__)
    assert not is_generated(scope["__eq__"])


@pytest.mark.parametrize("slots", [False, True])
def test_a_class_that_only_validates_is_stored_as_its_parts(*, slots: bool) -> None:
    @dataclass(frozen=True, slots=slots)
    class Interval:
        low: int
        high: int

        def __post_init__(self) -> None:
            assert self.low <= self.high

    codes = Codes(None, ())
    codes.learn([Interval(0, 2), Interval(1, 3)])

    assert codes.copy(Interval(1, 2)) == Interval(1, 2)


@dataclass(frozen=True)
class Link:
    """An undirected link, whose ends are sorted."""

    ends: tuple[str, ...]

    def __post_init__(self) -> None:
        object.__setattr__(self, "ends", tuple(sorted(self.ends)))


class Linking(TransitionSystem[tuple[Link, ...]]):
    """It lists distinct links. An unsorted link would be listed twice."""

    def initial(self) -> Iterator[tuple[Link, ...]]:
        yield ()

    @action
    def add(self, links: tuple[Link, ...]) -> Iterator[tuple[Link, ...]]:
        for ends in permutations(LABELS, 2):
            if Link(ends) not in links:
                yield (*links, Link(ends))


@pytest.mark.parametrize("max_order", [1, MAX_GROUP_ORDER])
@pytest.mark.parametrize(("most", "verdict"), [(2, Verdict.VIOLATED), (3, Verdict.HOLDS)])
def test_symmetry_respects_a_class_that_sorts_its_labels(
    most: int, verdict: Verdict, max_order: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(batches, "MAX_GROUP_ORDER", max_order)
    is_short = always(lambda links: len(links) <= most)
    model = Model(protocol=Linking(), properties=(is_short,), symmetry=(LABELS,))
    result = search(model)

    assert result.verdict is search(model, Options(reference=True)).verdict is verdict
    assert result.states == 4  # one orbit for each length


@dataclass(frozen=True)
class Path:
    """Its labels are distinct."""

    ends: tuple[str, ...]

    def __post_init__(self) -> None:
        self.prepare()

    def prepare(self) -> None:
        assert len({*self.ends}) == len(self.ends)


@dataclass(frozen=True)
class SortedPath(Path):
    """It changes a field in another method."""

    def prepare(self) -> None:
        vars(self)["ends"] = tuple(sorted(self.ends))


def test_with_symmetry_only_a_class_that_changes_no_field_is_stored_as_its_parts() -> None:
    codes = Codes(Symmetry.of(Model(protocol=Linking(), properties=(), symmetry=(LABELS,))), ())
    codes.learn([Path(LABELS), SortedPath(LABELS)])

    assert codes.copy(Path(LABELS[:2])) == Path(LABELS[:2])
    with pytest.raises(NewFactError):
        codes.copy(SortedPath(LABELS[:2]))
