"""The guards of ``initial``, the quorums of a model and the constants of an instance are stated."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from paxiom import Verdict, check, prove
from paxiom.logic import (
    Formula,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Spec,
    Variable,
    action,
    axiom,
    exists,
    forall,
    iff,
    implies,
    safety,
    when,
)
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.refinement.instance import elements_of, instance
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.proofs import axioms
from paxiom.proofs.axioms import has_initial_state
from paxiom.proofs.solving import SatResult, SolverLimits, SolverResult
from paxiom.proofs.vacuity import checks, singletons
from support.helpers.command import Run, write
from support.models.broken_specs import Endless


class Seat(Sort):
    """A seat."""


class Stage(Ordered):
    """A stage."""


class Seats(Spec):
    """Unsafe with two seats, unless at most one is usable."""

    taken: Relation[Seat]
    usable: Rigid[Seat]
    best: Variable[Seat]

    @action
    def sit(self, s: Seat):
        return when(self.usable(s)).then(self.taken.add(s))

    @safety
    def one_taken(self, s: Seat, t: Seat):
        return implies(self.taken(s) & self.taken(t), s == t)


Guards = Callable[[Seats, Seat], tuple[Formula, ...]]


def starting(guards: Guards) -> Seats:
    class Guarded(Seats):
        def initial(self, s: Seat):
            return when(*guards(self, s)).then(self.taken.arbitrary())

    return Guarded()


def only_seat(_: Seats, s: Seat) -> tuple[Formula, ...]:
    return (forall(Seat, lambda t: t == s),)


# --- guards of initial -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("guards", "impossible", "is_singleton"),
    [
        (only_seat, ["a state that violates 'one taken'"], True),
        (lambda x, _: (~exists(Seat, x.usable),), ["sit changes something"], False),
        (lambda x, s: (x.taken(s), ~exists(Seat, x.usable)), ["sit changes something"], False),
        # The parameter of initial() is not the action's parameter of the same name.
        (lambda x, s: (~x.usable(s),), [], False),
    ],
)
def test_the_vacuity_checks_assume_the_guards(
    guards: Guards, impossible: list[str], *, is_singleton: bool
) -> None:
    system = starting(guards).system
    failed = [each for each in checks(system, workers=1) if each.answer is not SatResult.SAT]

    assert [each.name for each in failed] == impossible
    assert all("initial()" in each.reason for each in failed)
    assert bool(list(singletons(system))) is is_singleton


@pytest.mark.thorough
def test_inference_does_not_prove_a_spec_from_the_guards() -> None:
    result = prove(starting(only_seat), infer=True)
    out = " ".join(str(result).split())

    assert result.verdict is Verdict.VACUOUS
    assert "do not allow two elements of Seat" in out
    assert "assumed the axioms; the guard of initial() ∀ t: Seat. t = s;" in out
    assert dict(result.overview)["actions"] == "sit"


@pytest.mark.parametrize(
    ("guards", "expected"),
    [
        (lambda x, s: (~x.taken(s),), True),
        (lambda x, _: (forall(Seat, x.taken),), True),
        (lambda x, s: (forall(Seat, lambda t: iff(x.taken(t), t == x.best())), x.taken(s)), True),
        (only_seat, False),
        (lambda x, s: (x.usable(s),), False),
        (lambda x, s: (x.best() != s,), False),
        (
            lambda x, s: (x.taken(s), forall(Seat, lambda t: implies(x.taken(t), x.usable(t)))),
            False,
        ),
    ],
)
def test_guards_hold_only_if_they_exclude_no_instance(guards: Guards, *, expected: bool) -> None:
    assert has_initial_state(starting(guards).system) is expected


def test_guards_do_not_hold_if_z3_gives_up(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(axioms, "satisfiable", lambda *_: SolverResult(SatResult.UNKNOWN, 0.0, 0))

    assert not has_initial_state(starting(lambda x, s: (~x.taken(s),)).system)


def test_the_checks_stop_if_no_model_of_the_axioms_is_found() -> None:
    (only,) = checks(Endless().system, SolverLimits(resources=20_000))

    assert only.answer is SatResult.UNKNOWN
    assert "no finite model" in only.reason


# --- the chain ---------------------------------------------------------------------------------

MODELS = """
from paxiom import Faults
from paxiom.logic import Refinement, exists, forall, refined, when
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.paxos.refinement import PaxosMapping, refinement
from paxiom.spec.abstract.paxos import FlexiblePaxos, Node, Phase1

def pairs(nodes: int = 2, size: int = 2, values: int = 1):
    options = {"phase1": size, "phase2": size, "value_count": values}
    return paxos(nodes=nodes, ballots=1, faults=Faults(), refinement=True, **options)

def even(nodes: int = 2):
    if nodes % 2:
        raise ValueError("nodes must be even")
    return pairs(nodes, nodes // 2 + 1)

class TwoNodes(FlexiblePaxos):
    def initial(self, m: Node, n: Node):
        return when(forall(Node, lambda each: (each == m) | (each == n)))

def guarded():
    model = paxos(nodes=2, ballots=1, faults=Faults())
    elements = refinement(model.protocol, model.commands, 1).elements
    member = {(node, quorum) for quorum in elements[Phase1] for node in quorum}
    rigid, functions = {"promises": member, "votes": member}, {"none": {(): 0}}
    mine = Refinement(TwoNodes().system, elements, rigid=rigid, functions=functions)
    return refined(model, PaxosMapping(model.protocol, lambda ballot: ballot.round), mine)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "code", "text"),
    [
        ("pairs", 3, "with 4 nodes, the model's quorums do not satisfy"),
        ("pairs --values 2", 3, "with 4 nodes, the model's quorums do not satisfy"),
        ("pairs --size 2", 3, "with 4 nodes"),
        ("pairs --nodes 3 --size 3", 0, "not with 4 nodes, because --size fixes the quorums"),
        ("even", 0, "checked with 2 nodes, 4 nodes; not with 3 nodes, because the model rejects"),
        ("guarded", 3, "guard 1 of initial()"),
    ],
)
def test_the_check_of_the_axioms_covers_more_nodes_and_the_guards(
    paxiom: Run, command: str, code: int, text: str
) -> None:
    name, *args = command.split()
    target = f"{write('sizes.py', MODELS)}:{name}"
    ran = paxiom("verify", target, *args, "--no-cross-check", "--reference", "--json")
    first, second, third, *_ = json.loads(ran.out)["parts"]

    assert (ran.code, first["verdict"], second["verdict"]) == (code, "HOLDS", "PROVED")
    assert text in json.dumps(third)
    assert "any number" not in dict(third["overview"])["scope"]


# --- constants ---------------------------------------------------------------------------------


class Stages(Spec):
    """Unsafe only if the three constants differ."""

    last: Stage
    first: Stage
    middle: Stage
    seen: Relation[Stage]

    @action
    def visit(self):
        return when().then(self.seen.add(self.middle))

    @safety
    def is_at_an_end(self, s: Stage):
        at_an_end = (s == self.first) | (s == self.last)
        return implies(self.seen(s), at_an_end | (self.first == self.last))


def assuming(formula: Callable[[Stages], Formula]) -> Spec:
    class Assuming(Stages):
        @axiom
        def assumed(self):
            return formula(self)

    return Assuming()


@pytest.mark.parametrize(
    ("spec", "sizes", "names", "is_violated"),
    [
        (Stages(), {}, ("last", "first", "middle"), True),
        (Stages(), {"stage": 4}, ("last", "first", "middle", "stage3"), True),
        (Stages(), {"stage": 1}, ("last",), False),
        (
            assuming(lambda x: (x.first < x.middle) & (x.middle < x.last)),
            {},
            ("first", "middle", "last"),
            True,
        ),
        (assuming(lambda x: x.last == x.first), {}, ("last", "middle", "stage2"), False),
    ],
)
def test_constants_differ_as_far_as_they_can(
    spec: Spec, sizes: dict[str, Any], names: tuple[str, ...], *, is_violated: bool
) -> None:
    scope = instance(spec.system, **sizes)
    model = spec_model(scope)

    assert elements_of(scope)[Stage] == names
    assert f"last: stage{names.index('last')}" in model.assumptions
    assert (check(model, reference=True).violated is not None) is is_violated


def test_too_few_elements_for_the_constants_are_refused() -> None:
    with pytest.raises(ModelError, match="axiom 'assumed': use other sizes"):
        instance(assuming(lambda x: x.first != x.last).system, stage=1)


def test_a_constant_does_not_take_the_name_of_another_element() -> None:
    class Clashing(Seats):
        seat1: Seat

    assert elements_of(instance(Clashing().system))[Seat] == ("seat0", "seat1")
