"""The account of a suite or of a sweep: a list that has an entry for each result of a row.

One verdict has to stand for many rows, and must neither hide what a row found nor claim what no row
checked. So entries are appended, and never replaced. Whatever a report claims is a function of that
list. For example, the account of a small sweep of Paxos has these entries, among others::

    name                      verdict
    --nodes 3                 HOLDS        *exhausted*: the search has ended
    --ballots 2               INCOMPLETE   *unfinished*: it has used up its share of work
    --walks 946 --ballots 2   PASSED       *sampled*: it has taken random walks

All three are of the class :class:`Finished`, which means only that the row has run. The last two
are different rows with the same *configuration*, that is, the same model. The first and the last
have *decided* their properties, since they have succeeded. A *goal* is a ``@reachable`` property.
One row may have several entries: a sweep repeats it with more work, and a suite repeats it without
a rule that a variant has broken. check.py defines *variant*, *waiver* and *draw*.

Read :class:`Finished`, :func:`worst_failure` and :func:`one_for_each_row` first. The later
functions each answer one question of report.py or sweep_report.py, which write the reports.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.result import Gap, Verdict, gravity
from paxiom.model_check.model.caveats import Caveat, is_certain
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.parameters.options import Option
from paxiom.model_check.parameters.rows import SuiteRow
from paxiom.model_check.report.report import Report


class ConfigurationKey(NamedTuple):
    """Identifies a configuration by its mutant, and the options that differ from their defaults."""

    mutant: str
    options: frozenset[tuple[Option, object]]
    has_mutant_bounds: bool  # whether those defaults are the bounds that ``@mutant`` declares


def row_key(row: SuiteRow, configuration: ConfigurationKey) -> Hashable:
    """Return a value that is equal for two rows if they check the same thing.

    A sweep may repeat a row with more work and more walks, so there the number of walks does not
    count. A draw may miss a goal that another draw of its row reaches. It thus shows less than a
    declared row with the same options, and must not replace that row.
    """
    walks = bool(row.walks) if row.is_in_sweep else row.walks
    return configuration, frozenset(row.without), walks, row.drawn_from


@dataclass(frozen=True, slots=True)
class Finished:
    """One search of a row, or one series of walks.

    Attributes:
        name: What the report calls it. A row of a sweep is named as it is to be pasted.
        report: Its result. For a draw or a row of a sweep, the missed goals are left out.
        properties: The names of all properties of its model, even those that it has not checked.
        wanted: The properties that this row or another must decide.
        goals: The ``@reachable`` properties that it has looked for.
        gaps: Each caveat about coverage that could apply.
        overrides: For each override that is meant to differ from its base, whether it did.
        walks: The number of random walks that it has taken, or 0 for a search.
        is_unfinished: Whether it is a row of a sweep that was cut short, and has found nothing.
        waiver: If a variant has broken only a rule, the option that leaves out the rule.
        is_stall: Whether it has violated a temporal property.
    """

    name: str
    row: SuiteRow
    configuration: ConfigurationKey
    report: Report
    properties: tuple[str, ...]
    wanted: frozenset[str]
    goals: frozenset[str]
    gaps: Sequence[Gap]
    overrides: Mapping[str, bool]
    walks: int
    is_unfinished: bool
    waiver: str
    is_stall: bool = False

    @property
    def key(self) -> Hashable:
        """Identifies the row."""
        return row_key(self.row, self.configuration)

    @property
    def is_exhausted(self) -> bool:
        """Whether it was a search, and neither a limit nor a violation has cut it short."""
        return not (self.row.walks or self.is_unfinished or self.report.violated)

    @property
    def has_failed(self) -> bool:
        """Whether it rules out a success."""
        return not (self.report or self.is_unfinished)

    @property
    def violates_guarantee(self) -> bool:
        """Whether it has a violation that no safe variant could have."""
        return self.report.verdict is Verdict.VIOLATED and not self.waiver

    @property
    def ends_search(self) -> bool:
        """Whether no later row could show more. A stall may be the symptom of broken safety."""
        return self.violates_guarantee and (self.row.is_in_sweep or not self.is_stall)


class LeftOut(NamedTuple):
    """A row that does not apply. Nothing is claimed about it."""

    name: str
    reason: str
    caveat: Caveat | None = None


class Refused(NamedTuple):
    """A row whose check does not fit a variant; ``waiver`` is the option that leaves it out."""

    name: str
    error: ModelError
    waiver: str


Account = Sequence[Finished | LeftOut | Refused]


def finished_in(account: Account) -> list[Finished]:
    """Return the entries that have a result."""
    return [entry for entry in account if isinstance(entry, Finished)]


def waivers_in(account: Account) -> dict[str, str]:
    """Return each option that a variant needs, with the first row that has needed it."""
    waivers: dict[str, str] = {}
    for entry in account:
        if not isinstance(entry, LeftOut) and entry.waiver:
            waivers.setdefault(entry.waiver, entry.name)
    return waivers


def worst_failure(entries: Iterable[Finished]) -> Finished | None:
    """Return the entry that decides the verdict, unless none has failed."""
    return min((entry for entry in entries if entry.has_failed), key=_rank, default=None)


def one_for_each_row(entries: Iterable[Finished]) -> list[Finished]:
    """Choose among the entries of each row: the worst failure, or else the longest success."""
    by_key = _first_by_rank(entries, lambda entry: entry.key)
    # If a row of a sweep misses a goal, its name gains --without GOAL. Another row may have been
    # declared with exactly that name, and the report should list the name only once.
    return _first_by_rank(by_key, lambda entry: (entry.name, entry.row.drawn_from))


def _first_by_rank(
    entries: Iterable[Finished], key: Callable[[Finished], Hashable]
) -> list[Finished]:
    groups = defaultdict[Hashable, list[Finished]](list)
    for entry in entries:
        groups[key(entry)].append(entry)
    return [min(group, key=_rank) for group in groups.values()]


def _rank(entry: Finished) -> tuple[int, ...]:
    """Sort by what an entry has to say: failures come first, and unfinished rows last."""
    report = entry.report
    if entry.violates_guarantee:
        return 0, entry.is_stall
    if entry.has_failed:
        return 1, list(Verdict).index(report.verdict), -gravity(report.stopped)
    return 2, entry.is_unfinished, -entry.walks


def decided_by(entries: Iterable[Finished]) -> list[str]:
    """Return the properties that have passed a search that ended, or a series of walks."""
    # A report is true if it is a success, and iterating over it gives the names of its properties.
    return list(dict.fromkeys(name for entry in entries if entry.report for name in entry.report))


def undecided_in(entries: Sequence[Finished]) -> list[str]:
    """Return the properties that one of these entries wanted, and that none has decided."""
    wanted = {name for entry in entries for name in entry.wanted}
    return sorted(wanted.difference(decided_by(entries)))


def is_covered(account: Account, configuration: ConfigurationKey, names: Iterable[str]) -> bool:
    """Whether a search of a configuration has ended, and has shown that these properties hold."""
    return any(
        entry.is_exhausted and entry.report and {*names} <= {*entry.report, RAISED}
        for entry in finished_in(account)
        if entry.configuration == configuration
    )


def goals_in(entries: Iterable[Finished]) -> set[str]:
    """Return the ``@reachable`` properties that these entries have looked for."""
    return {goal for entry in entries for goal in entry.goals}


class Extent(NamedTuple):
    """The numbers of configurations in which a property was decided, and that have it."""

    decided: int
    possible: int


def extents_in(entries: Sequence[Finished]) -> dict[str, Extent]:
    """Say how far each decided property was checked. One configuration suffices for a goal.

    The headline of a suite counts a property only if its two numbers are equal. The report lists
    any other under "also checked", for example as decided "in 1 of 2 configurations".
    """
    goals = goals_in(entries)
    extents = {}
    for name in decided_by(entries):
        if name != RAISED:
            having = [entry for entry in entries if name in entry.properties]
            decided = {entry.configuration for entry in having if name in decided_by([entry])}
            possible = decided if name in goals else {entry.configuration for entry in having}
            extents[name] = Extent(len(decided), len(possible))
    return extents


def inert_overrides(entries: Iterable[Finished]) -> list[str]:
    """Return the overrides that have never differed from their base class.

    No row has then tested the user's change to such a method, so a sweep must not pass.
    """
    differed = defaultdict[str, bool](bool)
    for entry in entries:
        for name, has_differed in entry.overrides.items():
            differed[name] |= has_differed
    return [name for name in differed if not differed[name]]


def caveats_in(entries: Sequence[Finished]) -> list[Caveat]:
    """Return each caveat once, unless another configuration has exercised what it names.

    A *gap* is a possible caveat, such as that a property was never evaluated. A row with one node
    has that gap open for a property of pairs of nodes, and a row with two nodes *closes* it.

    HOLDS claims each property for the exhausted rows. So if only walks close a gap about a
    property, those rows keep a warning. Walks may leave a part of the model idle by chance, which
    matters only if no row is exhausted.
    """
    searches = [entry for entry in entries if entry.is_exhausted]
    closed = _closed_in(entries)
    only_by_walks = closed - _closed_in(searches)
    caveats: dict[str, Caveat] = {}
    for entry in sorted(entries, key=lambda entry: not entry.is_exhausted):
        of_properties = {gap.caveat.problem for gap in entry.gaps if gap.is_of_property}
        for caveat in _caveats_of(entry):
            if caveat.problem not in closed:
                caveats.setdefault(caveat.problem, caveat)
            elif entry.is_exhausted and caveat.problem in only_by_walks & of_properties:
                caveats.setdefault(caveat.problem, caveat.as_warning())
    if not searches:
        for gap in (gap for entry in entries if entry.walks for gap in entry.gaps):
            if gap.caveat.problem not in closed and not is_certain(gap.caveat):
                caveats[gap.caveat.problem] = gap.caveat.in_walks()
    return list(caveats.values())


def _caveats_of(entry: Finished) -> list[Caveat]:
    """Return the caveats of a row. An unfinished one has only those that need no search."""
    caveats = [caveat for caveat in entry.report.warnings if isinstance(caveat, Caveat)]
    return [caveat for caveat in caveats if is_certain(caveat) or not entry.is_unfinished]


def _closed_in(entries: Iterable[Finished]) -> set[str]:
    return {gap.caveat.problem for entry in entries for gap in entry.gaps if not gap.is_open}
