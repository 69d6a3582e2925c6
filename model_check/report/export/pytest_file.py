"""Export a counterexample as a pytest test, which loads the JSON trace saved next to it."""

import re

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.report.trace.format import TraceDocument

TEST = '''"""A saved counterexample: this test fails until the bug is fixed."""

from pathlib import Path

from paxiom.testing import check_saved_run


def test_{name}() -> None:
    check_saved_run(Path(__file__).with_suffix(".json"){target})
'''


def to_pytest(trace: TraceDocument) -> bytes:
    """Return a test that replays ``trace``; it names the trace's target and mutant, if any."""
    if trace.property is None:
        raise UserError("this trace violates nothing, so there is nothing to test for")
    if trace.property.kind.is_temporal and trace.cycle is None:
        raise UserError(
            f"{trace.property.name!r} depends on every continuation of this trace, and a test only "
            "replays the trace: check the whole model under pytest, as in docs/how-to/ci.md"
        )
    name = re.sub(r"[^0-9a-z]+", "_", trace.property.name.lower()).strip("_") or "property"
    origin = trace.origin
    target = f", {origin.target!a}" if origin and origin.target else ""
    if origin and origin.target and (mutant := origin.options.get("mutant")):
        target += f", '--mutant', {str(mutant)!a}"
    return TEST.format(name=name, target=target).encode()
