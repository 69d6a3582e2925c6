"""Fair random runs, in ``simulate``, in sweeps and in stateful tests."""

import json
from dataclasses import replace
from itertools import product
from pathlib import Path
from random import Random
from runpy import run_path
from typing import Annotated, Any

import pytest
from hypothesis.stateful import initialize
from inline_snapshot import snapshot

from paxiom import (
    Bound,
    Fairness,
    Faults,
    Model,
    ModelError,
    Network,
    Node,
    Objects,
    Requests,
    Step,
    Subject,
    UserError,
    Vary,
    Violated,
    after_gst,
    check,
    simulate,
)
from paxiom.model_check.explore.walks.prefixes import Prefixes
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.spec.property import Kind
from paxiom.testing import ProtocolMachine
from support.helpers.command import Run, write
from support.helpers.generated_tests import execute
from support.helpers.random_behaviours import machine_of, run_machine
from support.models.from_functions import N1, model_of
from support.models.liveness_file import FOR_EVER
from support.models.transition_tables import Automata, temporal, to

ALL_DONE = temporal(Kind.EVENTUALLY_ALWAYS, lambda nodes: {*nodes} <= {"done", None}, Subject.NODES)


@pytest.fixture
def models(tmp_path: Path) -> dict[str, Any]:
    return run_path(str(write(str(tmp_path / "mine.py"), FOR_EVER)))


def working(*, resumes: bool = True, nodes: int = 2, **options: Any) -> Model:
    """Each node gets done by its timer; after a restart, only if it ``resumes``."""
    timers = {"busy": to("done")} | ({"restarted": to("done")} if resumes else {})
    return model_of(Automata((to("busy"),) * nodes, timers), ALL_DONE, **options)


def with_gst(model: Model) -> Model:
    return after_gst(replace(model, properties=()), *model.properties)


@pytest.mark.parametrize("name", ["polite", "tired", "moody"])
def test_a_livelock_or_a_stall_is_violated(name: str, models: dict[str, Any]) -> None:
    assert simulate(models[name], walks=20).violated == "somebody goes"


@pytest.mark.parametrize("name", ["reliable", "impatient"])
def test_a_live_model_passes_and_never_holds(name: str, models: dict[str, Any]) -> None:
    report = simulate(models[name], walks=20)

    assert report.verdict.name == "PASSED"
    assert report.counts
    assert report.counts.fair_runs == 20


@pytest.mark.parametrize("phase", [lambda model: model, with_gst])
@pytest.mark.parametrize("resumes", [False, True])
def test_five_nodes_crash_and_stop(phase: Any, *, resumes: bool) -> None:
    faults = Faults(crashes=1, crash_stops=2)
    report = simulate(phase(working(resumes=resumes, nodes=5, faults=faults)), walks=60, depth=8)

    assert bool(report) == resumes
    if not resumes:  # shrunk to the crash, the restart, and at most one step of each other node
        assert report.trace
        assert len(report.trace.steps) <= 6


@pytest.mark.parametrize("phase", [lambda model: model, with_gst])
@pytest.mark.parametrize("strength", [Fairness.WEAK, Fairness.STRONG])
def test_only_weak_fairness_starves_a_timer_that_is_briefly_off(
    phase: Any, strength: Fairness
) -> None:
    class Exiting(Automata):
        def timers(self, state: str) -> tuple[str, ...]:
            return {"a": ("timer",), "done": ()}.get(state, ("timer", "exit"))

        def fire(self, state: str, timer: object) -> Step[str]:
            return to("done") if timer == "exit" else self.on_timer[state]

        def fairness(self, timer: object) -> Fairness:
            return strength

    circle = Exiting((to("a"),), {"a": to("b"), "b": to("c"), "c": to("d"), "d": to("a")})
    report = simulate(phase(model_of(circle, ALL_DONE)), walks=200, depth=2)

    assert report.verdict.name == ("VIOLATED" if strength is Fairness.WEAK else "PASSED")


@pytest.mark.parametrize(("listening", "verdict"), [("a", "VIOLATED"), ("ab", "PASSED")])
def test_a_message_starves_only_if_its_receiver_is_sometimes_deaf(
    listening: str, verdict: str
) -> None:
    stops = {(state, "stop"): to("done") for state in listening}
    protocol = Automata((to("done", n2="stop"), to("b")), {"a": to("b"), "b": to("a")}, stops)

    assert simulate(model_of(protocol, ALL_DONE), walks=200, depth=1).verdict.name == verdict


def test_a_livelock_may_need_another_alternative_in_each_state() -> None:
    forks: Any = {"a": [to("done"), to("z")], "z": [to("a"), to("done")]}

    assert simulate(model_of(Automata((to("a"),), forks), ALL_DONE), walks=200, depth=1).violated


def test_an_unusual_state_is_among_the_first_prefixes_and_none_is_chosen_twice() -> None:
    class Odometer(Automata):
        def timers(self, state: Any) -> tuple[str, ...]:
            return () if state == "done" else ("timer",)

        def fire(self, state: Any, timer: object) -> Step[Any]:
            return Step(path[path.index(state) + 1])

    path: list[Any] = [*product((0, 1), repeat=6), "done"]
    path.insert(40, "rare")
    start = (Step(path[0]),)
    cursors = [*Schedule(model_of(Odometer(start)), Random(0), 100)]  # noqa: S311
    prefixes = Prefixes()
    prefixes.add(cursors * 2)

    chosen = [each.state.locals[0].state for each in iter(prefixes.pop, None)]

    assert "rare" in chosen[:3]
    assert len(chosen) == len(set(chosen)) == len(path) - 1


def test_an_invariant_after_gst_is_checked() -> None:
    unfinished = temporal(Kind.ALWAYS, "done".__ne__)
    model = replace(working(), properties=(), timer_budgets={"timer": 0})

    assert simulate(after_gst(model, unfinished), walks=5).violated == unfinished.name


def test_a_lasso_is_shrunk_replayed_and_exported(paxiom: Run) -> None:
    target = f"{write('mine.py', FOR_EVER)}:polite"
    found = paxiom("simulate", target, "--trace", "run.json")

    assert found.code == paxiom("replay", "run.json", target).code == 1
    assert len(json.loads(Path("run.json").read_text())["steps"]) <= 3  # a cycle of two
    with pytest.raises(Violated, match="somebody goes"):
        execute(paxiom("show", "run.json", "--format=test").out)


@pytest.mark.parametrize("bounds", [(), (Bound("count <= 2", lambda count: count <= 2),)])
def test_a_run_that_does_not_repeat_is_no_violation(
    bounds: tuple[Bound, ...], models: dict[str, Any]
) -> None:
    report = simulate(replace(models["counting"], bounds=bounds), walks=3, depth=2)

    assert report.verdict.name == "INCOMPLETE"
    assert report.counts
    assert report.counts.undecided_runs == 3


def test_an_undecided_run_is_saved_if_all_are(paxiom: Run) -> None:
    target = f"{write('mine.py', FOR_EVER)}:counting"
    ran = paxiom("simulate", target, "--walks=3", "--trace", "run.json")

    assert ran.code == 3
    assert "3 of 3 fair runs" in ran.out
    assert "tick" in paxiom("show", "run.json").out


def test_runs_without_a_request_do_not_vouch_for_those_with_one(models: dict[str, Any]) -> None:
    counting: Any = models["Counting"]

    class Retrying(counting):
        def timers(self, state: int) -> tuple[str, ...]:
            return ("tick",) if state else ()

        def request(self, state: int, command: object) -> Step[int]:
            return Step(state + 1)

    answered = temporal(Kind.LEADS_TO, lambda count: count < 0, after=bool)
    requests, bound = Requests(nodes=(N1,), commands=("x",)), Bound("small", (3).__gt__)
    report = simulate(model_of(Retrying(), answered, requests=requests, bounds=(bound,)), walks=40)

    assert report.counts
    assert report.counts.undecided_runs < 40
    assert report.verdict.name == "INCOMPLETE"
    assert report.trace


def test_a_property_that_is_never_pending_is_incomplete() -> None:
    never = temporal(Kind.LEADS_TO, after="unheard of".__eq__)
    report = simulate(replace(working(), properties=(ALL_DONE, never)), walks=5)

    assert report.verdict.name == "INCOMPLETE"
    assert f"never pending {never.name}" in report
    assert report.summary == snapshot(
        "in these walks, 'leads to' holds vacuously: it was never pending, so no progress was checked"
    )


def test_an_election_timer_is_known_although_no_step_follows_gst() -> None:
    class IgnoresItsTimer(Automata):
        def fire(self, state: str, timer: object) -> Any:
            return None

    idle = model_of(IgnoresItsTimer((to("done"),), {"done": to("done")}))
    model = after_gst(idle, ALL_DONE, election_timers=("timer",))

    report = simulate(model, walks=5, accept=["unknown bad", f"never pending {ALL_DONE.name}"])

    assert not report.stopped
    assert report.verdict.name == "PASSED"


def test_a_misspelt_election_timer_does_not_pass() -> None:
    model = after_gst(replace(working(), properties=()), ALL_DONE, election_timers=("timr",))
    report = simulate(model, walks=5)

    assert not report
    assert report.stopped == snapshot(
        "election_timers= names 'timr', which no node sets after GST; choose from timer"
    )


@pytest.mark.parametrize("phase", [lambda model: model, with_gst])
def test_a_message_is_lost_although_the_network_could_delay_it(phase: Any) -> None:
    timers = {"first": to("second", n2="commit"), "second": to("done", n2="commit")}
    protocol = Automata((to("first"), to("waiting")), timers, {("waiting", "commit"): to("done")})
    model = model_of(protocol, ALL_DONE, network=Network(lossy=True, drops=2))

    assert simulate(phase(model), walks=300).violated


@pytest.mark.parametrize("search", [check, simulate])
def test_a_protocol_that_gains_a_step_at_gst_is_refused(search: Any) -> None:
    model = after_gst(
        model_of(Automata((to("busy"),))),
        ALL_DONE,
        protocol=Automata((to("busy"),), {"busy": to("stuck")}),
    )

    with pytest.raises(ModelError) as refusal:
        search(model)

    assert str(refusal.value) == snapshot(
        "scripted: fire timer at n1 is not enabled in the protocol from before GST. after_gst(protocol=...) may only omit steps of that protocol: add this step to it"
    )


def test_the_same_seed_gives_the_same_runs(models: dict[str, Any]) -> None:
    one, other = (simulate(models["asking"], walks=9, seed=5).trace for _ in range(2))

    assert one
    assert one == other


def test_a_rate_of_faults_is_not_ignored() -> None:
    with pytest.raises(UserError) as refusal:
        simulate(working(), fault_one_in=3)

    assert str(refusal.value) == snapshot(
        "each fair run draws its own rate of faults: omit --fault-one-in"
    )


def test_a_goal_that_must_stay_reachable_is_refused_until_it_is_left_out() -> None:
    goal = temporal(Kind.STAYS_REACHABLE)
    model = replace(working(), properties=(ALL_DONE, goal))

    with pytest.raises(ModelError) as refusal:
        simulate(model)

    assert str(refusal.value) == snapshot(
        "model 'scripted': 'stays reachable' depends on every continuation of a state, so random runs cannot check this model. Use `paxiom check`, or leave properties out with --without or --property"
    )
    assert simulate(model, without=[goal.name], walks=3)


def test_existing_code_is_refused_with_the_reason() -> None:
    class Idle(Node):
        def __init__(self, *_: object) -> None:
            pass

    with pytest.raises(ModelError) as refusal:
        simulate(model_of(Objects(Idle, (N1,)), ALL_DONE))

    assert str(refusal.value) == snapshot(
        "model 'scripted': a stored state of existing code may recur although the node does not repeat itself, so random runs cannot check this model. Use `paxiom check`, or leave properties out with --without or --property. To test progress with Run.settle, see \"Test progress\" in docs/liveness/fairness.md"
    )


@pytest.mark.thorough
@pytest.mark.usefixtures("little_work")
@pytest.mark.parametrize("resumes", [False, True])
@pytest.mark.usefixtures("no_defaults")
def test_a_sweep_decides_configurations_that_no_search_exhausts(*, resumes: bool) -> None:
    def model(nodes: Annotated[int, Vary(13, 14)] = 13) -> Model:
        timers = {f"{each}": to("0" if each else "done") for each in range(nodes)}
        restart = {"restarted": to("done")} if resumes else {}
        protocol = Automata(tuple(map(to, timers)), timers | restart)
        return with_gst(model_of(protocol, ALL_DONE, faults=Faults(crashes=1)))

    report = check(model, sweep=True, workers=1)

    assert report.verdict.name == ("PASSED" if resumes else "VIOLATED")


@pytest.mark.thorough
@pytest.mark.parametrize("phase", [lambda model: model, with_gst])
def test_a_stateful_test_ends_with_a_fair_run(phase: Any) -> None:
    run_machine(machine_of(phase(working(faults=Faults(crashes=1)))), 5)
    with pytest.raises(Violated, match="eventually"):
        run_machine(machine_of(phase(working(resumes=False, faults=Faults(crashes=1)))))


@pytest.mark.thorough
def test_a_stateful_test_that_has_reached_gst_continues_from_there() -> None:
    @initialize()
    def stabilize(self: ProtocolMachine) -> None:
        self.run.stabilize()

    stuck = with_gst(model_of(Automata((to("busy"),), {"busy": to("stuck")}), ALL_DONE))

    with pytest.raises(Violated, match="eventually"):
        run_machine(machine_of(stuck, stabilize=stabilize, branch=None), 3)


def test_a_stateful_test_fails_if_no_run_was_decided(models: dict[str, Any]) -> None:
    with pytest.raises(AssertionError) as failed:
        run_machine(machine_of(models["counting"]), 3)

    assert str(failed.value) == snapshot(
        """\
counting: 'somebody goes' was still pending in a fair run that reached no cycle
If that is intended, add this to Machine:
  accepted_findings = ('undecided liveness',)\
"""
    )
