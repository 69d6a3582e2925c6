"""The rules that PBFT adds to the paper for termination, step by step."""

from dataclasses import replace

from paxiom.impl.byzantine.pbft import Executed, Pbft, Propose, Replica, Stable, ViewChange
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Restore, Send, Step
from paxiom.impl.quorum import byzantine
from paxiom.impl.requests import Client, Request

N1, N2, N3, N4 = NODES = node_ids(4)
A, B = Request(Client("c"), 1), Request(Client("d"), 1)
PBFT = Pbft(nodes=NODES, quorum=byzantine(NODES).first, weak=byzantine(NODES).shared)
ALONE = Replica(N4, frozenset({A}), view=1, active=False)


def report(view: int) -> ViewChange:
    return ViewChange(view, Stable(), frozenset())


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
    idle = Replica(N2, executed=1, state=(A,))

    assert after(idle, (N4, report(1))).effects == (Send(N4, Executed(1, (A,))),)
    assert after(replace(idle, waiting=frozenset({B})), (N4, report(1))).effects == ()


def test_a_replica_catches_up_with_equal_states_from_two_others() -> None:
    step = after(ALONE, (N1, Executed(1, (A,))), (N2, Executed(1, (A,))))

    assert step.effects == (Restore(1, (A,)),)
    assert not PBFT.timers(step.state)


def test_one_replica_cannot_make_another_catch_up() -> None:
    assert after(ALONE, (N1, Executed(1, (A,))), (N1, Executed(2, (A,)))).effects == ()
    assert after(ALONE, (N1, Executed(2, (A, B))), (N2, Executed(2, (B, A)))).effects == ()


def test_an_overstated_slot_is_not_believed() -> None:
    step = after(ALONE, (N1, Executed(1, (A,))), (N2, Executed(9, (A,))))

    assert step.effects == (Restore(1, (A,)),)


def test_only_the_latest_view_of_each_replica_is_kept() -> None:
    step = after(Replica(N2), (N4, report(2)), (N4, report(3)), (N4, report(1)))

    assert step.state.ahead == {(N4, 3)}


def test_a_replica_that_joins_a_view_remembers_who_is_beyond_it() -> None:
    """Otherwise it may join each view only after the replica in front has left it."""
    joined = after(Replica(N1), (N4, report(2)), (N2, report(1))).state

    assert joined.view == 1
    assert after(joined, (N2, report(2))).state.view == 2
