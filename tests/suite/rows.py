"""The rows of suite.toml."""

import shlex
from pathlib import Path
from typing import Any

import msgspec

from paxiom import Report, Verdict, check
from paxiom.model_check.target import Target, find

TABLE = Path(__file__).with_name("suite.toml")


class Row(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A configuration of a built-in model; suite.toml describes the fields."""

    check: str
    verdict: Verdict
    counts: tuple[int, int] = (0, 0)
    seconds: int = 1
    exposes: dict[str, tuple[str, ...]] = {}

    @property
    def model_name(self) -> str:
        """The name of its model."""
        return self.check.split()[0]

    @property
    def target(self) -> Target:
        """Its model with its options."""
        return find(self.model_name).given(shlex.split(self.check)[1:])

    def search(self, **limits: Any) -> Report:
        """Run its command, on one core."""
        return check(self.target, workers=1, **limits)


ROWS = msgspec.toml.decode(TABLE.read_bytes(), type=dict[str, tuple[Row, ...]])["row"]


def rows_of(*models: str) -> list[Row]:
    """Return the rows of these models, in the order of the table."""
    return [row for row in ROWS if row.model_name in models]
