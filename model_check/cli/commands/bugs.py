"""The command ``paxiom bugs``."""

from dataclasses import replace

from paxiom.model_check.analyses.bug_search import (
    BugSearch,
    BugSearchRecord,
    bug_record,
    zoo_record,
)
from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED, exit_code
from paxiom.model_check.cli.options import AsJson, NoSearch, Quiet, TraceOptions
from paxiom.model_check.cli.output import save_trace, search, show, show_result, view_of
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.targets.search import SearchOptions
from paxiom.model_check.view.bug_page import page_of_bug
from paxiom.model_check.view.text import bugs as report


def bugs(
    number: str | None = None,
    /,
    *,
    options: SearchOptions = SearchOptions(),
    output: TraceOptions = TraceOptions(),
    no_search: NoSearch = False,
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """List the mutants (protocols with one rule removed), or show a mutant's counterexample.

    Exit codes: 0 the result is the one expected for this mutant, 1 the result differs, 2 unknown
    mutant, 3 the search is incomplete, 130 interrupted.

    :param number: A mutant's number, such as P03.
    """
    if number is None:
        record = zoo_record()
        show_result(record, lambda width: report.zoo_lines(record, width), as_json=as_json)
        return SUCCESS
    bug = zoo.bug(number)
    if not as_json:
        show(lambda width: report.bug_lines(bug, width))
    if not no_search:
        return show_bug(bug, options, output, as_json=as_json, quiet=quiet)
    if as_json:
        show_result(BugSearchRecord(bug=bug_record(bug)), lambda _: (), as_json=True)
    return SUCCESS


def show_bug(
    bug: Bug, options: SearchOptions, output: TraceOptions, *, as_json: bool = False, quiet: bool
) -> int:
    """Check a mutant, show its counterexample, and return the exit code."""
    options = replace(options, shortest=True)
    bug_search = BugSearch(bug, search(bug.mutant_model(), options, quiet=quiet))
    save_trace(
        output,
        bug_search.record.trace,
        lambda trace: page_of_bug(bug, bug_search.comparison, trace),
    )
    show_result(
        bug_search.document(),
        lambda width: report.bug_search_lines(bug_search, width, view_of(output.detail)),
        as_json=as_json,
    )
    match bug_search.as_recorded:
        case None:
            return exit_code(bug_search.result.verdict.value, bug_search.result.stopped)
        case as_recorded:
            return SUCCESS if as_recorded else VIOLATED
