"""Scripted runs that fail Zyzzyva's refinement if a rule is broken, and pass it otherwise.

The attacks need three views, which no search in CI exhausts. In each run, n1 is Byzantine and is
the first primary; n2 and n3 are the next primaries.
"""

from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial

import pytest

from paxiom import Run, Verdict, Violated, check
from paxiom.impl.byzantine.zyzzyva import (
    Certificate,
    OrderRequest,
    Orders,
    Replica,
    SpecResponse,
    ViewChange,
    Zyzzyva,
)
from paxiom.impl.names import NodeId, Value
from paxiom.impl.protocol import Step
from paxiom.model_check.protocols.zyzzyva.mutants import (
    DropsUncertifiedRequests,
    PrefersCertificates,
    PrefersLongHistories,
    PrefersOldOrders,
)
from paxiom.protocols import zyzzyva

pytestmark = pytest.mark.thorough

REFINES = "refines Zyzzyva"
VIEW_CHANGE = "view change follows the spec"
A = Value("a")
B = Value("b")
OLD_CERTIFICATE = ViewChange(2, certificate=Certificate(0, B))


def started(protocol: type[Zyzzyva], views: int = 3) -> Run:
    run = Run(zyzzyva(protocol=protocol, views=views, refinement=True), properties=[REFINES])
    run.corrupt("n1")
    return run


def time_out(run: Run, *nodes: str) -> None:
    for node in nodes:
        run.fire(node)


def start_view_one(run: Run, node: str, other: str) -> None:
    """Give ``node`` the report of ``other``, and one in which n1 hides what it knows."""
    run.deliver("n1", node, ViewChange(1))
    run.deliver(other, node, ViewChange, view=1)


def hide_a_certificate(run: Run) -> None:
    """n1 gets a certificate for b in view 0, and then n2 and n3 execute a in view 1."""
    for node in ("n3", "n4"):
        run.deliver("n1", node, OrderRequest(0, B))
        run.deliver(node, "n1", SpecResponse(0, B))
    time_out(run, "n2", "n3", "n4")
    start_view_one(run, "n2", "n3")
    run.request("n2", A)
    start_view_one(run, "n3", "n2")
    run.deliver("n2", "n3", OrderRequest(1, A))


def an_old_certificate_meets_the_fast_path(run: Run) -> None:
    """The first attack of Abraham et al. (arXiv 1712.01367, section 2)."""
    hide_a_certificate(run)
    start_view_one(run, "n4", "n2")
    run.deliver("n2", "n4", OrderRequest(1, A))  # a completes
    time_out(run, "n2", "n3")
    run.deliver("n1", "n3", OLD_CERTIFICATE)
    run.deliver("n2", "n3", ViewChange, view=2)


def an_old_certificate_meets_a_newer_one(run: Run) -> None:
    """Their second attack, in one slot: the older certificate stands for the longer history."""
    hide_a_certificate(run)
    for node, other in (("n2", "n3"), ("n3", "n2")):
        run.deliver("n1", node, SpecResponse(1, A))
        run.deliver(other, node, SpecResponse(1, A))  # a completes once both have acknowledged
    time_out(run, "n3", "n4")
    run.deliver("n1", "n3", OLD_CERTIFICATE)
    run.deliver("n4", "n3", ViewChange, view=2)


def orders_of_two_views_meet(run: Run) -> None:
    """All execute a in view 0, and only n2 executes it again in view 1."""
    for node in ("n2", "n3", "n4"):
        run.deliver("n1", node, OrderRequest(0, A))
    time_out(run, "n2", "n3")
    start_view_one(run, "n2", "n3")
    time_out(run, "n2", "n3")
    run.deliver("n1", "n3", ViewChange(2))
    run.deliver("n2", "n3", ViewChange, view=2)
    if run.nodes["n3"].order.view < 2:  # the reports have left the choice to the primary
        run.request("n3", B)


class NeedsIdenticalOrders(Zyzzyva):
    """A view change counts only orders of the same view."""

    def common_order(self, orders: Orders) -> OrderRequest | None:
        order = super().common_order(orders)
        same = {node for node, other in orders if other == order}
        return order if self.weak.is_quorum(same) else None


@pytest.mark.parametrize(
    ("attack", "mutant"),
    [
        (an_old_certificate_meets_the_fast_path, PrefersCertificates),
        (an_old_certificate_meets_a_newer_one, PrefersLongHistories),
        (orders_of_two_views_meet, NeedsIdenticalOrders),
    ],
)
def test_an_attack_fails_the_refinement_only_if_a_rule_is_broken(
    attack: Callable[[Run], None], mutant: type[Zyzzyva]
) -> None:
    correct = started(Zyzzyva)
    broken = started(mutant)

    attack(correct)
    with pytest.raises(Violated, match="refines Zyzzyva"):
        attack(broken)

    assert correct.nodes["n3"].order == OrderRequest(2, A)
    assert broken.nodes["n3"].order == OrderRequest(2, B)


class CountsOlderOrders(Zyzzyva):
    """An order counts as confirmed by orders of earlier views."""

    def common_order(self, orders: Orders) -> OrderRequest | None:
        for _, order in sorted(orders, key=lambda each: -each[1].view):
            same = {node for node, other in orders if other.request == order.request}
            if self.weak.is_quorum(same):
                return order
        return None


def a_forged_order_meets_a_certificate(run: Run) -> None:
    """View 0 certifies a. Then n1 reports b for view 4, in which it is primary again."""
    run.deliver("n1", "n4", OrderRequest(0, B))
    for node in ("n2", "n3"):
        run.deliver("n1", node, OrderRequest(0, A))
    for node, other in (("n2", "n3"), ("n3", "n2")):
        run.deliver("n1", node, SpecResponse(0, A))
        run.deliver(other, node, SpecResponse(0, A))
    for _ in range(5):
        time_out(run, "n2", "n4")
    run.deliver("n1", "n2", ViewChange(5, order=OrderRequest(4, B)))
    run.deliver("n4", "n2", ViewChange, view=5)


def test_an_order_needs_confirmations_that_are_as_recent() -> None:
    correct = started(Zyzzyva, views=6)

    a_forged_order_meets_a_certificate(correct)
    with pytest.raises(Violated, match="refines Zyzzyva"):
        a_forged_order_meets_a_certificate(started(CountsOlderOrders, views=6))

    assert correct.nodes["n2"].order == OrderRequest(5, A)


class ReportsNoOrder(Zyzzyva):
    """A replica forgets its order when it leaves a view."""

    def fire(self, state: Replica, timer: Hashable) -> Step[Replica]:
        return super().fire(replace(state, order=None), timer)


class ReportsNoCertificate(Zyzzyva):
    """A replica forgets its certificate when it leaves a view."""

    def fire(self, state: Replica, timer: Hashable) -> Step[Replica]:
        return super().fire(replace(state, certificate=None), timer)


@pytest.mark.parametrize("mutant", [ReportsNoOrder, ReportsNoCertificate])
def test_an_incomplete_report_fails_the_refinement(mutant: type[Zyzzyva]) -> None:
    run = started(mutant)
    for node in ("n2", "n3"):
        run.deliver("n1", node, OrderRequest(0, A))
    for node in ("n1", "n3"):
        run.deliver(node, "n2", SpecResponse(0, A))

    with pytest.raises(Violated, match="refines Zyzzyva"):
        run.fire("n2")


class RenewsCertificate(Zyzzyva):
    """A replica gives the certificate that it keeps the view of its new order."""

    def execute(self, replica: Replica, order: OrderRequest) -> Step[Replica]:
        held = replica.certificate and Certificate(order.view, replica.certificate.request)
        return super().execute(replace(replica, certificate=held), order)


class InventsCertificate(Zyzzyva):
    """A replica reports a certificate for whatever it has executed."""

    def fire(self, state: Replica, timer: Hashable) -> Step[Replica]:
        held = Certificate(state.order.view, state.order.request) if state.order else None
        return super().fire(replace(state, certificate=held), timer)


class PostdatesOrder(Zyzzyva):
    """A replica reports its order as one of the view that it leaves."""

    def fire(self, state: Replica, timer: Hashable) -> Step[Replica]:
        order = state.order and OrderRequest(state.view, state.order.request)
        return super().fire(replace(state, order=order), timer)


@pytest.mark.parametrize("mutant", [InventsCertificate, PostdatesOrder])
def test_a_report_that_invents_something_fails_the_refinement(mutant: type[Zyzzyva]) -> None:
    def execute_and_leave_twice(run: Run) -> None:
        run.deliver("n1", "n2", OrderRequest(0, A))
        time_out(run, "n2", "n2")

    execute_and_leave_twice(started(Zyzzyva))
    with pytest.raises(Violated, match=REFINES):
        execute_and_leave_twice(started(mutant))


class OrdersWinTies(Zyzzyva):
    """An order overrides a certificate of its own view."""

    def is_outdated(self, certificate: Certificate, order: OrderRequest) -> bool:
        return certificate.view <= order.view


@pytest.mark.parametrize(
    ("mutant", "guard"),
    [
        (PrefersCertificates, "respects_"),
        (PrefersLongHistories, "respects_certificates"),
        (PrefersOldOrders, "respects_"),
        (OrdersWinTies, "respects_certificates"),
        (CountsOlderOrders, "respects_certificates"),
        (NeedsIdenticalOrders, "respects_orders"),
        (DropsUncertifiedRequests, "respects_orders"),
    ],
)
def test_a_wrong_choice_is_found_without_a_run(mutant: type[Zyzzyva], guard: str) -> None:
    report = check(zyzzyva(protocol=mutant, refinement=True), properties=[VIEW_CHANGE])

    said = " ".join(str(report).split())
    assert report.violated == VIEW_CHANGE
    assert said.count(" reports ViewChange(") == 3
    assert "the view change keeps" in said
    assert f"The guard {guard}" in said


class MixesViews(Zyzzyva):
    """A response of an earlier view counts for a new certificate."""

    def on_response(
        self, replica: Replica, source: NodeId, response: SpecResponse
    ) -> Step[Replica] | None:
        view = replica.order.view if replica.order else response.view
        return super().on_response(replica, source, SpecResponse(view, response.request))


class AcceptsStaleReports(Zyzzyva):
    """A report for an earlier view counts."""

    def on_view_change(
        self, replica: Replica, source: NodeId, report: ViewChange
    ) -> Step[Replica] | None:
        current = replace(report, view=max(report.view, replica.view))
        return super().on_view_change(replica, source, current)


@pytest.mark.slow
@pytest.mark.parametrize(
    "variant", [OrdersWinTies, MixesViews, AcceptsStaleReports, PrefersOldOrders, RenewsCertificate]
)
def test_the_suite_rejects_an_unsafe_variant(variant: type[Zyzzyva]) -> None:
    report = check(partial(zyzzyva, protocol=variant), suite=True, workers=1)

    assert report.verdict is Verdict.VIOLATED
