"""The command ``paxiom learn compare``."""

from collections.abc import Iterable, Iterator
from typing import Annotated

from rich.text import Text

from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED, exit_code
from paxiom.model_check.cli.options import AsJson, Quiet
from paxiom.model_check.cli.output import show_result
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.learn.comparison.fault_tolerance import ToleranceRecord, explore_tolerance
from paxiom.model_check.learn.comparison.measure import measure_all
from paxiom.model_check.learn.comparison.reads import measure_reads
from paxiom.model_check.learn.comparison.text import protocols_lines, reads_lines, tolerance_lines
from paxiom.model_check.model.model import MAX_COUNT
from paxiom.model_check.targets.search import SearchOptions, within
from paxiom.model_check.view.text.progress import progress


def compare(
    *,
    faults: Annotated[int, within(0, 2)] = 0,
    rounds: Annotated[int, within(1, MAX_COUNT)] = 1,
    options: SearchOptions = SearchOptions(),
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Compare the protocols: message delays, message counts and fault tolerance.

    Exit codes: 0 success, 1 model checking contradicts the measurements, 2 invalid command, 3 a
    search is incomplete, 130 interrupted.

    :param faults: Check whether each protocol tolerates up to this many crash-stop faults.
    :param rounds: Number of ballots, terms or views to explore.
    """
    protocols, reads = measure_all(), measure_reads()
    with progress(quiet=quiet or not faults) as watch:
        tolerance = explore_tolerance(protocols, faults, rounds, options, watch)

    def lines(width: int) -> Iterator[Text]:
        yield from protocols_lines(protocols, width)
        yield Text()
        yield from reads_lines(reads, width)
        if tolerance:
            yield Text()
            yield from tolerance_lines(tolerance, width)

    show_result(
        {"protocols": protocols, "reads": reads, "explored": tolerance}, lines, as_json=as_json
    )
    return exit_code_of(each for records in tolerance.values() for each in records)


def exit_code_of(searches: Iterable[ToleranceRecord]) -> int:
    """Return the exit code: a contradiction takes precedence over an incomplete search."""
    unexpected = [each for each in searches if each.verdict is not each.expected]
    if any(each.verdict is not Verdict.INCOMPLETE for each in unexpected):
        return VIOLATED
    return exit_code("incomplete", unexpected[-1].stopped) if unexpected else SUCCESS
