"""Mutants: protocols with one rule broken, and the bounds at which the checker finds the bug."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import ROOT, location_of, overridden, rule_description

Mutant = TypeVar("Mutant", bound=type[Any])


class UnknownNameError(UserError):
    """No mutant or rule has this name. The message suggests close matches."""


@dataclass(frozen=True, kw_only=True)
class Bug:
    """A mutant: a subclass of a protocol that overrides exactly one rule.

    Attributes:
        number: The identifier, such as "R05".
        protocol: The mutant class. The first line of its docstring is the title.
        model: The function that builds the model.
        found_at: The smallest known bounds that give a counterexample, as arguments of ``model``.
        missed_at: Smaller bounds, at which an exhaustive search finds no counterexample.
        violates: The property violated at ``found_at``. Empty for a surviving mutant.
        length: The number of steps of a shortest counterexample.
        source: A report of the same bug, or the paper that states the rule.
        misconfiguration: The argument of ``model`` that causes the bug, if any. The mutant class
            then overrides nothing.
        note: An outline of the counterexample.
        slow: Whether the search at ``found_at`` takes more than ten seconds on one core.
    """

    number: str
    protocol: type[Any]
    model: Callable[..., Model]
    found_at: Mapping[str, Any]
    missed_at: Mapping[str, Any]
    violates: str
    length: int
    source: str = "no known report"
    misconfiguration: Mapping[str, Any] = field(default_factory=dict)
    note: str = ""
    slow: bool = False

    @property
    def title(self) -> str:
        """The first line of the mutant's docstring, which says what goes wrong."""
        doc = self.protocol.__doc__ or ""
        return doc.strip().split("\n")[0].removeprefix(f"{self.number}: ")

    @property
    def explanation(self) -> str:
        """The rest of the mutant's docstring."""
        _, _, rest = (self.protocol.__doc__ or "").strip().partition("\n")
        return " ".join(rest.split()).replace("``", "")

    @property
    def original(self) -> type[Any]:
        """The unmutated protocol class."""
        return self.protocol.__mro__[1]

    @property
    def rule(self) -> str:
        """The name of the overridden method or, for a misconfiguration, of the faulty argument."""
        (name,) = [*overridden(self.protocol), *self.misconfiguration]
        return name

    def mutant_model(self) -> Model:
        """Return the model of the mutant at the bounds ``found_at``."""
        model = self.model(protocol=self.protocol, **self.misconfiguration, **self.found_at)
        return replace(model, _origin={"bug": self.summary()})

    def summary(self) -> dict[str, str]:
        """Describe the mutant and its rule for a trace file."""
        rule = getattr(self.original, self.rule, None)
        location = location_of(rule if callable(rule) else self.original, ROOT)
        return {
            "number": self.number,
            "title": self.title,
            "rule": self.rule,
            "rule_doc": rule_description(self.original, self.rule),
            "place": f"{location.file}:{location.line}" if location else "",
            "source": self.source,
        }

    def undersized_model(self) -> Model:
        """Return the model of the mutant at the bounds ``missed_at``."""
        return self.model(protocol=self.protocol, **self.misconfiguration, **self.missed_at)

    def correct_model(self) -> Model:
        """Return the model of the unmutated protocol at the bounds ``found_at``."""
        return self.model(protocol=self.original, **self.found_at)


class Bugs:
    """A registry of the mutants of one model.

    Args:
        model: The function that builds the model.
        omitted: Known bugs that have no mutant, each with the reason.
        base: Arguments of ``model`` that apply unless a mutant's ``found_at`` overrides them.
        **defaults: Fields of :class:`Bug` that most of the mutants share.
    """

    def __init__(
        self,
        model: Callable[..., Model],
        omitted: Mapping[str, str] = {},
        base: Mapping[str, Any] = {},
        **defaults: Any,
    ) -> None:
        self.model, self.omitted, self.base, self.defaults = model, omitted, base, defaults
        self.listed: list[Bug] = []  # mutants that violate a property
        self.survivors: list[Bug] = []  # mutants that violate no property

    def add(self, number: str, **fields: Any) -> Callable[[Mutant], Mutant]:
        """Register the decorated class as a mutant; ``fields`` are those of :class:`Bug`.

        ``missed_at`` needs only the arguments that differ from ``found_at``.
        """
        fields = {"found_at": {}, **self.defaults, **fields}
        fields["found_at"] = {**self.base, **fields["found_at"]}
        fields["missed_at"] = {**fields["found_at"], **fields["missed_at"]}

        def register(protocol: Mutant) -> Mutant:
            bug = Bug(number=number, protocol=protocol, model=self.model, **fields)
            (self.listed if bug.violates else self.survivors).append(bug)
            return protocol

        return register

    def survivor(self, number: str, **fields: Any) -> Callable[[Mutant], Mutant]:
        """Register a surviving mutant: one that violates no property at ``found_at``."""
        return self.add(number, **{"missed_at": {}, "violates": "", "length": 0, **fields})
