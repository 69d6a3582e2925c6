"""A saved trace fits its own model, whichever properties were selected when it was saved."""

from pathlib import Path

import pytest

from paxiom import Run as ModelRun
from paxiom import check, replay
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.traces import files
from paxiom.model_check.traces.viewer.session import Session
from support.helpers.command import Run
from support.helpers.generated_tests import execute

DEPOSIT = '''
from paxiom import *

class Deposit(Protocol):
    """The bank credits each copy of a deposit, and the client ignores the receipts."""

    nodes = "client", "bank"

    def start(self, node):
        return Step((node, 0), [Send("bank", "deposit")] if node == "client" else [])

    def receive(self, state, source, message):
        name, balance = state
        if name == "bank" and balance < 3:
            return Step((name, balance + 1), [Send("client", "receipt")])

@always(Subject.NODES)
def at_most_twice(nodes):
    return nodes["bank"][1] <= 2

@reachable(Subject.NODES)
def second_copy(nodes):
    return nodes["bank"][1] == 2

@eventually(Subject.NODES)
def credited(nodes):
    return nodes["bank"][1] >= 1

def model(*, progress: str = "none"):
    network = Network(delivery=Delivery.DUPLICATING)
    temporal = (credited,) if progress == "always" else ()
    model = Model(protocol=Deposit(), properties=(at_most_twice, second_copy, *temporal), network=network)
    if progress.endswith("GST"):
        return after_gst(model, credited, empty_at_gst=progress == "empty at GST")
    return model
'''


@pytest.mark.parametrize(
    "selection",
    [
        "--property at-most-twice",
        "--property second-copy",
        "--without second-copy",
        "--property at-most-twice --deadlock",
    ],
)
@pytest.mark.parametrize("progress", ["always", "after GST", "empty at GST", "none"])
def test_a_trace_with_a_duplicate_fits_every_tool(
    paxiom: Run, progress: str, selection: str
) -> None:
    """Only a model with a temporal property marks the second delivery as a duplicate."""
    Path("deposit.py").write_text(DEPOSIT)
    options = "--progress", progress
    paxiom("check", "deposit.py", *options, *selection.split(), "--trace", "trace.json")
    trace = files.load(Path("trace.json"))
    violated = trace.property.name if trace.property else None
    model = find("deposit.py").model(*options)

    replayed = paxiom("replay", "trace.json", "deposit.py", *options)
    assert replayed.code == int(bool(violated)), replayed.err
    assert "differ" not in replayed.out

    session = Session(model, trace)  # what paxiom explore serves
    assert session.opened
    assert len(session.opened["path"]) == len(trace.steps)
    assert all("left out" in note for note in session.notes)

    assert len(ModelRun.load(trace, model)) == len(trace.steps)

    if violated:
        script = paxiom("show", "trace.json", "--format", "test").out
        with pytest.raises(AssertionError, match=f"^VIOLATED .*{violated}"):
            execute(script, model)


RESEND = '''
from paxiom import *

class Resend(Protocol):
    """A client sends the same request again after its reply, and then another request."""

    nodes = "client", "server"

    def start(self, node):
        return Step((node, 0))

    def timers(self, state):
        return ["send"] if state in [("client", 0), ("client", 2), ("client", 3)] else []

    def fire(self, state, timer):
        return Step(("client", state[1] + 1), [Send("server", "get" if state[1] < 3 else "put")])

    def receive(self, state, source, message):
        if (state, message) == (("server", 0), "get"):
            return Step(("server", 1), [Send("client", "value")])
        if (state[1], message) in [(1, "value"), (1, "put")]:
            return Step((state[0], 2))

@always(Subject.NETWORK)
def get_is_in_flight(nodes, messages):
    return nodes["client"][1] != 3 or any(envelope.message == "get" for envelope in messages)

@always(Subject.NODES)
def no_put(nodes):
    return nodes["server"][1] < 2

@at_terminal_states(Subject.NODES)
def answered(nodes):
    return True

def model(*, capacity: int = 0, lossy: bool = False, gst: bool = False):
    network = Network(delivery=Delivery.DUPLICATING, lossy=lossy, capacity=capacity or None)
    model = Model(protocol=Resend(), properties=(get_is_in_flight, no_put), network=network)
    if gst:
        return after_gst(model, answered)
    return Model(protocol=Resend(), properties=(*model.properties, answered), network=network)
'''


@pytest.mark.parametrize("phase", [(), ("--gst",)], ids=["one phase", "GST"])
@pytest.mark.parametrize(
    ("network", "name"),
    [
        (("--lossy",), "get is in flight"),
        (("--capacity=2",), "no put"),
        (("--capacity=1", "--lossy"), "no put"),
    ],
)
def test_a_trace_that_sends_a_message_again_fits_every_tool(
    tmp_path: Path, phase: tuple[str, ...], network: tuple[str, ...], name: str
) -> None:
    """With a temporal property, the message is then in flight beside its own duplicate."""
    (tmp_path / "resend.py").write_text(RESEND)
    model = find(str(tmp_path / "resend.py")).model(*phase, *network)
    trace = check(model, properties=[name]).trace
    assert trace

    assert replay(model, trace).violated == name
    session = Session(model, trace)
    assert session.violation
    is_left_out = "answered" not in {prop.name for prop in session.model.all_properties}
    assert ["left out answered" in note for note in session.notes] == [True] * is_left_out
    assert ModelRun.load(trace, model).violated == name


def test_a_search_from_a_loaded_trace_names_the_property_that_it_lacks(tmp_path: Path) -> None:
    (tmp_path / "resend.py").write_text(RESEND)
    model = find(str(tmp_path / "resend.py")).model()
    trace = check(model, properties=["no put"]).trace
    assert trace

    report = check(ModelRun.load(trace, model), properties=["get is in flight"])

    assert any(
        condition.label == "left out" and "answered" in condition.text
        for condition in report.conditions
    )
