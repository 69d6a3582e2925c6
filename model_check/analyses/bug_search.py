"""Records of mutants and of searches for them: the JSON of ``paxiom bugs``."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from functools import cached_property
from typing import Any

from msgspec import Struct, field

from paxiom.model_check.analyses.record import ResultRecord, record_of
from paxiom.model_check.analyses.rules import name_of
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.json_values import Json, to_json
from paxiom.model_check.model.options import options_of, without_defaults
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.report.trace.files import BUG_FORMAT
from paxiom.model_check.report.trace.format import VERSION, paxiom_version
from paxiom.model_check.report.trace.replay import ReplayComparison, compare_replay

Options = dict[str, Json]


class BugRecord(Struct, frozen=True, kw_only=True):
    """A :class:`Bug`, as JSON.

    A search finds the bug with the model options ``found_at``, and misses it with ``missed_at``.
    """

    number: str
    protocol: str
    rule: str
    title: str
    explanation: str
    violates: str
    length: int
    source: str
    misconfiguration: Options
    found_at: Options
    missed_at: Options
    note: str
    slow: bool


class SurvivorRecord(Struct, frozen=True):
    """A surviving mutant: one that violates no property."""

    number: str
    protocol: str
    title: str


class OmittedRecord(Struct, frozen=True):
    """A known bug that has no mutant."""

    number: str
    reason: str


class Document(Struct, frozen=True, kw_only=True):
    """The header of a JSON document about mutants."""

    format: str = BUG_FORMAT
    version: int = VERSION
    paxiom: str = field(default_factory=paxiom_version)


class ZooRecord(Document, frozen=True, kw_only=True):
    """All mutants."""

    bugs: list[BugRecord]
    omitted: list[OmittedRecord]
    survivors: list[SurvivorRecord]


class BugSearchRecord(Document, frozen=True, kw_only=True):
    """A bug and, if a search for it was run, the result."""

    bug: BugRecord
    as_recorded: bool | None = None
    result: ResultRecord | None = None


def bug_record(bug: Bug) -> BugRecord:
    """Return the record of a bug."""
    values: dict[str, Any] = {"protocol": name_of(bug)}
    for name in BugRecord.__struct_fields__:
        if name in {"misconfiguration", "found_at", "missed_at"}:
            values[name] = options(bug, getattr(bug, name))
        elif name not in values:
            values[name] = getattr(bug, name)
    return BugRecord(**values)


def zoo_record() -> ZooRecord:
    """Return the record of all bugs."""
    return ZooRecord(
        bugs=[bug_record(bug) for bug in zoo.BUGS],
        omitted=[OmittedRecord(*each) for each in zoo.OMITTED.items()],
        survivors=[SurvivorRecord(bug.number, name_of(bug), bug.title) for bug in zoo.SURVIVORS],
    )


def options(bug: Bug, arguments: Mapping[str, Any]) -> Options:
    """Convert arguments of the bug's model to options, omitting fields with default values."""
    declared = options_of(bug.model)
    given = {each: arguments[each.parameter] for each in declared if each.parameter in arguments}
    values = {
        option: getattr(value, option.field) if option.field else value
        for option, value in given.items()
    }
    needed = without_defaults(bug.model, values)
    converted: Options = {
        option.name: value.value if isinstance(value, Enum) else to_json(value)
        for option, value in values.items()
        if option.field is None or option in needed
    }
    undeclared = set(arguments) - {option.parameter for option in declared}
    return converted | {name: to_json(arguments[name]) for name in sorted(undeclared)}


@dataclass(frozen=True)
class BugSearch:
    """A bug and the result of a search for it, with analyses that run on first use."""

    bug: Bug
    result: Result

    @cached_property
    def record(self) -> ResultRecord:
        """The result with its trace."""
        return record_of(self.bug.mutant_model(), self.result)

    @cached_property
    def comparison(self) -> ReplayComparison:
        """The counterexample's schedule, replayed on the correct protocol."""
        assert self.record.trace is not None
        return compare_replay(self.bug.correct_model(), self.record.trace)

    @property
    def difference(self) -> str:
        """How the result differs from the recorded one; empty if it does not."""
        violation = self.result.violation
        if violation is None:
            return "no property is violated"
        if violation.name != self.bug.violates:
            return f"{violation.name} is violated, not {self.bug.violates}"
        if len(violation.trace) != self.bug.length:
            return f"the shortest trace has {len(violation.trace)} steps, not {self.bug.length}"
        return ""

    @property
    def as_recorded(self) -> bool | None:
        """Whether the search found the bug as recorded; None if the search was incomplete."""
        return None if self.result.verdict is Verdict.INCOMPLETE else not self.difference

    def document(self) -> BugSearchRecord:
        """Return the bug and the result as a record."""
        record = bug_record(self.bug)
        return BugSearchRecord(bug=record, as_recorded=self.as_recorded, result=self.record)
