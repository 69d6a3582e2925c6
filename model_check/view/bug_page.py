"""The HTML page of a mutant: its counterexample, and the same steps on the unmutated protocol."""

from paxiom.model_check.model.source import rule_description
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.replay import ReplayComparison
from paxiom.model_check.report.viewer.page import TitledTrace, page, page_data


def page_of_bug(bug: Bug, comparison: ReplayComparison, trace: TraceDocument) -> str:
    """Return the page of a mutant; ``comparison`` is the replay on the unmutated protocol."""
    traces = (
        TitledTrace(title=bug.number, document=trace),
        TitledTrace(title=f"with {bug.rule}", document=comparison.document, taken=comparison.taken),
    )
    rule = f"{bug.rule}: {' '.join(rule_description(bug.original, bug.rule).split())}"
    return page(page_data(traces, diverges_at=comparison.diverges_at, divergence_reason=rule))
