"""The scripts of the page, tested by Node: what they compute without a browser.

Values must read as they do in the terminal.
"""

import json
import random
import shutil
import subprocess
from collections import defaultdict
from importlib.resources import files
from pathlib import Path

import pytest

from paxiom.model_check.base.json_values import short
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.states import Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces import viewer as page
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.model_check.traces.viewer.page import TitledTrace
from support.helpers.recorded_counterexamples import SAMPLE, mutant_trace
from support.helpers.tools import missing
from support.helpers.trace_json import read
from support.models.fault_free import paxos, raft

NAMED_IN_SCRIPTS = (
    "paxos.VotesDespitePromise",
    "paxos.DisjointQuorums",
    "raft.CommitsOldTerms",
    "raft.CountsVotesTwice",
)
HERE = Path(__file__).parent
ODD = [
    {"$text": "not a record"},
    {"$": "Named", "$text": "its own <b>text</b>"},
    {"$enum": "Timer", "name": "RETRY"},
    {"$bytes": "00ff"},
    {"$bytes": b"it's\t100%\r\n".hex()},
    {"$int": "0x20000000000001"},
    {"$float": "nan"},
    {"$repr": "<object>"},
    {"$map": [["k", [1]], ["l", {"$set": [True, None]}]]},
    "two words",
    "None",
    "it's",
    'it\'s "both"',
    "back\\slash",
    "über.n1:x/y@z-1",
    "",
    [],
    ["one"],
    -3,
]


def walk(model: Model, seed: int, steps: int = 60) -> TraceDocument:
    """Take steps at random: choose the action first, so that rare ones occur."""
    state = initial = next(initial_states(model))
    chance = random.Random(seed)  # noqa: S311 - no secret
    taken: list[Transition] = []
    while len(taken) < steps:
        kinds = defaultdict(list)
        for each in successors(model, state):
            if each.target:
                kinds[type(each.event), each.outcome.fault].append(each)
        if not kinds:
            break
        taken.append(chance.choice(chance.choice(list(kinds.values()))))
        state = taken[-1].target or state
    return behaviour_document(model, Trace(initial, tuple(taken)))


def runs(names: list[str]) -> list[TitledTrace]:
    faults = Faults(crashes=2, crash_stops=1)
    models = [
        model(nodes=3, network=Network(delivery=delivery, lossy=True), faults=faults)
        for model in (paxos, raft)
        for delivery in Delivery
    ]
    walks = [walk(model, seed) for model in models for seed in range(2)]
    return [
        *(TitledTrace(title=name, document=read(mutant_trace(name))) for name in names),
        *(TitledTrace(title="random", document=document) for document in walks),
    ]


@pytest.mark.thorough
def test_scripts(tmp_path: Path) -> None:
    node = shutil.which("node") or missing("node is not installed")
    traces = [each.data() for each in runs(sorted({*SAMPLE, *NAMED_IN_SCRIPTS}))]
    values = [
        value
        for trace in traces
        for step in trace["document"]["steps"]
        for value in (step["message"], step["history"], *step["effects"])
    ]
    fixtures = {"traces": traces, "shorts": [[value, short(value)] for value in [*ODD, *values]]}
    (tmp_path / "fixtures.json").write_text(json.dumps(fixtures))
    (tmp_path / "package.json").write_text('{"type": "module"}')
    for each in files(page).iterdir():
        if each.name.endswith(".js"):
            (tmp_path / each.name).write_text(each.read_text(encoding="utf-8"), encoding="utf-8")
    for path in HERE.glob("*.js"):
        shutil.copy(path, tmp_path)

    ran = subprocess.run(  # noqa: S603 - Node, on our own scripts
        [node, "--test"], cwd=tmp_path, capture_output=True, text=True, check=False
    )

    assert ran.returncode == 0, ran.stdout + ran.stderr
    assert "# pass 0" not in ran.stdout, ran.stdout
