"""Each command that docs/appendix/searches.md lists is valid, and runs its row."""

import re
import shlex

import pytest

from generate_pages import searches
from paxiom.model_check.cli.app import app
from paxiom.model_check.cli.options import require_model
from paxiom.model_check.parameters.options import defaults, parse_options
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.targets.target import Target
from suite.rows import ROWS, SAMPLED, Row, rows_of

PAGE = searches()


def target_of(command: str) -> Target:
    _, *words = shlex.split(command)
    _, bound, _ = app.parse_args(words, exit_on_error=False, print_error=False)
    return require_model(bound.args)


def arguments_of(target: Target) -> dict[str, object]:
    """Return the value of each option of the model."""
    given = parse_options(target.label, target.options(), target.args)
    values = {**defaults(target.function(), given), **given}
    return {option.name: value for option, value in values.items()}


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODELS)
def test_every_command_parses(name: str) -> None:
    commands = re.findall(rf"`(paxiom \w+ {name}(?: [^`]*)?)`", PAGE)

    assert len(commands) >= len(rows_of(name)) > 0
    for command in commands:
        target = target_of(command)
        parse_options(command, target.options(), target.args)  # raises UserError


def test_every_row_is_listed() -> None:
    for row in [*ROWS, *SAMPLED]:
        assert f"`{row.declared.text if row.declared.draws else row.command}`" in PAGE


@pytest.mark.thorough
@pytest.mark.parametrize(
    "row", [row for row in ROWS if row.declared.mutant], ids=lambda row: row.check
)
def test_a_command_undoes_the_bounds_of_its_mutant(row: Row) -> None:
    assert arguments_of(target_of(row.command)) == arguments_of(row.target)
