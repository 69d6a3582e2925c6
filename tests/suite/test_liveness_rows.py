"""What the rows with --liveness vary, and which rows --liveness and --refinement select."""

import pytest

from paxiom.model_check.model.selection import Selection
from paxiom.model_check.model.suite import suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.suite import DeclaredRows, Instance
from paxiom.model_check.sweep import Sweep
from paxiom.model_check.target import find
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


def configurations(rows: DeclaredRows) -> dict[str, object]:
    """Return what each row that applies would check."""
    return {built.row.name: built.key for built in rows.built() if isinstance(built, Instance)}


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "option"), CHECKS)
def test_an_option_selects_rows_that_ci_runs_and_changes_none(name: str, option: str) -> None:
    # Drawing takes seconds, and a row with draws is selected like any other.
    rows = [row.rewritten(draws=0) for row in suite_of(find(name).source)]
    with_option = [row for row in rows if option in row.args]

    selected = configurations(DeclaredRows(find(name).given([option]), rows))

    assert selected
    assert selected == configurations(DeclaredRows(find(name), with_option))


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "option"), CHECKS)
def test_a_sweep_selects_the_same_cheap_rows(name: str, option: str) -> None:
    cheap = [row for row in suite_of(find(name).source) if row.is_cheap and option in row.args]

    sweep = Sweep(find(name).given([option]), Selection.of)

    assert configurations(sweep.cheap) == configurations(DeclaredRows(find(name), cheap))
