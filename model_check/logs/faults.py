"""What a report says about the faults in the run that explains a log."""

from collections import Counter
from collections.abc import Iterator

from paxiom.model_check.base.layout import abridged, count
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.report import Row
from paxiom.model_check.semantics.declarations import Deliver, Envelope, Lose, Reset
from paxiom.model_check.semantics.global_state import boots_of
from paxiom.model_check.semantics.trace import Trace

RESET = "connection reset"


def faults_used(model: Model, trace: Trace) -> Iterator[Row]:
    """List the faults in a run, also those of the network. Shared variables have none."""
    if not model.has_shared_variables:
        faults = [
            f"{fault} ({count(times, 'time')})" if times > 1 else fault
            for fault, times in Counter(_faults_of_nodes(trace)).items()
        ]
        losses = sum(isinstance(step.event, Lose) for step in trace.steps)
        numbers = {"lost message": losses, "duplicated message": _duplicates(model, trace)}
        faults += (count(number, noun) for noun, number in numbers.items() if number)
        yield "faults", abridged(faults, lines=4) or "none in this run"


def faults_excluded(model: Model) -> Iterator[Row]:
    """Name the kinds of fault that the model has, but that need a sign in the log."""
    kinds = [fault.label for fault in model.faults.kinds]
    if model.network.resets:
        kinds.append(RESET)
    if kinds:
        problem = f"any {' or '.join(kinds)} of which the log shows no sign"
        yield "excluded", f"{problem}; to allow that, give --silent-faults (silent_faults=True)"


def _faults_of_nodes(trace: Trace) -> Iterator[str]:
    for step in trace.steps:
        if isinstance(step.event, Reset):
            yield f"{RESET} between {step.node} and {step.event.peer}"
        if step.outcome.fault:
            yield f"{step.outcome.fault.label} of {step.node}"


def _duplicates(model: Model, trace: Trace) -> int:
    """Count the deliveries of a message beyond the number of times that it had been sent."""

    def content(envelope: Envelope) -> tuple[object, ...]:  # whether or not it is optional
        return envelope.source, envelope.to, envelope.message

    if model.network.delivery is not Delivery.DUPLICATING:
        return 0
    boots = boots_of(model, trace.initial) or ()
    waiting = Counter(content(envelope) for boot in boots for envelope in boot.sent)
    duplicates = 0
    for step in trace.steps:
        if isinstance(step.event, Deliver):
            if waiting[key := content(step.event.envelope)]:
                waiting[key] -= 1
            else:
                duplicates += 1
        waiting.update(map(content, step.outcome.sent))
    return duplicates
