"""Convert traces to and from the JSON of trace files, so that tests can edit them."""

import json
from typing import Any

from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.traces.files import dumps, parse
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document


def as_json(trace: TraceDocument) -> dict[str, Any]:
    """Return the content of a trace file."""
    found: dict[str, Any] = json.loads(dumps(trace))
    return found


def read(content: dict[str, Any]) -> TraceDocument:
    """Return the trace in a file with this content."""
    return parse("file.json", json.dumps(content).encode())


def explanation_of(model: Model, violation: Violation) -> str:
    """Return the explanation of a violation."""
    found = trace_document(model, violation).property
    assert found is not None
    assert found.explanation is not None
    return found.explanation
