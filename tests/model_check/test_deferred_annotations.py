"""Deferred annotations and ``type`` statements work wherever paxiom reads a user's hints."""

from dataclasses import dataclass
from random import Random

import pytest

from paxiom import Round
from paxiom.model_check.semantics.rounds import rounds_in
from paxiom.model_check.simulator.workloads import example_of

HEADER = """
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Annotated, Literal

from paxiom import *

if TYPE_CHECKING:
    from nowhere import Hidden

type Limit = Annotated[int, Vary(1, 3)]
type Mode = Literal["careful", "careless"]
type Concealed = Hidden


@dataclass(frozen=True)
class State:
    count: int = 0
    note: Hidden | None = None
    notes: tuple[Concealed, ...] = ()


@dataclass(frozen=True)
class Limits:
    most: int = 1
    least: Hidden = 0


@always(Subject.NODE)
def is_small(state: Hidden) -> bool:
    return state.count <= 2
"""
SHARED = """
@dataclass(frozen=True)
class Counter(TransitionSystem):
    limit: Hidden

    def initial(self) -> Hidden:
        yield State()

    @action
    def add(self, state: Hidden) -> Counter:
        if state.count < self.limit:
            yield replace(state, count=state.count + 1)
"""
NODES = """
@dataclass(frozen=True)
class Counter(Protocol):
    limit: Hidden
    nodes: tuple = ("n1",)

    def start(self, node: Hidden) -> Counter:
        return Step(State())

    def timers(self, state: Hidden):
        return ("add",) if state.count < self.limit else ()

    def fire(self, state: Hidden, timer: Hidden):
        return Step(replace(state, count=state.count + 1))
"""
HIDDEN = """
def model(limit: int = 2) -> Hidden:
    return Model(protocol=Counter(limit), properties=(is_small,))
"""
ALIASED = """
def model(limit: Limit = 1, mode: Mode = "careful"):
    return Model(protocol=Counter(limit if mode == "careful" else 3), properties=(is_small,))
"""


@pytest.fixture(params=["", "from __future__ import annotations"], ids=["deferred", "strings"])
def first_line(request):
    return request.param


@pytest.fixture(params=[SHARED, NODES], ids=["shared", "nodes"])
def check(request, first_line, paxiom, tmp_path):
    def run(function, *options):
        file = tmp_path / f"{tmp_path.name}.py"
        file.write_text(first_line + HEADER + request.param + function)
        return paxiom("check", str(file), "--workers", "1", *options)

    return run


@pytest.mark.thorough
def test_an_annotation_may_name_what_only_a_type_checker_knows(check):
    assert check(HIDDEN).out.startswith("HOLDS")
    assert check(HIDDEN, "--limit", "3").out.startswith("VIOLATED")


def function_of(parameters, limit="limit"):
    return HIDDEN.replace("limit: int = 2", parameters).replace("(limit)", f"({limit})")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "parameters",
    [
        "limit: Limit = 1, notes: tuple = ()",
        "limit: Annotated[int, Vary(2, 3)] = 2, notes=()",
        "limit: Limit = 1, notes: Hidden = ()",
        "limit: Limit = 1, notes: tuple[Hidden.Note, ...] = ()",
        "limit: Limit = 1, notes: Concealed = ()",
    ],
)
def test_such_an_annotation_hides_no_other_range(check, parameters):
    function = function_of(parameters, "limit + len(notes)")

    assert check(function).out.startswith("HOLDS")
    assert check(function, "--sweep").out.startswith("VIOLATED")


@pytest.mark.thorough
def test_such_an_annotation_hides_no_field_of_a_parameter(check):
    function = function_of("limits: Limits = Limits()", "limits.most + limits.least")

    assert check(function, "--most", "2").out.startswith("HOLDS")
    assert check(function, "--most", "2", "--least", "1").out.startswith("VIOLATED")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "parameter",
    [
        "limit: Hidden = 1",
        "limit: Hidden | None = 1",
        "limit: Concealed = 1",
        "limit: Annotated[int, Vary(range(Hidden))] = 1",
        "limit: Annotated[int, Vary(1, Hidden)] = 1",
        "limit: Annotated[int, Vary(1, 2, where=Hidden)] = 1",
        "limit: Annotated[Limits, Vary(most=Hidden)] = Limits()",
        "limit: Annotated[Hidden, Vary((1,), (2,))] = ()",
    ],
)
def test_a_sweep_refuses_an_annotation_that_may_hide_a_range(check, parameter):
    ran = check(function_of(f"{parameter}, spare: Limit = 1"), "--sweep")

    assert ran.code == 2
    assert "the range of limit cannot be read" in ran.err


@pytest.mark.thorough
def test_an_alias_gives_an_option_and_its_range(check):
    assert check(ALIASED).out.startswith("HOLDS")
    assert check(ALIASED, "--mode", "careless").out.startswith("VIOLATED")
    assert check(ALIASED, "--sweep").out.startswith("VIOLATED")


type Term = Round
type Terms = tuple[Term, ...]


@dataclass(frozen=True)
class Vote:
    """Has a round behind each form of alias."""

    term: Term
    earlier: Terms = ()
    latest: Term | None = None


def test_an_alias_of_a_round_is_a_round():
    assert rounds_in(Vote(Round(3), (Round(1),), Round(2))) == {1, 2, 3}


type Amount = int
type Change = Amount | bool


def test_an_alias_gives_the_operations_of_a_simulation():
    random = Random(0)  # noqa: S311 - seeded

    assert {type(example_of(Change, random)) for _ in range(20)} == {int, bool}
