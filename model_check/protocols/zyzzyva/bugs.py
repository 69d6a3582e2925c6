"""Bugs of Zyzzyva: B09 and B09b are in the published protocol; the others remove a rule."""

from paxiom.impl.byzantine.zyzzyva import (
    Certificate,
    Certificates,
    OrderRequest,
    Orders,
    Replica,
    Reports,
    Zyzzyva,
)
from paxiom.impl.names import NodeId
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.zyzzyva.model import zyzzyva

PAPER = "Abraham, Gueta, Malkhi et al., arXiv 1712.01367, section 2"
THREE_VIEWS = {"found_at": {"views": 3}, "missed_at": {"views": 2}, "slow": True}
TWO_VIEWS = {"found_at": {"views": 2}, "missed_at": {"views": 1}}

bugs = Bugs(zyzzyva, violates="one request completes")


@bugs.add(
    "B09",
    length=28,
    source=PAPER,
    note="A faulty replica keeps a certificate to itself. In the next view, another "
    "request completes with all answers. Then the old certificate is reported.",
    random_miss="not found in 61 runs",
    **THREE_VIEWS,
)
class PrefersCertificates(Zyzzyva):
    """A certificate goes before what f+1 replicas executed in a later view."""

    def is_outdated(self, certificate: Certificate, order: OrderRequest) -> bool:
        return False


@bugs.add(
    "B09b",
    length=29,
    source=PAPER,
    note="As B09, but the other request completes with a certificate, too. All histories are "
    "equally long in the first slot, so that the older one may be taken.",
    random_miss="not found in 59 runs",
    **THREE_VIEWS,
)
class PrefersLongHistories(Zyzzyva):
    """Of two certificates, that of the longer history is taken, not that of the later view."""

    def best_certificate(self, certificates: Certificates) -> Certificate | None:
        oldest = min(certificates, key=lambda each: (each[1].view, each[0]), default=None)
        return oldest[1] if oldest else None


@bugs.add(
    "ZY1", length=7, examples=30, found_at={"views": 1, "requests": 2}, missed_at={"requests": 1}
)
class ExecutesTwice(Zyzzyva):
    """A replica executes every order of the primary."""

    def may_execute(self, replica: Replica, order: OrderRequest) -> bool:
        return order.view == replica.view


@bugs.add("ZY2", length=16, random_miss="not found in 85 runs", **TWO_VIEWS)
class SmallCertificates(Zyzzyva):
    """A certificate consists of f+1 answers."""

    def is_certificate(self, equal: frozenset[NodeId]) -> bool:
        return self.weak.is_quorum(equal)


@bugs.add("ZY3", length=13, random_miss="not found in 84 runs", **TWO_VIEWS)
class StartsWithFewReports(Zyzzyva):
    """A view starts with the reports of f+1 replicas."""

    def may_start_view(self, reports: Reports) -> bool:
        return self.weak.is_quorum({node for node, _ in reports})


@bugs.add("ZY4", length=16, random_miss="not found in 51 runs", **TWO_VIEWS)
class KeepsOnlyCertified(Zyzzyva):
    """A view starts without what was executed but not certified."""

    def common_order(self, orders: Orders) -> OrderRequest | None:
        return None
