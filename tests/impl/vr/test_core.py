"""Viewstamped Replication, step by step: Liskov and Cowling (2012), cited as VRR.

Each test calls handlers directly and is named for what the paper says, or what we do instead.
"""

from dataclasses import replace

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Lead, Persist, Reply, Send, Step
from paxiom.impl.quorum import majority
from paxiom.impl.requests import Client, Request
from paxiom.impl.vr import (
    Commit,
    DoViewChange,
    GetState,
    Message,
    NewState,
    Normal,
    Prepare,
    PrepareOk,
    Recovering,
    Recovery,
    RecoveryResponse,
    Replica,
    Retired,
    Stable,
    StartView,
    StartViewChange,
    State,
    Status,
    Timer,
    ViewChange,
    ViewstampedReplication,
)

N1, N2, N3 = NODES = node_ids(3)
VR = ViewstampedReplication(nodes=NODES, quorum=majority(NODES))
C, D = Client("c"), Client("d")
A, B, X = Request(C, 1), Request(C, 2), Request(D, 1)
NORMAL = Normal()


def replica(
    node: NodeId = N2,
    *log: Request,
    view: int = 0,
    commit: int = 0,
    status: Status = NORMAL,
    normal: int | None = None,
    recoveries: int = 0,
) -> Replica:
    last = view if normal is None else normal
    return Replica(node, Stable(view, recoveries), status, last, log, commit)


def receive(state: Replica, message: Message, source: NodeId = N1) -> Step[Replica]:
    step = VR.receive(state, source, message)
    assert step is not None
    return step


def sent(step: Step[Replica]) -> list[tuple[NodeId, object]]:
    return [(each.to, each.message) for each in step.effects if isinstance(each, Send)]


def ignores(state: Replica, message: Message, source: NodeId = N1) -> bool:
    return VR.receive(state, source, message) is None


# --- normal operation (VRR 4.1) -------------------------------------------------------------------


def test_the_primary_of_the_first_view_is_the_first_node() -> None:
    assert VR.start(N1).effects == (Persist(Stable()), Lead(0))
    assert VR.start(N2).effects == (Persist(Stable()),)


def test_the_primary_numbers_a_request_and_sends_prepare() -> None:
    step = VR.request(replica(N1, A, commit=1), X)

    assert step is not None
    assert step.state.log == (A, X)
    assert sent(step) == [(N2, Prepare(0, 2, X, 1)), (N3, Prepare(0, 2, X, 1))]


def test_only_the_primary_accepts_client_requests() -> None:
    assert VR.request(replica(N2), A) is None
    assert VR.request(replica(N1, status=ViewChange(), view=3), A) is None
    assert VR.leader_hint(replica(N2, view=1)) == N2


def test_a_resent_request_is_not_accepted_again() -> None:
    """Its reply is resent, unless the client has a later request."""
    once = replica(N1, A, B, commit=1)

    assert VR.request(once, B) is None
    assert VR.request(once, A) == Step(once, (Reply(A),))


def test_a_backup_prepares_requests_in_order() -> None:
    step = receive(replica(N2, A), Prepare(0, 2, B, 1))

    assert step.state.log == (A, B)
    assert step.effects == (Send(N1, PrepareOk(0, 2)), Apply(1, A, 0))


def test_a_backup_that_missed_a_request_starts_state_transfer() -> None:
    step = receive(replica(N2), Prepare(0, 2, B, 1))

    assert step == Step(replica(N2), (Send(N1, GetState(0, 0)),))


def test_a_backup_acknowledges_a_repeated_prepare() -> None:
    assert receive(replica(N2, A), Prepare(0, 1, A, 0)).effects == (Send(N1, PrepareOk(0, 1)),)


def test_the_primary_executes_requests_that_f_backups_have_prepared() -> None:
    step = receive(replica(N1, A, B), PrepareOk(0, 2), N2)

    assert step.state.commit == 2
    assert step.effects == (Apply(1, A, 0), Reply(A), Apply(2, B, 0), Reply(B))


@pytest.mark.parametrize("ok", [PrepareOk(0, 1), PrepareOk(1, 1)])
def test_a_late_or_repeated_prepare_ok_changes_nothing(ok: PrepareOk) -> None:
    knows = Normal(frozenset({(N3, 1)}))

    assert ignores(replica(N2, A, view=4, status=knows), ok, N3)
    assert ignores(replica(N2, A, view=1, commit=1, status=knows), ok, N3)


def test_an_idle_primary_sends_its_commit_number() -> None:
    step = VR.fire(replica(N1, A, commit=1), Timer.COMMIT)

    assert sent(step) == [(N2, Commit(0, 1)), (N3, Commit(0, 1))]
    assert receive(replica(N2, A), Commit(0, 1)).effects == (Apply(1, A, 0),)
    assert ignores(replica(N2, A, commit=1), Commit(0, 1))
    assert sent(receive(replica(N2), Commit(0, 1))) == [(N1, GetState(0, 0))]


def test_the_heartbeat_repeats_the_last_prepare_until_it_is_committed() -> None:
    prepare = Prepare(0, 2, B, 0)

    assert sent(VR.fire(replica(N1, A, B), Timer.COMMIT)) == [(N2, prepare), (N3, prepare)]
    assert sent(receive(replica(N2, A, B), prepare)) == [(N1, PrepareOk(0, 2))]
    assert sent(receive(replica(N2), prepare)) == [(N1, GetState(0, 0))]


# --- view changes (VRR 4.2) -----------------------------------------------------------------------


def test_a_backup_that_hears_nothing_persists_the_next_view_and_starts_a_view_change() -> None:
    step = VR.fire(replica(N2, A), Timer.VIEW_CHANGE)

    assert step.state == replica(N2, A, view=1, normal=0, status=ViewChange())
    assert step.effects == (
        Persist(Stable(1)),
        Send(N1, StartViewChange(1)),
        Send(N3, StartViewChange(1)),
    )


def test_a_replica_joins_a_view_change_and_sends_its_log() -> None:
    """With one other, which is f of three."""
    step = receive(replica(N3, A, commit=1), StartViewChange(1))

    assert step.state.view == 1
    assert sent(step)[-1] == (N2, DoViewChange(1, (A,), 0, 1))


def test_a_log_is_sent_once() -> None:
    done = replica(N3, view=1, normal=0, status=ViewChange(frozenset({N1})))

    assert sent(receive(done, StartViewChange(1), N2)) == []
    assert ignores(done, StartViewChange(1), N1)
    assert ignores(done, StartViewChange(0), N2)


def start_view(own: DoViewChange, other: DoViewChange) -> Step[Replica]:
    """Send the primary the second DoViewChange."""
    status = ViewChange(frozenset({N3}), frozenset({(N2, own)}))
    return receive(replica(N2, *own.log, view=4, normal=own.normal, status=status), other, N3)


def test_a_view_starts_with_the_log_of_the_latest_normal_view_not_the_longest() -> None:
    step = start_view(DoViewChange(4, (A, B), 0, 0), DoViewChange(4, (X,), 3, 1))

    assert step.state == replica(N2, X, view=4, commit=1)
    assert step.effects == (
        Lead(4),
        Send(N1, StartView(4, (X,), 1)),
        Send(N3, StartView(4, (X,), 1)),
        Apply(1, X, 4),
        Reply(X),
    )


def test_of_the_same_normal_view_the_longest_log_is_chosen() -> None:
    step = start_view(DoViewChange(4, (A,), 3, 1), DoViewChange(4, (A, B), 3, 0))

    assert step.state.log == (A, B)
    assert step.state.commit == 1


def test_a_backup_adopts_the_log_of_the_view_and_acknowledges_uncommitted_requests() -> None:
    changing = replica(N3, A, view=1, normal=0, status=ViewChange())

    step = receive(changing, StartView(1, (X, B), 1), N2)

    assert step.state == replica(N3, X, B, view=1, commit=1)
    assert step.effects == (Send(N2, PrepareOk(1, 2)), Apply(1, X, 1))


def test_a_view_starts_once() -> None:
    assert ignores(replica(N3, A, view=1), StartView(1, (), 0), N2)
    assert ignores(replica(N2, A, view=1), DoViewChange(1, (), 0, 0), N3)


def test_a_replica_prepares_nothing_in_a_view_that_it_has_left() -> None:
    """VRR 8.1: this is crucial."""
    assert ignores(replica(N3, view=1, normal=0, status=ViewChange()), Prepare(0, 1, A, 0))


# --- state transfer (VRR 5.2) ---------------------------------------------------------------------


@pytest.mark.parametrize("message", [Prepare(2, 2, B, 1), Commit(2, 1)])
@pytest.mark.parametrize("view", [1, 2])
def test_a_replica_that_missed_a_view_keeps_its_log_and_requests_the_rest_after_its_commit_number(
    message: Message, view: int
) -> None:
    """In VRR 5.2 it truncates its log first."""
    status = NORMAL if view == 1 else ViewChange()
    late = replica(N1, A, X, view=view, normal=1, commit=1, status=status)

    assert receive(late, message, N3) == Step(late, (Send(N3, GetState(2, 1)),))


def test_only_replicas_in_a_view_send_its_state() -> None:
    has = replica(N3, A, B, view=2, commit=1)

    assert sent(receive(has, GetState(2, 1))) == [(N1, NewState(2, 1, (B,), 1))]
    assert ignores(has, GetState(1, 1))
    assert ignores(replace(has, status=ViewChange()), GetState(2, 1))


def test_the_new_state_replaces_uncommitted_requests() -> None:
    late = replica(N1, A, X, view=1, commit=1)

    step = receive(late, NewState(2, 1, (B,), 1), N3)

    assert step.state == replica(N1, A, B, view=2, commit=1)
    assert step.effects == (Persist(Stable(2)), Send(N3, PrepareOk(2, 2)))


def test_a_state_that_does_not_fit_or_adds_nothing_is_ignored() -> None:
    late = replica(N1, A, X, view=1, commit=1)

    assert ignores(late, NewState(2, 2, (B,), 1), N3)
    assert ignores(late, NewState(1, 1, (X,), 1), N2)
    assert ignores(late, NewState(0, 1, (B,), 1), N2)


# --- recovery (VRR 4.3) ---------------------------------------------------------------------------


def test_a_crashed_replica_requests_recovery_with_a_persisted_nonce() -> None:
    step = VR.recover(N3, Stable(1, 4))

    assert step.state == Replica(N3, Stable(1, 5), Recovering())
    assert step.effects == (Persist(Stable(1, 5)), Send(N1, Recovery(5)), Send(N2, Recovery(5)))
    assert [*VR.timers(step.state)] == [Timer.RECOVER]
    assert sent(VR.fire(step.state, Timer.RECOVER)) == [(N1, Recovery(5)), (N2, Recovery(5))]


def test_the_primary_answers_with_its_state_and_others_with_their_view() -> None:
    primary, backup = replica(N2, A, view=1, commit=1), replica(N1, A, view=1)

    assert sent(receive(primary, Recovery(5), N3)) == [(N3, RecoveryResponse(1, 5, State((A,), 1)))]
    assert sent(receive(backup, Recovery(5), N3)) == [(N3, RecoveryResponse(1, 5))]
    assert ignores(replace(primary, status=ViewChange()), Recovery(5), N3)


def recovering(*responses: tuple[NodeId, RecoveryResponse], view: int = 0) -> Replica:
    status = Recovering(frozenset(responses))
    return Replica(N3, Stable(view, 5), status)


STATE = RecoveryResponse(1, 5, State((A, B), 1))


def test_a_recovering_replica_adopts_the_state_of_the_primary_after_f_plus_1_answers() -> None:
    alone = receive(recovering(), STATE, N2)
    both = receive(alone.state, RecoveryResponse(1, 5), N1)

    assert isinstance(alone.state.status, Recovering)
    assert both.state == replica(N3, A, B, view=1, commit=1, recoveries=5)
    assert both.effects == (Persist(Stable(1, 5)), Send(N2, PrepareOk(1, 2)), Apply(1, A, 1))


def test_a_recovering_replica_waits_for_the_primary_of_the_latest_view() -> None:
    old = RecoveryResponse(0, 5, State((), 0))
    waits = receive(recovering((N1, old)), RecoveryResponse(1, 5), N2)

    assert isinstance(waits.state.status, Recovering)
    assert receive(waits.state, STATE, N2).state.log == (A, B)


def test_a_recovering_replica_ignores_answers_to_an_earlier_recovery_and_other_messages() -> None:
    assert ignores(recovering(), RecoveryResponse(1, 4, State((), 0)), N2)
    assert ignores(recovering((N2, STATE)), RecoveryResponse(1, 5), N2)
    assert ignores(recovering(), StartViewChange(1), N2)
    assert ignores(recovering(), StartView(1, (), 0), N2)
    assert ignores(recovering(), Recovery(1), N2)
    assert ignores(replica(), STATE)


def test_a_replica_does_not_recover_into_an_earlier_view() -> None:
    """Its log is from the earlier view; it resumes the view change."""
    step = receive(recovering((N2, STATE), view=2), RecoveryResponse(1, 5), N1)

    change = StartViewChange(2)
    expected = replica(N3, A, B, view=2, normal=1, commit=1, status=ViewChange(), recoveries=5)
    assert step.state == expected
    assert step.effects == (Send(N1, change), Send(N2, change), Apply(1, A, 2))


def test_a_replica_that_has_lost_its_disk_does_not_participate() -> None:
    lost = VR.recover(N3, None).state

    assert lost == Replica(N3, status=Retired())
    assert [*VR.timers(lost)] == []
    assert ignores(lost, StartViewChange(1))
    assert ignores(lost, STATE, N2)
    assert VR.request(lost, A) is None


# --- one node alone -------------------------------------------------------------------------------


def test_a_single_replica_commits_alone() -> None:
    alone = ViewstampedReplication(nodes=(N1,), quorum=majority((N1,)))
    asked = alone.request(Replica(N1), A)
    changed = alone.fire(Replica(N1, status=ViewChange()), Timer.VIEW_CHANGE)

    assert asked is not None
    assert asked.effects == (Apply(1, A, 0), Reply(A))
    assert changed.effects == (Persist(Stable(1)), Lead(1))


def test_a_recovery_of_the_primary_is_no_heartbeat() -> None:
    assert VR.is_heartbeat(replica(N2), N1, Commit(0, 0))
    assert not VR.is_heartbeat(replica(N2), N3, Commit(0, 0))
    assert not VR.is_heartbeat(replica(N2), N1, Recovery(1))
