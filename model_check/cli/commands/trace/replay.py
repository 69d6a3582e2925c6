"""The command ``paxiom trace replay``."""

from rich.text import Text

from paxiom.model_check.analyses.replay import compared, mismatch_text, replayed
from paxiom.model_check.analyses.saved_model import as_recorded, model_of
from paxiom.model_check.cli.commands.trace.show import TraceFile, read_trace
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, VIOLATED
from paxiom.model_check.cli.options import ModelWords, TraceOptions
from paxiom.model_check.cli.output import save_run, say, show, view_of
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.view.page.page import page_of
from paxiom.model_check.view.text.compare_replay import departure_lines
from paxiom.model_check.view.text.layout import WIDTH_PIPED, as_text, count
from paxiom.model_check.view.text.trace import trace_lines


def replay(file: TraceFile, /, *model: ModelWords, run: TraceOptions = TraceOptions()) -> int:
    """Replay the steps in FILE on the current model.

    If the model is in a file of your own, name it after FILE, as for paxiom check; its bounds are
    ignored. If the run departs from the recorded one, the first difference is shown.

    Exit codes: 0 the property holds in this run, 1 it is violated, 2 a step is no longer possible,
    or the run can no longer go on for ever as it did, 3 what should happen is still to come.
    """
    document = read_trace(file)
    with model_of(document.origin, model) as made:
        free = unbounded(as_recorded(made, document), len(document.steps))
        again = replayed(free, document)
        second = compared(free, document, again)

    def difference(width: int) -> list[Text]:
        if second.departs_at is None:
            return []
        return [*departure_lines("On the current model", document, second, width), Text()]

    if again.mismatch:
        say(as_text(difference(WIDTH_PIPED)))
        raise TraceMismatchError(mismatch_text(free, document, again.mismatch))
    if again.changed:
        say(as_text(difference(WIDTH_PIPED)))
        raise TraceMismatchError(again.changed)
    if again.violation is None:
        save_run(run, None, str)
        show(difference)
        name = document.property.name if document.property else "every property"
        steps = count(len(document.steps), "step")
        verdict = "is still to come" if again.is_pending else "holds"
        show(lambda _: [Text(plain(f"{name} {verdict}: {steps} of {made.name}"))])
        return INCOMPLETE if again.is_pending else SUCCESS
    trace = trace_document(free, again.violation, shortest=False)
    save_run(run, trace, page_of)
    show(lambda width: [*difference(width), *trace_lines(trace, width, view_of(run.detail))])
    return VIOLATED
