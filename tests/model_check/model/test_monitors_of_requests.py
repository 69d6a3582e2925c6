"""RequestMonitor: all copies of a request are one call, and each response must be valid for it."""

from collections.abc import Hashable
from functools import reduce

import pytest

from paxiom import Emitted, Reply, Requested, check, linearizable, node_ids
from paxiom.impl.requests import Client, Read, Request, Write
from paxiom.impl.service import Response
from paxiom.model_check.model.events import MonitorEvent
from paxiom.model_check.model.monitors import RequestMonitor
from paxiom.model_check.protocols.raft.extensions.reads import Variable
from paxiom.model_check.protocols.raft.mutants.sessions import ExecutesDuplicates
from paxiom.protocols import raft_sessions

N1, N2 = node_ids(2)
WRITE = Requested(N1, Request(Client("writer"), 1, Write("a")))
READ = Requested(N1, Request(Client("reader"), 1, Read()))
READ_AT_N2 = Requested(N2, READ.command)
OTHER_READ = Requested(N1, Request(Client("other"), 1, Read()))


def reply(to: Requested, value: Hashable) -> Emitted:
    assert isinstance(to.command, Request)
    return Emitted(to.node, Reply(Response(to.command.client, 1, value)))


WRITTEN = WRITE, reply(WRITE, None)
VALID: dict[str, list[MonitorEvent]] = {
    "a cached response": [READ, reply(READ, None), *WRITTEN, READ_AT_N2, reply(READ_AT_N2, None)],
    "a newer value for a retry": [READ, reply(READ, None), *WRITTEN, READ, reply(READ, "a")],
    "responses in reverse": [READ, *WRITTEN, READ, reply(READ, "a"), READ, reply(READ, None)],
    "equal responses to a write": [*WRITTEN, *WRITTEN],
}
INVALID: dict[str, list[MonitorEvent]] = {
    "a stale read behind a pending one": [READ, *WRITTEN, OTHER_READ, reply(OTHER_READ, None)],
    "a stale second response": [*WRITTEN, READ, READ, reply(READ, "a"), reply(READ, None)],
    "a third response": [READ, *WRITTEN, reply(READ, None), reply(READ, "a"), reply(READ, "b")],
    "different responses to a write": [*WRITTEN, WRITE, reply(WRITE, "a"), reply(WRITE, None)],
}


@pytest.mark.parametrize("name", [*VALID, *INVALID])
def test_a_history_with_retries(name: str) -> None:
    monitor = RequestMonitor()
    history = reduce(monitor.record, (VALID | INVALID)[name], monitor.initial())

    assert linearizable(Variable())(history) is (name in VALID)


def test_a_write_that_is_executed_twice_is_not_linearizable() -> None:
    model = raft_sessions(protocol=ExecutesDuplicates, nodes=1, terms=1, requests=2)

    report = check(model, properties=["linearizability"])

    assert "returned both 1 and 2" in " ".join(str(report).split())
