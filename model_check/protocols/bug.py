"""Mutants: a protocol without one of its rules, and the bounds that show it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

from paxiom.model_check.model.model import Model, UserError
from paxiom.model_check.model.source import ROOT, overridden, place_of, text_of_rule

Mutant = TypeVar("Mutant", bound=type[Any])


class UnknownNameError(UserError):
    """There is no such bug or rule; the message suggests others."""


@dataclass(frozen=True, kw_only=True)
class Bug:
    """A mutant: a subclass of the protocol that overrides exactly one rule.

    ``source`` names a report of the same bug, or the paper that states the rule, if one is known.

    ``found_at`` and ``missed_at`` are arguments of ``model``: the smallest bounds known to show the bug,
    and smaller ones at which no run shows it. At ``found_at`` the property ``violates`` is violated, by
    a shortest run of ``length`` steps. If the bug is a configuration, the subclass overrides
    nothing, and ``wrong`` is the argument of ``model`` that causes it.

    Random tests, ``run(bug.broken(), runs=examples, seed=1)``, find the bug within ``examples``
    runs, or ``random_miss`` says how many did not, and perhaps why. That is at least three times the
    most runs needed with any of three seeds, and with or without the constants that Hypothesis
    takes from the code of packages under development.
    """

    number: str
    protocol: type[Any]
    model: Callable[..., Model]
    found_at: Mapping[str, Any]
    missed_at: Mapping[str, Any]
    violates: str
    length: int
    source: str = "no known report"
    wrong: Mapping[str, Any] = field(default_factory=dict)
    note: str = ""
    slow: bool = False  # more than ten seconds at ``found_at`` on one core
    examples: int | None = None
    random_miss: str = ""

    @property
    def title(self) -> str:
        """The first line of the mutant's docstring: what goes wrong."""
        doc = self.protocol.__doc__ or ""
        return doc.strip().split("\n")[0].removeprefix(f"{self.number}: ")

    @property
    def explanation(self) -> str:
        """The rest of the mutant's docstring."""
        _, _, rest = (self.protocol.__doc__ or "").strip().partition("\n")
        return " ".join(rest.split()).replace("``", "")

    @property
    def original(self) -> type[Any]:
        """The protocol with the rule."""
        return self.protocol.__mro__[1]

    @property
    def rule(self) -> str:
        """The name of the method that the mutant overrides, or of the wrong argument."""
        (name,) = [*overridden(self.protocol), *self.wrong]
        return name

    def broken(self) -> Model:
        """Return the mutant at the smallest bounds that show the bug."""
        model = self.model(protocol=self.protocol, **self.wrong, **self.found_at)
        return replace(model, _origin={"bug": self.summary()})

    def summary(self) -> dict[str, str]:
        """Describe the bug and its rule, as a trace file has them."""
        rule = getattr(self.original, self.rule, None)
        place = place_of(rule if callable(rule) else self.original, ROOT)
        return {
            "number": self.number,
            "title": self.title,
            "rule": self.rule,
            "rule_doc": text_of_rule(self.original, self.rule),
            "place": f"{place.file}:{place.line}" if place else "",
            "source": self.source,
        }

    def too_small(self) -> Model:
        """Return the mutant at bounds that hide the bug."""
        return self.model(protocol=self.protocol, **self.wrong, **self.missed_at)

    def correct(self) -> Model:
        """Return the protocol with its rule, at the bounds that show the bug."""
        return self.model(protocol=self.original, **self.found_at)


class Bugs:
    """The bugs of a protocol, each a decorated class."""

    def __init__(
        self, model: Callable[..., Model], omitted: Mapping[str, str] = {}, **defaults: Any
    ) -> None:
        """``omitted`` says why a known bug has no mutant; ``defaults`` are facts of most bugs."""
        self.model, self.omitted, self.defaults = model, omitted, defaults
        self.listed: list[Bug] = []
        self.survivors: list[Bug] = []  # harmless deviations

    def add(self, number: str, **facts: Any) -> Callable[[Mutant], Mutant]:
        """List the decorated class as a bug; ``facts`` are the other fields of :class:`Bug`.

        ``missed_at`` names only the arguments that differ from those in ``found_at``.
        """
        facts = {"found_at": {}, **self.defaults, **facts}
        facts["missed_at"] = {**facts["found_at"], **facts["missed_at"]}
        if "random_miss" in facts:
            facts["examples"] = None

        def listed(protocol: Mutant) -> Mutant:
            bug = Bug(number=number, protocol=protocol, model=self.model, **facts)
            (self.listed if bug.violates else self.survivors).append(bug)
            return protocol

        return listed

    def survivor(self, number: str, **facts: Any) -> Callable[[Mutant], Mutant]:
        """List the decorated class as a control: within the bounds ``found_at`` it breaks nothing."""
        return self.add(
            number, **{"missed_at": {}, "violates": "", "length": 0, "examples": None, **facts}
        )
