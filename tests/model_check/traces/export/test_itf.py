"""Traces in ITF follow its specification, and itf-py reads them."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import itf_py
import jsonschema_rs
import pytest

from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.traces.export.itf import to_itf
from paxiom.model_check.traces.export.itf_values import Encoder
from support.helpers.command import Run, refused
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.trace_json import read

pytestmark = pytest.mark.thorough

# ADR-015 of Apalache, "The ITF Format" and "Expressions"; a variant of Quint's is a record.
EXPRESSION: dict[str, Any] = {
    "oneOf": [
        {"type": ["boolean", "string"]},
        {"type": "integer", "minimum": -(2**53) + 1, "maximum": 2**53 - 1},
        {"type": "array", "items": {"$ref": "#/$defs/expression"}},
        *(
            {
                "type": "object",
                "properties": {form: {"type": "array", "items": items}},
                "required": [form],
                "additionalProperties": False,
            }
            for form, items in {
                "#tup": {"$ref": "#/$defs/expression"},
                "#set": {"$ref": "#/$defs/expression"},
                "#map": {
                    "type": "array",
                    "items": {"$ref": "#/$defs/expression"},
                    "minItems": 2,
                    "maxItems": 2,
                },
            }.items()
        ),
        {
            "type": "object",
            "properties": {"#bigint": {"type": "string", "pattern": "^-?[0-9]+$"}},
            "required": ["#bigint"],
            "additionalProperties": False,
        },
        {
            "type": "object",
            "propertyNames": {"pattern": "^(?!#)"},
            "additionalProperties": {"$ref": "#/$defs/expression"},
        },
    ]
}
ITF = {
    "$schema": "https://json-schema.org/draft/2020-12/schema",
    "$defs": {"expression": EXPRESSION},
    "type": "object",
    "properties": {
        "#meta": {"type": "object"},
        "params": {"type": "array", "items": {"type": "string"}},
        "vars": {"type": "array", "items": {"type": "string"}, "uniqueItems": True},
        "states": {
            "type": "array",
            "minItems": 1,
            "items": {
                "type": "object",
                "properties": {"#meta": {"type": "object"}},
                "additionalProperties": {"$ref": "#/$defs/expression"},
            },
        },
        "loop": {"type": "integer", "minimum": 0},
    },
    "required": ["vars", "states"],
    "additionalProperties": False,
}
VALID = jsonschema_rs.validator_for(ITF)
expression = Encoder().expression


# --- ours --------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", SAMPLE)
def test_the_trace_of_a_mutant_is_valid_itf(name: str) -> None:
    document = mutant_trace(name)
    written = json.loads(json.dumps(to_itf(read(document))))

    VALID.validate(written)
    assert all(state.keys() == {"#meta", *written["vars"]} for state in written["states"])
    assert len(written["states"]) == len(document["steps"]) + 1


def meant(value: Any) -> Any:
    """A JSON form as ITF can express it: enums as text, and records without ``$text``."""
    match value:
        case {"$enum": _, "name": name}:
            return name
        case {"$": name, **fields}:
            parts = [each for field, each in fields.items() if field != "$text"]
            return (name, *map(meant, parts))
        case {"$set": members}:
            return frozenset(map(meant, members))
        case {"$map": pairs}:
            return {meant(key): meant(each) for key, each in pairs}
        case list():
            return tuple(map(meant, value))
        case _:
            return value


def understood(value: Any) -> Any:
    """What itf-py reads, with the name of each record, and without the tags of other values."""
    match value:
        case tuple(tag="None"):
            return None
        case tuple(value=inner) if type(value).__name__ == "Rec":
            return understood(inner)
        case tuple() if hasattr(value, "_fields"):
            return (type(value).__name__, *map(understood, value))
        case tuple():
            return tuple(map(understood, value))
        case frozenset():
            return frozenset(map(understood, value))
        case Mapping():
            return {understood(key): understood(each) for key, each in value.items()}
        case _:
            return value


@pytest.mark.parametrize("name", SAMPLE)
def test_itf_py_reads_the_same_values(name: str) -> None:
    """Each node's state, field by field, and the history."""
    document = mutant_trace(name)
    written = json.loads(json.dumps(to_itf(read(document))))
    states = itf_py.trace_from_json(written).states

    for node in document["initial"]["nodes"]:
        found = states[0].values["nodes"][node["node"]]
        assert understood(found.state) == meant(node["state"])
    for step, state in zip(document["steps"], states[1:], strict=True):
        if step["after"] is None:  # the handler raised
            continue
        found = state.values["nodes"][step["node"]]
        assert understood(found.state) == meant(step["after"]["state"])
        assert understood(state.values["history"]) == meant(step["history"])
    # In the file: to itf-py, messages of two kinds are equal if their fields are.
    for step, raw in zip(document["steps"], written["states"][1:], strict=True):
        flight = raw["flight"] if isinstance(raw["flight"], list) else raw["flight"]["#set"]
        assert len(flight) == len(step["flight"])


@pytest.mark.parametrize(
    ("value", "written"),
    [
        (True, True),
        (-7, {"#bigint": "-7"}),
        (2**80, {"#bigint": str(2**80)}),
        ((1,), {"#tup": [{"#bigint": "1"}]}),
        (frozenset({"b", "a"}), {"#set": ["a", "b"]}),
        ({("x", "y"): True}, {"#map": [[{"#tup": ["x", "y"]}, True]]}),
        (None, {"tag": "None"}),
        ("None", "None"),
        (1.5, "1.5"),
        (b"\x00\xff", "0x00ff"),
        ("\x1b[2J\n", "\\x1b[2J\\n"),
    ],
)
def test_a_value_has_the_expression_of_the_format(value: object, written: object) -> None:
    assert expression(to_json(value)) == written


def test_no_name_in_a_record_collides_with_itf_syntax() -> None:
    hostile = {"$": "#set", "#set": [1], "$text": "x", "#bigint": {"#tup": 5}}

    VALID.validate({"vars": ["x"], "states": [{"x": expression(hostile)}]})


# --- the command -------------------------------------------------------------------------------


def test_the_command_writes_it(paxiom: Run) -> None:
    Path("run.json").write_text(json.dumps(mutant_trace("raft.RejoinsEmpty")))

    assert paxiom("show", "run.json", "-o", "run.itf.json").code == 0
    VALID.validate(json.loads(Path("run.itf.json").read_text()))


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (["missing", "--format=itf"], "cannot read missing"),
        (
            ["run.json", "--format=pdf"],
            "there is no format 'pdf'; choose from text, html, test, json",
        ),
        (
            ["run.json", "-o", "run.pdf"],
            "no format has the suffix of run.pdf",
        ),
        (["run.json", "-o", "nowhere/run.mmd"], "cannot write to nowhere/run.mmd: there is no"),
        (["half.json", "--format=itf"], "half.json is not a trace, or is truncated"),
    ],
)
def test_the_command_rejects_invalid_arguments(paxiom: Run, words: list[str], reason: str) -> None:
    text = json.dumps(mutant_trace("raft.RejoinsEmpty"))
    Path("run.json").write_text(text)
    Path("half.json").write_text(text[: len(text) // 2])

    assert reason in refused(paxiom("show", *words))


def test_a_field_that_is_renamed_takes_the_name_of_no_other() -> None:
    record = {"_seen": "a", "field_seen": "b", "#seen": "c", "class": "d", "last-vote": "e"}

    assert itf_py.value_from_json(expression(record))._asdict() == {
        "field_seen_": "a",
        "field_seen": "b",
        "field_seen__": "c",
        "field_class": "d",
        "field_last_vote": "e",
    }
