"""Caveats: the reasons why a check that found no violation shows less than it seems to.

One rule divides them. If a caveat shows that a property could not have failed, or that an input of
the model was ignored, it is a *finding*, and the check does not pass. What only a bug would reach
shows neither. Any other caveat is a *warning*, which only ``--strict`` rejects. For example:

    Caveat        action reclaim is never taken                   exit code 0, with a warning
    Finding       model() never reads its parameter crashes       VACUOUS
    Unexercised   the role client never takes a step              VACUOUS, after a complete search
    Missed        in these walks, the role client never ...       INCOMPLETE

Each caveat has a name, by which the user can accept it. explore/diagnostics/ finds most caveats,
and report/acceptance.py turns them into a verdict.
"""

from collections.abc import Iterable
from typing import Self

IN_WALKS = "in these walks, "


class Caveat(str):  # noqa: SLOT000 - a subclass of str can have no slots for its attributes
    """A warning, or the base class of findings. It is also the string that reports print.

    Attributes:
        name: What ``--accept`` takes. It has no line number, so that it survives an edit.
        problem: What is wrong, in words that are the same in every configuration.
        advice: What to do in this configuration. It begins with the punctuation that joins it.
        place: Where it was seen, as words that precede the problem, or nothing.
    """

    name: str
    problem: str
    advice: str
    place: str

    def __new__(cls, name: str, problem: str, advice: str = "", place: str = "") -> Self:
        """Return the caveat, as a string."""
        caveat = super().__new__(cls, place + problem + advice)
        caveat.name = name.replace("'", "").replace('"', "")  # so that it is easy to quote
        caveat.problem = problem
        caveat.advice = advice
        caveat.place = place
        return caveat

    def __getnewargs__(self) -> tuple[str, ...]:  # type: ignore[override]  # for pickle
        return self.name, self.problem, self.advice, self.place

    def is_among(self, names: Iterable[str]) -> bool:
        """Whether one of these names is its own."""
        return spelling(self.name) in map(spelling, names)

    def as_warning(self) -> Caveat:
        """Return the same caveat as a mere warning."""
        return Caveat(self.name, self.problem, self.advice, self.place)

    def at(self, place: str) -> Self:
        """Return the same caveat, with words that say where it was seen."""
        return type(self)(self.name, self.problem, self.advice, place)

    def in_walks(self) -> Caveat:
        """Return what random walks can say about it."""
        return self.at(IN_WALKS)


class Finding(Caveat):
    """A caveat that makes the verdict VACUOUS. No further state or step could refute it."""


class Unexercised(Finding):
    """A finding that something never happens, which only a complete search can establish."""

    def in_walks(self) -> Missed:
        """Return what random walks can say about it."""
        return Missed(self.name, self.problem, self.advice, IN_WALKS)


class Missed(Finding):
    """What random walks have not seen, perhaps by chance. It makes the verdict INCOMPLETE."""


def is_certain(caveat: str) -> bool:
    """Whether a caveat is a finding that stands even if the check has not ended."""
    return type(caveat) is Finding


def spelling(name: str) -> str:
    """Return a name without what users may spell in several ways: hyphens, underscores, quotes."""
    return str(name).translate(str.maketrans("_-", "  ", "'\""))


def as_names(given: Iterable[str] | str) -> tuple[str, ...]:
    """Return the names in an argument that may also be a single name."""
    return (given,) if isinstance(given, str) else tuple(given)


NO_PROPERTY = Finding("no property", "there is no property to check, apart from exceptions")
