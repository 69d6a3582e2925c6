"""Two traces are the same only if all that they record is, from the initial state on."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from paxiom import Delivery, Model, Network, Persist, Run, Send, Step, check
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.traces.files import dumps
from paxiom.model_check.traces.viewer.comparison import Comparison, Difference, compare
from paxiom.model_check.traces.viewer.session import Session
from support.helpers import command
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json, read
from support.models import kinds_of_trace as kinds
from support.models.from_functions import N1, N2, N3, NODES, Scripted, model_of

Document = dict[str, Any]
FLIGHT = "the messages in flight"


def compared(first: Document, second: Document) -> Comparison:
    return compare(read(first), read(second))


def one_step(step: Step[Any], *, node: str = N1, **parts: Any) -> Document:
    """Return the trace in which ``node``, one of three, takes a step."""
    run = Run(model_of(Scripted(lambda *_: step, nodes=NODES), **parts))
    run.fire(node, "a")
    return as_json(run.trace)


def counterexample(model: Model) -> Document:
    trace = check(model, reference=True).trace
    assert trace
    return as_json(trace)


@pytest.mark.parametrize("name", ["paxos.VotesDespitePromise", "raft.CommitsOldTerms"])
def test_a_trace_is_the_same_as_itself(name: str) -> None:
    found = compared(mutant_trace(name), mutant_trace(name))

    assert (found.diverges_at, found.diverges_in) == (None, [])
    assert found.states[0] == found.states[1] == [[]] * (len(mutant_trace(name)["steps"]) + 1)
    assert ["counters" in part for part in found.unrecorded] == [True]


MESSAGE = {"source": N2, "to": N3, "message": "hello", "copies": 2}
INITIAL_EDITS: dict[str, Callable[[Document], object]] = {
    "the status of n2": lambda initial: initial["nodes"][1].update(status="stopped"),
    "the state of n2": lambda initial: initial["nodes"][1].update(state="other", shows="other"),
    "the disk of n3": lambda initial: initial["nodes"][2].update(disk=0),
    "the observation of n1": lambda initial: initial["nodes"][0].update(shows="other"),
    "the status of n3": lambda initial: initial["nodes"].pop(),
    FLIGHT: lambda initial: initial["flight"].append(MESSAGE),
    "the history variable": lambda initial: initial.update(history=[]),
}


@pytest.mark.parametrize("part", INITIAL_EDITS)
def test_each_part_of_the_initial_state_counts(part: str) -> None:
    first, second = one_step(Step("done")), one_step(Step("done"))
    INITIAL_EDITS[part](second["initial"])

    for found in (compared(first, second), compared(second, first)):
        assert (found.diverges_at, found.diverges_in) == (0, [part])
        assert [[difference.part for difference in side[0]] for side in found.states] == [
            [part]
        ] * 2


def test_a_difference_says_which_disk_and_which_messages() -> None:
    first = one_step(Step("done", [Persist(1), Send(N2, "a"), Send(N3, "b")]))
    second = one_step(Step("done", [Persist(2), Send(N2, "a"), Send(N2, "a")]))

    found = compared(first, second)

    assert found.diverges_at == 1
    assert found.diverges_in == ["what the step does", "the disk of n1", FLIGHT]
    assert found.states[0][1] == [
        Difference("the disk of n1", [{"path": "", "before": 1, "after": 2}]),
        Difference(
            FLIGHT,
            [
                {"path": "n1 → n2", "added": ["a"], "removed": []},
                {"path": "n1 → n3", "added": [], "removed": ["b"]},
            ],
        ),
    ]
    assert found.states[1][1][0].changes == [{"path": "", "before": 2, "after": 1}]


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (1, True),
        ([1], [True]),
        ({"$set": [0]}, {"$set": [False]}),
        ({"$": "State", "a": 1}, {"$": "State", "a": 1, "b": 2}),
        ({"$map": [1]}, {"$map": [2]}),
    ],
)
def test_values_that_look_alike_differ(one: object, other: object) -> None:
    first, second = one_step(Step("done")), one_step(Step("done"))
    first["steps"][0]["after"]["state"] = one
    second["steps"][0]["after"]["state"] = other

    whole = Difference("the state of n1", [{"path": "", "before": one, "after": other}])
    assert compared(first, second).states[0] == [[], [whole]]


@pytest.mark.parametrize("delivery", Delivery)
def test_the_order_of_messages_counts_only_in_a_queue(delivery: Delivery) -> None:
    sends = [Send(N2, "a"), Send(N2, "b")]
    network = Network(delivery=delivery)

    found = compared(*(one_step(Step(0, order), network=network) for order in (sends, sends[::-1])))

    assert bool(found.states[0][1]) == (delivery is Delivery.FIFO)


@pytest.mark.parametrize("senders", [True, False])
def test_a_sender_counts_only_if_the_network_carries_it(*, senders: bool) -> None:
    step = Step("idle", [Send(N3, "a")])
    network = Network(senders=senders)

    found = compared(*(one_step(step, node=node, network=network) for node in (N1, N2)))

    assert [difference.part for difference in found.states[0][1]] == ([FLIGHT] if senders else [])


@pytest.mark.parametrize(
    ("edit", "part"),
    [
        ({"cycle": None}, "their ending"),
        ({"cycle": {"first": 1, "raises": False, "constraints": []}}, "their ending"),
        ({"bound": "two payments"}, "their ending"),
        ({"verdict": "INCOMPLETE"}, "their ending"),
        ({"gst": 2}, "whether GST has occurred"),
    ],
)
def test_the_same_steps_may_end_differently(edit: Document, part: str) -> None:
    first = counterexample(kinds.stuttering)

    found = compared(first, first | edit)

    assert (found.diverges_at, found.diverges_in) == (2, [part])


def test_the_messages_that_gst_leaves_count() -> None:
    first = one_step(Step("done", [Send(N2, "a")]))
    first.update(gst=1, flight_at_gst=[])

    found = compared(first, first | {"flight_at_gst": first["steps"][0]["flight"]})

    assert found.diverges_in == ["the messages that GST leaves in flight"]


def test_a_step_that_changes_nothing_still_counts() -> None:
    longer = one_step(Step("idle"))

    found = compared(longer | {"steps": []}, longer)

    assert (found.diverges_at, found.diverges_in) == (1, ["their length"])
    assert found.states[0] == [[], []]


def test_a_value_that_is_recorded_by_its_repr_is_not_said_to_be_equal() -> None:
    trace = one_step(Step("done"))
    trace["steps"][0]["history"] = [{"$repr": "<Ledger object>"}]

    assert "repr" in compared(trace, trace).unrecorded[-1]


@pytest.mark.thorough
def test_a_later_delivery_from_a_byzantine_node_makes_no_earlier_difference() -> None:
    session = Session(pbft(views=1))
    choices = session.choices([])
    path = [next(step["index"] for step in choices if step["fault"] and step["node"] == N1)]
    deliveries = [step["index"] for step in session.choices(path) if step["untrusted"]]
    first, second = (session.document([*path, index]) for index in (deliveries[0], deliveries[-1]))
    assert first.steps[0].flight != second.steps[0].flight

    found = compare(first, second)

    assert found.diverges_at == 2
    assert "Byzantine" in found.unrecorded[-1]


@pytest.mark.parametrize(
    ("other", "titles"),
    [
        ("runs/new/bug.json", ["old/bug.json", "new/bug.json"]),
        ("runs/new/fixed.json", ["bug.json", "fixed.json"]),
        ("runs/old/bug.json", ["1: bug.json", "2: bug.json"]),
    ],
)
def test_the_titles_of_two_files_differ_from_their_start(
    paxiom: command.Run, other: str, titles: list[str]
) -> None:
    files = [Path("runs/old/bug.json"), Path(other).absolute()]
    for file in files:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(dumps(one_step(Step("done"))))

    page = paxiom("show", str(files[0]), "--diff", str(files[1]), "--format=html").out

    assert all(f'"title":{json.dumps(title)}' in page for title in titles)
