"""Zyzzyva, step by step: Kotla et al. (SOSP 2007), and what Abraham et al. (2017) found."""

from collections.abc import Hashable

import pytest

from paxiom.impl.byzantine.zyzzyva import (
    Certificate,
    Committed,
    LocalCommit,
    Message,
    OrderRequest,
    Ready,
    Replica,
    Reports,
    SpecResponse,
    Timer,
    ViewChange,
    Zyzzyva,
)
from paxiom.impl.names import NodeId, Value, node_ids
from paxiom.impl.protocol import Reply, Send, Step
from paxiom.impl.quorum import Threshold
from paxiom.model_check.protocols.zyzzyva.mutants import PrefersCertificates, PrefersLongHistories

N1, N2, N3, N4 = NODES = node_ids(4)
A, B = Value("a"), Value("b")


def made(kind: type[Zyzzyva] = Zyzzyva) -> Zyzzyva:
    quorum, weak = Threshold(NODES, 3), Threshold(NODES, 2)
    return kind(nodes=NODES, quorum=quorum, weak=weak, requests=(A, B), views=3)


ZYZ = made()


def receive(state: Replica, *heard: tuple[NodeId, Message], by: Zyzzyva = ZYZ) -> Step[Replica]:
    """Handle messages, none of which is ignored; return the last step."""
    step = Step(state)
    for source, message in heard:
        after = by.receive(step.state, source, message)
        assert after is not None, message
        step = after
    return step


def sent(step: Step[Replica] | Step[Hashable] | None, to: NodeId) -> list[object]:
    assert step is not None
    return [each.message for each in step.effects if isinstance(each, Send) and each.to == to]


# --- agreement within a view ----------------------------------------------------------------------


def test_a_replica_executes_an_order_at_once_and_answers() -> None:
    step = receive(ZYZ.start(N2).state, (N1, OrderRequest(0, A)))

    assert Reply(SpecResponse(0, A)) in step.effects
    assert sent(step, N3) == [SpecResponse(0, A)]


def test_the_primary_orders_the_first_request() -> None:
    step = ZYZ.request(ZYZ.start(N1).state, A)

    assert sent(step, N2) == [OrderRequest(0, A), SpecResponse(0, A)]
    assert step is not None
    assert ZYZ.request(step.state, B) is None
    assert ZYZ.request(ZYZ.start(N2).state, A) is None


def test_a_replica_ignores_other_orders() -> None:
    """Those that are not from the primary, for another view, or second in a view."""
    new = ZYZ.start(N2).state
    executed = receive(new, (N1, OrderRequest(0, A))).state

    assert ZYZ.receive(new, N3, OrderRequest(0, A)) is None
    assert ZYZ.receive(new, N2, OrderRequest(1, A)) is None
    assert ZYZ.receive(executed, N1, OrderRequest(0, B)) is None


def test_three_matching_responses_are_a_certificate() -> None:
    """The replica's own included, and none counted twice."""
    executed = receive(
        ZYZ.start(N2).state, (N1, OrderRequest(0, A)), (N1, SpecResponse(0, A))
    ).state
    step = receive(executed, (N3, SpecResponse(0, A)))

    assert ZYZ.receive(executed, N1, SpecResponse(0, A)) is None
    assert ZYZ.receive(executed, N3, SpecResponse(0, B)) is None
    assert step.effects == (Reply(LocalCommit(Certificate(0, A))),)
    assert (step.state.status, step.state.certificate) == (Committed(), Certificate(0, A))


# --- the next view --------------------------------------------------------------------------------


def reports(*found: ViewChange) -> Reports:
    return frozenset(zip(NODES, found, strict=False))


def executed(view: int, request: Value) -> ViewChange:
    return ViewChange(2, order=OrderRequest(view, request))


def certified(view: int, request: Value) -> ViewChange:
    return ViewChange(2, Certificate(view, request), OrderRequest(view, request))


NOTHING = ViewChange(2)


@pytest.mark.parametrize(
    ("found", "kept"),
    [
        ((NOTHING, NOTHING, executed(0, A)), None),
        ((NOTHING, executed(0, A), executed(0, A)), A),
        ((NOTHING, executed(0, A), executed(1, A)), A),
        ((NOTHING, NOTHING, certified(0, A)), A),
        ((certified(0, A), executed(0, B), executed(0, B)), A),  # of one view
        ((certified(0, A), executed(1, B), executed(1, B)), B),
        ((certified(0, A), executed(0, B), executed(1, B)), A),  # only one in view 1
        ((certified(0, A), certified(1, B), NOTHING), B),
    ],
)
def test_reports_determine_the_request_to_keep(
    found: tuple[ViewChange, ...], kept: Value | None
) -> None:
    assert ZYZ.request_to_keep(reports(*found)) == kept


def test_a_new_primary_orders_what_was_reported() -> None:
    """It executed nothing itself."""
    left = ZYZ.fire(ZYZ.start(N2).state, Timer.CHANGE_VIEW)
    report = ViewChange(1, order=OrderRequest(0, A))
    step = receive(left.state, (N3, report), (N4, report))

    assert sent(left, N1) == [ViewChange(1)]
    assert sent(step, N1) == [OrderRequest(1, A), SpecResponse(1, A)]


def test_a_replica_accepts_only_what_was_reported() -> None:
    left = ZYZ.fire(ZYZ.start(N3).state, Timer.CHANGE_VIEW).state
    report = ViewChange(1, order=OrderRequest(0, A))
    ready = receive(left, (N1, report), (N4, report)).state

    assert ready.status == Ready(A)
    assert ZYZ.receive(ready, N2, OrderRequest(1, B)) is None
    assert receive(ready, (N2, OrderRequest(1, A))).state.order == OrderRequest(1, A)


@pytest.mark.parametrize(("view", "counts"), [(0, True), (1, False), (2, False)])
def test_a_report_counts_only_with_proofs_of_earlier_views(view: int, *, counts: bool) -> None:
    left = ZYZ.fire(ZYZ.start(N3).state, Timer.CHANGE_VIEW).state

    assert bool(ZYZ.receive(left, N2, ViewChange(1, order=OrderRequest(view, A)))) is counts
    assert bool(ZYZ.receive(left, N2, ViewChange(1, Certificate(view, A)))) is counts


# --- the published violations ---------------------------------------------------------------------


def leave(replica: Replica, by: Zyzzyva) -> tuple[Replica, ViewChange]:
    after = by.fire(replica, Timer.CHANGE_VIEW).state
    return after, ViewChange(after.view, after.certificate, after.order)


@pytest.mark.parametrize(("kind", "ordered"), [(Zyzzyva, A), (PrefersCertificates, B)])
def test_an_old_certificate_is_shown_late(kind: type[Zyzzyva], ordered: Value) -> None:
    """All honest replicas execute a in view 1, so it completes; n1 has a certificate for b."""
    by = made(kind)
    n2 = by.start(N2).state
    n3, n4 = (receive(by.start(each).state, (N1, OrderRequest(0, B))).state for each in (N3, N4))
    first = by.byzantine_receive(None, N1, N3, SpecResponse(0, B))
    assert first is not None
    hidden = ViewChange(2, Certificate(0, B))
    assert hidden in sent(by.byzantine_receive(first.state, N1, N4, SpecResponse(0, B)), N3)

    (n2, of_n2), (n3, of_n3), (n4, _) = (leave(each, by) for each in (n2, n3, n4))
    free = receive(n2, (N1, ViewChange(1)), (N3, of_n3), by=by).state
    began = by.request(free, A)
    assert began is not None
    heard = (N1, ViewChange(1)), (N2, of_n2), (N2, OrderRequest(1, A))
    n3, n4 = (receive(each, *heard, by=by).state for each in (n3, n4))

    (_, of_n2), (n3, _) = leave(began.state, by), leave(n3, by)
    step = receive(n3, (N1, hidden), (N2, of_n2), by=by)
    assert n4.order == OrderRequest(1, A)
    assert step.state.order == OrderRequest(2, ordered)


@pytest.mark.parametrize(("kind", "kept"), [(Zyzzyva, A), (PrefersLongHistories, B)])
def test_two_certificates_are_reported(kind: type[Zyzzyva], kept: Value) -> None:
    """The certificate for b is older; a has completed with the other one."""
    found = reports(ViewChange(2, Certificate(0, B)), certified(1, A), executed(0, B))

    assert made(kind).request_to_keep(found) == kept
