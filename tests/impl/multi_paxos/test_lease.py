"""Leases, one handler at a time."""

import pytest

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import Accept, Accepted, Prepare, Promise, Server, Stable, Timer, Vote
from paxiom.impl.multi_paxos.lease import Grant, LeasedMultiPaxos, LeasedServer
from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Apply, Reply, Step
from paxiom.impl.quorum import majority
from paxiom.impl.requests import Read, Write

NODES = N1, N2, N3 = node_ids(3)
FIRST, SECOND = Ballot(1, N1), Ballot(1, N2)
LEASED = LeasedMultiPaxos(
    nodes=NODES, phase1=majority(NODES), phase2=majority(NODES), lease_ticks=5, margin=2
)


def after(step: Step[Server] | None) -> LeasedServer:
    assert step is not None
    assert isinstance(step.state, LeasedServer)
    return step.state


def ticked(server: LeasedServer, ticks: int) -> LeasedServer:
    for _ in range(ticks):
        server = after(LEASED.tick(server))
    return server


def elected(*inherited: Vote) -> LeasedServer:
    """A leader of the first ballot, whose promises report these votes."""
    server = after(LEASED.fire(LeasedServer(N1), Timer.ELECTION))
    for source in (N1, N2):
        server = after(LEASED.receive(server, source, Promise(FIRST, frozenset(inherited))))
    return server


def voted(server: LeasedServer, slot: int) -> Step[Server] | None:
    """Send the second vote for a slot."""
    vote = Vote(slot, FIRST, "a")
    server = after(LEASED.receive(server, N1, Accepted(vote)))
    return LEASED.receive(server, N2, Accepted(vote))


def holder(*, late: int = 0) -> LeasedServer:
    """A leader that has waited ``late`` ticks for the votes on its first write."""
    return after(voted(ticked(after(LEASED.request(elected(), Write("a"))), late), 1))


# --- who grants -----------------------------------------------------------------------------------


def test_a_promise_grants_no_lease() -> None:
    assert after(LEASED.receive(LeasedServer(N3), N1, Prepare(FIRST, 1))).grant is None
    assert elected().lease == 0


def test_a_vote_excludes_others_for_the_lease_duration() -> None:
    granter = after(LEASED.receive(LeasedServer(N3), N1, Accept(1, FIRST, "a")))

    assert LEASED.receive(ticked(granter, 4), N2, Prepare(SECOND, 1)) is None
    assert LEASED.receive(ticked(granter, 5), N2, Prepare(SECOND, 1)) is not None


def test_a_grant_does_not_exclude_its_holder() -> None:
    granter = after(LEASED.receive(LeasedServer(N3), N1, Accept(1, FIRST, "a")))

    assert LEASED.receive(granter, N1, Prepare(Ballot(2, N1), 1)) is not None


def test_a_vote_renews_the_grant() -> None:
    granter = ticked(after(LEASED.receive(LeasedServer(N3), N1, Accept(1, FIRST, "a"))), 4)

    granter = after(LEASED.receive(granter, N1, Accept(2, FIRST, "a")))

    assert granter.grant == Grant(N1, 5)


def test_a_restarted_acceptor_promises_nothing_for_the_lease_duration() -> None:
    server = after(LEASED.recover(N3, Stable()))

    assert LEASED.receive(ticked(server, 4), N1, Prepare(FIRST, 1)) is None
    assert LEASED.receive(ticked(server, 5), N1, Prepare(FIRST, 1)) is not None


def test_a_restarted_leader_holds_no_lease() -> None:
    assert after(LEASED.recover(N1, holder().stable)).lease == 0


# --- who holds ------------------------------------------------------------------------------------


def test_a_leader_holds_its_lease_for_less_than_the_lease_duration() -> None:
    assert holder().lease == 3


@pytest.mark.parametrize(("late", "left"), [(1, 2), (3, 0), (9, 0)])
def test_a_lease_is_counted_from_the_request(late: int, left: int) -> None:
    assert holder(late=late).lease == left


def test_votes_renew_the_lease_as_of_the_proposal() -> None:
    leader = ticked(after(LEASED.request(ticked(holder(), 2), Write("a"))), 1)
    assert leader.lease == 0

    assert after(voted(leader, 2)).lease == 2


def test_late_votes_do_not_shorten_a_lease() -> None:
    leader = after(LEASED.request(ticked(elected(Vote(1, FIRST, "a")), 2), Write("a")))

    assert after(voted(after(voted(leader, 2)), 1)).lease == 3


def test_a_leader_that_steps_down_loses_its_lease() -> None:
    leader = after(LEASED.request(holder(), Write("b")))

    server = after(LEASED.receive(leader, N2, Prepare(SECOND, 1)))

    assert (server.lease, server.requested, server.pending_write_slot) == (0, frozenset(), None)


# --- reads and writes -----------------------------------------------------------------------------


def test_a_read_is_answered_without_a_message() -> None:
    leader = after(voted(after(LEASED.request(elected(), Write("a"))), 1))

    assert LEASED.request(leader, Read()) == Step(leader, (Reply("a"),))


def test_a_read_is_not_answered_after_the_lease_has_expired() -> None:
    assert LEASED.request(ticked(holder(), 2), Read()) is not None
    assert LEASED.request(ticked(holder(), 3), Read()) is None


def test_a_new_leader_reads_once_it_has_applied_earlier_decisions() -> None:
    leader = after(voted(elected(Vote(1, FIRST, "a"), Vote(2, FIRST, "a")), 1))
    assert leader.lease > 0

    assert LEASED.request(leader, Read()) is None
    leader = after(voted(leader, 2))
    assert LEASED.request(leader, Read()) == Step(leader, (Reply("a"),))


def test_a_write_is_answered_when_it_is_applied() -> None:
    step = voted(after(LEASED.request(elected(), Write("a"))), 1)

    assert step is not None
    assert step.effects[-2:] == (Apply(1, "a", 1), Reply(None))


def test_one_write_at_a_time() -> None:
    leader = after(LEASED.request(elected(), Write("a")))

    assert LEASED.request(leader, Write("b")) is None
