"""The command ``paxiom why``."""

from dataclasses import replace
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.analyses import rules
from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.cli.commands.bugs import show_bug
from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED, exit_code
from paxiom.model_check.cli.options import NoSearch, Quiet, TraceOptions
from paxiom.model_check.cli.output import save_trace, search, show, view_of
from paxiom.model_check.model.source import overriding_layer
from paxiom.model_check.report.trace.replay import compare_replay
from paxiom.model_check.report.viewer.page import TitledTrace, page, page_data
from paxiom.model_check.targets.models import split_target
from paxiom.model_check.targets.search import SearchOptions, find, make
from paxiom.model_check.view.text import bugs as report
from paxiom.model_check.view.text.result import result_lines


def why(
    name: Annotated[str, Parameter(name="RULE")],
    /,
    *,
    options: SearchOptions = SearchOptions(),
    output: TraceOptions = TraceOptions(),
    no_search: NoSearch = False,
    quiet: Quiet = False,
) -> int:
    """Explain RULE of a protocol: remove the rule, and show the shortest counterexample.

    If RULE names a protocol, list its rules. RULE may also name a model of your own whose protocol
    overrides inherited rules; the command then shows those rules and the model's counterexample.

    Exit codes: 0 there is a counterexample, 1 there is none, 2 unknown rule, 3 the search is
    incomplete, 130 interrupted.

    :param name: A rule, such as paxos.may_vote; a protocol, such as paxos; or FILE.py:NAME.
    """
    if split_target(name)[0]:
        return _explain_overrides(name, options, output, no_search=no_search, quiet=quiet)
    protocols = rules.protocols()
    if name in protocols:
        show(lambda width: report.rules_lines(name, protocols[name], width))
        return SUCCESS
    protocol_name, rule = rules.find(name)
    show(lambda width: report.why_lines(protocol_name, rule, width))
    if no_search or not rule.related_bugs:
        return SUCCESS
    return show_bug(rule.related_bugs[0], options, output, quiet=quiet)


def _explain_overrides(
    name: str, options: SearchOptions, output: TraceOptions, *, no_search: bool, quiet: bool
) -> int:
    """Check a model whose protocol overrides rules, and replay its trace without the overrides."""
    target = find(name)
    model = make(target, ())
    original = rules.without_overrides(model)
    show(lambda width: report.overridden_lines(type(overriding_layer(model.protocol)), width))
    if no_search:
        return SUCCESS
    result = search(model, replace(options, shortest=True), quiet=quiet, target=target)
    record = record_of(model, result)
    trace = record.trace
    if result.violation is None or trace is None:
        save_trace(output, None, str)
        show(lambda width: [Text(), *result_lines(record, width)])
        return exit_code(result.verdict.value, result.stopped) or VIOLATED
    comparison = compare_replay(original, trace)
    traces = (
        TitledTrace(title=model.name, document=trace),
        TitledTrace(title="with the rule", document=comparison.document, taken=comparison.taken),
    )
    save_trace(output, trace, lambda _: page(page_data(traces, diverges_at=comparison.diverges_at)))
    show(
        lambda width: [
            Text(),
            *report.counterexample_lines(trace, comparison, width, view_of(output.detail)),
        ]
    )
    return SUCCESS
