"""Export a counterexample as a pytest test: a script over :class:`~paxiom.Run`."""

import re
import shlex
from collections.abc import Iterator

from paxiom.model_check.base.command_line import flags
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import Json
from paxiom.model_check.model.environment import BYZANTINE
from paxiom.model_check.semantics.facts import environment_in
from paxiom.model_check.traces.calls import call_of, literal
from paxiom.model_check.traces.export.conclusion import conclusion_of
from paxiom.model_check.traces.format import CycleRecord, TraceDocument

# A test's search may visit MIN_STATES states, plus HEADROOM times those of the original search.
MIN_STATES = 100_000
HEADROOM = 10
WIDTH = 88  # the model's name and options are wrapped at this many characters

TEST = '''"""Replays a counterexample, then searches for other violations of its property."""

from paxiom.testing import regression


def test_{name}() -> None:
    model = {model}
    environment = {{
{environment}
    }}
    with regression({arguments}) as run:
{body}
'''


def to_pytest(trace: TraceDocument) -> bytes:
    """Return a test that takes the steps of ``trace`` in the model that it names, and searches."""
    conclusion = conclusion_of(trace)
    prop = conclusion.property
    origin = trace.origin
    if prop is None:
        raise UserError("this trace violates nothing, so there is nothing to test for")
    if trace.log_verdict:
        raise UserError("this trace is about logs: to test those, call paxiom.replay with logged=")
    if not conclusion.is_violation:
        raise UserError(
            f"{conclusion.claim} in this trace, and a test needs a violation: "
            "check the model with larger bounds, or choose another format"
        )
    if origin is None or origin.target is None:
        raise UserError("the trace does not name its model: add --model 'FILE.py:NAME [OPTIONS]'")
    limit = MIN_STATES + round(HEADROOM * trace.searched, -5)  # to the nearest 100,000
    arguments = ["model", literal(prop.name), "environment", f"max_states={limit:_}"]
    arguments.append("near=__file__")
    facts = environment_in(trace.model.facts, with_gst=trace.gst is not None)
    start = {node.node: node.alternative.number for node in trace.initial.nodes if node.alternative}
    if start:
        arguments.append(f"start={literal(start)}")
    if not trace.within_bounds:
        arguments.append("within_bounds=False")
    statements = list(_statements(trace, conclusion.cycle)) or ["pass"]
    return TEST.format(
        name=re.sub(r"[^0-9a-z]+", "_", prop.name.lower()).strip("_") or "property",
        model=_model(origin.target, origin.options | origin.defaults),
        environment="\n".join(
            f"        {literal(name)}: {literal(value)}," for name, value in facts.items()
        ),
        arguments=", ".join(arguments),
        body="\n".join(f"        {line}" for line in statements),
    ).encode()


def _model(target: str, options: dict[str, Json]) -> str:
    """Return a string expression with the name of a model and its options."""
    lines = [shlex.quote(target)]
    for name, value in options.items():
        # A flag that may be None takes its value only after an equals sign.
        option = shlex.quote(f"--{name}=none") if value is None else flags({name: value})
        lines[-1] += " "
        if len(lines[-1] + option) > WIDTH:
            lines.append("")
        lines[-1] += option
    if len(lines) == 1:
        return literal(lines[0])
    return "".join(["(\n", *(f"        {literal(line)}\n" for line in lines), "    )"])


def _statements(trace: TraceDocument, cycle: CycleRecord | None) -> Iterator[str]:
    """Yield the body of the test: a call for each step, with GST and the cycle in their places."""
    calls = list(_calls(trace))
    indent = ""
    for taken in range(len(calls) + 1):
        if trace.gst == taken:
            yield "run.stabilize()"
        starts_cycle = cycle is not None and cycle.first == taken + 1
        if starts_cycle:
            yield "with run.forever():"
            indent = "    "
        if taken < len(calls):
            yield f"{indent}run.{calls[taken]}"
        elif starts_cycle:
            yield "    pass  # nothing more happens"


def _calls(trace: TraceDocument) -> Iterator[str]:
    flight = trace.initial.flight
    is_anonymous = not trace.model.network.senders
    is_byzantine = bool(trace.model.faults.get(BYZANTINE.plural))
    for step in trace.steps:
        # A trace may omit the undelivered messages of Byzantine nodes, so ``flight`` may lack some.
        known = None if is_byzantine else flight
        yield call_of(step, known, is_anonymous=is_anonymous)
        flight = step.flight
