"""The command ``paxiom replay``."""

import sys
from contextlib import redirect_stdout

from paxiom.model_check import api
from paxiom.model_check.cli.commands.show import TraceFile, read_trace
from paxiom.model_check.cli.options import ModelArgs
from paxiom.model_check.cli.output import Output
from paxiom.model_check.targets.target import recorded_target


def replay(
    file: TraceFile, /, *model: ModelArgs, pdb: int | None = None, output: Output = Output()
) -> int:
    """Replay the steps in FILE on the current model.

    If the model is in a file of your own, name the model after FILE, in the form that "paxiom
    check" accepts. The model's bounds are ignored. If the replay diverges from the recording, the
    first difference is shown.

    Exit codes: 0 the properties hold on this trace; 1 one is violated; 2 a step is no longer
    enabled, or the lasso is no longer a fair cycle; 3 a liveness property is still pending, the
    default of an option has changed, or neither FILE nor the command states any of the options.

    Args:
        file: A trace, or a report that was saved with --json.
        model: The model and its options; by default, the built-in model that FILE names.
        pdb: Stop in the debugger at the start of the handler of the step with this number.
        output: How to show the report.
    """
    document = read_trace(file)
    # A spinner would overwrite the debugger's prompt, and the prompt must stay out of any JSON.
    debugging = redirect_stdout(sys.stderr if output.json else sys.stdout)
    with output.working() if pdb is None else debugging:
        report = api.replay(recorded_target(document.origin, model), document, pdb=pdb)
    return output.publish(report)
