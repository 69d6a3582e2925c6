"""An annotation is checked although only a type checker imports it, or else the report warns."""

import subprocess
import sys
from pathlib import Path
from textwrap import indent

import pytest

from paxiom import Verdict, check, simulate
from paxiom.model_check.targets.load import import_file

pytestmark = pytest.mark.usefixtures("paxiom", "plain_first")

PHASES = """
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from more_pc_labels import Done

type Phase = Literal["read", "write"]
type Either = Phase | Done

class Plain: ...
"""
MODEL = """
{future}
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, Optional

from paxiom import Model, TransitionSystem, action, always

if TYPE_CHECKING:
{hidden}

@dataclass(frozen=True)
class Client:
    pc: {annotation} = "read"

@dataclass(frozen=True)
class Steps(TransitionSystem):
    label: str

    def initial(self):
        yield Client()

    @action
    def move(self, client):
        yield Client(self.label)

def model(label):
    return Model(protocol=Steps(label), properties=(always(lambda client: bool(client.pc)),))
"""


@pytest.fixture(autouse=True)
def _forget_the_imports():
    yield
    for name in "pc_labels", "more_pc_labels", "exits":
        sys.modules.pop(name, None)


def load(hidden, annotation, future=""):
    Path("pc_labels.py").write_text(PHASES)
    Path("more_pc_labels.py").write_text("import typing\nDone = typing.Literal['done']")
    Path("exits.py").write_text("raise SystemExit(3)")
    source = MODEL.format(hidden=indent(hidden, "    "), annotation=annotation, future=future)
    Path("design.py").write_text(source)
    return import_file(Path("design.py"))


@pytest.mark.parametrize("future", ["", "from __future__ import annotations"])
@pytest.mark.parametrize(
    ("hidden", "annotation"),
    [
        ("from pc_labels import Phase", "Phase"),
        ("from pc_labels import Phase as Label", "Optional['Label']"),
        ("import pc_labels", "pc_labels.Phase | None"),
        ("from pc_labels import Either", "Either"),
        ("from pc_labels import Phase, Plain", "Phase | Plain"),
        ("from missing import Other\nfrom pc_labels import Phase, Absent", "Phase"),
        ("from pc_labels import Phase\ntype Tree = Phase | tuple[Tree, ...]", "Tree"),
        ("Phase = Literal['read', 'write']", "Phase"),
    ],
)
def test_a_hidden_literal_is_checked(hidden, annotation, future):
    module = load(hidden, annotation, future)
    names = set(vars(module))

    correct = check(module.model("write"))

    assert (correct.verdict, correct.warnings) == (Verdict.HOLDS, ())
    assert check(module.model("storing")).violated == "no handler raises"
    assert set(vars(module)) == names


def test_only_the_import_that_a_field_needs_is_run():
    module = load("import more_pc_labels\nfrom pc_labels import Phase", "Phase")

    assert check(module.model("write"))
    assert "more_pc_labels" not in sys.modules


@pytest.mark.parametrize(
    ("hidden", "annotation"),
    [
        ("from missing import Phase", "Phase"),
        ("from exits import Phase", "Phase | None"),
        ("from missing import Phase", "Literal[Phase.READ]"),
        ("pass", "'Phase'"),
    ],
)
def test_a_name_that_cannot_be_resolved_gets_a_warning(hidden, annotation):
    model = load(hidden, annotation).model("storing")

    for report in check(model), simulate(model, walks=2, workers=1):
        assert report
        assert [warning.name for warning in report.warnings] == ["unchecked Client.pc"]


SCRIPT = """
from enum import Enum

from records import Client

from paxiom import Model, TransitionSystem, action, always, check

class Phase(Enum):
    READ = 1
    WRITE = 2

class Steps(TransitionSystem):
    def initial(self):
        yield Client(Phase.READ)

    @action
    def move(self, client):
        yield Client(Phase.WRITE)

report = check(Model(protocol=Steps(), properties=(always(lambda client: bool(client.pc)),)))
print(report.verdict.name, len(report.warnings))
"""
RECORDS = """
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from script import Phase

class Client(NamedTuple):
    pc: Phase
"""


@pytest.mark.thorough
def test_a_script_is_not_run_again():
    Path("script.py").write_text(SCRIPT)
    Path("records.py").write_text(RECORDS)

    ran = subprocess.run([sys.executable, "script.py"], capture_output=True, text=True, check=True)

    assert ran.stdout == "HOLDS 0\n"
