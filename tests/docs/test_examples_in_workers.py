"""Every example can be sent to a worker, which is what suites, sweeps and Ray do with a model."""

import os
import re
import shutil
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from operator import call
from pathlib import Path
from typing import Annotated

import pytest

from paxiom import Model, Round, TransitionSystem, action
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.watch import Watch, WatchOptions
from paxiom.model_check.explore.workers.loading import Parcel
from paxiom.model_check.explore.workers.processes import local_tasks
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.suites.trials import (
    Configuration,
    Reply,
    Runner,
    Trial,
    TrialOutcome,
    run_pickled,
)
from paxiom.model_check.targets.lookup import find
from support.helpers.checkout import SOURCE
from support.helpers.command import spawn
from support.helpers.tools import missing_library

pytestmark = pytest.mark.thorough

Submit = Callable[..., Future[Reply]]

EXAMPLES = SOURCE / "examples"
DEFINES_MODEL = re.compile(r"^(def model\(|model\b)", re.MULTILINE)
# Where the library of each harness is installed.
LIBRARIES = {
    "etcd_raft": Path("/usr/share/gocode/src/go.etcd.io/etcd/raft"),
    "oxidedb_raft": SOURCE / "build/oxidedb/0.1.0",
    "pysyncobj_raft": SOURCE / "build/pysyncobj/0.3.17",
}
WITHOUT_LIBRARY = [
    path.relative_to(EXAMPLES).as_posix()
    for path in sorted(EXAMPLES.rglob("*.py"))
    if DEFINES_MODEL.search(path.read_text(encoding="utf-8")) and path.parent.name not in LIBRARIES
]
TWO_ROWS = """
import sys
from functools import partial
from paxiom import check, suite
from model import model

if __name__ == "__main__":
    rows = suite("--terms 1", "--terms 2")(partial(model))
    report = check(rows, suite=True, workers=2, max_states=3)
    sys.exit(dict(report.overview).get("workers", len(report.parts) - 2))
"""


@pytest.fixture(scope="module")
def submit() -> Iterator[Submit]:
    with local_tasks(run_pickled, 1, Watch(WatchOptions())) as submit:
        yield submit


def reply_of_worker(submit: Submit, source: Model | Callable[..., Model]) -> Reply:
    function: Callable[..., Model] = (lambda: source) if isinstance(source, Model) else source
    runner = Runner([Configuration(function, {}, Selection())], call)
    parcel = Parcel.of(runner, importing=function if adapters(function()) else None)
    return submit(parcel, Trial(0, Options(reference=True, max_states=3))).result()


@pytest.mark.parametrize("example", WITHOUT_LIBRARY)
@pytest.mark.usefixtures("paxiom")  # which restores sys.path
def test_a_worker_searches_an_example(submit: Submit, example: str) -> None:
    reply = reply_of_worker(submit, find(str(EXAMPLES / example)).source)

    assert isinstance(reply, TrialOutcome), reply


@pytest.mark.parametrize("hint", [Round, Round | None, tuple[Round, ...], Annotated[Round, "term"]])
def test_a_worker_takes_a_model_that_mentions_a_round(submit: Submit, hint: object) -> None:
    class Terms(TransitionSystem[int]):
        __annotations__ = {"term": hint}

        def initial(self) -> Iterator[int]:
            yield 0

        @action
        def stay(self, term: int) -> Iterator[int]:
            yield term

    reply = reply_of_worker(submit, Model(protocol=Terms(), properties=()))

    assert isinstance(reply, TrialOutcome), reply


@pytest.mark.slow
@pytest.mark.parametrize("harness", LIBRARIES)
def test_workers_search_a_third_party_library(harness: str, tmp_path: Path) -> None:
    """It runs in a subprocess, since a harness patches its library."""
    library = LIBRARIES[harness]
    if not library.is_dir():
        missing_library(f"{library} is not installed: see CONTRIBUTING.md")
    shutil.copytree(EXAMPLES / "existing_code" / harness, tmp_path, dirs_exist_ok=True)
    (tmp_path / "rows.py").write_text(TWO_ROWS)
    path = os.pathsep.join(filter(None, [str(library), os.environ.get("PYTHONPATH")]))

    ran = spawn("rows.py", cwd=tmp_path, command=[sys.executable], PYTHONPATH=path)

    assert ran.code == 0, ran.err
