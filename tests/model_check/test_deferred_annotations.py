"""Deferred annotations and ``type`` statements work wherever paxiom reads a user's hints."""

from dataclasses import dataclass
from random import Random

import pytest

from paxiom import Protocol, Round
from paxiom.impl.hints import unaliased
from paxiom.impl.runtime.encoding.codec import Codec, MalformedError
from paxiom.model_check.explore.diagnostics.coverage import declared
from paxiom.model_check.semantics.annotations import type_error
from paxiom.model_check.semantics.rounds import rounds_in
from paxiom.model_check.simulator.workloads import example_of
from paxiom.model_check.targets.load import import_file

HEADER = """
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Annotated, Literal

from paxiom import *

if TYPE_CHECKING:
    from nowhere import Hidden

type Limit = Annotated[int, Vary(1, 3)]
type Mode = Literal["careful", "careless"]
type Concealed = Hidden
type Narrow = Annotated[int, Vary(1, 2)]
type Few[T] = Annotated[T, Vary(1, 3)]
type Maybe[T] = T | None


@dataclass(frozen=True)
class State:
    count: int = 0
    note: Hidden | None = None
    notes: tuple[Concealed, ...] = ()


@dataclass(frozen=True)
class Span:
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
    function = function_of("span: Span = Span()", "span.most + span.least")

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
        "limit: Annotated[Span, Vary(most=Hidden)] = Span()",
        "limit: Hidden | None = None",
    ],
)
def test_a_sweep_refuses_an_annotation_that_may_hide_a_range(check, parameter):
    ran = check(function_of(f"{parameter}, spare: Limit = 1"), "--sweep")

    assert ran.code == 2
    assert "the range of limit cannot be read, because " in ran.err
    assert "Hidden" in ran.err


@pytest.mark.thorough
def test_an_option_of_an_undefined_type_is_not_taken_for_text(check):
    function = function_of("limit: Hidden | None = None", "3 if limit == 3 else 1")

    assert check(function, "--limit", "3").code == 2


@pytest.mark.thorough
@pytest.mark.parametrize(
    "hint",
    [
        "Few[int]",
        "Maybe[Limit]",
        "Annotated[Limit | None, 'help']",
        "Annotated[Narrow, Vary(1, 3)]",
        "Annotated[Narrow | None, Vary(1, 3)]",
    ],
)
def test_a_sweep_takes_the_outermost_range_at_any_depth(check, hint):
    assert check(function_of(f"limit: {hint} = 1"), "--sweep").out.startswith("VIOLATED")


PARAMETERS = """
class Counting(Parameters):
    limit: {hint} = 1

    def build(self):
        return Model(protocol=Counter(self.limit), properties=(is_small,))


model = model_function(Counting)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("hint", ["Few[int]", "Annotated[Narrow, Vary(1, 3)]"])
def test_an_alias_gives_the_range_of_a_field_of_parameters(check, hint):
    assert check(PARAMETERS.format(hint=hint), "--sweep").out.startswith("VIOLATED")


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


type Pair[A, B] = tuple[A, B]
type Tree[T] = T | tuple[Tree[T], ...]


@dataclass(frozen=True)
class Stamps:
    """Has rounds and other integers behind generic and recursive aliases."""

    pair: Pair[int, Term]
    rounds: Tree[Term]
    values: Tree[int]


def test_generic_and_recursive_aliases_tell_rounds_from_other_integers():
    assert rounds_in(Stamps((7, 1), (2, ((3,),)), (8, (9,)))) == {1, 2, 3}


RECORD = """
from dataclasses import dataclass
from typing import Annotated, Literal

type Read = Literal["read"]
type Phase = Literal[Read, "write"]
type Described = Annotated[Phase, "text"]
type Many[T] = tuple[T, ...]
type Tree[T] = T | tuple[Tree[T], ...]


@dataclass(frozen=True)
class Client[T]:
    phases: {hint}
"""


@pytest.mark.parametrize(
    "hint",
    [
        "Many[Phase]",
        "Many[Described | None]",
        "Tree[Phase]",
        "tuple[Phase, T]",
        "tuple[Phase, Undefined]",
    ],
)
def test_a_literal_is_checked_however_it_is_spelled(first_line, hint, tmp_path):
    file = tmp_path / f"{tmp_path.name}.py"
    file.write_text(first_line + RECORD.format(hint=hint))
    client = import_file(file).Client

    assert not type_error(client(("read", "write")))
    assert "Client.phases holds 'wirte'" in type_error(client(("wirte", "read")))


type Message = Vote | Stamps


def test_an_alias_declares_the_messages_of_a_protocol():
    class Voting(Protocol[int, Message]):
        pass

    assert declared(Voting) == ["Vote", "Stamps"]


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Pair[int, Vote], (1, Vote(2))),
        (Tree[Vote], (Vote(1), (Vote(2),))),
        (Stamps, Stamps((7, 1), (2, (3,)), 8)),
    ],
)
def test_an_alias_names_the_classes_of_a_service(hint, value):
    codec = Codec(hint)

    assert codec.decoder(hint)(codec.encode(value)) == value
    with pytest.raises(MalformedError):
        codec.decoder(hint)(codec.encode("text"))


type Amount = int
type Change = Amount | bool


def test_an_alias_gives_the_operations_of_a_simulation():
    random = Random(0)  # noqa: S311 - seeded

    assert {type(example_of(unaliased(Change), random)) for _ in range(20)} == {int, bool}
