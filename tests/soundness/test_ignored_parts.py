"""No part of a spec is ignored in silence."""
# ruff: noqa: D101 - the specs are written as users write them

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

import paxiom
from paxiom.logic import (
    FALSE,
    TRUE,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Spec,
    Variable,
    action,
    implies,
    reachable,
    safety,
    when,
)
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.spec.logic.formulas import LogicError
from paxiom.spec.logic.structure import Scope
from support.helpers.findings import findings_of


class Door(Sort):
    """A door."""


class Hour(Ordered):
    """A time."""


class Doors(Spec):
    """Only an unlocked door is open."""

    unlocked: Relation[Door]
    opened: Relation[Door]
    now: Variable[Hour]

    def initial(self):
        return self.unlocked.becomes(lambda _: TRUE), self.opened.becomes(lambda _: FALSE)

    def may_open(self, d):
        return self.unlocked(d)

    def opening(self, d):
        return self.opened.add(d), self.now.arbitrary()

    @action
    def push(self, d: Door):
        return when(self.may_open(d), ~self.opened(d)).then(*self.opening(d))

    @safety
    def open_only_if_unlocked(self, d: Door):
        return implies(self.opened(d), self.unlocked(d))


class UpdateAsStatement(Doors):
    def push(self, d: Door):
        self.unlocked.remove(d)
        return when().then(self.opened.add(d))


class ThenAsStatement(Doors):
    def push(self, d: Door):
        step = when(self.unlocked(d)).then(self.opened.add(d))
        step.then(self.unlocked.remove(d))
        return step


class GuardAsStatement(Doors):
    def push(self, d: Door):
        when(self.unlocked(d))
        return when().then(self.opened.add(d))


class StatementInHelper(Doors):
    def may_open(self, d):
        self.now.arbitrary()
        return self.unlocked(d)


class StatementInInitial(Doors):
    def initial(self):
        self.opened.arbitrary()
        return ()


class SuperAsStatement(Doors):
    def push(self, d: Door):
        super().push(d)
        return when().then(self.opened.add(d))


class SuperInitialAsStatement(Doors):
    def initial(self):
        super().initial()
        return (self.now.arbitrary(),)


class InheritsAStatement(UpdateAsStatement):
    def push(self, d: Door):
        return super().push(d).then(self.now.arbitrary())


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        (UpdateAsStatement, "UpdateAsStatement.push builds an update of unlocked"),
        (ThenAsStatement, "ThenAsStatement.push builds an action"),
        (GuardAsStatement, "GuardAsStatement.push builds an action"),
        (StatementInHelper, "StatementInHelper.may_open builds an update of now"),
        (StatementInInitial, "StatementInInitial.initial builds an update of opened"),
        (SuperAsStatement, "Doors.push builds an action"),
        (SuperInitialAsStatement, "Doors.initial builds an update of unlocked"),
        (InheritsAStatement, "UpdateAsStatement.push builds an update of unlocked"),
    ],
)
def test_what_is_built_and_dropped_is_rejected(spec: type[Spec], message: str) -> None:
    with pytest.raises(LogicError, match=message):
        _ = spec().system


class ReusesParts(Doors):
    def initial(self):
        return super().initial()[:1]

    def opening(self, d):
        return super().opening(d)[:1]

    def push(self, d: Door):
        return replace(super().push(d), guards=())

    @action
    def lock(self, d: Door):
        return when(~super().push(d).guards[0]).then(self.unlocked.remove(d))


class LeavesHelpersUnused(Doors):
    def push(self, d: Door):
        return when(self.unlocked(d)).then(self.opened.add(d))

    def _spare(self, d: Door):
        return self.opened.remove(d)

    def _size(self):
        return len(self.system.actions)


@pytest.mark.parametrize("spec", [Doors, ReusesParts, LeavesHelpersUnused])
def test_an_override_may_use_only_a_part_of_its_base(spec: type[Spec]) -> None:
    system = spec().system

    assert "opened" in system.actions["push"].updates
    assert system.findings == ()


def slam(self, d: Door, others: Rigid[Door]):
    return when(others(d)).then(self.opened.remove(d))


def unannotated(self, h, d):
    return when(h < self.now()).then(self.opened.remove(d))


def only_updates(self):
    return (self.opened.arbitrary(),)


def generates(self):
    yield self.opened.arbitrary()


def only_a_statement(self, *, d: Door):
    self.opened.add(d)


def misspelt(self, d: Door):
    return when(self.unlokced(d) and self.opened(d))


@pytest.mark.parametrize("in_mixin", [False, True])
@pytest.mark.parametrize(
    "method",
    [
        slam,
        unannotated,
        only_updates,
        generates,
        only_a_statement,
        misspelt,
        property(only_updates),
    ],
)
def test_updates_without_a_role_are_rejected(method: Callable[..., Any], *, in_mixin: bool) -> None:
    holder = type("Holder", () if in_mixin else (Doors,), {"add": method})

    with pytest.raises(LogicError, match=r"Forgets.add is ignored.*@action, or name it initial"):
        _ = type("Forgets", (holder, Doors), {})().system


def test_a_formula_without_a_role_and_a_relation_without_an_update_are_findings() -> None:
    class Forgets(Doors):
        broken: Relation[Door]

        def intact(self, d: Door):
            return ~self.broken(d)

    formula, relation = (problem + advice for _, problem, advice in Forgets().system.findings)

    assert formula.startswith("Forgets.intact is ignored")
    assert "@safety" in formula
    assert relation.startswith("broken is always empty")


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ({"__annotations__": {"jammed": set[Door]}}, "jammed is not a symbol"),
        ({"shut": paxiom.always(paxiom.Subject.NODE)(only_updates)}, "shut would be ignored"),
        ({"initial": lambda self: (self.opened.becomes(lambda _: True),)}, "use TRUE or FALSE"),
        ({"initial": lambda self: (self.now.set(to=self.now()),)}, r"becomes\(.*TRUE or FALSE"),
    ],
)
def test_other_slips_name_a_remedy(body: dict[str, Any], message: str) -> None:
    with pytest.raises(LogicError, match=message):
        _ = type("Slips", (Doors,), body)().system


def test_an_unused_method_is_not_called() -> None:
    class Exports(Doors):
        def export(self):
            pytest.fail("it was called")

    system = Exports().system
    ((name, problem, _),) = system.warnings

    assert system.findings == ()
    assert name == "unused export"
    assert problem.startswith("Exports.export is ignored")


def test_an_action_inside_a_method_is_rejected() -> None:
    class Nested(Doors):
        def may_open(self, d):
            @action
            def inner(self):
                return when(self.unlocked(d))

            return self.unlocked(d)

    with pytest.raises(LogicError, match="inside a method"):
        _ = Nested().system


def test_a_check_of_the_spec_has_its_findings() -> None:
    class Forgets(Doors):
        def shut(self, d: Door):
            return ~self.opened(d)

    model = spec_model(Scope(Forgets().system, {Door: 1, Hour: 1}, {}, {}))

    report = paxiom.check(model)

    assert report.headline.startswith("VACUOUS  Forgets: Forgets.shut is ignored")
    assert list(findings_of(report)) == ["unused shut"]


def test_reachable_needs_its_parentheses() -> None:
    with pytest.raises(LogicError, match="@reachable takes the names of actions"):
        reachable(only_updates)


def test_true_fills_a_relation_and_false_empties_it() -> None:
    scope = Scope(Doors().system, {Door: 2, Hour: 1}, {}, {})

    assert scope.initial_states == (({(0,), (1,)}, set(), {(0,)}),)
