"""Lassos: recording, displaying, exporting, replaying and shrinking them."""

from dataclasses import replace
from runpy import run_path
from typing import Any

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.paxos import Accepted, Paxos, Server
from paxiom.impl.protocol import Step
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.protocols.raft.elections import raft_elections
from paxiom.model_check.report.search import search_report
from paxiom.model_check.traces.export.itf import to_itf
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.messages import messages_of
from support.helpers.bounded_replay import replay
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, write
from support.helpers.generated_tests import execute
from support.helpers.trace_json import as_json, read
from support.models.fault_free import paxos
from support.models.liveness_file import FOR_EVER
from support.models.mutants import mutant_named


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
    """Return the trace that a check reports."""
    trace = search_report(model, explore(model, Options(reduce=False))).trace
    assert trace is not None
    return trace


def test_a_cycle_is_recorded_with_its_fairness_constraints(models: dict[str, Any]) -> None:
    loop = shown(models["polite"]).cycle

    assert loop is not None
    assert (loop.first, loop.raises) == (1, False)
    assert [(each.node, each.taken) for each in loop.constraints] == [("n2", 1), ("n1", 2)]


def test_a_message_that_comes_too_late_does_not_have_to_arrive() -> None:
    """Split votes: by the time it could arrive, n2 is a candidate itself (RAFT §5.2)."""
    loop = shown(raft_elections(nodes=2)).cycle

    assert loop is not None
    assert loop.raises
    assert [(each.action, each.node, each.taken, each.disabled) for each in loop.constraints] == [
        ("fire election", "n1", 3, None),
        ("fire election", "n2", 4, None),
        ("receive RequestVote", "n2", None, 4),
    ]


def test_a_stuttering_lasso_has_no_constraints(models: dict[str, Any]) -> None:
    """The request or the response is lost, and nobody retries."""
    document = shown(models["asking"]())
    loop = document.cycle

    assert loop is not None
    assert loop.first == len(document.steps) + 1
    assert loop.constraints == []


def test_a_trace_that_leaves_the_bounds_names_the_bound(models: dict[str, Any]) -> None:
    document = shown(models["counting"])

    assert (document.verdict, document.bound, document.cycle) == (
        "INCOMPLETE",
        "counts <= 2",
        None,
    )
    assert document.property is not None
    assert document.property.name == "somebody goes"
    assert [each.value for each in document.evidence] == [3]


# --- replayed ----------------------------------------------------------------------------------


@pytest.mark.parametrize("name", ["polite", "asking"])
def test_a_replayed_lasso_still_violates(models: dict[str, Any], name: str) -> None:
    model = models[name]
    model = model if isinstance(model, Model) else model()

    assert replay(model, shown(model)) == explore(model, Options(reduce=False)).violation


@pytest.mark.parametrize("name", ["they pass", "no deadlock", "passing stays possible"])
def test_replay_of_each_temporal_operator(name: str) -> None:
    """Replay agrees with the search on <>[]P and terminal states; reachability needs a search."""
    make = run_path(str(SOURCE / "examples" / "tla" / "corridor.py"))["model"]
    model = make(losses=1)
    model = replace(model, properties=tuple(each for each in model.properties if each.name == name))
    found = explore(model, Options(reduce=False)).violation

    if name == "passing stays possible":
        with pytest.raises(TraceMismatchError, match="use `paxiom check`"):
            replay(model, shown(model))
    else:
        assert replay(model, shown(model)) == found


def test_a_cycle_that_does_not_close_is_rejected(models: dict[str, Any]) -> None:
    document = as_json(shown(models["polite"]))
    del document["steps"][1]

    with pytest.raises(TraceMismatchError, match="step 1 does not lead back"):
        replay(models["polite"], read(document))


def test_an_unfair_cycle_is_rejected(models: dict[str, Any]) -> None:
    """With a retry timer, the behaviour that waits forever is not fair."""
    document, better = shown(models["asking"]()), models["asking"](patient=False)

    with pytest.raises(TraceMismatchError, match="not fair: 'fire again' at n1 is enabled"):
        replay(better, document)


def test_a_timer_that_is_enabled_infinitely_often_must_fire(models: dict[str, Any]) -> None:
    """Deliveries are only weakly fair, but this timer is strongly fair."""
    document = shown(models["moody"])

    assert document.cycle is not None
    assert document.cycle.first < len(document.steps)
    assert explore(models["impatient"], Options(reduce=False)).verdict is Verdict.HOLDS
    with pytest.raises(TraceMismatchError, match="not fair: 'fire leave' at n1 is enabled"):
        replay(models["impatient"], document)


def test_a_stuttering_step_is_not_an_action(models: dict[str, Any]) -> None:
    """Fairness does not require it, and repeating it does not form a cycle."""
    model = models["tired"]
    document = shown(model)
    repeated = as_json(document)
    repeated["cycle"]["first"] = 1

    assert document.cycle is not None
    assert document.cycle.first == 2
    assert replay(model, document) == explore(model, Options(reduce=False)).violation
    with pytest.raises(TraceMismatchError, match="step 1 does not lead back"):
        replay(model, read(repeated))


def test_a_cycle_that_omits_an_enabled_step_is_unfair(models: dict[str, Any]) -> None:
    """The behaviour stutters in its initial state while a message is in flight."""
    document = as_json(shown(models["polite"]))
    document["steps"] = []

    with pytest.raises(TraceMismatchError, match="'receive after you' at n2 is enabled"):
        replay(models["polite"], read(document))


# --- the command -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "code", "says"),
    [
        ("reliable", 0, "HOLDS asking: 1 property, in every reachable state and fair behaviour"),
        ("polite", 1, "VIOLATED polite: somebody goes: steps 1 and 2 repeat forever (lasso)"),
        ("asking", 1, "VIOLATED asking: somebody goes: stuttering after step 1"),
        (
            "counting",
            3,
            "INCOMPLETE counting: somebody goes: still pending when a behaviour leaves",
        ),
    ],
)
def test_the_verdict_describes_how_the_behaviour_continues(
    paxiom: Run, name: str, code: int, says: str
) -> None:
    ran = paxiom("check", f"{write('mine.py', FOR_EVER)}:{name}")

    assert ran.code == code
    assert " ".join(ran.out.split()).startswith(says)


def test_a_saved_lasso_is_shown_and_replayed(paxiom: Run) -> None:
    target = f"{write('mine.py', FOR_EVER)}:polite"
    paxiom("check", target, "--trace", "run.json")

    for view in ("relevant", "full"):
        assert (
            "steps 1 and 2 repeat forever (lasso):\n"
            in paxiom("show", "run.json", "--detail", view).out
        )
    assert paxiom("replay", "run.json", target).code == 1


@pytest.mark.thorough
def test_a_lasso_exports_as_a_test_that_fails_until_it_is_fixed(
    paxiom: Run, models: dict[str, Any]
) -> None:
    target = f"{write('mine.py', FOR_EVER)}:asking"
    paxiom("check", target, "--trace", "run.json")
    script = paxiom("show", "run.json", "--format=test").out

    with pytest.raises(AssertionError, match="stuttering after step"):
        execute(script)
    fixed = models["asking"](patient=False)  # it has no bound, so no search of it ends
    limited = script.replace("max_states=100_000", "max_states=10")
    limited = limited.replace('"constants.patient": True', '"constants.patient": False')
    with pytest.raises(AssertionError, match=r"(?s)add diverges_at=1.*the cycle is not fair"):
        execute(limited, fixed)
    execute(limited.replace("near=", "diverges_at=1, near="), fixed)


def test_a_trace_that_leaves_the_bounds_replays_with_exit_code_3(paxiom: Run) -> None:
    target = f"{write('mine.py', FOR_EVER)}:counting"
    paxiom("check", target, "--trace", "run.json")
    ran = paxiom("replay", "run.json", target)

    assert ran.code == 3
    assert ran.out == 'INCOMPLETE  counting: "somebody goes" is still pending after these 3 steps\n'
    assert paxiom("show", "run.json").out.startswith('Undecided trace for "somebody goes": 3 steps')


@pytest.mark.parametrize(("name", "index"), [("polite", 1), ("asking", 1), ("counting", None)])
def test_itf_records_the_start_of_the_cycle(
    models: dict[str, Any], name: str, index: int | None
) -> None:
    """The loop "ends in the last state" (ADR-015 of Apalache)."""
    model = models[name]
    written = to_itf(shown(model if isinstance(model, Model) else model()))

    assert written.get("loop") == index


@pytest.mark.thorough
def test_a_lasso_after_gst_is_replayed() -> None:
    """A node that receives no votes proposes forever, in ever higher rounds."""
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
def test_messages_lost_at_gst_do_not_block_a_queue() -> None:
    """On a FIFO network, they would arrive before all others."""
    mutant = mutant_named(
        "raft-pre-vote.IgnoresOtherTerms"
    )  # its trace begins with a message that is lost
    in_order = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)
    model = mutant.model(protocol=mutant.protocol, **{**mutant.arguments, "network": in_order})
    document = search_report(model, engine.explore(model)).trace
    assert document is not None
    again = replay(unbounded(model, len(document.steps)), document)

    assert document.gst is not None
    assert again is not None
    assert document.property is not None
    assert again.name == document.property.name
    lost = [each for each in messages_of(document)[0] if each.fate == "lost" and not each.ends]
    assert any(each.sent[0] <= document.gst for each in lost)
