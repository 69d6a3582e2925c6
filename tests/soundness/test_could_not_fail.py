"""A check that could not fail passes through no interface, unless its finding is accepted."""

import json
import shlex
from dataclasses import replace
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, run_state_machine_as_test

from paxiom import Verdict, check, simulate
from paxiom.model_check.base.errors import ModelCheckWarning
from paxiom.model_check.explore.walks import series
from paxiom.testing import ModelCheck, ProtocolMachine
from support.helpers.command import Run
from support.models.forgetful_election import ONE_LEADER, load, write

pytestmark = pytest.mark.usefixtures("paxiom", "plain_first", "little_work")

FUNCTION = """
    from typing import Annotated
    from paxiom.spec.properties.consensus import agreement
    __all__ = ["agreement"]  # not every model below has it

    @suite("--nodes 2", "--nodes 3")
    def model(nodes: Annotated[int, Vary(2, 3)] = 2{parameter}):
        return Model(protocol=Election(node_ids(nodes)), {arguments})
"""


def function(arguments: str = "properties=(one_leader,)", parameter: str = "") -> str:
    return FUNCTION.format(arguments=arguments, parameter=parameter)


# For each finding: the source of a model, and whether only a complete search can establish it.
FLAWS = {
    "unknown leadr": ([ONE_LEADER.replace('"leader"', '"leadr"'), function()], True),
    "empty history": ([function("monitor=ConsensusMonitor(), properties=(agreement,)")], True),
    "unknown timer campain": (
        [ONE_LEADER, function("properties=(one_leader,), timer_budgets={'campain': 1}")],
        True,
    ),
    "unused crashes": ([ONE_LEADER, function(parameter=", crashes: int = 1")], False),
}
flaws = pytest.mark.parametrize("name", FLAWS)


def flawed(name: str) -> ModuleType:
    return load(*FLAWS[name][0])


def accepted_in(report: Any) -> list[str]:
    return [condition.text for condition in report.conditions if condition.label == "accepted"]


@flaws
@pytest.mark.parametrize(
    "options",
    [{}, {"suite": True}, pytest.param({"sweep": True}, marks=pytest.mark.thorough)],
    ids=["check", "suite", "sweep"],
)
def test_a_finding_is_vacuous_until_it_is_accepted(name: str, options: dict[str, Any]) -> None:
    model = flawed(name).model

    failed = check(model, workers=1, accept=["another name"], **options)
    accepted = check(model, workers=1, accept=[name], **options)

    assert (failed.verdict, failed[name].verdict) == (Verdict.VACUOUS, Verdict.VACUOUS)
    assert accepted
    assert accepted_in(accepted) == [name]


@pytest.mark.parametrize("options", [{}, {"suite": True}], ids=["check", "suite"])
def test_a_model_accepts_one_finding_and_no_other(options: dict[str, Any]) -> None:
    arguments = "properties=(one_leader,), accept=('unused_crashes',)"
    one = load(ONE_LEADER, function(arguments, ", crashes: int = 1")).model
    assert accepted_in(check(one, workers=1, **options)) == ["unused crashes"]

    two = load(ONE_LEADER, function(arguments, ", crashes: int = 1, losses: int = 1")).model
    assert check(two, workers=1, **options)["unused losses"].verdict is Verdict.VACUOUS


@flaws
def test_the_command_prints_the_option_that_accepts_it(name: str, paxiom: Run) -> None:
    file = write(*FLAWS[name][0])

    failed = paxiom("check", file, "--junit", "report.xml")
    (option,) = (line for line in failed.out.splitlines() if line.startswith("  --accept"))
    accepted = paxiom("check", file, *shlex.split(option), "--json")

    assert (failed.code, accepted.code) == (1, 0)
    assert '<failure type="VACUOUS"' in Path("report.xml").read_text()
    assert name in [condition["text"] for condition in json.loads(accepted.out)["conditions"]]


@flaws
def test_the_fixture_fails(name: str, model_check: ModelCheck) -> None:
    model = flawed(name).model()

    with pytest.raises(pytest.fail.Exception, match="VACUOUS"):
        model_check(model, workers=1)
    assert model_check(model, workers=1, accept=[name], strict=True)


def test_a_limit_excuses_only_what_the_search_could_not_know(model_check: ModelCheck) -> None:
    options: dict[str, Any] = {"workers": 1, "max_states": 2, "allow_incomplete": True}

    model_check(flawed("empty history").model, **options)
    with pytest.raises(pytest.fail.Exception, match="VACUOUS"):
        model_check(flawed("unused crashes").model, **options)


@pytest.mark.thorough
@flaws
def test_walks_treat_it_as_a_goal_that_they_have_not_reached(name: str) -> None:
    model = flawed(name).model
    _, needs_search = FLAWS[name]

    report = simulate(model, walks=50, workers=1)

    assert report.verdict is (Verdict.INCOMPLETE if needs_search else Verdict.VACUOUS)
    assert simulate(model, walks=50, workers=1, accept=[name]).verdict is Verdict.PASSED


@pytest.mark.thorough
def test_walks_keep_to_one_process_while_a_finding_is_open(monkeypatch: pytest.MonkeyPatch) -> None:
    def start_workers(*_: object) -> None:
        raise SystemExit

    monkeypatch.setattr(series, "SERIAL_SECONDS", 0)
    monkeypatch.setattr(series.Series, "_from_workers", start_workers)
    model = flawed("unknown leadr").model

    assert simulate(model, walks=50, workers=2).verdict is Verdict.INCOMPLETE
    with pytest.raises(SystemExit):
        simulate(model, walks=50, workers=2, accept=["unknown leadr"])


@flaws
@pytest.mark.parametrize("is_built", [False, True], ids=["function", "model"])
def test_a_machine_fails(name: str, *, is_built: bool) -> None:
    source = flawed(name).model

    class Machine(ProtocolMachine):
        model = source() if is_built else source

    class Accepting(Machine):
        accepted_findings = (name,)

    few = settings(max_examples=3, deadline=None, stateful_step_count=5)
    with pytest.raises(AssertionError, match="accepted_findings") as failure:
        run_state_machine_as_test(Machine, settings=few)
    run_state_machine_as_test(Accepting, settings=few)

    assert repr(name) in str(failure.value)


def test_an_idle_part_is_a_warning_that_strict_rejects(
    paxiom: Run, model_check: ModelCheck
) -> None:
    arguments = "properties=(one_leader,), expected_actions=('fire resign', 'fire retry')"
    file = write(ONE_LEADER, function(arguments))
    strict = "check", file, "--strict", "--accept", "expected fire resign"

    assert paxiom("check", file).code == 0
    assert "--accept 'expected fire retry'" in paxiom(*strict).out
    assert paxiom(*strict, "--accept", "expected fire retry").code == 0
    with pytest.warns(ModelCheckWarning, match="expected action never taken"):
        model_check(load(ONE_LEADER, function(arguments)).model, workers=1)


def test_a_model_needs_a_property_unless_exceptions_are_asked_for() -> None:
    model = replace(load(ONE_LEADER, function()).model(), properties=())

    assert check(model)["no property"].verdict is Verdict.VACUOUS
    assert check(model, properties=["no handler raises"]).verdict is Verdict.HOLDS


def test_one_node_fails_only_a_check_that_has_nothing_else(paxiom: Run) -> None:
    assert paxiom("check", "raft", "--nodes", "1").code == 0
    assert paxiom("check", "raft", "--nodes", "1", "--property", "log matching").code == 1
    assert paxiom("check", write(ONE_LEADER, function()), "--nodes", "1").code == 1


def test_a_violation_comes_before_any_finding() -> None:
    arguments = "properties=(one_leader,), faults=Faults(crashes=1)"
    model = load(ONE_LEADER, function(arguments, ", spare: int = 1")).model

    assert check(model(nodes=3)).violated == "one leader"


def test_a_machine_needs_a_property_or_a_check_of_its_own() -> None:
    class Machine(ProtocolMachine):
        model = replace(load(ONE_LEADER, function()).model(), properties=())

    class Checking(Machine):
        @invariant()
        def is_short(self) -> None:
            assert len(self.run) < 1000

    few = settings(max_examples=3, deadline=None, stateful_step_count=5)
    with pytest.raises(AssertionError, match="no property"):
        run_state_machine_as_test(Machine, settings=few)
    run_state_machine_as_test(Checking, settings=few)


@pytest.mark.parametrize(("starts", "expected"), [(1, Verdict.VACUOUS), (2, Verdict.HOLDS)])
def test_a_model_without_steps_may_list_its_cases(starts: int, expected: Verdict) -> None:
    source = f"""
        class Cases(TransitionSystem):
            def initial(self):
                yield from range({starts})

            @action
            def undo(self, case):
                if case < 0:
                    yield 0

        model = Model(protocol=Cases(), properties=(always(lambda case: case < 2),))
        of_steps = replace(model, properties=(step(lambda before, after: False),))
    """
    module = load(source)

    assert check(module.model).verdict is expected
    assert check(module.of_steps)["no step"].verdict is Verdict.VACUOUS


def test_a_message_that_only_a_bug_sends_is_no_finding() -> None:
    source = """
        @dataclass(frozen=True)
        class Alarm(Election):
            flawed: bool = False

            def fire(self, state, timer):
                return Step("candidate", [Send("n1", "alarm")] if self.flawed else [])

        @always(Subject.MESSAGE)
        def no_alarm(*_):
            return False

        def model(flawed: bool = False):
            return Model(protocol=Alarm(flawed=flawed), properties=(no_alarm,))
    """
    model = load(source).model

    assert check(model()).verdict is Verdict.HOLDS
    assert "unevaluated no alarm" in [warning.name for warning in check(model()).warnings]
    assert check(model(flawed=True)).violated == "no alarm"
