"""The trace format, its schema and its documentation agree."""

import copy
import re
from typing import Any

import jsonschema_rs
import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.traces.files import TraceFileError
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document
from support.helpers.checkout import SOURCE
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.trace_json import as_json, read
from support.models.random.protocols import random_models

TEXT = (SOURCE / "docs/traces/format.md").read_text()
SCHEMA: dict[str, Any] = msgspec.json.schema(TraceDocument)
VALID = jsonschema_rs.validator_for(SCHEMA)


def strict() -> dict[str, Any]:
    """The schema, but unknown fields are not allowed."""
    found = copy.deepcopy(SCHEMA)
    for part in found["$defs"].values():
        if "properties" in part:
            part["additionalProperties"] = False
    return found


STRICT = jsonschema_rs.validator_for(strict())
FIELDS = {name for part in SCHEMA["$defs"].values() for name in part.get("properties", ())}


# --- what is written ---------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize("name", SAMPLE)
def test_the_trace_of_a_mutant_is_valid_under_the_schema(name: str) -> None:
    """And has no unknown fields."""
    STRICT.validate(mutant_trace(name))


@pytest.mark.thorough
@given(random_models(max_states=100))
def test_the_counterexample_of_any_protocol_is_valid_under_the_schema(model: Any) -> None:
    """Handlers that raise, queues, nodes that are down."""
    violation = reference.explore(model, Options(max_states=100)).violation
    if violation is not None:
        STRICT.validate(as_json(trace_document(model, violation)))


def test_the_documentation_names_every_field() -> None:
    """As code, by itself or at the end of a path, or in an example."""
    shown = set(re.findall(r"[`.\"](\w+)[`\"]", TEXT))

    assert FIELDS - shown == set()


# --- what is read ------------------------------------------------------------------------------


def places(value: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """Yield every path in a document, excluding those inside the protocol's values."""
    found = [path] if path else []
    match value:
        case dict() if not any(name.startswith("$") for name in value):
            for name, each in value.items():
                found += places(each, (*path, name))
        case list():
            for at, each in enumerate(value[:2]):
                found += places(each, (*path, at))
        case _:
            pass
    return found


DOCUMENT = mutant_trace("raft.ForgetsVote")
SCALARS = st.none() | st.booleans() | st.integers(-1, 3) | st.sampled_from(["", "up", "EXAMPLE"])
ANYTHING = SCALARS | st.lists(SCALARS, max_size=2) | st.dictionaries(st.just("path"), SCALARS)


@pytest.mark.thorough
@given(st.sampled_from(places(DOCUMENT)), st.just(...) | ANYTHING)
def test_what_the_schema_allows_is_read(path: tuple[Any, ...], value: Any) -> None:
    """With a field removed or replaced; a few checks are beyond a schema."""
    document = copy.deepcopy(DOCUMENT)
    inner: Any = document
    for key in path[:-1]:
        inner = inner[key]
    if value is ...:
        del inner[path[-1]]
    else:
        inner[path[-1]] = value
    if not VALID.is_valid(document):
        return
    try:
        read(document)
    except TraceFileError as error:
        told = str(error)
        assert "numbered" in told or "only then" in told


@pytest.mark.parametrize("field", SCHEMA["$defs"]["TraceDocument"]["required"])
def test_a_field_that_the_schema_requires_is_required_in_a_file(field: str) -> None:
    document = mutant_trace("raft.ForgetsVote")
    del document[field]

    assert not VALID.is_valid(document)
    with pytest.raises(TraceFileError):
        read(document)
