"""Invalid trace files are rejected with the reason."""

import copy
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.base.layout import as_text
from paxiom.model_check.traces.files import TraceFileError, load, parse
from paxiom.model_check.traces.text import trace_lines
from support.helpers.command import Run
from support.models.trace_features import counting, saying, silence, text_of, violation_of


def small() -> dict[str, Any]:
    return violation_of(counting(silence))[1]


def refused(content: bytes) -> str:
    with pytest.raises(TraceFileError) as caught:
        text_of(parse("file.json", content))
    return str(caught.value)


def written(document: object) -> bytes:
    return json.dumps(document).encode()


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"", "not JSON"),
        (b"not json", "not JSON"),
        (b"\xff\xfe", "not JSON"),  # an empty file in UTF-16
        (b'"\xff"', "not JSON"),
        (b"null", "is not a trace: it lacks"),
        (b"[1, 2]", "is not a trace: it lacks"),
        (b"{}", "is not a trace: it lacks"),
        (b'{"format": "paxiom trace"}', "is not a trace: it lacks"),
        (b'{"format": "something else", "version": 1}', "is not a trace: it lacks"),
        (b'{"format": "paxiom trace", "version": 1}', "version 1"),
        (b'{"format": "paxiom trace", "version": "1"}', 'version "1"'),
        (b'{"format": "paxiom trace", "version": true}', "version true"),
        (b'{"format": "paxiom trace", "version": 6}', "missing required field `paxiom`"),
        (b'{"format": "paxiom report", "version": 1, "verdict": "HOLDS", "trace": null}', "HOLDS"),
        (b"[" * 100_000, "nested too deeply"),
        (b"[" * 201 + b"]" * 201, "nested too deeply"),
        (b'{"a": 1, "a": 1}', "duplicate key 'a'"),
        (b"[1e999]", "1e999 is not a JSON number, or too large"),
        (b"9" * 5000, "not JSON"),
        (b'{"format": "paxiom trace", "version": NaN}', "NaN is not a JSON number"),
    ],
)
def test_a_file_that_is_not_a_trace_is_rejected_with_the_reason(
    content: bytes, reason: str
) -> None:
    assert reason in refused(content)


@pytest.mark.parametrize("command", ["show", "replay"])
def test_a_trace_of_the_previous_version_is_rejected_and_left_untouched(
    paxiom: Run, tmp_path: Path, command: str
) -> None:
    content = written(small() | {"version": 2}).replace(b'"ClientRequest"', b'"Ask"')
    path = tmp_path / "old.json"
    path.write_bytes(content)

    ran = paxiom(command, str(path))

    assert ran.code == 2
    assert "version 2 of the trace format; this paxiom reads 6" in " ".join(ran.err.split())
    assert path.read_bytes() == content


def test_a_trace_truncated_anywhere_is_rejected() -> None:
    content = written(small())

    for length in range(0, len(content), 997):
        assert "truncated" in refused(content[:length])


REQUIRED = [
    ("model",),
    ("model", "name"),
    ("verdict",),
    ("property", "description"),
    ("initial", "nodes"),
    ("initial", "nodes", 0, "node"),
    ("steps",),
    *(
        ("steps", 0, field)
        for field in (
            "number",
            "node",
            "action",
            "event",
            "effects",
            "fault",
            "error",
            "changes",
            "after",
        )
    ),
    ("steps", 0, "changes", 0, "path"),
    ("evidence",),
    ("evidence", 0, "of"),
]


@pytest.mark.parametrize("path", REQUIRED, ids=str)
def test_a_field_that_is_missing_or_wrong_is_named(path: tuple[Any, ...]) -> None:
    def broken(change: Callable[[Any, Any], object]) -> bytes:
        document = small()
        inner = document
        for key in path[:-1]:
            inner = inner[key]
        change(inner, path[-1])
        return written(document)

    missing = refused(broken(lambda inner, key: inner.pop(key)))
    wrong = refused(broken(lambda inner, key: inner.__setitem__(key, 1.5)))

    assert f"missing required field `{path[-1]}`" in missing
    assert re.search(rf"Expected .*, got `float` - at `\$\.(.*\.)?{path[-1]}`", wrong)


STRANGE: list[tuple[tuple[Any, ...], object, str]] = [
    (("verdict",), "HOLDS", "Invalid enum value 'HOLDS' - at `$.verdict`"),
    (("verdict",), "EXAMPLE", "`property` must be null if the verdict is EXAMPLE"),
    (("property",), None, "`property` must be null if the verdict is EXAMPLE, and only then"),
    (("property", "explanation"), 7, "got `int` - at `$.property.explanation`"),
    (("property", "parts"), "all", "Expected `array`, got `str` - at `$.property.parts`"),
    (("properties", 0, "kind"), None, "got `null` - at `$.properties[0].kind`"),
    (("origin",), {"target": 7}, "got `int` - at `$.origin.target`"),
    (("model", "network", "delivery"), "pigeon", "'pigeon' - at `$.model.network.delivery`"),
    (("initial", "violates"), "much", "Expected `array`, got `str` - at `$.initial.violates`"),
    (("initial", "nodes"), [], "length >= 1 - at `$.initial.nodes`"),
    (("steps", 0, "number"), 2, "`steps` must be numbered from 1 to "),
    (("steps", 0, "quorums"), [{"field": "quorum"}], "`members` - at `$.steps[0].quorums[0]`"),
    (("steps", 0, "after"), {"status": None}, "at `$.steps[0].after.status`"),
    (("steps", 0, "flight"), [1], "Expected `object`, got `int` - at `$.steps[0].flight[0]`"),
    (("steps", 1, "source"), "n9", "takes a message that is not in flight"),
    (("steps", 1, "message"), "never said", "takes a message that is not in flight"),
]


@pytest.mark.parametrize(("path", "value", "complaint"), STRANGE, ids=str)
def test_an_inconsistent_field_is_rejected(
    path: tuple[Any, ...], value: object, complaint: str
) -> None:
    document = inner = small()
    for key in path[:-1]:
        inner = inner[key]
    inner[path[-1]] = value

    assert complaint in refused(written(document))


def test_a_message_in_flight_a_billion_times_is_rejected() -> None:
    document = small()
    flying = {"source": "n1", "to": "n2", "message": "hello", "copies": 10**9}
    document["initial"]["flight"] = [flying]

    assert "Expected `int` <= 9999 - at `$.initial.flight[0].copies`" in refused(written(document))


@pytest.mark.parametrize(("depth", "is_shown"), [(50, True), (900, False)])
def test_values_that_are_nested_too_deeply_are_rejected(*, depth: int, is_shown: bool) -> None:
    nested: Any = []
    for _ in range(depth):
        nested = [nested]
    document = saying(nested)

    if is_shown:
        assert "(" * depth in text_of(parse("file.json", written(document)))
    else:
        assert "nested too deeply" in refused(written(document))


def test_a_file_too_large_for_a_trace_is_not_read_to_its_end(tmp_path: Path) -> None:
    file = tmp_path / "large.json"
    with file.open("wb") as opened:
        opened.truncate(3_000_000_000)

    with pytest.raises(TraceFileError, match="larger than 1,000 MB"):
        load(file)


@pytest.mark.parametrize(
    ("name", "reason"),
    [("nowhere.json", "No such file"), (".", "directory"), ("a\0b", "null byte")],
)
def test_a_path_that_is_not_a_file_is_rejected(tmp_path: Path, name: str, reason: str) -> None:
    with pytest.raises(TraceFileError, match=reason):
        load(tmp_path / name)


HOSTILE = "\x1b]0;owned\x07\x1b[2J[bold red]x[/]\u202e\r\n\ud800"


def test_no_text_of_a_trace_reaches_the_terminal_unescaped() -> None:
    """Every text in the file is replaced, except those that the format defines."""
    known = {"ClientRequest", "Deliver", "Persist", "Send", "Decide", "paxiom trace", "up"}
    known |= {"once", "VIOLATED", "always", "nodes"}

    def poisoned(value: Any) -> Any:
        if isinstance(value, str):
            return value if value in known else HOSTILE
        if isinstance(value, list):
            return [poisoned(each) for each in value]
        if isinstance(value, dict):
            return {key: poisoned(each) for key, each in value.items()}
        return value

    document = parse("file.json", written(poisoned(small())))
    text = text_of(document)

    assert text.replace("\n", "").isprintable()
    assert "[bold red]x[/]" in text


MISCHIEF = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=5) | st.just(HOSTILE),
    lambda inner: (
        st.lists(inner, max_size=2)
        | st.dictionaries(
            st.sampled_from(
                [
                    "$",
                    "to",
                    "message",
                    "record",
                    "value",
                    "before",
                    "after",
                    "added",
                    "removed",
                    HOSTILE,
                ]
            ),
            inner,
            max_size=4,
        )
    ),
    max_leaves=6,
)
PLACES = [
    ("initial", "nodes", 0, "state"),
    ("initial", "flight"),
    ("initial", "history"),
    *(
        ("steps", 0, field)
        for field in ("event", "effects", "changes", "after", "fault", "source", "message")
    ),
    ("steps", 0, "effects", 0),
    ("steps", 0, "effects", 1),
    ("steps", 0, "changes", 0),
    ("evidence", 0, "value"),
    ("verdict",),
    ("property",),
    *(("property", field) for field in ("explanation", "parts")),
    ("properties",),
    ("origin",),
    ("model", "network"),
    *(("initial", field) for field in ("violates", "examples")),
    ("initial", "nodes", 0, "shows"),
    *(("steps", 0, field) for field in ("number", "history", "shows")),
    *(("steps", 1, field) for field in ("source", "message", "quorums", "violates", "examples")),
    ("steps", 1, "quorums", 0),
]
DOCUMENT = small()
DOCUMENT["steps"][1]["quorums"] = [{"field": "quorum", "members": ["n1", "n2"]}]


@pytest.mark.thorough
@given(st.sampled_from(PLACES), MISCHIEF)
def test_a_trace_with_any_content_is_shown_or_rejected(
    path: tuple[Any, ...], value: object
) -> None:
    document = copy.deepcopy(DOCUMENT)
    inner: Any = document
    for key in path[:-1]:
        inner = inner[key]
    inner[path[-1]] = value

    try:
        parsed = parse("file.json", written(document))
        text = text_of(parsed) + as_text(trace_lines(parsed, 60))
    except TraceFileError:
        return
    assert text.replace("\n", "").isprintable()
