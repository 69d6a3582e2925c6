"""``--strict`` means the same with ``--sweep`` as without."""

import json
from functools import partial

import pytest

from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.limits import ResourceLimits
from paxiom.model_check.explore.suites.trials import Method, Runner, Trial
from paxiom.model_check.explore.sweep.tally import Tally
from paxiom.model_check.model.ranges import Space
from paxiom.protocols import paxos
from support.helpers.command import Run
from support.models.ranged_file import functions, ranged

pytestmark = pytest.mark.usefixtures("paxiom")  # for its working directory

STRICT = ("check", "ranged.py", "--strict", "--json", "--workers", "1")
PARTS = """
from paxiom import leads_to
never_asked = leads_to(Subject.NODE, after=lambda count: count < 0)(lambda count: False)
no_pair = always(Subject.PAIR)(lambda one, other: False)
ZERO = (Bound("count < 1", lambda count: count < 1),)

class Late(Count):
    def timers(self, count): return ("late" if count > 1 else "tick",) if count < self.top else ()

class Idle(Count):
    def timers(self, count): return ("tick", "skip") if count < self.top else ()
    def fire(self, count, timer): return Step(count + (timer == "tick" or count > 0))

class Rule(Count):
    def jump(self): return 1
    def fire(self, count, timer): return Step(count + (self.jump() if count > 1 else 1))

class Variant(Rule):
    def jump(self): return 2
"""
WEAK = {
    "vacuously": "counter(top, never_asked)",
    "never evaluated": "counter(top, no_pair)",
    "never taken: fire other": "counter(top, expected_actions=('fire other',))",
    "never taken: fire tick": (
        "counter(top, expected_actions=('fire tick',), bounds=ZERO, faults=Faults(crash_stops=1))"
    ),
    "none was ever lost": "counter(top, network=Network(lossy=True))",
}


def warnings_after(model: str, *trials: Trial) -> tuple[str, ...]:
    space = Space(functions(f"{PARTS}\ndef model(top: Top = 1): return {model}")["model"])
    tally, runner = Tally(space), Runner(space, partial(search, max_states=4, reference=True))
    for trial in trials:
        tally.record(trial.point, space.valid_model(trial.point), runner.result(trial))
    return tally.result(None).warnings


@pytest.mark.parametrize("sweep", [(), ("--sweep",)], ids=["one", "sweep"])
@pytest.mark.parametrize("warning", WEAK)
def test_a_warning_fails_strict(paxiom: Run, warning: str, sweep: tuple[str]) -> None:
    ranged(f"{PARTS}\ndef model(top: Top = 1): return {WEAK[warning]}")

    ran = paxiom(*STRICT, *sweep)

    assert ran.code == 1
    assert any(warning in each for each in json.loads(ran.out)["warnings"])


@pytest.mark.parametrize("warning", [each for each in WEAK if "tick" not in each])
def test_a_configuration_to_which_a_warning_cannot_apply_does_not_hide_it(warning: str) -> None:
    trials = (Trial((index,), ResourceLimits()) for index in range(2))

    (found,) = warnings_after(f"{WEAK[warning]} if top == 2 else counter(top)", *trials)

    assert warning in found


@pytest.mark.parametrize(
    ("arguments", "method"),
    [
        *(("protocol=Late, expected_actions=('fire late',)", method) for method in Method),
        ("protocol=Late, timer_budgets={'late': 9}", Method.SEARCH),
        ("protocol=Variant", Method.SEARCH),
        ("protocol=Idle", Method.SEARCH),
        ("protocol=Idle", Method.SWARM),
    ],
)
def test_an_incomplete_trial_disproves_a_warning(arguments: str, method: Method) -> None:
    model, small = f"counter(top ** 3, {arguments})", Trial((0,), ResourceLimits())
    large = Trial(
        (1,), ResourceLimits(max_seconds=600 if method is Method.SEARCH else 1e-9), method
    )
    if method in (Method.SIMULATION, Method.MIXED):  # only a limit or a violation ends them
        model = f"counter(top ** 3, below(5), {arguments})"
        large = Trial((1,), ResourceLimits(), method)

    assert warnings_after(model, small)
    assert not warnings_after(model, small, large)
    assert not warnings_after(model, large, small)


def test_an_undecided_configuration_is_listed_and_incomplete(paxiom: Run) -> None:
    ranged(
        "def model(goal: Annotated[int, Vary(1, 3, 4)] = 1):\n"
        "    there = replace(two, predicate=lambda count: count == goal)\n"
        "    return counter(9, there, bounds=(Bound('count < 2', lambda count: count < 2),))"
    )

    ran = paxiom(*STRICT, "--sweep")

    summary = json.loads(ran.out)["sweep"]
    assert ran.code == 3
    assert {each["options"] for each in summary["undecided"]} == {"--goal 3", "--goal 4"}
    assert summary["sampled"] == []
    assert "undecided 2 configurations" in " ".join(
        paxiom("check", "ranged.py", "--sweep").out.split()
    )


@pytest.mark.thorough
def test_a_violated_quorum_axiom_is_a_warning() -> None:
    """With one ballot, quorums that do not intersect violate no property."""
    space = Space(partial(paxos, nodes=2, ballots=1, phase1=1, phase2=1))
    tally = Tally(space)
    assert space.model((*space.origin[:-1], 1)) is None  # with --refinement

    result = tally.result(None)

    assert any("--refinement" in each and "not an instance" in each for each in result.warnings)
