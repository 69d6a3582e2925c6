"""Export a counterexample as a pytest test: a script over :class:`~paxiom.Run`."""

import re
import shlex
from collections.abc import Iterator

from paxiom.model_check.model.environment import BYZANTINE
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.options import flags
from paxiom.model_check.report.trace.calls import call_of, literal
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.spec.property import Kind

TEST = '''"""A counterexample, step by step: this test fails until the bug is fixed."""

from paxiom.testing import regression


def test_{name}() -> None:
    model = {model}
    with regression({arguments}) as run:
{body}
'''


def to_pytest(trace: TraceDocument) -> bytes:
    """Return a test that takes the steps of ``trace`` in the model that it names."""
    prop, origin = trace.property, trace.origin
    if prop is None or trace.verdict != "VIOLATED":
        raise UserError("this trace violates nothing, so there is nothing to test for")
    is_searched = prop.kind is Kind.STAYS_REACHABLE  # from the end of the trace
    if is_searched and (trace.gst is not None or "rounds" in trace.model.assumptions):
        raise UserError(
            f"{prop.name!r} depends on every continuation of this trace, which a test cannot "
            "search after GST or with unbounded rounds: check the whole model instead"
        )
    if origin is None or origin.target is None:
        raise UserError("the trace does not name its model: add --model 'FILE.py:NAME [OPTIONS]'")
    arguments = ["model", literal(prop.name), "near=__file__"]
    start = {each.node: each.alternative.number for each in trace.initial.nodes if each.alternative}
    return TEST.format(
        name=re.sub(r"[^0-9a-z]+", "_", prop.name.lower()).strip("_") or "property",
        model=literal(f"{shlex.quote(origin.target)} {flags(origin.options)}".rstrip()),
        arguments=", ".join([*arguments, *([f"start={literal(start)}"] if start else [])]),
        body="\n".join(f"        {line}" for line in [*_statements(trace)] or ["pass"]),
    ).encode()


def _statements(trace: TraceDocument) -> Iterator[str]:
    indent, flight, is_anonymous = "", trace.initial.flight, not trace.model.network.senders
    is_byzantine = trace.model.faults.get(BYZANTINE.plural)  # undelivered lies are not recorded
    for number, step in enumerate([*trace.steps, None], start=1):
        if trace.gst == number - 1:
            yield "run.stabilize()"
        if trace.cycle and trace.cycle.first == number:
            yield "with run.forever():"
            indent = "    "
            yield from [] if step else ["    pass  # nothing more happens"]
        if step:
            known = None if is_byzantine else flight
            yield f"{indent}run.{call_of(step, known, is_anonymous=is_anonymous)}"
            flight = step.flight
    if trace.property and trace.property.kind is Kind.STAYS_REACHABLE:
        yield "# At the end of this block, the goal has to be reachable from here."
        yield from [] if trace.steps else ["pass"]
