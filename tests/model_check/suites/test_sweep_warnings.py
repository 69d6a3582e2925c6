"""Findings, warnings and ``--strict`` mean the same with ``--sweep`` as without."""

import json
from functools import partial

import pytest

from paxiom import check
from paxiom.model_check.parameters.space import Space
from paxiom.protocols import paxos
from support.helpers.command import Run
from support.helpers.findings import findings_of
from support.models.ranged_file import functions, ranged

pytestmark = pytest.mark.usefixtures("paxiom", "little_work")  # the first for its directory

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
FINDINGS = "vacuously", "never evaluated"


def caveats_of(model: str, tops: str) -> tuple[str, ...]:
    source = f"{PARTS}\ndef model(top: Annotated[int, Vary({tops})] = 1): return {model}"
    report = check(functions(source)["model"], sweep=True, workers=1)
    return *findings_of(report).values(), *report.warnings


@pytest.mark.parametrize("sweep", [(), ("--sweep",)], ids=["one", "sweep"])
@pytest.mark.parametrize("warning", [each for each in WEAK if each not in FINDINGS])
def test_a_warning_fails_strict(paxiom: Run, warning: str, sweep: tuple[str]) -> None:
    ranged(f"{PARTS}\ndef model(top: Top = 1): return {WEAK[warning]}")

    ran = paxiom(*STRICT, *sweep)

    assert ran.code == 1
    assert any(warning in each for each in json.loads(ran.out)["warnings"])


@pytest.mark.parametrize("sweep", [(), ("--sweep",)], ids=["one", "sweep"])
@pytest.mark.parametrize("finding", FINDINGS)
def test_a_finding_fails_without_strict(paxiom: Run, finding: str, sweep: tuple[str]) -> None:
    ranged(f"{PARTS}\ndef model(top: Top = 1): return {WEAK[finding]}")

    ran = paxiom("check", "ranged.py", "--json", "--workers", "1", *sweep)

    assert ran.code == 1
    assert finding in json.loads(ran.out)["summary"]


@pytest.mark.parametrize("warning", [each for each in WEAK if "tick" not in each])
def test_a_configuration_to_which_a_warning_cannot_apply_does_not_hide_it(warning: str) -> None:
    (found,) = caveats_of(f"{WEAK[warning]} if top == 2 else counter(top)", "1, 2")

    assert warning in found


@pytest.mark.thorough
@pytest.mark.parametrize(
    "arguments",
    [
        "protocol=Late, expected_actions=('fire late',)",
        "protocol=Late, timer_budgets={'late': 10**6}",
        "protocol=Variant",
        "protocol=Idle",
    ],
)
def test_a_configuration_that_is_not_exhausted_disproves_a_warning(arguments: str) -> None:
    model = f"counter(top, below(10**7), {arguments})"

    assert caveats_of(model, "1")
    assert not caveats_of(model, "1, 10**6")


@pytest.mark.thorough
def test_only_a_search_that_ends_exercises_a_property() -> None:
    pair = "always(Subject.PAIR)(lambda one, other: True)"
    nodes = "protocol=lambda top: Count(top, node_ids(1 if top == 1 else 2))"

    (warning,) = caveats_of(f"counter(top, below(10**7), {pair}, {nodes})", "1, 10**6")

    assert "never evaluated" in warning


def test_an_undecided_configuration_is_listed_and_incomplete(paxiom: Run) -> None:
    ranged(
        "def model(goal: Annotated[int, Vary(1, 3, 4)] = 1):\n"
        "    there = replace(two, predicate=lambda count: count == goal)\n"
        "    return counter(9, there, bounds=(Bound('count < 2', lambda count: count < 2),))"
    )

    ran = paxiom(*STRICT, "--sweep")

    report = json.loads(ran.out)
    assert (ran.code, report["suite"]["failed"]) == (3, "--goal 3")
    assert [part["verdict"] for part in report["parts"]] == ["HOLDS", "INCOMPLETE", "INCOMPLETE"]


@pytest.mark.slow
def test_a_violated_quorum_axiom_is_a_warning() -> None:
    """With one ballot, quorums that do not intersect violate no property."""
    model = partial(paxos, nodes=2, ballots=1, phase1=1, phase2=1)

    result = check(model, sweep=True, workers=1)

    assert any("--refinement" in each and "not an instance" in each for each in result.warnings)


def test_a_false_axiom_is_no_finding_where_a_range_excludes_the_configuration() -> None:
    space = Space(paxos)
    unsafe = {"phase2": 1, "refinement": True}
    setting = {option: unsafe[option.name] for option in space.options if option.name in unsafe}

    assert space.model(space.point_of(setting)) is None
    assert list(space.findings()) == []
