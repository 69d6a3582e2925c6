"""What a trace records if it is to explain the logs of a real system, and how that is shown.

If no run was found to explain them, the trace has a ``property`` that says so, because the format
requires one beside that verdict. It is no property of the model, and no step violates it.
"""

from collections.abc import Iterator, Sequence

from msgspec import UNSET, structs

from paxiom.model_check.traces.format import LogVerdict, TraceDocument, ViolatedProperty
from paxiom.spec.property import Kind, Subject

EXPLAINED = "the model explains the log"


def with_lines(
    document: TraceDocument,
    files: Sequence[str],
    places: Sequence[list[str]],
    verdict: LogVerdict | None,
) -> TraceDocument:
    """Note the logs, the lines that each of the first steps explains, and the verdict on the logs.

    A counterexample to a property keeps its own verdict.
    """
    steps = list(document.steps)
    for number, (step, lines) in enumerate(zip(document.steps, places, strict=False)):
        if lines:
            steps[number] = structs.replace(step, logged=lines)
    document = structs.replace(document, steps=steps, shortest=False, logs=list(files))
    if verdict is None or document.property:
        return document
    if verdict.verdict == "PASSED":
        return structs.replace(document, log_verdict=verdict)
    claim = ViolatedProperty(
        name=EXPLAINED,
        description=verdict.summary,
        kind=Kind.ALWAYS,
        subject=Subject.NODES,
        explanation=verdict.summary,
        parts=[],
    )
    return structs.replace(document, verdict=verdict.verdict, property=claim, log_verdict=verdict)


def as_run(document: TraceDocument) -> TraceDocument:
    """Return a trace without that property, for code that shows or repeats its steps."""
    is_about_logs = document.log_verdict and document.property
    return (
        structs.replace(document, verdict="EXAMPLE", property=None) if is_about_logs else document
    )


def verdict_rows(verdict: LogVerdict) -> Iterator[tuple[str, str]]:
    """Yield each unexplained line with what the model could log there, as labels and texts."""
    nothing = "nothing" if verdict.verdict == "VIOLATED" else "none known"
    for line in verdict.unexplained:
        yield "the log has", f"{line.text} ({line.place})"
        for number, text in enumerate(line.possible or [nothing]):
            yield "" if number else "possible", text
    if verdict.assumed is not UNSET:
        yield "assumed", verdict.assumed


def saved_rows(verdict: LogVerdict) -> list[tuple[str, str]]:
    """Return those rows with the warnings, for a trace that is shown without its report."""
    return [*verdict_rows(verdict), *(("warning", warning) for warning in verdict.warnings)]
