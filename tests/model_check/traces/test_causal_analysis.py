"""Causal analysis of a trace: the fates of messages, causes, and the relevant steps."""

import json
import re
from collections import Counter
from dataclasses import dataclass

import msgspec
import pytest
from hypothesis import given

from paxiom import NodeId, Protocol, Send, Step, Subject, after_gst, always, check, node_ids
from paxiom.model_check.base.json_values import Json
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.causal_analysis import CausalAnalysis, analyse_trace
from paxiom.model_check.traces.files import TraceFileError, dumps, parse
from paxiom.model_check.traces.format import InFlightRecord, StepRecord, TraceDocument
from paxiom.model_check.traces.messages import END_OF_STREAM
from paxiom.model_check.traces.recording import behaviour_document, trace_document
from support.helpers.causal_cone import replay_causal_cone
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json, read
from support.models import trace_features
from support.models.fault_free import paxos
from support.models.mutants import mutant_named
from support.models.random.protocols import random_models
from support.models.random.traces import runs


def in_flight(analysis: CausalAnalysis, model: Model, step: int) -> Counter[str]:
    """Count the messages in flight after a step, according to the analysis."""
    stays = model.network.delivery is Delivery.DUPLICATING
    return Counter(
        written(each.source, each.to, each.body)
        for each in analysis.messages
        if each.sent[0] <= step
        and not any(
            end.step <= step and not (stays and end.outcome == "delivered") for end in each.ends
        )
    )


def written(*parts: Json) -> str:
    return json.dumps(parts, sort_keys=True)


@pytest.mark.thorough
@given(runs())
def test_the_messages_of_a_story_are_those_in_flight(run: tuple[Model, Trace]) -> None:
    """After every step, on every network; the document takes them from the states."""
    model, trace = run
    document = behaviour_document(model, trace)
    analysis = analyse_trace(document)

    flights = [document.initial.flight, *(step.flight for step in document.steps)]
    for number, copies in enumerate(flights):
        flight = Counter[str]()
        for each in copies:
            flight[written(each.source, each.to, each.message)] += each.copies
        # No state follows a handler that raises, so its step shows the messages before it.
        raised = number > 0 and document.steps[number - 1].error is not None
        assert in_flight(analysis, model, number - raised) == flight


@pytest.mark.thorough
@given(runs())
def test_every_step_has_its_messages_and_comes_after_its_causes(
    run: tuple[Model, Trace],
) -> None:
    model, trace = run
    document = behaviour_document(model, trace)
    analysis = analyse_trace(document)

    for causal_step, step in zip(analysis.causal_steps, document.steps, strict=True):
        assert all(1 <= cause < causal_step.number for cause in causal_step.causes)
        assert causal_step.relevant
        sent = (analysis.messages[number - 1] for number in causal_step.sent)
        assert {each.to for each in sent if each.body != END_OF_STREAM} == {
            each["to"] for each in step.effects if each["$"] == "Send"
        }
        if causal_step.received is not None:
            message = analysis.messages[causal_step.received - 1]
            assert (message.source, message.to) == (step.source, step.node)
            assert message.body == step.message
            assert causal_step.number in [end.step for end in message.ends]


@pytest.mark.thorough
@given(random_models(max_states=100))
def test_the_steps_that_matter_violate_the_property_alone(model: Model) -> None:
    violation = explore(model, Options(symmetry=False)).violation
    if violation is not None and violation.trace.steps:
        assert replay_causal_cone(model, violation) is not None


@dataclass(frozen=True)
class Countdown(Protocol[int | None, str]):
    """The first node starts to count ticks, and tells the others to. An idle clock changes nothing."""

    nodes: tuple[NodeId, ...]
    ticks: int

    def start(self, node: NodeId) -> Step[int | None]:
        return Step(-1 if node == self.nodes[0] else None)

    def timers(self, left: int | None) -> tuple[str, ...]:
        return ("begin",) if left == -1 else ()

    def fire(self, left: int | None, timer: object) -> Step[int | None]:
        return Step(self.ticks, [Send(self.nodes[1], "begin")])

    def receive(self, left: int | None, source: NodeId, message: str) -> Step[int | None]:
        return Step(self.ticks)

    def tick(self, left: int | None) -> Step[int | None]:
        return Step(left - 1 if left and left > 0 else left)


@pytest.mark.parametrize("skew", [1, 2])
@pytest.mark.parametrize("nodes", [2, 3])
@pytest.mark.parametrize("lead", [1, 2])
def test_the_ticks_that_let_another_clock_advance_matter(skew: int, nodes: int, lead: int) -> None:
    @always(Subject.NODES)
    def expires_first(left: tuple[int | None, ...]) -> bool:
        return left[1] != 0 or (left[0] or 0) < lead

    model = Model(protocol=Countdown(node_ids(nodes), 4), properties=(expires_first,), skew=skew)
    violation = explore(model, Options(reduce=False)).violation

    assert violation
    assert replay_causal_cone(model, violation)


def test_after_gst_a_delivery_that_a_timer_waits_for_matters() -> None:
    @always(Subject.NODES)
    def keeps_counting(left: tuple[int | None, ...]) -> bool:
        return left[0] != 0

    before = Model(
        protocol=Countdown(node_ids(2), 1), properties=(), skew=1, timer_budgets={"begin": 0}
    )
    trace = check(after_gst(before, keeps_counting)).trace

    assert trace
    assert "receive begin" in [step.action for step in trace.steps]
    assert all(step.relevant for step in analyse_trace(trace).causal_steps)


# --- fixed cases -------------------------------------------------------------------------------


def document_of(model: Model) -> TraceDocument:
    violation = explore(model).violation
    assert violation is not None
    return trace_document(model, violation)


@pytest.fixture(scope="module")
def p03() -> TraceDocument:
    return document_of(mutant_named("paxos.VotesDespitePromise").mutant_model())


@pytest.mark.thorough
def test_a_document_lists_what_each_state_violates_and_satisfies(p03: TraceDocument) -> None:
    names = [each.name for each in p03.properties]
    decided = [step.number for step in p03.steps if step.examples]

    assert names == ["agreement", "validity", "integrity", "some decision"]
    assert p03.initial.violates == p03.initial.examples == []
    assert [step.number for step in p03.steps if step.violates] == [18]
    assert p03.steps[-1].violates == ["agreement"]
    assert len(decided) == 1
    assert "$" in p03.steps[decided[0] - 1].effects[-1]


@pytest.mark.thorough
def test_a_document_lists_what_is_violated_after_gst() -> None:
    run = mutant_trace("raft.StaysCandidate")

    assert run["gst"] == len(run["steps"]) - 1
    assert run["steps"][-1]["violates"] == ["no leader is disrupted"]


@pytest.mark.thorough
def test_a_document_lists_the_quorums_that_a_step_found(p03: TraceDocument) -> None:
    found = {step.number: step.quorums for step in p03.steps if step.quorums}

    assert [each.field for analysis in found.values() for each in analysis] == [
        "phase1",
        "phase1",
        "phase2",
        "phase2",
    ]
    assert all(len(each.members) == 2 for analysis in found.values() for each in analysis)


def test_only_a_model_from_the_loader_has_an_origin(p03: TraceDocument) -> None:
    correct = paxos(nodes=2, ballots=1)

    assert p03.origin is not None
    assert (p03.origin.target, p03.origin.options) == ("paxos", {"mutant": "VotesDespitePromise"})
    assert behaviour_document(correct, Trace(next(initial_states(correct)), ())).origin is None


def test_a_story_explains_which_quorums_decided_and_where_they_meet(p03: TraceDocument) -> None:
    """Two ballots decide two values; the second vote of the node in both is the mutant's."""
    first, *rest = analyse_trace(p03).why
    decided = [step for step in p03.steps if step.effects[-1:] and "Decide" in str(step)]
    members = [set(step.quorums[-1].members) for step in decided]

    assert p03.property is not None
    assert first == p03.property.explanation == "n1 decided b; n2 decided a."
    for step, description in zip(decided, rest, strict=False):
        assert description.startswith(f"At step {step.number}, {step.node} reaches a quorum ")
        assert " (phase2): it has Accepted(Vote(" in description
    meeting = rest[len(decided) :]
    assert [each.split(",")[0] for each in meeting] == [
        f"Both quorums contain {node}" for node in sorted(members[0] & members[1])
    ]
    for description in meeting:
        for number in map(int, re.findall(r"at step (\d+)", description)):
            voter = p03.steps[number - 1]
            assert voter.node in members[0] & members[1]
            assert {"$": "Accepted"}.items() <= voter.effects[-1]["message"].items()


@pytest.mark.thorough
def test_quorums_that_do_not_meet_are_named() -> None:
    """Two of three nodes vote for a value, and the third alone is the next quorum."""
    document = document_of(mutant_named("paxos.DisjointQuorums").mutant_model())
    found = {
        str(each.members).replace("'", "")
        for step in document.steps
        for each in step.quorums
        if each.field == "phase1"
    }
    last = analyse_trace(document).why[-1]

    assert last.startswith("A quorum (phase1) that n")
    assert " shares no node with " in last
    assert any("{" + each[1:-1] + "}, shares" in last for each in found)


@pytest.mark.thorough
def test_a_voter_that_counts_itself_has_sent_nothing() -> None:
    why = analyse_trace(document_of(mutant_named("raft.ForgetsVote").mutant_model())).why

    assert " both became leader in term 1." in why[0]
    assert all(each.endswith(" and counts itself.") for each in why[1:3])
    assert re.search(r" counted itself at step \d and sent n", why[3])


def test_a_trace_that_violates_nothing_is_a_document_too() -> None:
    model = paxos(nodes=2, ballots=1)
    document = behaviour_document(model, Trace(next(initial_states(model)), ()))

    assert parse("run.json", dumps(document).encode()) == document
    assert (document.verdict, document.property, document.evidence) == ("EXAMPLE", None, [])
    assert analyse_trace(document).nodes == ("n1", "n2")


@pytest.mark.parametrize(
    ("delivery", "ends", "fate"),
    [
        (Delivery.ONCE, [("Deliver", 1)], "delivered"),
        (Delivery.DUPLICATING, [("Deliver", 1), ("Deliver", 2)], "duplicated"),
        (Delivery.DUPLICATING, [("Deliver", 1), ("Lose", 2)], "delivered"),
        (Delivery.ONCE, [("Lose", 1)], "lost"),
        (Delivery.FIFO, [("Discard", 1)], "discarded"),
        (Delivery.ONCE, [], "in flight"),
    ],
)
def test_a_message_has_one_fate(delivery: Delivery, ends: list[tuple[str, int]], fate: str) -> None:
    (message,) = analysis(delivery, [("n1", "n2", 1)], ends).messages

    assert (message.fate, message.sent) == (fate, (0,))
    assert [end.step for end in message.ends] == [number for _, number in ends]


def analysis(
    delivery: Delivery, flight: list[tuple[str, str, int]], events: list[tuple[str, int]]
) -> CausalAnalysis:
    """Analyse a made-up trace in which the message 7 is sent to n2, delivered and lost."""
    names = {"Deliver": "receive", "Discard": "discard", "Lose": "lose"}
    network = Network(delivery=delivery)
    model = Model(
        name="made up",
        protocol=trace_features.Counter(),
        properties=(),
        network=network,
    )
    empty = behaviour_document(model, Trace(next(initial_states(model)), ()))
    flying = [
        InFlightRecord(source=source, to=to, message=7, copies=copies)
        for source, to, copies in flight
    ]
    steps = [
        StepRecord(
            number=number,
            node="n2",
            action=f"{names[event]} int",
            event={"$": "Lose" if event == "Lose" else "Deliver"},
            source="n1",
            message=7,
            effects=[],
            fault=None,
            error=None,
            changes=[],
            after=empty.initial.nodes[1],
            flight=[] if number == len(events) else flying,
            history=None,
            shows=None,
            quorums=[],
            violates=[],
            examples=[],
        )
        for event, number in events
    ]
    initial = msgspec.structs.replace(empty.initial, flight=flying)
    return analyse_trace(msgspec.structs.replace(empty, initial=initial, steps=steps))


def test_copies_are_taken_oldest_first_and_a_queue_in_its_order() -> None:
    once = analysis(Delivery.ONCE, [("n1", "n2", 2)], [("Lose", 1), ("Deliver", 2)])
    queue = analysis(Delivery.FIFO, [("n1", "n2", 2)], [("Lose", 1), ("Deliver", 2)])

    assert [each.fate for each in once.messages] == ["lost", "delivered"]
    assert [sorted(each.causes) for each in once.causal_steps] == [[], []]
    assert [sorted(each.causes) for each in queue.causal_steps] == [[], [1]]


def test_a_trace_that_delivers_what_was_never_sent_is_rejected(p03: TraceDocument) -> None:
    document = as_json(p03)
    step = next(step for step in document["steps"] if step["event"]["$"] == "Deliver")
    step["source"] = "n9"

    with pytest.raises(TraceFileError, match=f"step {step['number']} .* not in flight"):
        analyse_trace(read(document))
