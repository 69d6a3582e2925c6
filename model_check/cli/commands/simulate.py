"""The command ``paxiom simulate``."""

from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.cli.exit_codes import exit_code
from paxiom.model_check.cli.options import AsJson, ModelWords, Quiet, TraceOptions, require_model
from paxiom.model_check.cli.output import save_run, search, show_result, view_of
from paxiom.model_check.targets.search import SimulationOptions, find, make
from paxiom.model_check.view.page.page import page_of
from paxiom.model_check.view.text.result import result_lines


def simulate(
    *model: ModelWords,
    how: SimulationOptions = SimulationOptions(),
    run: TraceOptions = TraceOptions(),
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Walk through MODEL at random, when it has too many states to visit.

    Every possible step is equally likely, except that faults, losses and steps without effect are
    rarer. Random walks prove nothing, so the best verdict is PASSED, never HOLDS.

    Exit codes: 0 all walks passed, 1 a property is violated, 2 the command or the model is wrong,
    3 a limit ended the walks early, or none reached a reachable property, 130 interrupted.
    """
    target, words = require_model(model)
    found = find(target)
    made = make(found, words)
    result = search(made, how, quiet=quiet, found=found)
    record = record_of(made, result)
    save_run(run, record.trace, page_of)
    show_result(
        record, lambda width: result_lines(record, width, view_of(run.detail)), as_json=as_json
    )
    return exit_code(result.verdict.value, result.stopped)
