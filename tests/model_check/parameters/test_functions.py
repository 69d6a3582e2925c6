"""Classes of parameters: what a subclass inherits, and the mistakes that are rejected."""

import pickle
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import cloudpickle
import pytest

from paxiom import Faults, Limits, Model, ModelError, Vary, model_function
from paxiom.model_check.parameters.options import options_of
from paxiom.model_check.parameters.space import Space
from paxiom.protocols import RaftModel, raft
from support.helpers.command import Run

HEADER = "from typing import *\nfrom paxiom import *\nfrom paxiom.protocols import *\n"


class SmallRaftModel(RaftModel, fixed=("batch",)):
    """Changes its base in every way."""

    terms = 3
    max_log: Annotated[int, Vary(5, 6)] = 5
    batch: int = 1
    notes: Annotated[int, "Number of notes.", Limits(0, 2), Vary(0, 1)] = 0

    def build(self) -> Model:
        return replace(super().build(), assumptions=("note",) * self.notes)


small_raft = model_function(SmallRaftModel)


def ranges(function: Any) -> dict[str, list[str]]:
    return {axis.name: axis.labels for axis in Space(function).axes}


def test_a_subclass_changes_defaults_and_adds_parameters() -> None:
    model = small_raft(notes=1, liveness=True)

    assert model.after_gst
    assert model.name == model.after_gst.name == "small-raft"
    assert model.bound_names == ("terms <= 3", "log <= 5")
    assert model.assumptions == ("note",)
    assert raft().bound_names == ("terms <= 2", "log <= 1")


def test_a_subclass_keeps_the_ranges_that_it_does_not_give() -> None:
    expected = ranges(raft) | {"max-log": ["5", "6"], "notes": ["0", "1"]}
    del expected["batch"]

    assert ranges(small_raft) == expected
    assert "notes" not in ranges(partial(small_raft, notes=1))


@pytest.mark.parametrize(("name", "value"), [("terms", 0), ("max_log", -1), ("notes", 3)])
def test_own_and_inherited_limits_apply(name: str, value: Any) -> None:
    with pytest.raises(ModelError, match=f"small-raft: {name} must be .*, not {value}"):
        small_raft(**{name: value})


def test_a_fixed_parameter_keeps_its_default_and_is_no_argument() -> None:
    protocol: Any = small_raft().protocol

    assert protocol.batch == 1
    assert "batch" not in [each.name for each in options_of(small_raft)]
    with pytest.raises(TypeError, match="batch"):
        small_raft(batch=2)


def test_a_model_function_can_be_sent_to_another_process() -> None:
    class Local(SmallRaftModel, fixed=("notes",)):
        notes = 2
        faults: Faults = Faults(crashes=2)

    function = model_function(Local)
    copy = pickle.loads(cloudpickle.dumps(function))  # noqa: S301 - our own data

    assert (copy(nodes=2).assumptions, copy().faults.crashes) == (("note", "note"), 2)
    assert ranges(copy) == ranges(function)
    assert pickle.loads(pickle.dumps(raft)) is raft  # noqa: S301 - our own data


@pytest.mark.parametrize("future", ["", "from __future__ import annotations\n"])
def test_the_help_is_inherited(paxiom: Run, tmp_path: Path, future: str) -> None:
    (tmp_path / "m.py").write_text(
        f"{future}{HEADER}class M(RaftModel):\n    terms: int = 7\n"
        "    batch: Annotated[int, 'Not with ``liveness``.'] = 2\nmodel = model_function(M)"
    )

    shown = " ".join(paxiom("models", str(tmp_path / "m.py")).out.split())

    assert "--terms INT = 7 Maximum number of terms" in shown
    assert "--batch INT = 2 Not with --liveness." in shown


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("(RaftModel): term = 3", "never uses term (did you mean terms?)"),
        ("(RaftModel): term: int = 3", "never uses term (did you mean terms?)"),
        ("(RaftPreVoteModel): properties = ()", "never uses properties"),
        ("(RaftModel):\n def biuld(self): ...", "never uses biuld (did you mean build?)"),
        ("(RaftModel):\n def build(self): return raft()", "never uses batch, faults, liveness"),
        ("(RaftLeasesModel):\n def extra_fields(self): return {}", "uses lease_ticks, margin."),
        ("(RaftModel):\n def build(self): super().build()", "returned None, not a Model"),
        ("(RaftModel):\n def __post_init__(self): ...", "check its parameters in build()"),
        ("(RaftModel, fixed=('livenes',)): ...", "(did you mean liveness?)"),
        ("(RaftModel, fixed=('liveness')): ...", "fixed= takes a tuple"),
        ("(RaftWitnessModel): liveness = True", "cannot change liveness"),
        ("(RaftWitnessModel, RaftReadsModel): ...", "several base classes"),
        ("(RaftModel): terms: 'Local' = 1", "annotations may use only global names"),
        ("(Parameters): ...", "a subclass of Parameters with build()"),
    ],
)
def test_a_mistake_is_reported(paxiom: Run, tmp_path: Path, code: str, message: str) -> None:
    (tmp_path / "m.py").write_text(f"{HEADER}class M{code}\nmodel = model_function(M)")

    ran = paxiom("check", str(tmp_path / "m.py"), "--nodes=1")

    assert ran.code == 2
    assert message in " ".join(ran.err.split())


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("class model(RaftModel): ...", "paxiom.model_function(model)"),
        ("def model(n: Annotated[int, Limits(1)] = 0): ...", "only in a subclass of Parameters"),
    ],
)
def test_a_target_that_needs_model_function_says_so(
    paxiom: Run, tmp_path: Path, code: str, message: str
) -> None:
    (tmp_path / "m.py").write_text(HEADER + code)

    ran = paxiom("check", str(tmp_path / "m.py"))

    assert ran.code == 2
    assert message in " ".join(ran.err.split())
