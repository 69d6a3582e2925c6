"""What the rows with --liveness vary, and which rows take --liveness and --refinement."""

import re

import pytest

from paxiom import Verdict, check
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.suites.account import LeftOut
from paxiom.model_check.suites.instances import Built, DeclaredRows, instances_among
from paxiom.model_check.suites.sweep import Sweep
from paxiom.model_check.suites.weaker import with_twins
from paxiom.model_check.targets.lookup import find
from suite.rows import rows_of, sampled_rows_of


def models_with(option: str) -> list[str]:
    return [name for name in MODELS if option in map(str, find(name).options())]


# For each option, the models with --liveness in which no exhausted row of liveness has it.
EXCEPTIONS = {
    # PBFT has no recovery, and no server fails in the partition.
    "--crashes 1": {"pbft", "raft-partition"},
    "--requests 2": {"raft-partition"},  # it has no such option
    "--learners": set(),
}
CHECKS = [
    (name, option) for option in ("--liveness", "--refinement") for name in models_with(option)
]


@pytest.mark.parametrize("name", models_with("--liveness"))
def test_progress_is_sampled_in_drawn_configurations(name: str) -> None:
    rows = [row.declared for row in sampled_rows_of(name)]

    assert any(row.draws and "--liveness" in row.args for row in rows)


@pytest.mark.parametrize("option", EXCEPTIONS)
def test_an_exhausted_row_checks_progress_with_each_option(option: str) -> None:
    def has_row(name: str) -> bool:
        return any("--liveness" in row.check and option in row.check for row in rows_of(name))

    names = set(models_with("--liveness"))
    if option == "--learners":
        names &= set(models_with(option))

    assert {name for name in names if not has_row(name)} == EXCEPTIONS[option]


@pytest.mark.parametrize("name", models_with("--liveness"))
def test_an_exhausted_row_begins_a_change_of_leader_before_gst(name: str) -> None:
    """A second term can begin before GST, so that the messages of its election may be lost."""
    second_round = re.compile(r"(terms|ballots|views|epochs) <= [2-9]")

    def has_second_round(row) -> bool:
        model = row.target.model()
        return len(model.nodes) > 1 and any(map(second_round.match, model.bound_names))

    assert any(has_second_round(row) for row in rows_of(name) if "--liveness" in row.check)


def checked_with(name: str, option: str) -> list[Built]:
    """Build the suite with an option, except for the draws that have it anyway, which are slow."""
    rows = [row for row in suite_of(find(name).source) if not (row.draws and option in row.args)]
    target = find(name).given([option])
    return list(DeclaredRows(target, with_twins(rows, target)).built())


@pytest.mark.parametrize(
    ("name", "option"),
    [
        pytest.param(name, option, marks=() if name == "paxos" else pytest.mark.thorough)
        for name, option in CHECKS
    ],
)
def test_a_row_takes_a_check_unless_it_is_marked(name: str, option: str) -> None:
    rows = checked_with(name, option)

    assert [row for row in rows if isinstance(row, LeftOut)] == []
    assert {bool(built.row.dropped) for built in instances_among(rows)} == {True, False}


@pytest.mark.parametrize(("name", "option"), CHECKS)
def test_a_check_is_added_only_to_cheap_rows(name: str, option: str) -> None:
    """Either check multiplies the cost of a row, and only cheap rows are tested with one added."""
    mark = f"--no-{option.removeprefix('--')}"
    dear = [row for row in suite_of(find(name).source) if not row.is_cheap]

    assert [row.name for row in dear if option not in row.args and mark not in row.marks] == []


@pytest.mark.slow
@pytest.mark.parametrize(("name", "option"), CHECKS)
def test_the_cheap_rows_hold_with_a_check(name: str, option: str) -> None:
    target = find(name)
    mark = f"--no-{option.removeprefix('--')}"
    for row in suite_of(target.source):
        if row.is_cheap and option not in row.args and mark not in row.marks:
            report = check(target.given([*row.args, option]), without=row.without, workers=1)

            assert (report.verdict, report.warnings) == (Verdict.HOLDS, ()), row.name


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "option"), CHECKS)
def test_a_sweep_takes_the_same_cheap_rows(name: str, option: str) -> None:
    def configurations(rows: DeclaredRows) -> dict[str, object]:
        return {built.row.name: built.key for built in instances_among(rows.built())}

    target = find(name).given([option])
    cheap = [row for row in suite_of(target.source) if row.is_cheap]

    sweep = Sweep(target, Selection.of)

    assert configurations(sweep.cheap) == configurations(
        DeclaredRows(target, with_twins(cheap, target))
    )
