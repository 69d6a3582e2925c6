"""A saved trace fits its own model, whichever properties were selected when it was saved."""

from pathlib import Path

import pytest

from paxiom import Run as ModelRun
from paxiom.model_check.report.trace import files
from paxiom.model_check.report.viewer.session import Session
from paxiom.model_check.target import find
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
    assert (len(session.opened["path"]), session.notes) == (len(trace.steps), [])

    assert len(ModelRun.load(trace, model)) == len(trace.steps)

    if violated:
        script = paxiom("show", "trace.json", "--format", "test").out
        with pytest.raises(AssertionError, match=f"^VIOLATED .*{violated}"):
            execute(script, model)
