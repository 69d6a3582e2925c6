"""The rows that the built-in models declare, each with what expected.toml says about it."""

from pathlib import Path
from typing import Any

import msgspec

from paxiom import Report, Verdict, check
from paxiom.model_check.parameters.rows import SuiteRow, suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.target import Target

TABLE = Path(__file__).with_name("expected.toml")


class Row(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A configuration of a built-in model; expected.toml describes the fields."""

    check: str
    verdict: Verdict = Verdict.HOLDS
    counts: tuple[int, int] = (0, 0)
    states_after_gst: int = 0
    covering: bool = False
    seconds: int = 1
    exposes: dict[str, tuple[str, ...]] = {}

    @property
    def model_name(self) -> str:
        """The name of its model."""
        return self.check.split()[0]

    @property
    def declared(self) -> SuiteRow:
        """Its options."""
        return SuiteRow.parse(self.check.partition(" ")[2], is_cheap=False)

    @property
    def target(self) -> Target:
        """Its model with its options, as the suite builds it."""
        return self._with_mutant_bounds.without_mutant_bounds()

    @property
    def _with_mutant_bounds(self) -> Target:
        row = self.declared
        return find(self.model_name).given(["--mutant", row.mutant or "none", *row.args])

    @property
    def command(self) -> str:
        """The command that runs this row alone. A row with --draws has none."""
        row = self.declared
        assert not row.draws
        command = f"paxiom {'simulate' if row.walks else 'check'} {self.check}"
        mutant = self._with_mutant_bounds.mutant  # outside a suite, its bounds apply
        if mutant and mutant.arguments.get("liveness") and "--liveness" not in row.args:
            command += " --no-liveness"
        return command

    def search(self, **limits: Any) -> Report:
        """Run its command, on one core."""
        return check(self.target, without=self.declared.without, workers=1, **limits)


EXPECTED = {
    row.check: row
    for row in msgspec.toml.decode(TABLE.read_bytes(), type=dict[str, tuple[Row, ...]])["row"]
}
DECLARED = [
    (f"{name} {row.text}".strip(), row) for name in MODELS for row in suite_of(find(name).source)
]
COMMANDS = [command for command, row in DECLARED if not row.walks]
# Any change to a scheduler would change the counts of these rows, so they only have to pass.
SAMPLED = [Row(check=command, verdict=Verdict.PASSED) for command, row in DECLARED if row.walks]
ROWS = [EXPECTED.get(command) or Row(check=command) for command in COMMANDS]


def rows_of(*models: str) -> list[Row]:
    """Return the exhausted rows of these models, in the order of their declarations."""
    return [row for row in ROWS if row.model_name in models]


def sampled_rows_of(*models: str) -> list[Row]:
    """Return the sampled rows of these models."""
    return [row for row in SAMPLED if row.model_name in models]
