"""A change to a model or protocol takes effect, or is reported."""

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any

import pytest

from paxiom import (
    Faults,
    Model,
    ModelError,
    NodeId,
    Protocol,
    Step,
    Subject,
    UserError,
    Vary,
    Verdict,
    after_gst,
    always,
    check,
    eventually,
    node_ids,
    prove,
)
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos
from support.helpers.command import Run, refused
from support.helpers.findings import findings_of


@dataclass(frozen=True)
class Count(Protocol[int, None]):
    """One node counts up to ``top``."""

    nodes: tuple[NodeId, ...] = node_ids(1)
    top: int = 3

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("count",) if state < self.top else ()

    def fire(self, state: int, timer: object) -> Step[int]:
        return Step(state + 1)

    def receive(self, state: int, source: NodeId, message: None) -> None:
        return None


class Stuck(Count):
    """Stops early."""

    def timers(self, state: int) -> tuple[str, ...]:
        return () if state else ("count",)


@eventually(Subject.NODE)
def done(count: int) -> bool:
    """The node counts to 3."""
    return count == 3


@always(Subject.NODE)
def not_negative(count: int) -> bool:
    """True."""
    return count >= 0


@always(Subject.NODE)
def small(count: int) -> bool:
    """False in the larger configurations."""
    return count < 5


@pytest.mark.parametrize("protocols", [[Count(top=2)], [Stuck()], [Count(top=4), Stuck()]])
def test_a_replaced_protocol_is_also_replaced_after_gst(protocols: list[Count]) -> None:
    model = after_gst(Model(protocol=Count(), properties=()), done)
    assert check(model, reference=True)
    for each in protocols:
        model = replace(model, protocol=each)

    assert check(model, reference=True).violated == "done"


def test_a_protocol_cannot_be_replaced_on_one_side_of_gst_only() -> None:
    model = after_gst(Model(protocol=Count(top=1), properties=()), done, protocol=Count())

    with pytest.raises(ModelError, match="its protocol was replaced"):
        replace(model, protocol=Stuck())


def sums(a: Annotated[int, Vary(1, 2, 3)] = 1, b: Annotated[int, Vary(1, 2, 3)] = 1) -> Model:
    return Model(protocol=Count(top=a + b), properties=(not_negative, *[small] * (a + b == 5)))


@pytest.mark.thorough
@pytest.mark.parametrize("selection", [{"properties": ["not negative"]}, {"without": ["small"]}])
def test_a_sweep_names_a_left_out_property_that_few_configurations_have(
    selection: dict[str, Any],
) -> None:
    report = check(sums, sweep=True, workers=1, **selection)

    assert (report.verdict, dict(report.overview)["not checked"]) == (Verdict.PASSED, "small")


def test_an_option_that_would_have_no_effect_is_rejected() -> None:
    with pytest.raises(UserError, match="only to specs"):
        prove("quorum", audit=True)


class Misspelt(Paxos):
    """Meant to override value_to_propose."""

    def value_to_propse(self, proposer: Any) -> Any:
        return proposer.value


class Invented(Paxos):
    """Meant to override something that does not exist."""

    def on_xyzzy(self) -> None:
        return None


class Helped(Paxos):
    """A new method that an override calls."""

    def value_to_propose(self, proposer: Any) -> Any:
        return self.value_to_prefer(proposer)

    def value_to_prefer(self, proposer: Any) -> Any:
        return proposer.value


@pytest.mark.parametrize(
    ("kind", "is_unused", "verdict"),
    [
        (Misspelt, True, Verdict.VACUOUS),
        (Invented, True, Verdict.HOLDS),
        (Helped, False, Verdict.HOLDS),
    ],
)
def test_a_method_that_overrides_nothing_is_reported(
    kind: type[Paxos], verdict: Verdict, *, is_unused: bool
) -> None:
    report = check(paxos(protocol=kind, nodes=1, ballots=1, faults=Faults()), reference=True)

    caveats = *findings_of(report).values(), *report.warnings
    assert any("overrides no method" in caveat for caveat in caveats) is is_unused
    assert report.verdict is verdict
    assert "agreement" in report


class Empty(Paxos):
    """Its method has lost its indentation."""


@dataclass(frozen=True, kw_only=True)
class EmptyDataclass(Paxos):
    """It has only generated methods."""


class WithAttribute(Paxos):
    """The fields are called phase1 and phase2."""

    quorum = 1


@dataclass(frozen=True, kw_only=True)
class WithField(Paxos):
    """Nothing reads the field."""

    quorum: int = 1


class WithProperty(Paxos):
    """The field is called learners."""

    @property
    def listeners(self) -> tuple[()]:
        return ()


class WithStaticMethod(Helped):
    """It also has an override that works."""

    @staticmethod
    def may_votee() -> bool:
        return True


class CallsSuper(Paxos):
    """The rule is called may_vote."""

    def may_accept(self, *arguments: Any) -> bool:
        return bool(arguments or super().may_accept(*arguments))


class PropertyOfSuper(Paxos):
    """The fields are called phase1 and phase2."""

    @property
    def quorum(self) -> Any:
        return super().quorum - 1


class ReadsItsAttribute(Paxos):
    """Only a nested function mentions the attribute."""

    values_to_prefer = ("a",)

    def value_to_propose(self, proposer: Any) -> Any:
        return max([proposer.value], key=lambda value: value in self.values_to_prefer)


@pytest.mark.parametrize(
    ("kind", "finding"),
    [
        (Empty, "Empty is empty"),
        (EmptyDataclass, "EmptyDataclass is empty"),
        (WithAttribute, "WithAttribute.quorum overrides no attribute"),
        (WithField, "WithField.quorum overrides no attribute"),
        (WithProperty, "WithProperty.listeners overrides no"),
        (WithStaticMethod, "WithStaticMethod.may_votee overrides no method"),
        (CallsSuper, "CallsSuper.may_accept overrides no method"),
        (PropertyOfSuper, "PropertyOfSuper.quorum overrides no"),
        (ReadsItsAttribute, None),
    ],
)
def test_so_is_an_empty_variant_or_any_other_member(kind: type[Paxos], finding: str | None) -> None:
    report = check(paxos(protocol=kind, nodes=1, ballots=1, faults=Faults()), reference=True)
    caveats = *findings_of(report).values(), *report.warnings
    found = [text for text in caveats if " overrides no " in text or " is empty" in text]
    is_meant_to_override = kind in (WithStaticMethod, CallsSuper, PropertyOfSuper)

    assert [text[: len(finding or "")] for text in found] == ([finding] if finding else [])
    assert report.verdict is (Verdict.VACUOUS if is_meant_to_override else Verdict.HOLDS)


IGNORES = """
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos
from paxiom import Vary
from typing import Annotated

class Hasty(Paxos):
    def is_chosen(self, votes, vote):
        return True

def model(protocol: type[Paxos] = Paxos, nodes: Annotated[int, Vary(1, 2)] = 2):
    return paxos(nodes=nodes)
"""


@pytest.mark.parametrize("command", ["check", "check --sweep", "simulate"])
def test_a_mutant_that_the_model_ignores_is_rejected(paxiom: Run, command: str) -> None:
    Path("mine.py").write_text(IGNORES)

    assert "Hasty would never run" in refused(
        paxiom(*command.split(), "mine.py", "--mutant", "mine.py:Hasty")
    )
