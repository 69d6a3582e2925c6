"""``paxiom trace example``: one run to all that the properties of a model call reachable."""

import pytest

from paxiom.model_check.analyses.example_trace import example_trace
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.raft.partition import raft_partition
from paxiom.model_check.traces.recording import behaviour_document
from support.command import Run, refused


def seen(model: Model) -> dict[str, int]:
    """What a tour shows, and after which step."""
    steps = behaviour_document(model, example_trace(model).trace).steps
    return {name: step.number for step in steps for name in step.examples}


def test_each_part_of_a_tour_is_a_shortest_run() -> None:
    """A timeout, a vote, its arrival; an entry stored, and its acknowledgement."""
    assert seen(raft(terms=1)) == {"some leader": 3, "some commit": 5}


def test_a_tour_goes_on_when_the_network_is_calm() -> None:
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
        (["--nodes=4"], 1, "two leaders: NEVER\none side goes on: NEVER\n"),
    ],
)
def test_what_a_tour_does_not_reach_is_named(
    paxiom: Run, words: list[str], code: int, told: str
) -> None:
    ran = paxiom("trace", "example", "raft-partition", *words)

    never = "not found: unreachable from there within the bounds"
    assert (ran.code, ran.err) == (code, told.replace("NEVER", never))
    assert "a write is stuck" in ran.out


def test_a_model_that_calls_nothing_reachable_has_no_tour(paxiom: Run) -> None:
    assert "with @reachable" in refused(paxiom("trace", "example", "paxos-dueling"))
