"""What a trace concludes. The exports take it from here, so that they cannot disagree."""

from dataclasses import dataclass

from paxiom.model_check.base.layout import quoted_name
from paxiom.model_check.traces.causal_analysis import ending
from paxiom.model_check.traces.format import CycleRecord, TraceDocument, ViolatedProperty

VERDICTS = {"VIOLATED": "violated", "INCOMPLETE": "undecided"}


@dataclass(frozen=True, slots=True)
class Conclusion:
    """The verdict of a trace, its property, and how the behaviour continues."""

    is_violation: bool
    property: ViolatedProperty | None  # an undecided trace has one too
    claim: str | None  # such as "agreement is violated"; an example claims nothing
    cycle: CycleRecord | None
    ending: str | None  # describes the cycle, or the bound that the last step leaves


def conclusion_of(trace: TraceDocument) -> Conclusion:
    """Return what a trace concludes."""
    claim = None
    if trace.verdict != "EXAMPLE":
        assert trace.property is not None  # TraceDocument checks this
        claim = f"{quoted_name(trace.property.name)} is {VERDICTS[trace.verdict]}"
        if trace.property.error:
            claim += " (it raised an exception)"
    return Conclusion(
        is_violation=trace.verdict == "VIOLATED",
        property=trace.property,
        claim=claim,
        cycle=trace.cycle,
        ending=ending(trace),
    )
