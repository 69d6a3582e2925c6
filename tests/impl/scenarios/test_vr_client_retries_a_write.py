"""A client retries a write that VR's primary has executed.

VR does not log the write again, but asks the replica to repeat its reply. Evaluating the write in
the current state would give a result that no execution had: a counter would answer 1, and then 2.
"""

from paxiom.impl.names import node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.requests import Client, Request
from paxiom.impl.service import Open, Replicated, Response, Service, SessionExpired, Sessions
from paxiom.impl.vr import ViewstampedReplication
from support.cluster.scripted_cluster import Cluster

NODES = N1, N2, N3 = node_ids(3)
WRITE, OPEN = Request(Client("c"), 1, "write"), Request(Client("c"), 1, Open())


class Counter:
    """Counts its operations."""

    initial = 0

    def apply(self, state: int, _: object) -> tuple[int, int]:
        return state + 1, state + 1


class Flag:
    """Test-and-set: a second evaluation leaves the state as it is, but has another result."""

    initial = False

    def apply(self, state: object, _: object) -> tuple[bool, object]:
        return True, state


def on_vr(service: Service) -> Cluster:
    log = ViewstampedReplication(nodes=NODES, quorum=majority(NODES))
    return Cluster(Replicated(log=log, service=service))


def test_without_sessions_a_retry_gets_no_reply() -> None:
    counter, flag = on_vr(Counter()), on_vr(Flag())

    assert [counter.request(N1, WRITE), counter.request(N1, WRITE)] == [[1], []]
    assert [flag.request(N1, WRITE), flag.request(N1, WRITE)] == [[False], []]


def test_with_sessions_a_retry_gets_the_first_response() -> None:
    cluster = on_vr(Sessions(service=Counter(), lifetime=1))
    (opened,) = cluster.request(N1, OPEN)
    write = Request(opened.value, 1, "write")
    cluster.request(N1, write)

    assert cluster.request(N1, write) == [Response(opened.value, 1, 1)]


def test_a_retry_does_not_name_a_session_that_was_never_opened() -> None:
    cluster = on_vr(Sessions(service=Counter(), lifetime=1))
    cluster.request(N1, OPEN)

    assert cluster.request(N1, OPEN) == [Response(OPEN.client, 1, SessionExpired())]
