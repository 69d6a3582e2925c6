"""The command ``paxiom replay``."""

from paxiom.model_check import api
from paxiom.model_check.cli.commands.show import TraceFile, read_trace
from paxiom.model_check.cli.options import ModelArgs
from paxiom.model_check.cli.output import Output
from paxiom.model_check.target import recorded_target


def replay(file: TraceFile, /, *model: ModelArgs, output: Output = Output()) -> int:
    """Replay the steps in FILE on the current model.

    If the model is in a file of your own, name the model after FILE, in the form that "paxiom
    check" accepts. The model's bounds are ignored. If the replay diverges from the recording, the
    first difference is shown.

    Exit codes: 0 the property holds on this trace; 1 it is violated; 2 a step is no longer enabled,
    or the lasso is no longer a fair cycle; 3 a liveness property is still pending.
    """
    document = read_trace(file)
    with output.working():
        report = api.replay(recorded_target(document.origin, model), document)
    return output.publish(report)
