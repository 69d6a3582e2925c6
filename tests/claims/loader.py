"""Common claims about consensus, each with a verdict and a command that demonstrates it.

The claims are in this directory's TOML files, one per topic. Each claim is backed by a controlled
experiment: ``run`` demonstrates the verdict, and ``control``, which differs in the relevant
respect, shows that the outcome could have been different.
"""

from enum import StrEnum
from functools import cache
from pathlib import Path

import msgspec
from msgspec import Struct

EXHAUSTIVE = "every case within its bounds"
SCOPES = {
    "prove": "any number of nodes",
    "examples/consensus/quorums.py": EXHAUSTIVE,
    "examples/consensus/compare.py": "measured",
}


class ClaimVerdict(StrEnum):
    """Whether a claim is right."""

    TRUE = "true"
    TRUE_IF = "true if"
    FALSE = "false"


class Claim(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A common statement about consensus, with its verdict and evidence."""

    number: int
    """A stable identifier, never reused."""
    statement: str
    verdict: ClaimVerdict
    why: str
    """The reason. It gives the condition of a "true if" claim, or corrects a "false" one."""
    source: str = ""
    """Where to read more."""
    run: str
    """The evidence: the arguments of ``paxiom``, or ``python`` and a script in examples/."""
    shows: str
    """A substring of the output of ``run``."""
    control: str = ""
    """The command of the control experiment; empty if ``run`` also performs the control."""
    control_output: str
    """A substring of the control's output."""
    is_slow: bool = False
    """Whether its commands take seconds, so that only the slow tier of the tests runs them."""

    @property
    def scope(self) -> str:
        """The cases that the evidence covers."""
        if self.shows.startswith(("HOLDS", "VACUOUS")):
            return EXHAUSTIVE
        return SCOPES.get(self.run.removeprefix("python ").split()[0], "one behaviour")

    @property
    def answer(self) -> str:
        """The verdict and the reason, as sentences."""
        separator = " " if self.verdict is ClaimVerdict.TRUE_IF else ". "
        return f"{self.verdict.capitalize()}{separator}{self.why}"


class Topic(Struct, frozen=True, forbid_unknown_fields=True):
    """The claims on one subject."""

    title: str
    claims: tuple[Claim, ...]


class ClaimError(ValueError):
    """A claims file is malformed."""


def read(path: Path) -> Topic:
    """Read a file of claims."""
    try:
        return msgspec.toml.decode(path.read_bytes(), type=Topic)
    except msgspec.DecodeError as error:  # its message includes the claim's zero-based index
        raise ClaimError(f"{path.name}: {error}") from None


@cache
def topics() -> tuple[Topic, ...]:
    """Return all claims, by topic, in the order of their numbers."""
    unsorted = (read(path) for path in Path(__file__).parent.glob("*.toml"))
    return tuple(sorted(unsorted, key=lambda topic: topic.claims[0].number))
