"""The command ``paxiom simulate``."""

from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.cli.exit_codes import exit_code
from paxiom.model_check.cli.options import AsJson, ModelArgs, Quiet, TraceOptions, require_model
from paxiom.model_check.cli.output import save_trace, search, show_result, view_of
from paxiom.model_check.report.viewer.page import page_of
from paxiom.model_check.targets.search import SimulationOptions, find, make
from paxiom.model_check.view.text.result import result_lines


def simulate(
    *model: ModelArgs,
    options: SimulationOptions = SimulationOptions(),
    output: TraceOptions = TraceOptions(),
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Run random walks on a MODEL that is too large to check exhaustively.

    Each enabled step is equally likely, except that faults, message losses and stuttering steps are
    rarer. Random walks prove nothing, so the best verdict is PASSED, never HOLDS.

    Exit codes: 0 all walks passed; 1 a property is violated; 2 invalid command or model; 3 a limit
    ended the walks early, or some @reachable property was never reached; 130 interrupted.
    """
    name, args = require_model(model)
    target = find(name)
    instance = make(target, args)
    result = search(instance, options, quiet=quiet, target=target)
    record = record_of(instance, result)
    save_trace(output, record.trace, page_of)
    show_result(
        record, lambda width: result_lines(record, width, view_of(output.detail)), as_json=as_json
    )
    return exit_code(result.verdict.value, result.stopped)
