"""``--deadlock`` is one ``at_terminal_states`` property, and finds what such a property finds."""

import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    Run,
    Subject,
    UserError,
    after_gst,
    at_terminal_states,
    check,
    replay,
)
from paxiom.model_check.model.deadlock import with_deadlock_freedom
from support.helpers import command
from support.models.ranged_file import ranged
from support.models.transition_tables import Automata, to

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
RESTLESS = {"awake": to("resting"), "resting": to("awake")}
both_explorers = pytest.mark.parametrize("reference", [True, False])


def wake_up(network: Network) -> Model:
    """If the call arrives before n2 has fallen asleep, it sleeps forever."""
    timers, on_message = RESTLESS | {"busy": to("asleep")}, {("asleep", "call"): to("awake")}
    protocol = Automata((to("done", n2="call"), to("busy")), timers, on_message)
    return Model(protocol=protocol, properties=(), network=network)


@both_explorers
@pytest.mark.parametrize(
    "network", [Network(), DUPLICATING, Network(delivery=Delivery.FIFO), Network(lossy=True)]
)
def test_a_lost_wake_up_is_violated_and_replays(network: Network, *, reference: bool) -> None:
    model = wake_up(network)
    report = check(model, deadlock=True, reference=reference)

    assert check(model, reference=reference, accept=["no property"])
    assert (report.violated, report.exit_code) == ("deadlock freedom", 1)
    assert report.trace
    assert replay(model, report.trace).violated == "deadlock freedom"
    assert Run.load(report.trace, model).nodes == {"n1": "done", "n2": "asleep"}


@both_explorers
def test_a_state_from_which_only_a_fault_leads_on_is_a_deadlock(*, reference: bool) -> None:
    protocol = Automata((to("stuck"),), RESTLESS | {"restarted": to("awake")})
    model = Model(protocol=protocol, properties=(), faults=Faults(crashes=1), fair_restarts=True)

    assert check(model, deadlock=True, reference=reference).summary.endswith("the initial state")


@both_explorers
def test_a_state_whose_steps_are_pruned_is_not_a_deadlock(*, reference: bool) -> None:
    bound = Bound("never rests", lambda state: state != "resting")
    model = Model(protocol=Automata((to("awake"),), RESTLESS), properties=(), bounds=(bound,))

    assert check(model, deadlock=True, reference=reference, accept=["no step"])


@both_explorers
def test_a_deadlock_after_gst_is_found(*, reference: bool) -> None:
    restless = Model(protocol=Automata((to("awake"),), RESTLESS), properties=())
    tiring = Automata((to("awake"),), {"awake": to("resting")})

    assert check(after_gst(restless), deadlock=True, reference=reference)
    report = check(after_gst(restless, protocol=tiring), deadlock=True, reference=reference)
    assert report.violated == "deadlock freedom after GST"


def test_another_selected_property_does_not_displace_it() -> None:
    report = check(wake_up(Network()), deadlock=True, properties=["no handler raises"])

    assert report.violated == "deadlock freedom"


def test_a_property_of_the_same_name_does_not_displace_it() -> None:
    @at_terminal_states(Subject.NODES)
    def deadlock_freedom(_nodes: object) -> bool:
        return True

    with pytest.raises(ModelError, match="the same name"):
        check(replace(wake_up(Network()), properties=(deadlock_freedom,)), deadlock=True)


def test_a_search_from_a_run_finds_it_or_is_refused() -> None:
    run, duplicating = Run(wake_up(Network())), Run(wake_up(DUPLICATING))

    assert check(run, deadlock=True).violated == "deadlock freedom"
    with pytest.raises(UserError, match="Give its model an @at_terminal_states property"):
        check(duplicating, deadlock=True)


@pytest.mark.thorough
def test_a_sweep_prints_a_command_that_finds_it_again(paxiom: command.Run) -> None:
    swept = paxiom("check", ranged(), "--sweep", "--workers=1", "--deadlock")
    again = paxiom(*shlex.split(swept.out.partition("To reproduce it:")[2])[1:])

    assert (swept.code, again.code) == (1, 1)
    assert again.out.startswith("VIOLATED  count: deadlock freedom")


@pytest.mark.thorough
def test_freedom_from_deadlock_is_not_vacuous(paxiom: command.Run) -> None:
    model = Path(__file__).parents[2] / "examples" / "tla" / "dining_philosophers.py"

    assert paxiom("check", str(model), "--deadlock", "--strict").code == 0


@pytest.mark.parametrize("present", ["deadlock freedom", "deadlock freedom after GST"])
def test_a_replay_adds_only_the_property_that_the_model_lacks(present: str) -> None:
    """The model has the property in one phase, and the trace violates it in the other."""
    restless = Automata((to("awake"),), RESTLESS)
    tiring = Automata((to("awake"),), {"awake": to("resting")})
    is_late = present == "deadlock freedom"
    model = after_gst(
        Model(protocol=restless if is_late else tiring, properties=()), protocol=tiring
    )
    report = check(model, deadlock=True)
    assert report.trace
    assert report.violated != present

    again = replay(with_deadlock_freedom(model, frozenset({present})), report.trace)

    assert again.violated == report.violated
