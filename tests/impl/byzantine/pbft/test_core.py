"""The rules that PBFT adds to the paper for termination, step by step."""

from dataclasses import replace

from paxiom.impl.byzantine.pbft import (
    Committed,
    Executed,
    Pbft,
    Propose,
    Replica,
    Stable,
    ViewChange,
)
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Reply, Restore, Send, Step
from paxiom.impl.quorum import byzantine
from paxiom.impl.requests import Client, Request

N1, N2, N3, N4 = NODES = node_ids(4)
A, B = Request(Client("c"), 1), Request(Client("d"), 1)
PBFT = Pbft(nodes=NODES, quorum=byzantine(NODES).first, weak=byzantine(NODES).shared)
ALONE = Replica(N4, frozenset({A}), view=1, active=False)
FIRST, SECOND = Committed(0, 1, A), Committed(0, 2, B)


def report(view: int) -> ViewChange:
    return ViewChange(view, Stable(), frozenset())


def answer(*committed: Committed) -> Executed:
    return Executed(Stable(), frozenset(committed))


def after(state: Replica, *received: tuple[NodeId, Executed | ViewChange]) -> Step[Replica]:
    step = Step(state)
    for source, message in received:
        step = PBFT.receive(step.state, source, message) or Step(step.state)
    return step


def test_a_new_primary_proposes_every_request_that_it_knows() -> None:
    left = PBFT.leave_view(Replica(N2, frozenset({A, B})), 1).state
    started = after(left, (N3, report(1)), (N4, report(1)))
    proposed = PBFT.receive(started.state, N2, Propose(1, B))

    assert started.effects[-2:] == (Send(N2, Propose(1, A)), Send(N2, Propose(1, B)))
    assert proposed
    assert [(entry.slot, entry.request) for entry in proposed.state.log] == [(1, B)]
    assert PBFT.receive(proposed.state, N2, Propose(1, B)) is None
    assert PBFT.receive(started.state, N3, Propose(1, B)) is None


def test_only_a_replica_that_waits_for_nothing_answers_a_report() -> None:
    idle = Replica(N2, executed=1, state=(A,), committed=frozenset({FIRST}))

    assert after(idle, (N4, report(1))).effects == (Send(N4, answer(FIRST)),)
    assert after(replace(idle, waiting=frozenset({B})), (N4, report(1))).effects == ()


def test_a_replica_executes_what_a_certificate_shows_to_be_committed() -> None:
    step = after(ALONE, (N1, answer(FIRST)))

    assert step.effects == (Apply(1, A, 0), Reply(A))
    assert not PBFT.timers(step.state)


def test_a_replica_catches_up_from_a_checkpoint_and_the_slots_after_it() -> None:
    step = after(ALONE, (N1, Executed(Stable(1, (A,)), frozenset({SECOND}))))

    assert step.effects == (Restore(1, (A,)), Apply(2, B, 0), Reply(B))


def test_an_incomplete_certificate_is_not_believed() -> None:
    assert PBFT.receive(ALONE, N1, answer(replace(FIRST, complete=False))) is None
    assert PBFT.receive(ALONE, N1, Executed(Stable(1, (A,), complete=False), frozenset())) is None


def test_catching_up_skips_no_slot() -> None:
    assert PBFT.receive(ALONE, N1, answer(SECOND)) is None


def test_only_the_latest_view_of_each_replica_is_kept() -> None:
    step = after(Replica(N2), (N4, report(2)), (N4, report(3)), (N4, report(1)))

    assert step.state.ahead == {(N4, 3)}


def test_a_replica_that_joins_a_view_remembers_who_is_beyond_it() -> None:
    """Otherwise it may join each view only after the replica in front has left it."""
    joined = after(Replica(N1), (N4, report(2)), (N2, report(1))).state

    assert joined.view == 1
    assert after(joined, (N2, report(2))).state.view == 2
