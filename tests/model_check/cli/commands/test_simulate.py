"""The command ``paxiom simulate``."""

import json
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.traces import files as trace_file
from support.helpers.command import ENDLESS, Run, refused, spawn

FILE = """
from paxiom.impl.paxos import Paxos
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.paxos.model import paxos


class Stubborn(Paxos):
    def value_to_propose(self, proposer):
        return proposer.value


broken = paxos(protocol=Stubborn, ballots=2, faults=Faults(crashes=1))
sound = paxos(ballots=3, faults=Faults(crashes=1))


def options(*, nodes: int = 2):
    return paxos(nodes=nodes, ballots=1, faults=Faults(), network=Network())
"""


def outcome(folder: Path, hash_seed: str, *arguments: str) -> dict[str, Any]:
    """Run the command in a process of its own, and drop what may vary."""
    words = ("simulate", *arguments, "--json")
    ran = spawn(*words, cwd=folder, PYTHONHASHSEED=hash_seed)
    document: dict[str, Any] = json.loads(ran.out)
    assert ran.code == {"VIOLATED": 1, "PASSED": 0}[document["verdict"]], ran.err
    return document | {"seconds": None, "details": None}


@pytest.mark.parametrize(
    ("name", "verdict"),
    [("broken", "VIOLATED"), pytest.param("sound", "PASSED", marks=pytest.mark.slow)],
)
def test_hash_seeds_make_no_difference(tmp_path: Path, name: str, verdict: str) -> None:
    """The entire JSON document is the same, on one worker or two."""
    (tmp_path / "models.py").write_text(FILE)
    runs = [
        outcome(tmp_path, seed, f"models.py:{name}", "--walks", "400", "--workers", workers)
        for seed, workers in (("0", "1"), ("4242", "2"))
    ]

    assert runs[0] == runs[1]
    assert runs[0]["verdict"] == verdict
    assert int(dict(runs[0]["overview"])["walks"].split()[0].replace(",", "")) <= 400


@pytest.fixture
def simulate(paxiom: Run, tmp_path: Path) -> Run:
    """Run ``paxiom simulate`` in this process, where models.py and endless.py are."""
    (tmp_path / "models.py").write_text(FILE)
    (tmp_path / "endless.py").write_text(ENDLESS)
    return partial(paxiom, "simulate")


@pytest.mark.thorough
def test_a_violation_exits_with_1_and_shows_and_saves_its_trace(
    simulate: Run, tmp_path: Path
) -> None:
    code, out, _ = simulate("models.py:broken", "--seed", "3", "--trace", "trace.json")

    assert code == 1
    assert out.startswith("VIOLATED")
    assert "holds" not in out.lower()
    saved = trace_file.load(tmp_path / "trace.json")
    assert not saved.shortest
    assert saved.property is not None
    assert saved.property.name == "agreement"
    assert f"after {len(saved.steps)} steps" in out


@pytest.mark.thorough
def test_walks_without_a_violation_give_passed_not_holds(simulate: Run) -> None:
    code, out, _ = simulate("models.py:options", "--nodes=3", "--walks=500", "--depth=40", "-v")

    assert code == 0
    assert out.startswith("PASSED")
    assert "no violation in 500 random walks; nothing is claimed" in " ".join(out.split())
    assert "holds" not in out.lower()
    assert "uniform among all enabled steps, but faults, losses and" in out
    assert "distinct" in out


@pytest.mark.thorough
def test_walks_that_miss_a_reachable_property_do_not_pass(simulate: Run) -> None:
    code, out, _ = simulate("paxos", "--walks", "10", "--depth", "2")

    assert code == 3
    assert out.startswith("INCOMPLETE  paxos: no walk reached 'some decision'")
    assert "holds" not in out.lower()


def test_json_reports_the_coverage(simulate: Run) -> None:
    code, out, _ = simulate("models.py:options", "--walks", "1k", "--fault-one-in", "1", "--json")
    document = json.loads(out)

    assert code == 0
    assert document["verdict"] == "PASSED"
    assert {each["verdict"] for each in document["parts"]} == {"PASSED"}
    assert document["counts"]["explorer"] == "simulation"
    rows = dict(document["overview"] + document["details"])
    assert rows["walks"] == "1,000, each of up to 100 steps, from seed 0"
    assert rows["terminal"] == "1,000 walks ended in a terminal state"
    assert rows["choice"] == "uniform among all enabled steps"
    assert rows["states"] == f"{document['counts']['states']:,} distinct"


@pytest.mark.thorough
def test_an_interrupted_simulation_exits_with_130(simulate: Run) -> None:
    code, out, _ = simulate("endless.py", "--depth", "100000")

    assert code == 130
    assert "INCOMPLETE" in out
    assert "interrupted" in out


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ((), "no model given"),
        (("nothing",), "there is no built-in model 'nothing'"),
        (("paxos", "--walks", "0"), "--walks: expected a positive number"),
        (("paxos", "--walks", "many"), "--walks: expected a positive number"),
        (("paxos", "--depth", "0"), "--depth"),
        (("paxos", "--seed", "-1"), "--seed"),
        (("paxos", "--fault-one-in", "0"), "--fault-one-in"),
        (("paxos", "--max-seconds", "0"), "max-seconds must be a number above 0"),
        (("paxos", "--nodez", "3"), "no option --nodez (did you mean --nodes?)"),
        (("models.py:options", "--trace", "no/such/place"), "cannot write to no/such/place"),
    ],
    ids=str,
)
def test_invalid_options_are_rejected(
    simulate: Run, words: tuple[str, ...], complaint: str
) -> None:
    assert complaint in refused(simulate(*words))


@pytest.mark.thorough
def test_help_names_the_options_of_the_model_too(simulate: Run) -> None:
    code, out, _ = simulate("paxos", "--help")

    assert code == 0
    assert "--walks" in out
    assert "--ballots INT" in out


@pytest.mark.thorough
def test_progress_is_printed_when_standard_error_is_not_a_terminal(tmp_path: Path) -> None:
    """Walks, steps and a rate, on standard error alone, once it takes long enough."""
    (tmp_path / "slow.py").write_text(SLOW)
    ran = spawn("simulate", "slow.py", "--walks", "1G", "--max-seconds", "1", cwd=tmp_path)

    assert ran.code == 3
    assert "walks" in ran.err
    assert "steps/s" in ran.err


SLOW = """
from paxiom.model_check.report import progress
from paxiom.model_check.protocols.paxos.model import paxos

progress.PLAIN_SECONDS = 0.3
model = paxos(nodes=3, ballots=3)
"""
