"""The command ``paxiom trace example``."""

from paxiom.model_check.analyses.example_trace import example_trace as tour_of
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, VIOLATED
from paxiom.model_check.cli.options import ModelWords, TraceOptions, require_model
from paxiom.model_check.cli.output import save_run, say, show, view_of
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.search import load_model
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.model_check.view.page.page import page_of
from paxiom.model_check.view.text.trace import trace_lines
from paxiom.spec.property import Kind


def example(*model: ModelWords, run: TraceOptions = TraceOptions()) -> int:
    """Show what MODEL does: a run to all that its properties call reachable, one after the other.

    Each part of the run is as short as possible.

    Exit codes: 0 all was reached, 1 something cannot be reached from there within the bounds,
    2 the command or the model is wrong, 3 a search took too long.
    """
    with load_model(*require_model(model)) as made:
        if all(prop.kind is not Kind.REACHABLE for prop in made.all_properties):
            raise UserError(f"{made.name} has no property to go to: declare one with @reachable")
        found = tour_of(made)
        document = behaviour_document(made, found.trace)
    save_run(run, document, page_of)
    show(lambda width: trace_lines(document, width, view_of(run.detail)))
    for name, stopped in found.missed.items():
        say(f"{name}: not found: {stopped or 'impossible from there within the bounds'}")
    if any(found.missed.values()):
        return INCOMPLETE
    return VIOLATED if found.missed else SUCCESS
