"""A command's result does not depend on the hash seed or the number of workers."""

import json
import os
import pickle
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.explore.workers.loading import pickled
from paxiom.model_check.semantics.global_state import initial_states
from support.helpers.command import COMPILED_COMMAND, spawn
from support.models.gossip import gossip

BROKEN = """
from dataclasses import replace

from paxiom.impl.paxos import Paxos
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.spec.property import Subject, always_eventually


class Forgetful(Paxos):
    def value_to_propose(self, proposer):
        return proposer.value


model = paxos(
    protocol=Forgetful, nodes=2, ballots=2, network=Network(lossy=True, drops=1), faults=Faults()
)
faulty = paxos(nodes=2, ballots=2, faults=Faults(crashes=1))


@always_eventually(Subject.NODES)
def all_decide(seen):
    "Every node decides."
    return all(seen)


endless = replace(
    paxos(nodes=2, ballots=2, faults=Faults()),
    properties=(all_decide,),
    observe=lambda server: server.decided is not None,
)
"""
VARYING = {"time", "rate", "memory", "explorer"}  # the labels of details


def outcome(folder: Path, seed: str, *arguments: str) -> dict[str, Any]:
    """Run the command in a subprocess; return the parts that must be deterministic."""
    process = subprocess.run(  # noqa: S603 - our own interpreter
        [*COMPILED_COMMAND, "check", *arguments, "--json"],
        cwd=folder,
        env=os.environ | {"PYTHONHASHSEED": seed},
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode in (0, 1), process.stderr
    document: dict[str, Any] = json.loads(process.stdout)
    assert document["counts"]["explorer"] == (
        "reference" if "--reference" in arguments else "engine"
    )
    details = [row for row in document["details"] if row[0] not in VARYING]
    return document | {
        "seconds": 0,
        "details": details,
        "counts": document["counts"] | {"memory": 0},
    }


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name",
    [
        pytest.param("model", marks=pytest.mark.slow),
        pytest.param("faulty", marks=pytest.mark.slow),
        "endless",
    ],
)
def test_the_result_does_not_depend_on_hash_seed_or_workers(tmp_path: Path, name: str) -> None:
    """Counts, actions, verdict and every step of the trace."""
    (tmp_path / "broken.py").write_text(BROKEN)
    runs = [
        outcome(tmp_path, seed, f"broken.py:{name}", "--workers", workers)
        for seed, workers in (("0", "1"), ("4242", "2"))
    ]

    assert runs[0] == runs[1]


@pytest.mark.slow
def test_the_reference_explorer_is_deterministic_too(tmp_path: Path) -> None:
    """Its trace is the first found, in an order that does not depend on hashes."""
    (tmp_path / "broken.py").write_text(BROKEN)
    runs = [outcome(tmp_path, seed, "broken.py:model", "--reference") for seed in ("0", "4242")]

    assert runs[0] == runs[1]


def test_a_pickled_model_has_no_caches() -> None:
    """Some are keyed by id(), so in another process they could answer for the wrong value."""
    model = gossip()
    list(initial_states(model))

    assert model.cached_entries
    assert not pickle.loads(pickled(model)).cached_entries  # noqa: S301


FROM_SETS = """
from dataclasses import dataclass
from itertools import combinations
from paxiom import *

NAMES = frozenset(f"key{number}" for number in (*range(60), "01", "001"))
FEW = "key1", "key01", "key001"

@dataclass(frozen=True)
class Votes:
    voters: frozenset

class Printed(Votes):
    def __str__(self):
        return str([*self.voters].index(min(self.voters)))

class Base(Protocol):
    nodes = node_ids(1)

    def start(self, node):
        return Step(NAMES)

    def timers(self, names):
        return ["send"] if len(names) > 1 else []

    def receive(self, names, source, message):
        return Step(frozenset({getattr(message, "voters", message)}))

class Timers(Base):
    def timers(self, names):
        return [name for name in names if name in FEW]

    def fire(self, names, timer):
        return Step(frozenset({timer}))

class SetsInMessages(Base):
    kind = Votes

    def fire(self, names, timer):
        return Step(names, [Send("n1", self.kind(frozenset(x))) for x in combinations("abcd", 2)])

class SetsInText(SetsInMessages):
    kind = Printed

class MessagesFromSet(Base):
    def fire(self, names, timer):
        return Step(names, [Send("n1", name) for name in names if name in FEW])

class AlternativesFromSets(Base):
    def fire(self, names, timer):
        for pair in combinations(FEW, 2):
            yield Step(names, [Send("n1", name) for name in names if name in pair])

@always(Subject.NODE)
def several(names):
    return len(names) > 1

for protocol in Timers, SetsInMessages, SetsInText, MessagesFromSet, AlternativesFromSets:
    model = Model(protocol=protocol(), properties=(several,))
    for report in check(model), simulate(model, walks=5, workers=1):
        for step in report.trace.steps:
            sent = [] if protocol is SetsInText else step.effects
            print(protocol.__name__, report.counts.states, step.alternative, step.after, sent)
"""


@pytest.mark.slow
def test_no_order_of_a_set_reaches_a_trace(tmp_path: Path) -> None:
    (tmp_path / "sets.py").write_text(FROM_SETS)
    first, *others = (
        spawn("sets.py", cwd=tmp_path, command=[sys.executable], PYTHONHASHSEED=seed)
        for seed in "123"
    )

    assert first.code == 0, first.err
    assert others == [first, first]
