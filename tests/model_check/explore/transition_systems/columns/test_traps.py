"""Functions that were written to trip the evaluator get the results of plain Python."""

import importlib.util
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import Model, TransitionSystem, Verdict, action, always, check
from support.helpers.lanes import Bench, spelled
from support.models.column_traps import RAISING, SHELVES, TRAPS, Shelf

Trap = Callable[[Shelf], Any]
SPELLED = partial(spelled)  # it is no function, so Python calls it with the real object


@dataclass(frozen=True)
class Sprung:
    """A shelf, with the result of a trap on it."""

    shelf: Shelf
    result: str


@dataclass(frozen=True)
class Springing(TransitionSystem[Any]):
    """Calls a trap on each shelf."""

    trap: Trap

    def initial(self) -> Iterator[Shelf]:
        yield from SHELVES

    @action
    def spring(self, state: Any) -> Iterator[Sprung]:
        if isinstance(state, Shelf):
            yield Sprung(state, SPELLED(self.trap(state)))


def springing(trap: Trap, expected: dict[Shelf, str]) -> Model:
    @always
    def as_in_python(state: Any) -> bool:
        """The result is that of a plain call."""
        return isinstance(state, Shelf) or expected.get(state.shelf) in (None, state.result)

    return Model(protocol=Springing(trap), properties=(as_in_python,))


@pytest.mark.parametrize("name", TRAPS)
@pytest.mark.usefixtures("few_audits")
def test_a_trap_gets_the_result_of_python(name: str, attempts: Counter[str]) -> None:
    Bench(SHELVES).follows(TRAPS[name])  # it asserts that in each lane
    expected = {shelf: spelled(TRAPS[name](shelf)) for shelf in SHELVES}
    result = check(springing(TRAPS[name], expected), workers=1)
    assert (result.verdict, result.counts and result.counts.states) == (
        Verdict.HOLDS,
        2 * len(SHELVES),
    )
    assert attempts["spring"]


@pytest.mark.parametrize("name", RAISING)
@pytest.mark.usefixtures("few_audits")
def test_an_exception_in_a_few_states_is_a_violation(name: str, attempts: Counter[str]) -> None:
    assert not Bench(SHELVES).follows(RAISING[name])
    assert check(springing(RAISING[name], {}), workers=1).verdict is Verdict.VIOLATED
    assert attempts["spring"]


@pytest.mark.parametrize(
    "edited",
    [
        "def count(shelf):\n    return shelf.stock['b'] + 1\n",
        "def count(shelf):\n    return shelf.stock['a'] - 1\n",
        "def count(shelf):\n    return shelf.stock['a'] + 1.0\n",
        "def count(shelf:\n",
    ],
)
def test_source_that_was_edited_after_the_import_is_not_followed(
    edited: str, tmp_path: Path
) -> None:
    def imported(name: str) -> tuple[Path, Trap]:
        path = tmp_path / f"{name}.py"
        path.write_text("def count(shelf):\n    return shelf.stock['a'] + 1\n")
        spec = importlib.util.spec_from_file_location(name, path)
        assert spec
        assert spec.loader
        module = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)
        return path, module.count

    _, kept = imported("kept")
    path, changed = imported("changed")
    path.write_text(edited)
    assert Bench(SHELVES).follows(kept)
    assert not Bench(SHELVES).follows(changed)


def doubles_in_two_loops(members: frozenset[int]) -> object:
    keys = list(members)
    if min(members) % 3:
        return frozendict(zip(keys, [2 * member for member in members], strict=True))
    return None


def doubles_in_a_library(members: frozenset[int]) -> object:
    return dict(sorted(zip(members, DOUBLES(members), strict=True)))


DOUBLES = partial(lambda members: [2 * member for member in members])


def test_two_loops_over_a_set_agree_on_its_order_or_are_left_to_python() -> None:
    sets = [frozenset({7 * n % 61, 11 * n % 59, n % 53}) for n in range(120)]
    assert Bench(sets).follows(doubles_in_two_loops)
    assert not Bench(sets).follows(doubles_in_a_library)


def test_a_function_that_pytest_has_rewritten_is_not_followed() -> None:
    def with_assert(shelf: Shelf) -> int:
        assert shelf.stock
        return shelf.stock["a"]

    assert Bench(SHELVES).follows(lambda shelf: shelf.stock["a"])
    assert not Bench(SHELVES).follows(with_assert)
