"""Runs that go on for ever: recorded, shown, exported, replayed and shrunk."""

from dataclasses import replace
from pathlib import Path
from runpy import run_path
from typing import Any

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.paxos import Accepted, Paxos, Server
from paxiom.impl.protocol import Step
from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.analyses.replay import replay
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.reference import explore
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Delivery, Model, Network
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.raft.elections import raft_elections
from paxiom.model_check.testing.saved_run import require_holds
from paxiom.model_check.traces.files import parse
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.messages import messages_of
from paxiom.model_check.view.export.itf import to_itf
from support.checkout import SOURCE
from support.command import Run, write
from support.lassos import FOR_EVER
from support.traces import as_json, read


class Deaf(Paxos):
    """A proposer that does not notice votes."""

    def receive(self, state: Server, source: NodeId, message: Any) -> Step[Server] | None:
        return None if isinstance(message, Accepted) else super().receive(state, source, message)


@pytest.fixture(scope="module")
def models() -> dict[str, Any]:
    """The models in the user's file."""
    found: dict[str, Any] = {}
    exec(FOR_EVER, found)  # noqa: S102 - our own file
    return found


def shown(model: Model) -> TraceDocument:
    """Return the run that a check shows."""
    trace = record_of(model, explore(model)).trace
    assert trace is not None
    return trace


def test_a_loop_is_recorded_with_what_fairness_asks_of_it(models: dict[str, Any]) -> None:
    loop = shown(models["polite"]).cycle

    assert loop is not None
    assert (loop.first, loop.raises) == (1, False)
    assert [(each.node, each.taken) for each in loop.constraints] == [("n2", 1), ("n1", 2)]


def test_a_message_that_comes_too_late_does_not_have_to_arrive() -> None:
    """Split votes: by the time that it could arrive, n2 stands itself (RAFT §5.2)."""
    loop = shown(raft_elections(nodes=2)).cycle

    assert loop is not None
    assert loop.raises
    assert [(each.action, each.node, each.taken, each.disabled) for each in loop.constraints] == [
        ("fire election", "n1", 3, None),
        ("fire election", "n2", 4, None),
        ("receive RequestVote", "n2", None, 4),
    ]


def test_a_run_that_ends_needs_no_step(models: dict[str, Any]) -> None:
    """The question or the answer is lost, and nobody asks again."""
    document = shown(models["asking"]())
    loop = document.cycle

    assert loop is not None
    assert loop.first == len(document.steps) + 1
    assert loop.constraints == []


def test_a_run_out_of_the_bounds_says_which(models: dict[str, Any]) -> None:
    document = shown(models["counting"])

    assert (document.verdict, document.bound, document.cycle) == (
        "INCONCLUSIVE",
        "counts <= 2",
        None,
    )
    assert document.property is not None
    assert document.property.name == "somebody goes"
    assert [each.value for each in document.evidence] == [3]


# --- replayed ----------------------------------------------------------------------------------


@pytest.mark.parametrize("name", ["polite", "asking"])
def test_a_loop_is_replayed_and_still_violates(models: dict[str, Any], name: str) -> None:
    model = models[name]
    model = model if isinstance(model, Model) else model()

    assert replay(model, shown(model)) == explore(model).violation


@pytest.mark.parametrize("name", ["they pass", "nobody gives up", "there is hope"])
def test_what_a_replay_can_tell_of_each_kind(name: str) -> None:
    """Of settling and dead ends, the same as the search; not whether anything can still follow."""
    make = run_path(str(SOURCE / "examples" / "corridor.py"))["model"]
    model = make(losses=1)
    model = replace(model, properties=tuple(each for each in model.properties if each.name == name))
    found = explore(model).violation

    if name == "there is hope":
        with pytest.raises(TraceMismatchError, match="ask paxiom check"):
            replay(model, shown(model))
    else:
        assert replay(model, shown(model)) == found


def test_a_loop_that_does_not_close_is_refused(models: dict[str, Any]) -> None:
    document = as_json(shown(models["polite"]))
    del document["steps"][1]

    with pytest.raises(TraceMismatchError, match="step 1 does not lead back"):
        replay(models["polite"], read(document))


def test_a_loop_that_leaves_out_what_must_happen_is_refused(models: dict[str, Any]) -> None:
    """With a timer that asks again, the run that waits is not fair."""
    document, better = shown(models["asking"]()), models["asking"](patient=False)

    with pytest.raises(TraceMismatchError, match="not fair: 'fire again' at n1 is possible"):
        replay(better, document)


def test_a_timer_that_is_possible_now_and_then_must_fire(models: dict[str, Any]) -> None:
    """A message need not arrive if it cannot at times; a timer must fire all the same."""
    document = shown(models["moody"])

    assert document.cycle is not None
    assert document.cycle.first < len(document.steps)
    assert explore(models["impatient"]).verdict is Verdict.HOLDS
    with pytest.raises(TraceMismatchError, match="not fair: 'fire leave' at n1 is possible"):
        replay(models["impatient"], document)


def test_a_step_that_changes_nothing_is_none(models: dict[str, Any]) -> None:
    """It does not have to be taken, and taking it again and again is no loop."""
    model = models["tired"]
    document = shown(model)
    repeated = as_json(document)
    repeated["cycle"]["first"] = 1

    assert document.cycle is not None
    assert document.cycle.first == 2
    assert replay(model, document) == explore(model).violation
    with pytest.raises(TraceMismatchError, match="step 1 does not lead back"):
        replay(model, read(repeated))


def test_a_loop_without_one_of_its_steps_owes_it(models: dict[str, Any]) -> None:
    """Staying where the run begins, with a message on its way."""
    document = as_json(shown(models["polite"]))
    document["steps"] = []

    with pytest.raises(TraceMismatchError, match="'receive after you' at n2 is possible"):
        replay(models["polite"], read(document))


# --- the command -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "code", "says"),
    [
        ("reliable", 0, "HOLDS  asking: in every reachable state and fair behaviour"),
        ("polite", 1, "VIOLATED  polite: somebody goes: steps 1 and 2 repeat forever (lasso)"),
        ("asking", 1, "VIOLATED  asking: somebody goes: stuttering after step 1"),
        (
            "counting",
            3,
            "INCONCLUSIVE  counting: somebody goes: still pending when a behaviour leaves the bounds",
        ),
    ],
)
def test_the_verdict_says_how_the_run_goes_on(paxiom: Run, name: str, code: int, says: str) -> None:
    ran = paxiom("check", f"{write('mine.py', FOR_EVER)}:{name}")

    assert ran.code == code
    assert ran.out.startswith(says)


def test_a_saved_loop_is_shown_replayed_and_shrunk(paxiom: Run) -> None:
    target = f"{write('mine.py', FOR_EVER)}:polite"
    paxiom("check", target, "--trace", "run.json")

    for view in ("lanes", "details"):
        assert (
            "steps 1 and 2 repeat forever (lasso):\n"
            in paxiom("trace", "show", "run.json", "--detail", view).out
        )
    assert paxiom("trace", "replay", "run.json", target).code == 1
    assert paxiom("trace", "shrink", "run.json", target).code == 0


def test_a_loop_becomes_a_test_that_fails_until_it_is_gone(
    paxiom: Run, models: dict[str, Any]
) -> None:
    target = f"{write('mine.py', FOR_EVER)}:asking"
    paxiom("check", target, "--trace", "run.json")
    assert paxiom("trace", "show", "run.json", "-o", "test_it.py").code == 0
    document = parse("run.json", Path("test_it.json").read_bytes())

    with pytest.raises(AssertionError, match="stuttering after step"):
        require_holds(models["asking"](), document)
    require_holds(models["asking"](patient=False), document)


def test_a_loop_is_shrunk_to_the_smallest_bounds(paxiom: Run) -> None:
    """One loss instead of two; the run that shows it is closed and fair as well."""
    target = f"{write('mine.py', FOR_EVER)}:asking"
    paxiom("check", target, "--drops=2", "--trace", "run.json")
    ran = paxiom("trace", "shrink", "run.json", target, "--only=drops", "--trace", "less.json")

    assert ran.code == 0
    assert "drops  2 -> 1        0: holds" in ran.out
    assert paxiom("trace", "replay", "less.json", target).code == 1


def test_a_run_out_of_the_bounds_is_replayed_with_exit_code_3(paxiom: Run) -> None:
    target = f"{write('mine.py', FOR_EVER)}:counting"
    paxiom("check", target, "--trace", "run.json")
    ran = paxiom("trace", "replay", "run.json", target)

    assert (ran.code, ran.out) == (3, "somebody goes is still pending: 3 steps of counting\n")


@pytest.mark.parametrize(("name", "index"), [("polite", 1), ("asking", 1), ("counting", None)])
def test_itf_says_to_which_state_the_last_one_leads(
    models: dict[str, Any], name: str, index: int | None
) -> None:
    """The loop "ends in the last state" (ADR-015 of Apalache)."""
    model = models[name]
    written = to_itf(shown(model if isinstance(model, Model) else model()))

    assert written.get("loop") == index


def test_a_loop_on_a_calm_network_is_replayed() -> None:
    """A node that hears no votes proposes again and again; its rounds rise."""
    model = paxos(protocol=Deaf, nodes=2, ballots=1, value_count=1, liveness=True)
    document = shown(model)
    loop = document.cycle

    assert document.gst is not None
    assert loop is not None
    assert loop.first > document.gst
    assert loop.raises
    assert [each.taken for each in loop.constraints] == [
        *range(loop.first, len(document.steps) + 1)
    ]
    again = replay(unbounded(model, len(document.steps)), document)
    assert again is not None
    assert again.name == "termination"


@pytest.mark.thorough
def test_messages_that_a_calm_network_has_lost_are_not_in_the_way() -> None:
    """On a FIFO network, they would arrive before all others."""
    bug = zoo.bug("V01")  # its run begins with a message that is lost
    in_order = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)
    model = bug.model(protocol=bug.protocol, **{**bug.wrong, **bug.found_at, "network": in_order})
    document = record_of(model, engine.explore(model)).trace
    assert document is not None
    again = replay(unbounded(model, len(document.steps)), document)

    assert document.gst is not None
    assert again is not None
    assert document.property is not None
    assert again.name == document.property.name
    in_flight = [each for each in messages_of(document)[0] if each.fate == "in flight"]
    assert any(each.sent[0] <= document.gst for each in in_flight)
