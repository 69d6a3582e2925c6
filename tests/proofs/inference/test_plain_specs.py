"""Inference proves specs that have neither a hint nor an auxiliary relation."""

from pathlib import Path

import pytest
from plain_paxos import Ballot, Current, History, Node

from paxiom import Verdict, prove
from paxiom.logic import Action, Formula, Spec, action, when
from support.models import abd_spec
from support.models.abd_spec import Read, Register, Stamp

AMPLE_SECONDS = 3_000
CASES = [
    pytest.param(spec, seed, marks=() if (spec, seed) == (History, 0) else pytest.mark.slow)
    for spec in (History, Current, Register)
    for seed in range(5)
]

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(("spec", "seed"), CASES)
@pytest.mark.usefixtures("paxiom")  # which restores sys.path
def test_the_inferred_lemmas_can_be_pasted(spec: type[Spec], seed: int, tmp_path: Path) -> None:
    assert not spec().system.invariants
    inferred = prove(spec(), infer=True, seed=seed, max_seconds=AMPLE_SECONDS, cross_check=False)
    assert inferred.verdict is Verdict.PROVED

    heading = f"class Kept({spec.__name__}):\n"
    source = inferred.snippet.replace("    @invariant", heading + "    @invariant", 1)
    file = tmp_path / "kept.py"
    file.write_text(f"from {spec.__module__} import *\n{source}\n")
    kept = prove(f"{file}:Kept", cross_check=True)

    assert kept.verdict is Verdict.PROVED
    assert "not in EPR" in dict(inferred.overview)
    assert "not in EPR" in dict(kept.overview)


class BreaksPromises(History):
    """An acceptor votes below a ballot that it has promised."""

    def is_open(self, n: Node, b: Ballot) -> Formula:
        return self.promised(n, b) | ~self.promised(n, b)


class KeepsItsBallot(Current):
    """A promise does not raise the current ballot."""

    @action
    def promise(self, n: Node, b: Ballot) -> Action:
        return when(self.is_open(n, b)).then(self.promised.add(n, b))


class AnswersAnOldStamp(Register):
    """A replica answers with any stamp that it has stored."""

    @action
    def answer(self, n: abd_spec.Node, r: Read, t: Stamp) -> Action:
        return when(self.started(r), self.acked(n, t)).then(self.answered.add(n, r, t))


@pytest.mark.parametrize("spec", [BreaksPromises, KeepsItsBallot, AnswersAnOldStamp])
def test_a_broken_version_is_violated(spec: type[Spec]) -> None:
    report = prove(spec(), infer=True, max_seconds=AMPLE_SECONDS)

    assert report.verdict is Verdict.VIOLATED
    assert report.trace is not None
