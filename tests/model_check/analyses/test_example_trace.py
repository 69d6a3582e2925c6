"""``paxiom trace example``: one trace that satisfies every ``@reachable`` property."""

import pytest

from paxiom.model_check.analyses.example_trace import example_trace
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.raft.partition import raft_partition
from paxiom.model_check.traces.recording import behaviour_document
from support.command import Run, refused
from support.fault_free import raft


def seen(model: Model) -> dict[str, int]:
    """Return the step at which the example trace first satisfies each property."""
    steps = behaviour_document(model, example_trace(model).trace).steps
    return {name: step.number for step in steps for name in step.examples}


def test_each_segment_is_a_shortest_trace() -> None:
    """A timeout, a vote, its arrival; an entry stored, and its acknowledgement."""
    assert seen(raft(terms=1)) == {"some leader": 3, "some commit": 5}


def test_the_trace_continues_after_gst() -> None:
    """Three servers: a write, an election and a write; a heartbeat to the two others."""
    model = raft_partition(nodes=3, partition_size=1, liveness=True)

    assert example_trace(model).trace.gst == 7
    assert list(seen(model).items()) == [
        ("a write is stuck", 1),
        ("two leaders", 4),
        ("majority side commits", 7),
        ("one history", 10),
    ]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "code", "told"),
    [
        ([], 0, ""),
        (["--nodes=4"], 1, "two leaders: NEVER\nmajority side commits: NEVER\n"),
    ],
)
def test_unreached_properties_are_reported(
    paxiom: Run, words: list[str], code: int, told: str
) -> None:
    ran = paxiom("trace", "example", "raft-partition", *words)

    never = "not found: unreachable from the end of the trace within the bounds"
    assert (ran.code, ran.err) == (code, told.replace("NEVER", never))
    assert "a write is stuck" in ran.out


def test_a_model_without_reachable_properties_has_no_example(paxiom: Run) -> None:
    assert "with @reachable" in refused(paxiom("trace", "example", "paxos-dueling"))
