"""The workers of a sweep import a harness, so that its patches apply there too."""

import colorsys
import operator
import sys
from functools import partial
from pathlib import Path

import pytest

from paxiom import Verdict
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.watch import Watch, WatchOptions
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.suites.trials import (
    Configuration,
    Runner,
    Trial,
    TrialOutcome,
    local_workers,
)
from paxiom.model_check.targets.load import import_file

HARNESS = """
import colorsys
from typing import Annotated
from paxiom import Model, Node, Objects, Vary, node_ids

colorsys.patch = 1

class Server(Node):
    def __init__(self, name, nodes, disk):
        self.value = colorsys.patch

def model(*, nodes: Annotated[int, Vary(1, 2)] = 1):
    return Model(protocol=Objects(Server, node_ids(nodes)), properties=())
"""


@pytest.mark.thorough
def test_a_worker_has_the_patches_of_the_harness(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(colorsys, "patch", None, raising=False)  # removes it afterwards
    monkeypatch.setattr(sys, "path", [*sys.path])
    (tmp_path / "patching.py").write_text(HARNESS)
    row = Configuration(partial(import_file(tmp_path / "patching.py").model), {}, Selection())

    with local_workers(Runner([row], operator.call), 1, Watch(WatchOptions())) as workers:
        outcome = workers.submit(Trial(0, Options(reference=True))).result()

    assert isinstance(outcome, TrialOutcome)
    assert outcome.result.verdict is Verdict.PASSED
