"""Mutants of Zyzzyva. B09 and B09b are bugs of the published protocol."""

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
    note="A Byzantine replica withholds a commit certificate. In the next view, another request "
    "completes on the fast path. In the following view change, the Byzantine replica reports the "
    "old certificate.",
    **THREE_VIEWS,
)
class PrefersCertificates(Zyzzyva):
    """A commit certificate takes precedence over what f+1 replicas executed in a later view."""

    def is_outdated(self, certificate: Certificate, order: OrderRequest) -> bool:
        return False


@bugs.add(
    "B09b",
    length=29,
    source=PAPER,
    note="The trace is like that of B09, but the second request also gets a commit certificate. "
    "With one slot, all histories have the same length, so the older certificate may win.",
    **THREE_VIEWS,
)
class PrefersLongHistories(Zyzzyva):
    """A view change prefers the certificate with the longer history, not the later view."""

    def best_certificate(self, certificates: Certificates) -> Certificate | None:
        oldest = min(certificates, key=lambda each: (each[1].view, each[0]), default=None)
        return oldest[1] if oldest else None


@bugs.add("ZY1", length=7, found_at={"views": 1, "requests": 2}, missed_at={"requests": 1})
class ExecutesTwice(Zyzzyva):
    """A replica executes every order of the primary."""

    def may_execute(self, replica: Replica, order: OrderRequest) -> bool:
        return order.view == replica.view


@bugs.add("ZY2", length=16, **TWO_VIEWS)
class SmallCertificates(Zyzzyva):
    """A commit certificate needs only f+1 responses."""

    def is_certificate(self, responders: frozenset[NodeId]) -> bool:
        return self.weak.is_quorum(responders)


@bugs.add("ZY3", length=13, **TWO_VIEWS)
class StartsViewWithoutQuorum(Zyzzyva):
    """A view starts with the reports of f+1 replicas."""

    def may_start_view(self, reports: Reports) -> bool:
        return self.weak.is_quorum({node for node, _ in reports})


@bugs.add("ZY4", length=16, **TWO_VIEWS)
class DropsUncertifiedRequests(Zyzzyva):
    """A view change drops requests that were executed speculatively but have no certificate."""

    def common_order(self, orders: Orders) -> OrderRequest | None:
        return None
