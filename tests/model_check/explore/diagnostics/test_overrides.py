"""A sweep says nothing about an override that never differs from its base, and so does not pass."""

from dataclasses import replace
from functools import cache, partial
from typing import Annotated, Any

import pytest

from paxiom import Faults, Model, Network, Step, UserError, Vary, Verdict, check, equivalent
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos, raft_membership
from paxiom.spec.property import Kind
from support.helpers.command import Run, write
from support.models.transition_tables import Automata, temporal, to


def small(
    protocol: type[Paxos] = Paxos,
    nodes: Annotated[int, Vary(1, 2)] = 1,
    *,
    learners: int = 0,
    crash: bool = False,
) -> Model:
    faults = Faults(crashes=int(crash))
    return paxos(
        protocol=protocol,
        nodes=nodes,
        ballots=1,
        learners=learners,
        faults=faults,
        network=Network(),
    )


class SameRule(Paxos):
    """It is called, and returns the same."""

    def may_vote(self, *arguments: Any) -> bool:
        return super().may_vote(*arguments)


class OtherRecovery(Paxos):
    """It is not called without a crash."""

    def recover(self, node: Any, record: Any) -> Any:
        step = super().recover(node, record)
        return replace(step, state=replace(step.state, used=None))


class OnlyInPairs(Paxos):
    """It differs in one configuration of two."""

    def timers(self, state: Any) -> Any:
        return (*super().timers(state),) * len(self.nodes)

    @equivalent
    def fire(self, state: Any, timer: Any) -> Any:
        return super().fire(state, timer)


class OneOfTwo(SameRule):
    """One override differs, and the inherited one does not."""

    def timers(self, state: Any) -> Any:
        return (*super().timers(state),) * 2


class Generator(Paxos):
    """Two generators are never equal."""

    def timers(self, state: Any) -> Any:
        yield from super().timers(state)


class Wrapped(SameRule):
    """It overrides an override that changes nothing."""

    def may_vote(self, *arguments: Any) -> bool:
        return super().may_vote(*arguments)


class Cached(Paxos):
    """The attribute is no function."""

    @cache  # noqa: B019 - as paxiom advises
    def may_vote(self, *arguments: Any) -> bool:
        return super().may_vote(*arguments)


class OfInterface(Paxos):
    """Paxos itself only inherits the method."""

    def disconnected(self, state: Any, _peer: Any) -> Any:
        return Step(replace(state, decided=None))


class Declared(Paxos):
    """The same, and meant to be."""

    @equivalent
    def may_vote(self, *arguments: Any) -> bool:
        return super().may_vote(*arguments)

    @equivalent
    def recover(self, node: Any, record: Any) -> Any:
        return super().recover(node, record)


class WronglyDeclared(Paxos):
    """It sets each timer twice."""

    @equivalent
    def timers(self, state: Any) -> Any:
        return (*super().timers(state),) * 2


def swept(protocol: type[Paxos], **arguments: Any) -> Any:
    return check(partial(small, protocol, **arguments), sweep=True, workers=1)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "rule"),
    [
        (SameRule, "SameRule.may_vote"),
        (OtherRecovery, "OtherRecovery.recover"),
        (OneOfTwo, "SameRule.may_vote"),
        (Generator, "Generator.timers"),
        (Wrapped, "Wrapped.may_vote"),
        (Cached, "Cached.may_vote"),
        (OfInterface, "OfInterface.disconnected"),
    ],
)
def test_an_override_that_never_differs_is_incomplete(protocol: type[Paxos], rule: str) -> None:
    report = swept(protocol)

    assert report.verdict is Verdict.INCOMPLETE
    assert report.stopped == f"{rule} never differed from the base class"
    assert "@paxiom.equivalent" in report.description


@pytest.mark.thorough
def test_it_is_enough_to_differ_in_one_configuration() -> None:
    assert swept(OnlyInPairs).verdict is Verdict.PASSED
    assert swept(OtherRecovery, crash=True).verdict is Verdict.PASSED


@pytest.mark.thorough
def test_an_override_may_be_declared_equivalent() -> None:
    report = swept(Declared)

    assert (report.verdict, report.warnings) == (Verdict.PASSED, ())
    assert check(small(Declared)).warnings == ()


@pytest.mark.thorough
@pytest.mark.parametrize("sweep", [False, True])
def test_a_false_declaration_is_a_warning(*, sweep: bool) -> None:
    report = check(partial(small, WronglyDeclared), sweep=sweep, workers=1)

    assert report.warnings == (
        "WronglyDeclared.timers is @equivalent, but differed from Paxos.timers",
    )


@pytest.mark.thorough
@pytest.mark.usefixtures("little_work")
@pytest.mark.usefixtures("no_defaults")
def test_the_overrides_are_compared_even_if_no_search_ends() -> None:
    report = check(partial(small, OneOfTwo), sweep=True, workers=1, max_states=1)

    assert report.suite
    assert report.suite.searched == report.suite.sampled
    assert report.stopped == "SameRule.may_vote never differed from the base class"


def test_a_class_cannot_be_declared_equivalent() -> None:
    with pytest.raises(UserError, match="a method, not the class SameRule"):
        equivalent(SameRule)


def test_a_single_check_names_the_parameters_that_are_off() -> None:
    (warning,) = check(partial(small, SameRule, crash=True)).warnings

    assert "zero, off or unset (--learners)" in warning


@pytest.mark.thorough
def test_a_parameter_whose_default_is_computed_is_named_too() -> None:
    base: Any = raft_membership().protocol.__class__

    class Same(base):
        def may_campaign(self, server: Any) -> Any:
            return super().may_campaign(server)

    model = partial(raft_membership, protocol=Same, nodes=1, terms=1, faults=Faults())

    (warning,) = (each for each in check(model).warnings if "Same" in each)
    assert "--remove" in warning
    assert "--liveness" in warning


@pytest.mark.slow
def test_the_rows_name_the_fixed_options_but_not_the_class(paxiom: Run) -> None:
    write("mine.py", "from paxiom.impl.paxos import Paxos\nclass Mine(Paxos): ...")
    fixed = "--nodes 1 --ballots 1 --requests 1 --learners 0 --acceptors 1 --crashes 0"

    ran = paxiom(
        "check",
        "paxos",
        "--mutant",
        "mine.py:Mine",
        "--sweep",
        "--workers=1",
        *fixed.split(),
        "--no-refinement",
    )

    rows = ran.out.partition("@suite(")[2]
    assert "--disk-losses 2" in rows
    assert "--mutant" not in rows
    assert "--nodes 1" in rows


@pytest.mark.thorough
@pytest.mark.parametrize("method", ["recover", "byzantine_messages"])
def test_an_unused_override_of_the_users_own_class_does_not_decide_a_sweep(method: str) -> None:
    subclass = type("Mine", (Automata,), {method: lambda *_: ()})

    def model(nodes: Annotated[int, Vary(1, 2)] = 1) -> Model:
        protocol = subclass((to("new"),) * nodes, {"new": to("done")})
        return Model(protocol=protocol, properties=(temporal(Kind.ALWAYS, bool),))

    assert check(model, sweep=True, workers=1).verdict is Verdict.PASSED
