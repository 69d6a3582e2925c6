"""The command ``paxiom trace shrink``."""

from dataclasses import replace

from rich.text import Text

from paxiom.model_check.analyses.minimise_bounds import AXES, Shrinker, require_axes
from paxiom.model_check.analyses.replay import rerun_recorded
from paxiom.model_check.analyses.saved_model import as_recorded, family_of, model_of
from paxiom.model_check.cli.commands.trace.show import TraceFile, read_trace
from paxiom.model_check.cli.options import ModelArgs, Quiet, TraceOptions
from paxiom.model_check.cli.output import save_trace, search, show, view_of
from paxiom.model_check.explore.rerun import TraceMismatchError, shrink_violation
from paxiom.model_check.explore.result import INTERRUPTED, Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.targets.search import SearchOptions
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.view.page.page import page_of
from paxiom.model_check.view.text.minimised import shrink_lines
from paxiom.model_check.view.text.trace import trace_lines

DEFAULT_MAX_STATES = 1_000_000  # per search


def shrink(
    file: TraceFile,
    /,
    *model: ModelArgs,
    only: tuple[str, ...] = (),
    options: SearchOptions = SearchOptions(),
    output: TraceOptions = TraceOptions(),
    quiet: Quiet = False,
) -> None:
    """Find the smallest bounds that reproduce the violation in FILE, and the shortest trace.

    If the model is in a file of your own, name the model after FILE, in the form that "paxiom
    check" accepts. The model's bounds are lowered one at a time: nodes, ballots or terms, log
    length, values, requests, faults, losses, messages in flight. By default, each search stops
    after a million states.

    :param only: Lower only this option of the model; may be repeated.
    """
    document = read_trace(file)
    options = replace(options, shortest=True, max_states=options.max_states or DEFAULT_MAX_STATES)

    def check_smaller(smaller: Model) -> Result:
        result = search(smaller, options, quiet=quiet)
        if result.stopped == INTERRUPTED:
            raise KeyboardInterrupt  # also cancels the remaining searches
        return result

    with model_of(document.origin, model) as instance:
        base_family = family_of(document.origin, model)
        family = replace(
            base_family, make=lambda values: as_recorded(base_family.make(values), document)
        )
        require_axes(family, only)
        unbounded_model = unbounded(as_recorded(instance, document), len(document.steps))
        violation = rerun_recorded(unbounded_model, document).violation
        if violation is None:
            raise TraceMismatchError(
                "this trace no longer violates anything: there is nothing to shrink"
            )
        shrinker = Shrinker(
            family, check_smaller, shrink_violation(unbounded_model, violation), only or tuple(AXES)
        )
        shrinker.run()
    trace = trace_document(shrinker.model(), shrinker.violation, shortest=shrinker.is_shortest)
    save_trace(output, trace, page_of)
    show(lambda width: shrink_lines(shrinker, len(document.steps), width))
    show(lambda width: [Text(), *trace_lines(trace, width, view_of(output.detail))])
