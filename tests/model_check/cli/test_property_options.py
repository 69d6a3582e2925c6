"""The options ``--property`` and ``--without``."""

import json
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from paxiom import Verdict, check
from support.helpers.command import Run, refused
from support.models.fault_free import paxos
from support.models.from_functions import Scripted, invariant, model_of
from support.models.ranged_file import ranged

MODELS = """
@always(Subject.NODE)
def not_negative(count):
    return count >= 0

def both(top: Top = 3):
    return counter(top, below(2), not_negative)

def partly(top: Top = 1):
    return counter(top, not_negative, *[below(3)] * (top > 1))

class Raises(Count):
    def fire(self, count, timer):
        return Step(1 // (1 - count))

raises = counter(3, below(1), protocol=Raises)
"""
BOTH, PARTLY, RAISES = (f"ranged.py:{name}" for name in ("both", "partly", "raises"))
SEARCHES = [
    "check --reference",
    pytest.param("simulate --walks=5", marks=pytest.mark.thorough),
    pytest.param("check --sweep --workers=1", marks=pytest.mark.thorough),
]


@pytest.fixture(autouse=True)
def models(paxiom: Run) -> None:  # noqa: ARG001 - it changes the directory
    ranged(MODELS)


@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("choice", ["--without=small", "--property=not-negative"])
def test_a_property_that_is_left_out_is_named_and_not_checked(
    paxiom: Run, search: str, choice: str
) -> None:
    command, *options = search.split()
    ran = paxiom(command, BOTH, *options, choice)

    assert paxiom(command, BOTH, *options).code == 1
    assert ran.code == 0
    label = ["not", "checked"] if "--sweep" in options else ["left", "out"]
    assert [*label, "small"] in map(str.split, ran.out.splitlines())


@pytest.mark.parametrize("command", ["check", "simulate", "check --sweep"])
@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (
            "--property smal",
            "no property 'smal' (did you mean small?); the model has 'small', 'not",
        ),
        ("--without large", "no property 'large'"),
        ("--property small --without small", "'small' is both selected and left out"),
        ("--without no-handler-raises", "'no handler raises' cannot be left out"),
    ],
)
def test_a_wrong_selection_is_rejected(paxiom: Run, command: str, words: str, reason: str) -> None:
    assert reason in refused(paxiom(*command.split(), BOTH, *words.split()))


def test_the_exact_name_of_a_property_comes_before_another_spelling() -> None:
    violated = replace(invariant(lambda state: state == "idle"), name="all-idle")
    holds = replace(invariant(lambda _: True), name="all idle")
    model = model_of(Scripted(lambda *_: "busy"), violated, holds)

    assert check(model, properties=["all-idle"]).violated == "all-idle"


def test_exceptions_can_be_checked_alone(paxiom: Run) -> None:
    whole = paxiom("check", RAISES, "--reference")
    alone = paxiom("check", RAISES, "--reference", "--property", "no handler raises")

    assert whole.out.startswith("VIOLATED  count: small")
    assert alone.out.startswith("VIOLATED  count: no handler raises")


@pytest.mark.thorough
def test_a_property_after_gst_can_be_selected_or_left_out() -> None:
    model = paxos(nodes=1, ballots=1, liveness=True)
    only = check(model, properties=["termination"], reference=True)
    without = check(model, without=["termination"], reference=True)

    assert [each.name for each in only.parts] == ["termination", "no handler raises"]
    assert only["termination"].verdict is without["agreement"].verdict is Verdict.HOLDS
    assert "termination" not in [each.name for each in without.parts]
    assert dict(without.overview)["left out"] == "termination"
    assert "fair behaviour" not in without.summary


@pytest.mark.thorough
def test_a_sweep_skips_configurations_without_the_property(paxiom: Run) -> None:
    """The first configuration lacks the property, and the third violates it."""
    ran = paxiom("check", PARTLY, "--sweep", "--workers=1", "--property=small")
    command = shlex.split(ran.out.partition("To reproduce it:")[2])
    again = paxiom(*command[1:])

    assert command == ["paxiom", "check", PARTLY, "--top", "3", "--property", "small"]
    assert ran.out.splitlines()[0] == again.out.splitlines()[0]
    assert again.out.startswith("VIOLATED  count: small, after 3 steps")


def test_a_selection_has_its_own_entry_in_a_baseline(paxiom: Run) -> None:
    command = ("check", PARTLY, "--top=2", "--reference", "--baseline=counts.json")
    paxiom(*command, "--without=small", "--update-baseline")
    (name,) = json.loads(Path("counts.json").read_text())["models"]

    assert name == f"{PARTLY} --top=2 --without small"
    assert paxiom(*command, "--without=small").code == 0
    assert paxiom(*command).code == 1
