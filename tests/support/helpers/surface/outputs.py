"""Describe what scripts read from the command as facts: exit codes, and the keys of JSON.

The keys of a report come from its type, since no run fills in all of them. Small runs of the real
command add the exit codes, the keys that no type declares, and that each command prints a report.
A key is written as a path, in which ``[]`` stands for each item of a list, and ``*`` for each key
that the user's model chooses: ``json report.trace.steps[].action``.
"""

import json
import os
import sys
from collections.abc import Iterator
from contextlib import chdir, redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import pytest
from msgspec import inspect as types

from paxiom import Report
from paxiom.impl.runtime.messages import Status
from paxiom.model_check.cli.main import main
from support.helpers.surface.facts import Surface

Facts = Iterator[tuple[str, str]]

TESTS = Path(__file__).resolve().parents[3]  # the command imports the model from there
DIAL = "support.models.dial:model"
RUNS = (  # in this order: a replay reads the trace of an earlier run
    f"check {DIAL}",
    f"check {DIAL} --forbidden 2 --trace dial.json",
    f"check {DIAL} --goal 3",
    f"check {DIAL} --max-states 1",
    f"simulate {DIAL} --walks 2 --depth 5 --without has-arrived",
    f"simulate {DIAL} --walks 2 --depth 5 --forbidden 2",
    f"replay dial.json {DIAL}",
    f"replay dial.json {DIAL} --forbidden 3 --awaited 1",
    "prove consensus --workers 1",
    f"check {DIAL} --suite --workers 1",
)
LASSO = f"check {DIAL} --awaited 3"
WITH_MESSAGES = "check paxos --nodes 2 --crashes 0 --ballots 1 --property some-decision --reference"


def output_surface() -> Surface:
    """Return the facts about exit codes, ``--json`` and ITF."""
    surface = dict(keys_of_type("json report", types.type_info(Report)))
    surface |= keys_of_type("json cluster status[].*", types.type_info(Status))
    with TemporaryDirectory() as directory, chdir(directory):
        return surface | dict(_report_facts()) | dict(_error_facts()) | dict(_trace_facts())


def keys_of_type(path: str, kind: types.Type, within: tuple[tuple[type, str], ...] = ()) -> Facts:
    """Describe the JSON of a type. ``within`` has the records around it, and their paths."""
    match kind:
        case types.StructType() | types.DataclassType() | types.TypedDictType():
            if outer := dict(within).get(kind.cls):
                yield path, f"like {outer}"
                return
            if isinstance(kind, types.StructType) and kind.tag_field:
                yield f"{path}.{kind.tag_field}", f"= {kind.tag!r}"
            for field in kind.fields:
                key = f"{path}.{field.encode_name}"
                yield key, ""
                yield from keys_of_type(key, field.type, (*within, (kind.cls, path)))
        case types.UnionType():
            for alternative in kind.types:
                yield from keys_of_type(path, alternative, within)
        case types.Metadata():
            yield from keys_of_type(path, kind.type, within)
        case types.CollectionType():
            yield from keys_of_type(f"{path}[]", kind.item_type, within)
        case types.DictType():
            yield from keys_of_type(f"{path}.*", kind.value_type, within)
        case types.EnumType():
            yield from ((f"{path} {member.value}", "") for member in kind.cls)
        case types.LiteralType():
            yield from ((f"{path} {value}", "") for value in kind.values)


def _report_facts() -> Facts:
    for command in RUNS:
        output = StringIO()
        code = _run(f"{command} --json --quiet", output)
        report = json.loads(output.getvalue())
        name = "check --suite" if "--suite" in command else command.split()[0]
        yield f"exit code of {name} for {report['verdict']}", f"= {code}"
        yield from _keys(f"json {name} prints report", report)
        yield "json report.format", f"= {report['format']!r}"


def _error_facts() -> Facts:
    class Failing(StringIO):
        def __init__(self, error: BaseException) -> None:
            super().__init__()
            self.error = error

        def write(self, _: str) -> int:
            raise self.error

    for reason, command, output in (
        ("an unknown option", "models --unknown", StringIO()),
        ("an invalid model", "check paxos --nodes 0", StringIO()),
        ("Ctrl-C", f"check {DIAL} --json --quiet", Failing(KeyboardInterrupt())),
        ("a bug in paxiom", f"check {DIAL} --json --quiet", Failing(RuntimeError())),
    ):
        yield f"exit code for {reason}", f"= {_run(command, output)}"


def _trace_facts() -> Facts:
    yield from _keys("itf", _exported(LASSO))  # only a lasso has the key "loop"
    itf = _exported(WITH_MESSAGES)
    yield from _keys("itf.#meta", itf["#meta"])
    yield from ((f"itf.vars[] {name}", "") for name in itf["vars"])
    for state in itf["states"]:
        yield from _keys("itf.states[]", state)
        yield from _keys("itf.states[].#meta", state["#meta"])
        for _, node in state["nodes"]["#map"]:
            yield from _keys("itf.states[].nodes.#map.*", node)
        for message in state["flight"]["#set"]:
            yield from _keys("itf.states[].flight.#set[]", message)
    trace = json.loads(Path("trace.json").read_bytes())
    yield from _keys("json report.model.faults", trace["model"]["faults"])


def _exported(check: str) -> Any:
    """Save the trace of a check as trace.json, and return it in ITF."""
    _run(f"{check} --trace trace.json --quiet", StringIO())
    assert _run("show trace.json --format itf --out trace.itf.json", StringIO()) == 0
    return json.loads(Path("trace.itf.json").read_bytes())


def _keys(path: str, record: dict[str, Any]) -> Facts:
    return ((f"{path}.{key}", "") for key in record)


def _run(command: str, output: StringIO) -> object:
    """Run the command in this process, and return its exit code."""
    errors = StringIO()
    with (
        patch.multiple(sys, argv=["paxiom", *command.split()], path=[*sys.path, str(TESTS)]),
        patch.dict(os.environ),
        redirect_stdout(output),
        redirect_stderr(errors),
        pytest.raises(SystemExit) as exited,
    ):
        main()
    if "--json" in command and type(output) is StringIO:
        assert output.getvalue(), f"paxiom {command} printed no report: {errors.getvalue()}"
    return exited.value.code
