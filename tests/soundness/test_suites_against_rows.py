"""A suite or a sweep never reports less than its rows do, when each is run alone."""

import json
import re
import shlex
from collections import defaultdict
from collections.abc import Iterable
from functools import cache

import pytest

from paxiom import Report, UserError, Verdict, check, simulate
from paxiom.model_check.target import find
from support.helpers.command import Run, write
from support.helpers.sample_sizes import seeds_by_tier
from support.models.random_suites import FILE, Case, Options, Row, random_case

pytestmark = pytest.mark.usefixtures("little_work")

EXHAUSTIVE = re.compile(r"(?:in every reachable state|in a complete search) of (\d+) configuration")
COUNTED = re.compile(r"(\d+) propert")
RAISED = "no handler raises"
DEADLOCKS = frozenset({"deadlock freedom", "deadlock freedom after GST"})


class Oracle:
    """Compares the suite and the sweep of a case with single checks. None stands for a refusal."""

    def __init__(self, case: Case, paxiom: Run) -> None:
        self.case = case
        self.paxiom = paxiom
        self.target = find(write(FILE, case.source))
        self.alone = cache(self._check_alone)

    def together(self, *, sweep: bool) -> Report | None:
        case = self.case
        try:
            return check(
                self.target.given(shlex.split(Row(case.given).text)),
                suite=not sweep,
                sweep=sweep,
                properties=case.only,
                without=case.without,
                deadlock=case.deadlock,
                max_states=case.max_states,
                reference=case.reference,
                workers=case.workers,
            )
        except UserError:
            return None

    def _check_alone(self, options: Options, walks: int, names: frozenset[str]) -> Report | None:
        target = self.target.given(options.words())
        others = {*self.case.properties_of(options)} - names
        deadlock = bool(names & DEADLOCKS)
        without = sorted(others if deadlock else others - DEADLOCKS)
        try:
            if walks:
                return simulate(target, without=without, walks=walks, workers=1)
            return check(
                target,
                without=without,
                deadlock=deadlock,
                max_states=self.case.max_states,
                reference=self.case.reference,
                side_walks=False,
                workers=1,
            )
        except UserError:
            return None

    def each_alone(self, rows: Iterable[Row]) -> list[Report | None]:
        """Run each row that applies, unless it has none of the properties that the user named."""
        reports = []
        for row in filter(self.case.applies, rows):
            names = frozenset(self.case.chosen_in(row))
            if row.walks:
                names -= DEADLOCKS
            if names or not self.case.only:
                reports.append(self.alone(self.case.options_of(row), row.walks, names))
        return reports

    def compare_suite(self) -> Report | None:
        report = self.together(sweep=False)
        rows = self.each_alone((*self.case.cheap, *self.case.costly))
        if report is None:
            names_properties = self.case.only or self.case.without or self.case.deadlock
            assert names_properties or not rows or None in rows, "a valid suite was refused"
            return None
        assert bool(report) == all(rows)
        assert bool(report.violated) == any(row is not None and row.violated for row in rows)
        self.require_true(report)
        return report

    def compare_sweep(self) -> Report | None:
        case = self.case
        report = self.together(sweep=True)
        if report is None:
            assert case.flaws, "a correct model was refused"
            return None
        defaults = Row({})
        results = self.each_alone((defaults, *case.cheap))
        rows = [row for row in results if row is not None]
        if any(row.violated for row in rows):
            assert report.violated
        if any("pending" in (row.stopped or "") for row in rows):
            assert not report
        if not (case.flaws or case.max_states or "goal" in case.kinds or None in results):
            assert report, "a false alarm"
        if report:
            decided = {"goal"} & {name for part in report.parts for name in part}
            for part in report.parts:
                if case.options_of(Row.named(part.name)) == case.options_of(defaults):
                    decided.update(part)
            assert decided.issuperset(case.chosen_in(defaults))
        self.require_true(report)
        return report

    def require_true(self, report: Report) -> None:
        if report.violated:
            self.require_reproduced(report)
        if report:
            self.require_true_headline(report)
            self.require_no_silent_omission(report)

    def require_reproduced(self, report: Report) -> None:
        """The printed command gives the same violation, in a configuration that is allowed."""
        _, verb, file, *words = shlex.split(report.snippet.splitlines()[1])
        again = json.loads(self.paxiom(verb, file, *words, "--json").out)
        violated = [part["name"] for part in again["parts"] if part["verdict"] == "VIOLATED"]

        assert report.violated in violated
        assert report.trace
        assert report.trace.origin
        assert again["trace"]["origin"].get("options", {}) == report.trace.origin.options
        assert self.case.is_allowed(self.case.options_of(Row(report.trace.origin.options)))

    def require_true_headline(self, report: Report) -> None:
        """Each counted property was checked in each counted configuration that has the property."""
        searched = defaultdict[Options, set[str]](set)
        for part in report.parts:
            row = Row.named(part.name)
            options = self.case.options_of(row)
            assert self.alone(options, row.walks, frozenset(part) - {RAISED}), part.name
            if not row.walks:
                searched[options].update(part)
        exhaustive = EXHAUSTIVE.search(report.summary)
        assert (int(exhaustive[1]) if exhaustive else 0) == len(searched)
        if not searched:
            return
        counted = [*filter(None, dict(report.overview)["properties"].split(", "))]
        if number := COUNTED.match(report.summary):
            assert int(number[1]) == len(counted)
        for name in counted:
            having = [x for x in searched if name in self.case.properties_of(x)]
            deciding = [x for x in having if name in searched[x]]
            assert deciding, name
            assert name == "goal" or deciding == having, name

    def require_no_silent_omission(self, report: Report) -> None:
        """Each property of a row that has ended was checked, or the report says that it was not."""
        checked = {name for part in report.parts for name in part}
        not_checked = dict(report.overview).get("not checked", "").split(", ")
        for part in report.parts:
            names = self.case.properties_of(self.case.options_of(Row.named(part.name)))
            assert {*names} <= {*checked, *not_checked}
        assert checked.issuperset(self.case.only)
        assert not self.case.deadlock or "deadlock freedom" in checked


@seeds_by_tier(thorough=48, slow=352)
def test_no_suite_or_sweep_reports_less_than_its_rows(paxiom: Run, seeds: range) -> None:
    verdicts = set()
    for seed in seeds:
        oracle = Oracle(random_case(seed), paxiom)
        try:
            reports = oracle.compare_suite(), oracle.compare_sweep()
        except AssertionError as error:
            error.add_note(f"seed {seed}: {oracle.case}")
            raise
        verdicts |= {report.verdict for report in reports if report is not None}

    assert verdicts >= {Verdict.HOLDS, Verdict.PASSED, Verdict.INCOMPLETE, Verdict.VIOLATED}
