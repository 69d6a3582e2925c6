"""Replicated services and sessions: Ongaro's thesis, section 6.3, cited as OD."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any, ClassVar

import pytest

from paxiom.impl import multi_paxos, raft, vr
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.requests import Client, Request
from paxiom.impl.service import (
    Close,
    Failure,
    Open,
    Replicated,
    Response,
    SessionExpired,
    Sessions,
    attempt,
    time_request,
)
from support.cluster.scripted_cluster import Cluster

N1, N2, N3 = NODES = node_ids(3)
MAJORITY = majority(NODES)
ME, C1 = Client("me"), Client("me1")


class Counter:
    """Adds numbers up."""

    initial = 0

    def apply(self, state: int, operation: int) -> tuple[int, int]:
        if operation < 0:
            raise ValueError(f"{operation} is negative")
        return state + operation, state + operation


SERVICE = Sessions(service=Counter(), lifetime=10)
LOGS: dict[str, tuple[LogProtocol[Any, Any], Hashable]] = {
    "raft": (raft.Raft(nodes=NODES, quorum=MAJORITY), raft.Timer.HEARTBEAT),
    "multi-paxos": (
        multi_paxos.MultiPaxos(nodes=NODES, phase1=MAJORITY, phase2=MAJORITY),
        multi_paxos.Timer.RETRANSMIT,
    ),
    "vr": (vr.ViewstampedReplication(nodes=NODES, quorum=MAJORITY), vr.Timer.COMMIT),
}


def cluster_of(log: LogProtocol[Any, Any]) -> Cluster:
    """A cluster that n1 leads."""
    cluster = Cluster(Replicated(log=log, service=SERVICE))
    if not isinstance(log, vr.ViewstampedReplication):  # there it leads from the start
        (election,) = cluster.protocol.timers(cluster.nodes[N1])
        cluster.fire(N1, election)
    return cluster


@pytest.mark.parametrize("name", LOGS)
def test_a_service_runs_on_any_protocol_that_keeps_a_log(name: str) -> None:
    log, heartbeat = LOGS[name]
    cluster = cluster_of(log)
    assert Response(ME, 1, C1) in cluster.request(N1, Request(ME, 1, Open()))
    assert Response(C1, 1, 5) in cluster.request(N1, Request(C1, 1, 5))
    assert set(cluster.request(N1, Request(C1, 1, 5))) == {Response(C1, 1, 5)}
    assert Response(C1, 2, 7) in cluster.request(N1, Request(C1, 2, 2))
    cluster.fire(N1, heartbeat)
    machines = {copy.machine for copy in cluster.nodes.values()}
    assert [each.machine for each in machines] == [7]


def answers(*requests: Request) -> list[Hashable]:
    state, values = SERVICE.initial, []
    for request in requests:
        state, answer = SERVICE.apply(state, request)
        assert (answer.client, answer.number) == (request.client, request.number)
        values.append(answer.value)
    return values


OPEN = Request(ME, 1, Open())


def test_a_retry_gets_the_same_exception() -> None:
    refused = Failure("ValueError", "-1 is negative")
    requests = OPEN, Request(C1, 1, 3), Request(C1, 2, -1), Request(C1, 2, -1), Request(C1, 3, 1)
    assert answers(*requests) == [C1, 3, refused, refused, 4]


def test_only_the_last_request_of_a_session_is_remembered() -> None:
    assert answers(OPEN, Request(C1, 2, 3), Request(C1, 1, 3)) == [C1, 3, SessionExpired()]


def test_sessions_expire_by_the_time_in_the_log() -> None:
    add = Request(C1, 1, 3)
    assert answers(time_request(5), OPEN, time_request(15), add) == [None, C1, None, 3]
    assert answers(time_request(5), OPEN, time_request(16), add) == [
        None,
        C1,
        None,
        SessionExpired(),
    ]


def test_time_does_not_go_back() -> None:
    assert (
        answers(time_request(20), time_request(1), OPEN, time_request(25), Request(C1, 1, 3))[-1]
        == 3
    )


def test_session_ids_are_never_reused() -> None:
    assert answers(OPEN, time_request(11), OPEN) == [C1, None, Client("me2")]


def test_a_log_restored_from_a_backup_gives_no_client_the_session_of_another() -> None:
    (before,), (after,) = answers(OPEN), answers(Request(Client("you"), 1, Open()))
    assert before != after


def test_a_closed_session_executes_no_late_request() -> None:
    assert answers(OPEN, Request(C1, 2, Close()), Request(C1, 1, 3)) == [C1, None, SessionExpired()]


def test_a_full_table_drops_the_least_recently_used(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("paxiom.impl.service.MAX_SESSIONS", 2)
    old = Client("me2")
    found = answers(
        OPEN, OPEN, time_request(1), Request(C1, 1, 3), OPEN, Request(old, 1, 1), Request(C1, 2, 1)
    )
    assert found[-2:] == [SessionExpired(), 4]


class UnprintableError(Exception):
    """An exception whose message raises."""

    def __str__(self) -> str:
        raise ValueError


@pytest.mark.parametrize(
    "error",
    [RecursionError(), MemoryError(), SystemExit(2), UnprintableError(), OSError("\ud800" * 9999)],
    ids=lambda error: type(error).__name__,
)
def test_any_exception_of_apply_is_a_storable_response(error: BaseException) -> None:
    class Raises:
        initial = 0

        def apply(self, state: int, operation: int) -> tuple[int, int]:
            raise error

    state, answer = attempt(Raises(), 7, 1)
    assert (state, answer.kind) == (7, type(error).__name__)
    assert len(answer.reason.encode()) <= 1_000


@dataclass(frozen=True)
class Peek:
    """Adds ``amount``, although it is declared read-only."""

    amount: int
    read_only: ClassVar = True


class Sum:
    """Adds numbers up."""

    initial = 0

    def apply(self, state: int, operation: Peek) -> tuple[int, int]:
        return state + operation.amount, state


def test_a_read_only_operation_must_not_write() -> None:
    """The write would reach only one replica."""
    assert attempt(Sum(), 7, Peek(0)) == (7, 7)
    state, answer = attempt(Sum(), 7, Peek(1))
    assert (state, answer.reason) == (
        7,
        "Peek(amount=1) is declared read-only, but changes the state",
    )


def test_an_exit_from_a_signal_handler_is_not_a_response() -> None:
    signals = [SystemExit(0)]

    class Interrupted:
        initial = 0

        def apply(self, state: int, operation: int) -> tuple[int, None]:
            if signals:
                raise signals.pop()
            return state + operation, None

    with pytest.raises(SystemExit):  # the other replicas have applied the operation
        attempt(Interrupted(), 0, 1)
