"""The command ``paxiom trace example``."""

from paxiom.model_check.analyses.example_trace import example_trace
from paxiom.model_check.cli.exit_codes import INCOMPLETE, SUCCESS, VIOLATED
from paxiom.model_check.cli.options import ModelArgs, TraceOptions, require_model
from paxiom.model_check.cli.output import notify, save_trace, show, view_of
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.search import load_model
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.model_check.view.page.page import page_of
from paxiom.model_check.view.text.trace import trace_lines
from paxiom.spec.property import Kind


def example(*model: ModelArgs, output: TraceOptions = TraceOptions()) -> int:
    """Generate a trace of MODEL that reaches each of its @reachable properties in turn.

    Each segment is a shortest path to a state that satisfies the next property.

    Exit codes: 0 all properties were reached; 1 a property cannot be reached from the end of the
    previous segment within the bounds; 2 invalid command or model; 3 a search took too long.
    """
    with load_model(*require_model(model)) as instance:
        if all(prop.kind is not Kind.REACHABLE for prop in instance.all_properties):
            raise UserError(
                f"{instance.name} has no reachability property: declare one with @reachable"
            )
        result = example_trace(instance)
        document = behaviour_document(instance, result.trace)
    save_trace(output, document, page_of)
    show(lambda width: trace_lines(document, width, view_of(output.detail)))
    for name, stop_reason in result.missed.items():
        reason = stop_reason or "unreachable from the end of the trace within the bounds"
        notify(f"{name}: not found: {reason}")
    if any(result.missed.values()):
        return INCOMPLETE
    return VIOLATED if result.missed else SUCCESS
