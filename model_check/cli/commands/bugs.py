"""The command ``paxiom bugs``."""

from paxiom.model_check.analyses.bug_search import (
    BugSearch,
    BugSearchRecord,
    bug_record,
    zoo_record,
)
from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED, exit_code
from paxiom.model_check.cli.options import AsJson, NoSearch, Quiet, TraceOptions
from paxiom.model_check.cli.output import save_run, search, show, show_result, view_of
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.targets.search import SearchOptions
from paxiom.model_check.view.page.bug import page_of_bug
from paxiom.model_check.view.text import bugs as report


def bugs(
    number: str | None = None,
    /,
    *,
    how: SearchOptions = SearchOptions(),
    run: TraceOptions = TraceOptions(),
    no_search: NoSearch = False,
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """List mutants, or show the counterexample of one: what goes wrong without one rule.

    Exit codes: 0 the bug was found as recorded, 1 it was not, 2 there is no such bug, 3 the search
    is incomplete, 130 interrupted.

    :param number: One of the bugs, such as P03.
    """
    if number is None:
        record = zoo_record()
        show_result(record, lambda width: report.zoo_lines(record, width), as_json=as_json)
        return SUCCESS
    bug = zoo.bug(number)
    if not as_json:
        show(lambda width: report.bug_lines(bug, width))
    if not no_search:
        return show_bug(bug, how, run, as_json=as_json, quiet=quiet)
    if as_json:
        show_result(BugSearchRecord(bug=bug_record(bug)), lambda _: (), as_json=True)
    return SUCCESS


def show_bug(
    bug: Bug, how: SearchOptions, run: TraceOptions, *, as_json: bool = False, quiet: bool
) -> int:
    """Search for a bug, show its run, and return the exit code."""
    found = BugSearch(bug, search(bug.broken(), how, quiet=quiet))
    save_run(
        run,
        found.record.trace,
        lambda trace: page_of_bug(bug, found.second, trace, found.late),
    )
    show_result(
        found.document(),
        lambda width: report.found_lines(found, width, view_of(run.detail)),
        as_json=as_json,
    )
    match found.as_recorded:
        case None:
            return exit_code(found.result.verdict.value, found.result.stopped)
        case as_recorded:
            return SUCCESS if as_recorded else VIOLATED
