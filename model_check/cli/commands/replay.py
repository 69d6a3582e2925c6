"""The command ``paxiom replay``."""

from rich.text import Text

from paxiom.model_check.analyses.saved_model import as_recorded, model_of
from paxiom.model_check.cli.commands.show import TraceFile, read_trace
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, VIOLATED
from paxiom.model_check.cli.options import ModelArgs, TraceOptions
from paxiom.model_check.cli.output import notify, save_trace, show, view_of
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text, count
from paxiom.model_check.report.trace.divergence import divergence_lines
from paxiom.model_check.report.trace.recording import trace_document
from paxiom.model_check.report.trace.replay import (
    compare_with_recorded,
    mismatch_text,
    rerun_recorded,
)
from paxiom.model_check.report.trace.text import trace_lines
from paxiom.model_check.report.viewer.page import page_of


def replay(file: TraceFile, /, *model: ModelArgs, output: TraceOptions = TraceOptions()) -> int:
    """Replay the steps in FILE on the current model.

    If the model is in a file of your own, name the model after FILE, in the form that "paxiom
    check" accepts. The model's bounds are ignored. If the replay diverges from the recording, the
    first difference is shown.

    Exit codes: 0 the property holds on this trace; 1 it is violated; 2 a step is no longer enabled,
    or the lasso is no longer a fair cycle; 3 a liveness property is still pending.
    """
    document = read_trace(file)
    with model_of(document.origin, model) as instance:
        unbounded_model = unbounded(as_recorded(instance, document), len(document.steps))
        outcome = rerun_recorded(unbounded_model, document)
        comparison = compare_with_recorded(unbounded_model, document, outcome)

    def difference(width: int) -> list[Text]:
        if comparison.diverges_at is None:
            return []
        return [*divergence_lines("On the current model", document, comparison, width), Text()]

    if outcome.mismatch:
        notify(as_text(difference(WIDTH_PIPED)))
        raise TraceMismatchError(mismatch_text(unbounded_model, document, outcome.mismatch))
    if outcome.changed:
        notify(as_text(difference(WIDTH_PIPED)))
        raise TraceMismatchError(outcome.changed)
    if outcome.violation is None:
        save_trace(output, None, str)
        show(difference)
        name = document.property.name if document.property else "every property"
        steps = count(len(document.steps), "step")
        verdict = "is still pending" if outcome.is_pending else "holds"
        show(lambda _: [Text(plain(f"{name} {verdict}: {steps} of {instance.name}"))])
        return INCOMPLETE if outcome.is_pending else SUCCESS
    trace = trace_document(unbounded_model, outcome.violation, shortest=False)
    save_trace(output, trace, page_of)
    show(lambda width: [*difference(width), *trace_lines(trace, width, view_of(output.detail))])
    return VIOLATED
