"""The progress says at once that a walk has found a violation, and Ctrl-C keeps its trace."""

import os
import signal
from typing import Any

import pytest

from paxiom.model_check import checking
from paxiom.model_check.explore import rerun, verdict_checks
from support.helpers.checkout import SOURCE
from support.helpers.command import Run

pytestmark = pytest.mark.thorough

CORRIDOR = SOURCE / "examples/tla/corridor.py"
MODELS = [
    ("paxos", "--mutant", "IgnoresReportedVotes"),
    (f"{CORRIDOR}:model", "--property=they pass"),
]


@pytest.mark.parametrize("model", MODELS, ids=["an invariant", "a temporal property"])
@pytest.mark.parametrize(
    ("module", "name"),
    [(rerun, "_edited"), (verdict_checks, "require_pure_steps"), (checking, "confirm")],
)
def test_ctrl_c_after_a_violation_prints_the_trace_so_far(
    paxiom: Run,
    model: tuple[str, ...],
    module: object,
    name: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    said = list[str]()
    original = getattr(module, name)

    def interrupted(*arguments: Any) -> Any:
        if not said:
            said.append(capsys.readouterr().err)
            os.kill(os.getpid(), signal.SIGINT)
        return original(*arguments)

    monkeypatch.setattr(module, name, interrupted)
    ran = paxiom("simulate", *model, "--workers=1")

    assert "found a violation" in said[0]
    assert (ran.code, ran.out.split()[0]) == (1, "VIOLATED")
