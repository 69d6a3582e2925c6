"""Random formulas, compared with a reference semantics."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.spec.logic import rewriting
from paxiom.spec.logic.formulas import Exists, ForAll, Formula, Sort, Update
from paxiom.spec.logic.rewriting import rewritten
from paxiom.spec.logic.structure import CompiledAction
from paxiom.spec.logic.system import Action
from paxiom.spec.logic.text import text
from support.models.random.logic import (
    Case,
    cases,
    holding,
    is_falsified,
    rows,
    terms,
    truth,
    updates,
)
from support.models.random.logic import value as value_of
from support.oracles.formula_parser import Parser


@given(cases())
def test_evaluation_agrees_with_the_definition(case: Case) -> None:
    assert case.evaluated() == case.expected()


@pytest.mark.thorough
@given(cases())
def test_rows_satisfy_the_formula(case: Case) -> None:
    found = case.scope.rows_where(case.parameters, case.formula)(case.state)

    assert sorted(found) == case.expected_everywhere()


@given(cases())
def test_the_text_of_a_formula_has_its_meaning(case: Case) -> None:
    written = text(case.formula)
    read = Parser(case.scope.system, written).read(case.parameters)

    assert replace(case, formula=read).expected_everywhere() == case.expected_everywhere(), written


# --- rewriting ---------------------------------------------------------------------------------


def weakest_precondition_holds(case: Case, changed: dict[str, Update]) -> bool:
    """Whether ``Action.after`` computes the weakest precondition."""
    action = Action((), changed, "change", parameters=case.parameters)
    after = CompiledAction(case.scope, action).apply(case.state, case.values)
    before = replace(case, formula=action.after(case.formula))
    return before.expected() == replace(case, state=after).expected()


@pytest.mark.thorough
@given(st.data())
def test_after_is_the_weakest_precondition(data: st.DataObject) -> None:
    case = data.draw(cases())

    assert weakest_precondition_holds(case, data.draw(updates(case)))


@pytest.mark.thorough
@given(st.data())
def test_an_action_changes_relations_as_its_updates_are_defined(data: st.DataObject) -> None:
    case = data.draw(cases(depth=0))
    changed = data.draw(updates(case))
    action = Action((), changed, "change", parameters=case.parameters)
    after = CompiledAction(case.scope, action).apply(case.state, case.values)
    numbers = dict(zip(map(id, case.parameters), case.values, strict=True))

    for name, relation in case.scope.system.relations.items():
        now = holding(name, case.scope, after)
        if name not in changed:
            assert now == holding(name, case.scope, case.state)
            continue
        update = changed[name]
        for row in rows(relation.sorts, case.scope.sizes):
            own = dict(zip(map(id, update.variables), row, strict=True))
            said = truth(update.body, case.scope, case.state, numbers | own)
            assert (row in now) == said


def substitution_holds(case: Case, meant: dict[Sort, Sort]) -> bool:
    """Whether substituting terms for variables preserves the meaning."""
    numbers = dict(zip(map(id, case.parameters), case.values, strict=True))
    values = tuple(value_of(meant.get(each, each), case.scope, numbers) for each in case.parameters)
    put = replace(case, formula=rewritten(case.formula, terms=meant))
    return put.expected() == replace(case, values=values).expected()


@st.composite
def substitutions(draw: st.DrawFn, most: int = 3, depth: int = 3) -> tuple[Case, dict[Sort, Sort]]:
    """Draw a formula, and a term for each of its parameters."""
    case = draw(cases(most, depth))
    system, known = case.scope.system, case.parameters
    return case, {each: draw(terms(system, known, type(each), 2)) for each in known}


@given(substitutions())
def test_substitution_avoids_capture(
    drawn: tuple[Case, dict[Sort, Sort]],
) -> None:
    assert substitution_holds(*drawn)


# --- that these tests would notice --------------------------------------------------------------


class Capturing(rewriting._Rewriting):  # noqa: SLF001 - broken on purpose
    """Does not rename bound variables."""

    def formula(self, formula: Formula) -> Formula:
        match formula:
            case ForAll(variables, body) | Exists(variables, body):
                bound = set(map(id, variables))
                known = {old: new for old, new in self.terms.items() if id(old) not in bound}
                return type(formula)(variables, replace(self, terms=known).formula(body))
            case _:
                return super().formula(formula)


class Forgetful(rewriting._Rewriting):  # noqa: SLF001
    """Substitutes bound variables too."""

    def formula(self, formula: Formula) -> Formula:
        match formula:
            case ForAll(variables, body) | Exists(variables, body):
                return type(formula)(variables, self.formula(body))
            case _:
                return super().formula(formula)


@pytest.mark.slow
@pytest.mark.parametrize("broken", [Capturing, Forgetful])
def test_capture_would_be_noticed(
    broken: type[rewriting._Rewriting], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rewriting, "_Rewriting", broken)

    assert is_falsified(substitutions(), lambda drawn: substitution_holds(*drawn))
