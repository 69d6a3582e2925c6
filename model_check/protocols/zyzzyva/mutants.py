"""Mutants of Zyzzyva. The first two are bugs of the published protocol."""

from paxiom.impl.byzantine.certificates import Signed, signers_of
from paxiom.impl.byzantine.zyzzyva import (
    Certificate,
    Certificates,
    OrderRequest,
    Orders,
    Replica,
    Reports,
    SpecResponse,
    Zyzzyva,
)
from paxiom.impl.names import NodeId
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.zyzzyva.model import zyzzyva


@mutant(zyzzyva, "one request completes", views=3)
class PrefersCertificates(Zyzzyva):
    """A commit certificate takes precedence over what f+1 replicas executed in a later view.

    (Abraham, Gueta, Malkhi et al., arXiv 1712.01367, section 2)
    """

    def is_outdated(self, certificate: Certificate, order: OrderRequest) -> bool:
        return False


@mutant(zyzzyva, "one request completes", views=3)
class PrefersLongHistories(Zyzzyva):
    """A view change prefers the certificate with the longer history, not the later view.

    (Abraham, Gueta, Malkhi et al., arXiv 1712.01367, section 2)
    """

    def best_certificate(self, certificates: Certificates) -> Certificate | None:
        oldest = min(certificates, key=lambda pair: (pair[1].view, pair[0]), default=None)
        return oldest[1] if oldest else None


@mutant(zyzzyva, "view change follows the spec", refinement=True)
class PrefersOldOrders(Zyzzyva):
    """Of the orders that f+1 reports confirm, a view change takes the earliest.

    A certificate of a view between two such orders then overrides the later order.
    """

    def common_order(self, orders: Orders) -> OrderRequest | None:
        latest = super().common_order(orders)
        same = (order for _, order in orders if latest and order.request == latest.request)
        return min(same, key=lambda order: order.view, default=None)


@mutant(zyzzyva, "one request completes", views=1)
class ExecutesTwice(Zyzzyva):
    """A replica executes every order of the primary."""

    def may_execute(self, replica: Replica, order: OrderRequest) -> bool:
        return order.view == replica.view


@mutant(zyzzyva, "one request completes")
class SmallCertificates(Zyzzyva):
    """A commit certificate needs only f+1 responses."""

    def is_certificate(self, responders: frozenset[NodeId]) -> bool:
        return self.weak.is_quorum(responders)


@mutant(zyzzyva, "one request completes")
class CountsResponsesNotSigners(Zyzzyva):
    """A reported certificate may contain the response of one replica several times."""

    def proves(self, claim: SpecResponse, responses: Signed[SpecResponse]) -> bool:
        matching = [signer for signer, response in responses if response == claim]
        return len(matching) >= len(self.nodes) - self.tolerates


@mutant(zyzzyva, "view change follows the spec", refinement=True)
class AcceptsShortCertificates(Zyzzyva):
    """A reported certificate needs only 2f responses."""

    def proves(self, claim: SpecResponse, responses: Signed[SpecResponse]) -> bool:
        return len(signers_of(claim, responses)) >= len(self.nodes) - self.tolerates - 1


@mutant(zyzzyva, "view change follows the spec", refinement=True)
class CountsResponsesOfOtherViews(Zyzzyva):
    """A reported certificate may contain responses of any view, so an old one can look new."""

    def proves(self, claim: SpecResponse, responses: Signed[SpecResponse]) -> bool:
        signers = (signer for signer, response in responses if response.request == claim.request)
        return self.is_certificate(frozenset(signers))


@mutant(zyzzyva, "one request completes")
class StartsViewWithoutQuorum(Zyzzyva):
    """A view starts with the reports of f+1 replicas."""

    def may_start_view(self, reports: Reports) -> bool:
        return self.weak.is_quorum({node for node, _ in reports})


@mutant(zyzzyva, "one request completes")
class DropsUncertifiedRequests(Zyzzyva):
    """A view change drops requests that were executed speculatively but have no certificate."""

    def common_order(self, orders: Orders) -> OrderRequest | None:
        return None
