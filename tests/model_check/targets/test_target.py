"""How the command finds a model: built in or in the user's file, and its options."""

import json
import sys
from pathlib import Path

import pytest

from paxiom.model_check.base.quantity import quantity
from paxiom.model_check.targets import load
from support.helpers.command import ENDLESS, SMALL, STUBBORN, Run, refused, write

# --- options of a model ------------------------------------------------------------------------


def test_options_reach_the_model(paxiom: Run) -> None:
    options = ("--crashes=1", "--network", "fifo", "--lossy", "--drops", "2", "--values=1")
    ran = paxiom("check", *SMALL, *options, "--proposers", "1", "--max-states", "9", "--json")
    model = json.loads(ran.out)["model"]

    assert model["faults"] == {"crashes": 1, "crash_stops": 0, "disk_losses": 0, "byzantine": 0}
    assert model["network"] == {
        "delivery": "fifo",
        "lossy": True,
        "drops": 2,
        "senders": True,
    }
    assert model["requests"] == [{"nodes": ["n1"], "commands": ["a"], "per_node": 1}]


def test_options_after_two_dashes_belong_to_the_model(paxiom: Run) -> None:
    imports = "from paxiom.model_check.protocols.paxos.model import paxos\n"
    write("mine.py", f"{imports}def model(*, workers=2):\n    return paxos(nodes=workers)\n")
    ran = paxiom("check", "mine.py", "--reference", "--max-states=9", "--json", "--", "--workers=1")

    assert json.loads(ran.out)["model"]["nodes"] == ["n1"]


@pytest.mark.parametrize(
    ("words", "reasons"),
    [
        (["paxos", "--nods", "3"], ["no option --nods", "did you mean --nodes?", "--disk-losses"]),
        (["paxos", "--nodes"], ["--nodes INT"]),
        (["paxos", "--nodes", "--lossy"], ["--nodes INT"]),
        (["paxos", "--nodes", "three"], ["--nodes takes an integer, not 'three'"]),
        (["paxos", "--network", "tcp"], ["once, duplicating, fifo", "'tcp'"]),
        (["paxos", "--lossy=maybe"], ["true or false"]),
        (["paxos", "3"], ["unexpected argument '3'"]),
        (["paxos", "--drops", "1"], ["lossy"]),
        (["paxos", "--phase1", "9"], ["a quorum of 9 out of 3 nodes"]),
        (["paxos", "--max-memory", "much"], ["--max-memory", "4GB", "'much'"]),
        (["paxos", "--max-states", "0"], ["--max-states"]),
        (["paxos", "--max-seconds", "-1"], ["max-seconds"]),
        (["paxos", "--reference", "--workers", "2"], ["reference explorer", "--workers"]),
        (["paxos", "--resume", "nowhere"], ["nowhere"]),
        (["--nodes", "3", "paxos"], ["the model must precede"]),
        ([], ["no model given", "paxos"]),
        (["raft3"], ["no built-in model 'raft3'", "paxos", "my_protocol.py:model"]),
    ],
)
def test_an_error_explains_the_correct_usage(
    paxiom: Run, words: list[str], reasons: list[str]
) -> None:
    message = refused(paxiom("check", *words))

    for reason in reasons:
        assert reason in message


def test_a_wrong_option_of_the_command_is_rejected(paxiom: Run) -> None:
    assert "--workers" in refused(paxiom("check", "paxos", "--workers", "0"))
    assert refused(paxiom("chek"))


@pytest.mark.parametrize(
    ("text", "number"),
    [
        ("1000000", 1_000_000),
        ("1_000_000", 1_000_000),
        ("10M", 10_000_000),
        ("10m", 10_000_000),
        ("500MB", 500_000_000),
        ("4 GB", 4_000_000_000),
        ("1.5GiB", 1_610_612_736),
        ("64k", 64_000),
    ],
)
def test_quantities_may_have_units(text: str, number: int) -> None:
    assert quantity(text) == number


# --- a user's own file -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("words", "reasons"),
    [
        (["nowhere.py"], ["cannot read nowhere.py: No such file"]),
        (["."], ["no built-in model '.'"]),
        (["./"], ["cannot read .: Is a directory"]),
        (["mine.py:nope"], ["mine.py has no 'nope'", "model", "made", "needy"]),
        (["mine.py:needy_default"], ["of type int", "not a Model"]),
        (["mine.py:Stubborn"], ["the class Stubborn", "not a Model"]),
        (["mine.py:wrong"], ["returned a value of type int", "not a Model"]),
        (["mine.py:needy"], ["--size INT (required)"]),
        (["mine.py:made", "--nodes", "3"], ["no option --nodes", "none of its own"]),
        (["mine.py", "--nope", "3"], ["no option --nope", "--nodes", "--ballots", "--crashes"]),
    ],
)
def test_a_wrong_name_lists_what_exists(paxiom: Run, words: list[str], reasons: list[str]) -> None:
    write("mine.py", STUBBORN)
    message = refused(paxiom("check", *words))

    for reason in reasons:
        assert reason in message


@pytest.mark.parametrize(
    ("text", "reasons"),
    [
        ("def model(:\n", ["cannot import", "line 1", "invalid syntax", "^"]),
        ("\nimport no_such_module_at_all\n", ["line 2", "no_such_module_at_all"]),
        ("\n\n1 / 0\n", ["line 3", "ZeroDivisionError"]),
        ("import sys\nsys.exit(3)\n", ["line 2", "SystemExit"]),
        ("def model():\n    return [][1]\n", ["line 2", "IndexError"]),
        (
            "from paxiom.model_check.protocols.paxos.model import paxos\nmodel = paxos(nodes=0)\n",
            ["line 2"],
        ),
        ("x = 1\n", ["has no 'model'", "defines no Model and no function"]),
        ("\0", ["cannot import"]),
    ],
)
def test_an_unusable_file_is_rejected_with_its_line(
    paxiom: Run, text: str, reasons: list[str]
) -> None:
    message = refused(paxiom("check", write("mine.py", text)))

    for reason in reasons:
        assert reason in message


def test_a_file_may_import_its_neighbour_and_shadows_no_module(paxiom: Run) -> None:
    write("stubborn_neighbour.py", STUBBORN)
    write("json.py", "from stubborn_neighbour import made as model\n")
    ran = paxiom("check", "json.py", "--reference", "--max-states=9", "--accept=unused name")

    assert ran.code == 3
    assert sys.modules["json"] is json


def test_a_property_that_raises_is_reported_with_its_line(paxiom: Run) -> None:
    text = """
from dataclasses import replace
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.spec.property import Subject, always

@always(Subject.HISTORY)
def broken(history):
    'This cannot even be asked.'
    return history.nothing

model = replace(paxos(nodes=1), properties=(broken,))
"""
    ran = paxiom("check", write("mine.py", text), "--reference")

    assert ran.code == 1
    assert "mine.py:9" in ran.out
    assert "'nothing'" in ran.out


def test_a_value_that_raises_is_reported_with_its_line(paxiom: Run) -> None:
    odd = """
class Odd:
    def __eq__(self, other):
        return True
    def __hash__(self):
        raise LookupError("no hash")
"""
    text = odd + ENDLESS.replace("Step(0)", "Step(Odd())")
    message = refused(paxiom("check", write("mine.py", text), "--reference"))

    assert "mine.py, line 6: " in message
    assert "LookupError: no hash" in message


def test_a_protocol_that_breaks_a_rule_is_rejected(paxiom: Run) -> None:
    text = ENDLESS.replace("return Step(0)", "return Step([])")
    message = refused(paxiom("check", write("mine.py", text), "--reference"))

    assert "not an immutable value" in message


def test_a_file_that_has_just_changed_is_reloaded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Even if its length and the second of its last change are the same."""
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    file = tmp_path / "mine.py"
    for number in range(3):
        file.write_text(f"number = {number}\n")
        assert load.import_file(file).number == number
