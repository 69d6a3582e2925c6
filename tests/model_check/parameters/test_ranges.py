"""Ranges on the parameters of a model function, and the configurations that they span."""

from functools import partial
from itertools import product
from typing import Annotated

import pytest

from paxiom import Vary
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.options import options_of, parse_options
from paxiom.model_check.parameters.space import Space
from paxiom.protocols import paxos, raft
from support.helpers.command import Run, refused
from support.models.ranged_file import ranged


def small(
    nodes: Annotated[int, Vary(2, 1)] = 2,
    faults: Annotated[Faults, Vary(crashes=range(2), crash_stops=(0, 1))] = Faults(),
) -> Model:
    return paxos(nodes=nodes, faults=faults)


def valid(space: Space) -> list[str]:
    return [space.flags(at) for at in product(*map(range, space.shape)) if space.model(at)]


def test_an_option_fixes_one_field_and_leaves_the_others_to_vary() -> None:
    fixed = parse_options("small", options_of(small), ["--crashes", "5", "--nodes", "2"])

    assert valid(Space(small, fixed)) == ["--crashes 5", "--crashes 5 --crash-stops 1"]


def test_a_partial_fixes_its_keywords() -> None:
    space = Space(partial(small, faults=Faults(crashes=5)))
    model = space.model((1,))

    assert valid(space) == ["", "--nodes 1"]
    assert model is not None
    assert model.faults == Faults(crashes=5)


def test_a_partial_inherits_the_ranges_and_the_types_of_options() -> None:
    mine = partial(raft, liveness=False)

    assert Space(mine).axes == Space(raft).axes
    assert [*parse_options("mine", options_of(mine), ["--requests", "1"]).values()] == [1]


def test_a_constraint_skips_configurations() -> None:
    def model(
        nodes: Annotated[int, Vary(1, 2, 3, where=lambda each: len(each.nodes) != 2)] = 5,
    ) -> Model:
        return paxos(nodes=nodes)

    assert valid(Space(model)) == ["--nodes 1", "--nodes 3"]


def test_a_range_may_be_inside_a_union() -> None:
    def model(nodes: Annotated[int, Vary(1, 2)] | None = None) -> Model:
        return paxos(nodes=nodes or 3)

    assert valid(Space(model)) == ["--nodes 1", "--nodes 2"]


def test_the_refinement_parameter_varies_without_a_range() -> None:
    def model(*, nodes: Annotated[int, Vary(1)] = 1, refinement: bool = False) -> Model:
        return paxos(nodes=nodes, refinement=refinement)

    assert valid(Space(model)) == ["", "--refinement"]


def test_the_options_of_a_configuration_identify_it() -> None:
    space = Space(small)

    assert len({space.flags(point) for point in product(range(2), repeat=3)}) == 8


EXAMPLE = "nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3"


@pytest.mark.parametrize(
    ("parameter", "problem", "remedy"),
    [
        ("x: int = 1", "it has no ranges", EXAMPLE),
        ("x: Annotated[int, Vary()] = 1", "the range of x is empty", EXAMPLE),
        ("x: Annotated[int, Vary(range(0))] = 1", "the range of x is empty", EXAMPLE),
        ("x: Annotated[Faults, Vary(crashes=())] = Faults()", "of crashes is empty", EXAMPLE),
        ("x: int = Vary(1, 2)", "belongs inside Annotated", EXAMPLE),
        ("x: Vary(1, 2) = 1", "belongs inside Annotated", EXAMPLE),
        ("y: int, x: Top = 1", "y has no default and no range", EXAMPLE),
        ("x: Annotated[int, Vary(1, 'a')] = 1", "contains 'a'", "values of type int"),
        ("x: Annotated[int, Vary(1, True)] = 1", "contains True", "values of type int"),
        ("x: Annotated[tuple, Vary((), (1,))] = ()", "x cannot vary", "use an int"),
        ("x: Annotated[Faults, Vary(1, 2)] = Faults()", "contains 1", "write Vary(Faults(...)"),
        ("x: Annotated[Faults, Vary(crashs=(1,))] = Faults()", "'crashs'", "mean crashes?"),
        ("x: Annotated[Faults, Vary(Faults(), crashes=(1,))] = Faults()", "has both", EXAMPLE),
        (
            "x: Annotated[Network, Vary(Network(partitioned=(('a', 'b'),)))] = Network()",
            "x.partitioned cannot vary",
            "the parameter's default",
        ),
        ("x: 'Annotated[int, Vary(local)]' = 1", "cannot be read", "from __future__"),
    ],
)
def test_a_bad_range_is_refused_with_a_remedy(
    paxiom: Run, parameter: str, problem: str, remedy: str
) -> None:
    file = ranged(f"def model({parameter}): return counter(1)")

    message = refused(paxiom("check", file, "--sweep"))

    assert problem in message
    assert remedy in message


@pytest.mark.parametrize(
    ("words", "problem", "remedy"),
    [
        (["ranged.py:made"], "only a model function has parameters", EXAMPLE),
        (
            ["ranged.py", "--top", "1", "--spare"],
            "every parameter with a range is fixed",
            "unset (top, spare)",
        ),
    ],
)
def test_nothing_to_vary_is_refused_with_a_remedy(
    paxiom: Run, words: list[str], problem: str, remedy: str
) -> None:
    ranged("made = model()")

    message = refused(paxiom("check", *words, "--sweep"))

    assert problem in message
    assert remedy in message
