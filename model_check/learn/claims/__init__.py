"""What is said about consensus, with a verdict and the command that shows it.

The claims are in the TOML files of this folder, one for each topic. Their evidence is like an
experiment: ``run`` shows that the verdict is right, and ``unlike``, which differs from it in what
matters, that it could have been wrong.
"""

from enum import StrEnum
from functools import cache
from pathlib import Path

import msgspec
from msgspec import Struct

from paxiom.model_check.model.model import UserError

EVERY = "every case within its bounds"
SCOPES = {"prove": "any number of nodes", "quorums": EVERY, "compare": "measured"}


class ClaimVerdict(StrEnum):
    """Whether a claim is right."""

    TRUE = "true"
    TRUE_IF = "true if"
    FALSE = "false"


class Claim(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A sentence that many repeat."""

    number: int
    """Never changes, and is never used again."""
    statement: str
    verdict: ClaimVerdict
    why: str
    """The reason; of what is true if, first the condition; of what is false, what is right."""
    tutorial: str = ""
    """Where the tutorial says so; empty if it does not."""
    source: str = ""
    """Where to read more."""
    run: str
    """The evidence: a command, without ``paxiom``."""
    shows: str
    """What the evidence prints, among others."""
    control: str = ""
    """A command that differs from it in what matters; empty if the evidence has both."""
    control_output: str
    """What that shows."""

    @property
    def scope(self) -> str:
        """How far the evidence reaches."""
        if self.shows.startswith(("HOLDS", "UNREACHED")):
            return EVERY
        return SCOPES.get(self.run.removeprefix("learn ").split()[0], "a run")

    @property
    def answer(self) -> str:
        """The verdict and the reason, as sentences."""
        end = " " if self.verdict is ClaimVerdict.TRUE_IF else ". "
        return f"{self.verdict.capitalize()}{end}{self.why}"


class Topic(Struct, frozen=True, forbid_unknown_fields=True):
    """Claims about one thing."""

    title: str
    claims: tuple[Claim, ...]


class ClaimError(UserError):
    """A file of claims is wrong, or there is no such claim."""


def read(path: Path) -> Topic:
    """Read a file of claims."""
    try:
        return msgspec.toml.decode(path.read_bytes(), type=Topic)
    except msgspec.DecodeError as error:  # names the row, counted from 0
        raise ClaimError(f"{path.name}: {error}") from None


@cache
def topics() -> tuple[Topic, ...]:
    """Return all claims, by topic, in the order of their numbers."""
    found = (read(path) for path in Path(__file__).parent.glob("*.toml"))
    return tuple(sorted(found, key=lambda topic: topic.claims[0].number))


def find(words: str) -> tuple[Topic, ...]:
    """Return the claims with these words in the sentence, in the reason or in where it is said."""
    wanted = words.casefold()
    found = []
    for topic in topics():
        texts = {each: f"{each.statement} {each.why} {each.tutorial}" for each in topic.claims}
        claims = tuple(each for each, text in texts.items() if wanted in text.casefold())
        if claims:
            found.append(Topic(topic.title, claims))
    if not found:
        raise ClaimError(
            f"no claim says {words!r}: try another word; paxiom learn claims lists all"
        )
    return tuple(found)


def claim(number: int) -> Claim:
    """Return the claim with this number."""
    for topic in topics():
        for each in topic.claims:
            if each.number == number:
                return each
    raise ClaimError(f"there is no claim {number}: paxiom learn claims lists them")
