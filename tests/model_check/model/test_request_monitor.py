"""Which call a response belongs to, when a node has several copies of one read."""

from collections.abc import Hashable

import pytest

from paxiom import Network, NodeId, Reply, Verdict, check
from paxiom.impl.raft.reads import FollowerReadRaft
from paxiom.impl.requests import Client, Read, Request, Write
from paxiom.impl.service import Response
from paxiom.model_check.model.events import Emitted, MonitorEvent, Requested
from paxiom.model_check.model.monitors import RequestMonitor
from paxiom.model_check.protocols.raft.extensions.reads import Variable
from paxiom.protocols import raft_reads
from paxiom.spec.properties.linearizability import Calls, linearization

NODE, READER, WRITER = NodeId("n1"), Client("reader"), Client("writer")


def responds(client: Client, value: Hashable) -> Emitted:
    return Emitted(NODE, Reply(Response(client, 1, value)))


EVENTS: dict[str, list[MonitorEvent]] = {
    "read": [Requested(NODE, Request(READER, 1, Read()))],
    "write": [Requested(NODE, Request(WRITER, 1, Write("a"))), responds(WRITER, None)],
    "old": [responds(READER, None)],
    "new": [responds(READER, "a")],
}


def is_linearizable(history: str) -> bool:
    monitor = RequestMonitor()
    calls: Calls = monitor.initial()
    for word in history.split():
        for event in EVENTS[word]:
            calls = monitor.record(calls, event)
    return linearization(calls, Variable()) is not None


@pytest.mark.parametrize(
    "history",
    [
        "read read old write read old",
        "read read read old old write read old",
        "read read write new read old",
    ],
)
def test_a_late_response_to_a_copy_does_not_answer_a_later_read(history: str) -> None:
    assert is_linearizable(history)


@pytest.mark.parametrize(
    "history",
    [
        "write read old",
        "write read read old",
        "read old write read old",
        "read read old old write read old",
        "read old old write read old",
    ],
)
def test_a_stale_read_is_a_violation(history: str) -> None:
    assert not is_linearizable(history)


@pytest.mark.thorough
def test_three_reads_at_a_follower_are_linearizable() -> None:
    model = raft_reads(
        protocol=FollowerReadRaft,
        nodes=2,
        requests=3,
        terms=1,
        max_log=1,
        noop=False,
        network=Network(lossy=True, capacity=1),
    )

    assert check(model).verdict is Verdict.HOLDS
