"""Whatever a part reports alone, the whole must report too, wherever that part stands.

A check goes through many lists: the properties of a model, its nodes, the rows of a suite. A slip
in such a loop may skip the last item, or let one item answer for another. No test with a single
item notices that. So the tests in ``soundness/test_parts_alone*.py`` put one *flawed* item among
*healthy* ones, and compare the result with that of the flawed item alone.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from paxiom import Model, Report, UserError, Verdict, check, simulate
from support.helpers.findings import findings_of

Explore = Callable[[Model], Report]
Outcome = Report | UserError


@dataclass(frozen=True)
class Flaw:
    """What a flawed item must report on its own. The test states it, and it has one field set.

    Attributes:
        verdict: The verdict of a failure.
        finding: A phrase in a finding, which fails the check.
        warning: A phrase in a warning, which accompanies a success.
        refusal: A phrase in the error with which the check refuses to run.
    """

    verdict: Verdict | None = None
    finding: str = ""
    warning: str = ""
    refusal: str = ""


VIOLATED = Flaw(Verdict.VIOLATED)
VACUOUS = Flaw(Verdict.VACUOUS)
INCOMPLETE = Flaw(Verdict.INCOMPLETE)
NOT_BOOLEAN = Flaw(refusal="neither true nor false")


def by_reference(model: Model) -> Report:
    return check(model, reference=True)


def by_engine(model: Model) -> Report:
    return check(model, workers=1)


def by_walks(model: Model) -> Report:
    return simulate(model, walks=6, workers=1)


SEARCHES = (by_reference, by_engine)
EXPLORERS = (*SEARCHES, by_walks)


def outcome_of(run: Callable[..., Report], *arguments: Any, **options: Any) -> Outcome:
    """Return the report of a check, or the error with which it has refused to run."""
    try:
        return run(*arguments, **options)
    except UserError as error:
        return error


def assert_whole_reports(flaw: Flaw, *, alone: Outcome, whole: Outcome) -> None:
    """Assert that a part reports ``flaw`` alone, and that the whole reports all that it does."""
    if flaw.refusal:
        for outcome in (alone, whole):
            assert isinstance(outcome, UserError), f"not refused: {outcome}"
            assert flaw.refusal in str(outcome), outcome
        return
    assert isinstance(alone, Report), alone
    assert isinstance(whole, Report), whole
    if flaw.finding:
        findings = findings_of(alone)
        assert any(flaw.finding in text for text in findings.values()), f"alone: {alone}"
        in_whole = {name for part in whole.walk() for name in findings_of(part)}
        assert findings.keys() <= in_whole, f"whole: {whole}"
        assert alone.verdict is whole.verdict is Verdict.VACUOUS, f"{alone}\nwhole: {whole}"
    elif flaw.verdict is None:
        assert alone, f"alone: {alone}"
        assert any(flaw.warning in warning for warning in alone.warnings), f"alone: {alone}"
        for warning in alone.warnings:  # the whole may put the name of the part before it
            assert any(text.endswith(warning) for text in whole.warnings), f"whole: {whole}"
        assert not whole.strict(), f"whole: {whole}"
    else:
        assert alone.verdict is flaw.verdict, f"alone: {alone}"
        assert whole.verdict is flaw.verdict, f"whole: {whole}"


def assert_each_list_reports[Item](
    flaw: Flaw,
    run: Callable[[Sequence[Item]], Report],
    flawed: Sequence[Item],
    lists: Iterable[Sequence[Item]],
) -> None:
    """Assert the relation for lists that contain the ``flawed`` items; ``run`` checks a list."""
    alone = outcome_of(run, flawed)
    for items in lists:
        whole = outcome_of(run, items)
        try:
            assert_whole_reports(flaw, alone=alone, whole=whole)
        except AssertionError as error:
            error.add_note(f"the positions of the flaw: {list(map(items.index, flawed))}")
            raise


def assert_reported_in_every_position[Item](
    flaw: Flaw, run: Callable[[Sequence[Item]], Report], flawed: Item, healthy: Sequence[Item]
) -> None:
    """Assert the relation with ``flawed`` before, amid and after the ``healthy`` items."""
    control = run(healthy)
    assert control.strict(), f"the healthy items could stand in for the flawed one: {control}"
    positions = (0, len(healthy) // 2, len(healthy))
    lists = [[*healthy[:position], flawed, *healthy[position:]] for position in positions]
    assert_each_list_reports(flaw, run, [flawed], lists)
