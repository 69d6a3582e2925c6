"""Multi-Paxos, rule by rule: single handler calls, without a network."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import permutations

import pytest

from paxiom.impl.ballots import Ballot, ballot_above
from paxiom.impl.multi_paxos import (
    NOOP,
    Accept,
    Accepted,
    Acceptor,
    Candidate,
    Decided,
    Follower,
    Leader,
    Message,
    MultiPaxos,
    Prepare,
    Promise,
    Retired,
    Server,
    Stable,
    Timer,
    Vote,
)
from paxiom.impl.names import NodeId, Value, node_ids
from paxiom.impl.protocol import Apply, Effect, Lead, Persist, Send, Step
from paxiom.impl.quorum import Threshold, majority

N1, N2, N3 = NODES = node_ids(3)
A, B, C = Value("a"), Value("b"), Value("c")
FIRST, SECOND = Ballot(1, N1), Ballot(1, N2)
THREE = MultiPaxos(nodes=NODES, phase1=majority(NODES), phase2=majority(NODES))


def sent(effects: Iterable[Effect]) -> list[tuple[NodeId, object]]:
    return [(each.to, each.message) for each in effects if isinstance(each, Send)]


def messages(effects: Iterable[Effect]) -> list[object]:
    """Each message once, without its receivers."""
    return list(dict.fromkeys(message for _, message in sent(effects)))


def step(server: Server, source: NodeId, message: Message, of: MultiPaxos = THREE) -> Step[Server]:
    found = of.receive(server, source, message)
    assert found is not None
    return found


def vote(slot: int, command: Value | None, ballot: Ballot = FIRST) -> Vote:
    return Vote(slot, ballot, command)


def accept(slot: int, command: Value | None, ballot: Ballot = FIRST) -> Accept:
    return Accept(slot, ballot, command)


def acceptor(*votes: Vote, promised: Ballot | None = None) -> Server:
    return Server(N1, Stable(Acceptor(promised, frozenset(votes))))


def candidate(*, first: int = 1, ballot: Ballot = SECOND, decided: Iterable[Vote] = ()) -> Server:
    return Server(N2, role=Candidate(ballot, first), decided=frozenset(decided))


def leader(*, ahead: int = 1, opened: Iterable[Accept] = ()) -> Server:
    return Server(N1, role=Leader(FIRST, ahead, frozenset(opened)))


def elected(server: Server, *reports: frozenset[Vote]) -> Step[Server]:
    """Send a candidate promises with these votes; the last one completes a quorum."""
    assert isinstance(server.role, Candidate)
    promises = [Promise(server.role.ballot, votes) for votes in reports]
    for source, promise in zip(NODES, promises[:-1], strict=False):
        server = step(server, source, promise).state
    return step(server, N3, promises[-1])


# --- phase 1, once for all slots ------------------------------------------------------------------


def test_a_candidate_prepares_all_slots_from_the_first_undecided_one() -> None:
    """PMS §3: a new leader knows most of the commands that have been chosen, with gaps."""
    server = Server(N1, decided=frozenset({vote(1, A), vote(3, C)}), applied=1)

    stood = THREE.fire(server, Timer.ELECTION)

    assert stood.effects[0] == Persist(Stable(Acceptor(), FIRST))
    assert messages(stood.effects) == [Prepare(FIRST, 2)]
    assert stood.state.role == Candidate(FIRST, 2)


def test_an_acceptor_promises_durably_and_reports_its_votes_in_those_slots() -> None:
    server = acceptor(vote(1, A), vote(2, B), vote(3, C), promised=FIRST)

    promised = step(server, N2, Prepare(SECOND, 2))

    kept = Stable(Acceptor(SECOND, server.acceptor.votes))
    report = frozenset({vote(2, B), vote(3, C)})
    assert promised.effects == (Persist(kept), Send(N2, Promise(SECOND, report)))


@pytest.mark.parametrize("ballot", [FIRST, SECOND])
def test_an_acceptor_ignores_a_ballot_that_is_not_above_its_promise(
    ballot: Ballot,
) -> None:
    assert THREE.receive(acceptor(promised=SECOND), N2, Prepare(ballot, 1)) is None


def test_a_leader_proposes_again_what_may_have_been_chosen_and_fills_the_gaps() -> None:
    """PMS §3: commands 135 and 140 are constrained, 136 and 137 become no-ops."""
    high = vote(1, A, Ballot(2, N3))
    step_ = elected(
        candidate(ballot=Ballot(3, N2)), frozenset({vote(1, B), vote(4, C)}), frozenset({high})
    )

    ballot = Ballot(3, N2)
    again = [accept(s, c, ballot) for s, c in ((1, A), (2, NOOP), (3, NOOP), (4, C))]
    assert step_.state.role == Leader(ballot, 5, frozenset(again))
    assert step_.effects[0] == Lead(3)
    assert messages(step_.effects) == again


def test_a_leader_fills_gaps_before_slots_decided_meanwhile() -> None:
    """No vote is reported, but slot 2 was decided since the leader sent its prepare."""
    step_ = elected(candidate(decided=[vote(2, B)]), frozenset(), frozenset())

    assert messages(step_.effects) == [accept(1, NOOP, SECOND)]
    assert step_.state.role == Leader(SECOND, 3, frozenset({accept(1, NOOP, SECOND)}))


def test_a_leader_does_not_propose_in_decided_slots() -> None:
    step_ = elected(candidate(decided=[vote(1, A)]), frozenset({vote(1, A)}), frozenset())

    assert step_.state.role == Leader(SECOND, 2)
    assert messages(step_.effects) == []


def test_promises_for_another_ballot_do_not_count() -> None:
    assert THREE.receive(candidate(), N3, Promise(FIRST, frozenset())) is None


def test_one_promise_is_not_a_quorum() -> None:
    step_ = step(candidate(), N3, Promise(SECOND, frozenset()))

    assert isinstance(step_.state.role, Candidate)
    assert step_.effects == ()


@pytest.mark.parametrize(("phase1", "phase2"), [(3, 1), (1, 3)])
def test_a_candidate_needs_only_a_phase_1_quorum(phase1: int, phase2: int) -> None:
    flexible = replace(THREE, phase1=Threshold(NODES, phase1), phase2=Threshold(NODES, phase2))
    server, leads = candidate(), []
    for node in NODES[:phase1]:
        server = step(server, node, Promise(SECOND, frozenset()), flexible).state
        leads.append(isinstance(server.role, Leader))

    assert leads == [False] * (phase1 - 1) + [True]


# --- phase 2, for one slot after the other --------------------------------------------------------


def test_a_leader_proposes_without_phase_1() -> None:
    asked = THREE.request(leader(), A)

    assert asked is not None
    assert sent(asked.effects) == [(node, accept(1, A)) for node in NODES]
    assert asked.state.role == Leader(FIRST, 2, frozenset({accept(1, A)}))


def test_the_window_limits_the_number_of_open_slots() -> None:
    """The window is 2: slot 3 must wait for slot 1."""
    two = leader(ahead=3, opened=[accept(1, A), accept(2, B)])
    after = step(two, N2, Accepted(vote(1, A))).state
    after = step(after, N3, Accepted(vote(1, A))).state

    assert THREE.request(two, C) is None
    assert THREE.request(after, C) is not None


def test_only_a_leader_accepts_client_requests() -> None:
    assert THREE.request(Server(N1), A) is None
    assert THREE.request(candidate(), A) is None
    assert THREE.leader_hint(acceptor(promised=SECOND)) == N2
    assert THREE.leader_hint(Server(N1)) is None


def test_an_acceptor_persists_its_vote_and_notifies_the_leader() -> None:
    voted = step(acceptor(promised=FIRST), N1, accept(1, A))

    assert voted.effects == (
        Persist(Stable(Acceptor(FIRST, frozenset({vote(1, A)})))),
        Send(N1, Accepted(vote(1, A))),
    )


def test_an_acceptor_that_has_promised_a_higher_ballot_does_not_vote() -> None:
    assert THREE.receive(acceptor(promised=SECOND), N1, accept(1, A)) is None


def test_a_vote_replaces_only_the_one_in_its_slot_and_is_a_promise() -> None:
    server = acceptor(vote(1, A), vote(2, B), promised=FIRST)

    voted = step(server, N2, accept(1, C, SECOND)).state

    assert voted.acceptor == Acceptor(SECOND, frozenset({vote(1, C, SECOND), vote(2, B)}))


def test_a_quorum_of_votes_decides_and_the_leader_announces_it() -> None:
    server = step(leader(ahead=2, opened=[accept(1, A)]), N2, Accepted(vote(1, A))).state

    decided = step(server, N3, Accepted(vote(1, A)))

    assert decided.state.decided == {vote(1, A)}
    assert decided.state.role == Leader(FIRST, 2)
    assert decided.state.received == frozenset()
    assert decided.effects == (
        Send(N2, Decided(vote(1, A))),
        Send(N3, Decided(vote(1, A))),
        Apply(1, A, 1),
    )


@pytest.mark.parametrize("other", [vote(2, A), vote(1, B), vote(1, A, SECOND)])
def test_votes_in_another_slot_or_ballot_do_not_add_up(other: Vote) -> None:
    server = step(leader(), N2, Accepted(other)).state

    assert step(server, N3, Accepted(vote(1, A))).state.decided == frozenset()


def test_a_decision_is_learned_in_any_order_of_its_votes() -> None:
    """The acceptor n2 has voted in an earlier ballot as well, where nothing was decided."""
    old, new = Accepted(vote(1, A)), Accepted(vote(1, B, SECOND))
    for order in permutations([(N2, old), (N2, new), (N3, new)]):
        server = Server(N1)
        for source, accepted in order:
            received = THREE.receive(server, source, accepted)
            server = received.state if received else server

        assert server.decided == {vote(1, B, SECOND)}, order


def test_learners_receive_votes_but_not_decisions() -> None:
    told_all = MultiPaxos(
        nodes=NODES, phase1=majority(NODES), phase2=majority(NODES), learners=NODES
    )
    voted = step(Server(N1), N1, accept(1, A), told_all)
    server = step(leader(), N2, Accepted(vote(1, A)), told_all).state
    decided = step(server, N3, Accepted(vote(1, A)), told_all)

    assert [to for to, _ in sent(voted.effects)] == [N1, N2, N3]
    assert sent(decided.effects) == []
    assert decided.state.decided


# --- order ----------------------------------------------------------------------------------------


def test_slots_are_decided_in_any_order_and_applied_in_order() -> None:
    later = step(Server(N3), N1, Decided(vote(2, B)))
    both = step(later.state, N1, Decided(vote(1, A)))

    assert later.effects == ()
    assert later.state.applied == 0
    assert both.effects == (Apply(1, A, 1), Apply(2, B, 1))
    assert both.state.applied == 2


def test_a_decision_is_learned_once() -> None:
    server = step(Server(N3), N1, Decided(vote(1, A))).state

    assert THREE.receive(server, N1, Decided(vote(1, A))) is None
    assert THREE.receive(server, N2, Accepted(vote(1, A))) is None


# --- leaders come and go --------------------------------------------------------------------------


def test_a_leader_steps_down_when_its_acceptor_promises_a_higher_ballot() -> None:
    assert step(leader(), N2, Prepare(SECOND, 1)).state.role == Follower()
    assert step(leader(), N2, accept(1, B, SECOND)).state.role == Follower()


def test_a_candidate_stays_one_when_it_promises_to_itself() -> None:
    server = Server(N2, role=Candidate(SECOND, 1))

    assert isinstance(step(server, N2, Prepare(SECOND, 1)).state.role, Candidate)


def test_a_new_ballot_is_above_all_known_ones() -> None:
    assert ballot_above(N1, (None, None)) == FIRST
    assert ballot_above(N2, (FIRST, None)) == SECOND
    assert ballot_above(N1, (FIRST, SECOND)) == Ballot(2, N1)
    assert ballot_above(N1, (FIRST,)) == Ballot(2, N1)


def test_a_possible_leader_may_time_out_at_any_time_and_a_leader_may_retransmit() -> None:
    one = MultiPaxos(nodes=NODES, phase1=majority(NODES), phase2=majority(NODES), leaders=(N1,))

    assert [*one.timers(Server(N1))] == [Timer.ELECTION]
    assert [*one.timers(Server(N2))] == []
    assert [*THREE.timers(Server(N2))] == [Timer.ELECTION]
    assert [*THREE.timers(leader())] == [Timer.RETRANSMIT]


def test_a_leader_retransmits_open_proposals_and_decisions_of_its_ballot() -> None:
    server = Server(
        N1,
        role=Leader(FIRST, 4, frozenset({accept(3, C)})),
        decided=frozenset({vote(1, A, Ballot(0, N2)), vote(2, B)}),
    )

    repeated = THREE.fire(server, Timer.RETRANSMIT)

    assert repeated.state == server
    assert messages(repeated.effects) == [accept(3, C), Decided(vote(2, B))]


# --- disks ----------------------------------------------------------------------------------------


def test_a_node_recovers_its_promise_and_votes() -> None:
    record = Stable(Acceptor(SECOND, frozenset({vote(1, A)})), FIRST)

    assert THREE.recover(N1, record).state == Server(N1, record)


def test_a_node_without_its_disk_does_not_participate() -> None:
    lost = THREE.recover(N1, None).state

    assert lost.role == Retired()
    assert [*THREE.timers(lost)] == []
    assert THREE.receive(lost, N2, Prepare(SECOND, 1)) is None
    assert THREE.request(lost, A) is None


def test_the_first_boot_leaves_a_record() -> None:
    assert THREE.start(N1) == Step(Server(N1), (Persist(Stable()),))
