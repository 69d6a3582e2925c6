"""Checks the choice of a view change against the spec, for all small combinations of reports.

A search of two views meets evidence of only one view, so it never ranks evidence. More views would
not be enough either, since the adversary sends no report with both an order and a certificate. But
``request_to_keep`` is a pure function, so it can be called on every combination.

There are four replicas, two requests, and two views before the one that starts. The quorum has two
honest replicas and the Byzantine one. That covers a quorum of three honest replicas too, since the
spec asks no more of those than of each two of them. The Byzantine replica reports each certificate
that the protocol's rule lets it build from the responses of the honest ones.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache, cached_property
from itertools import product
from typing import NamedTuple

from paxiom.impl.byzantine.zyzzyva import (
    Certificate,
    OrderRequest,
    SpecResponse,
    ViewChange,
    Zyzzyva,
)
from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.quorum import Threshold
from paxiom.model_check.base.json_values import short, to_json
from paxiom.model_check.protocols.zyzzyva.refinement import ZyzzyvaMapping
from paxiom.model_check.refinement.facts import Fact
from paxiom.spec.abstract import consensus
from paxiom.spec.abstract import zyzzyva as spec
from paxiom.spec.property import Explanation, Property, Subject, always, implementation_rule

NODES = node_ids(4)
HONEST = NODES[:3]  # the first two of them are in the quorum
REQUESTS = values(2)
VIEW = 2  # the view that starts
SMALL = Zyzzyva(
    nodes=NODES,
    quorum=Threshold(NODES, 3),
    weak=Threshold(NODES, 2),
    requests=REQUESTS,
    views=VIEW + 1,
)

Executed = tuple[Value | None, ...]  # the request that a replica has executed in each earlier view
History = tuple[Executed, ...]  # what each honest replica has executed
Forbidden = dict[Value, str]  # the guard of the spec that forbids each request


class Reports(NamedTuple):
    """The reports of two honest replicas and of the Byzantine one."""

    first: ViewChange
    second: ViewChange
    forged: ViewChange


def view_change_rule(protocol: Zyzzyva) -> Property:
    """Return a property that is false in every state if the protocol makes a wrong choice."""
    choices = _Choices(protocol)

    @implementation_rule
    @always(Subject.HISTORY, explain=lambda _: Explanation(choices.first_wrong))
    def view_change_follows_the_spec(_facts: object) -> bool:
        """For any reports of three among four replicas, the spec allows the request that is kept.

        This depends on no step, since paxiom tries every combination of reports of two views.
        """
        return not choices.first_wrong

    return view_change_follows_the_spec


class _Choices:
    """Calls the protocol only when a search asks, since most models are built to be listed."""

    def __init__(self, protocol: Zyzzyva) -> None:
        self._protocol = protocol

    @cached_property
    def first_wrong(self) -> str:
        """Describes the first choice that the spec forbids, or is empty."""
        sizes = {name: getattr(SMALL, name) for name in ("nodes", "quorum", "weak", "requests")}
        protocol = replace(self._protocol, views=SMALL.views, **sizes)
        provable = tuple(_provable(protocol, history) for history in _histories())
        for reports, forbidden in _forbidden_requests(provable).items():
            for position in range(3):  # the code breaks ties by the names of the replicas
                ordered = [reports.first, reports.second]
                ordered.insert(position, reports.forged)
                by_node = dict(zip(NODES, ordered, strict=False))
                kept = protocol.request_to_keep(frozenset(by_node.items()))
                for request, guard in forbidden.items():
                    if kept in (None, request):
                        return _describe(by_node, NODES[position], kept, request, guard)
        return ""


def _describe(
    reports: dict[NodeId, ViewChange],
    byzantine: NodeId,
    kept: Value | None,
    request: Value,
    guard: str,
) -> str:
    sent = " ".join(f"{node} reports {short(to_json(report))}." for node, report in reports.items())
    choice = f"keeps {kept}" if kept else f"keeps no request, so the primary may order {request}"
    return (
        f"This needs no run. Suppose that {byzantine} is Byzantine. {sent} From these reports, the "
        f"view change {choice}. The guard {guard} of the spec forbids that."
    )


def _histories() -> Iterator[History]:
    return product(product((None, *REQUESTS), repeat=VIEW), repeat=len(HONEST))


def _provable(protocol: Zyzzyva, history: History) -> tuple[Certificate, ...]:
    """Return the certificates that the Byzantine replica can build from all honest responses."""
    responses = [
        (node, SpecResponse(view, request))
        for node, executed in zip(HONEST, history, strict=True)
        for view, request in enumerate(executed)
        if request
    ]
    return tuple(protocol.certificates_from(NODES[-1], responses))


@cache
def _forbidden_requests(provable: tuple[tuple[Certificate, ...], ...]) -> dict[Reports, Forbidden]:
    """Evaluate the guards of the spec in each history, and list the results by its reports.

    ``provable`` has the Byzantine replica's certificates for each history.
    """
    guards = _Guards()
    orders = [None, *(OrderRequest(*pair) for pair in product(range(VIEW), REQUESTS))]
    table: dict[Reports, Forbidden] = {}
    for executed, of_byzantine in zip(_histories(), provable, strict=True):
        # An honest replica holds only a certificate with the responses of two honest replicas.
        certificates = [
            Certificate(view, request)
            for view, request in product(range(VIEW), REQUESTS)
            if sum(history[view] == request for history in executed) >= 2  # noqa: PLR2004 - see above
        ]
        first, second, _ = (_honest_reports(history, certificates) for history in executed)
        for honest in product(first, second):
            forbidden = guards.forbidden(executed, honest)
            for certificate, order in product((None, *of_byzantine), orders):
                reports = Reports(*honest, ViewChange(VIEW, certificate, order))
                table.setdefault(reports, {}).update(forbidden)
    return {reports: forbidden for reports, forbidden in table.items() if forbidden}


def _honest_reports(executed: Executed, certificates: list[Certificate]) -> Iterator[ViewChange]:
    """Yield the report of a replica without a certificate, and with each that it may hold."""
    orders = [OrderRequest(view, request) for view, request in enumerate(executed) if request]
    last = orders[-1] if orders else None
    yield ViewChange(VIEW, None, last)
    for certificate in certificates:
        if executed[certificate.view] == certificate.request and not _has_switched(
            executed, certificate.view
        ):
            yield ViewChange(VIEW, certificate, last)


def _has_switched(executed: Executed, view: int) -> bool:
    """Whether a replica has executed a request in ``view``, and another in a later view."""
    return bool(executed[view]) and any(
        request not in (None, executed[view]) for request in executed[view:]
    )


class _Guards:
    """The two guards of the spec's action ``execute`` that read the reports of a quorum."""

    def __init__(self) -> None:
        self._instance = ZyzzyvaMapping(SMALL, frozenset(HONEST)).refinement()
        members = frozenset(NODES) - {HONEST[-1]}
        self._quorum = self._instance.elements[spec.Quorum].index(members)
        zyzzyva = spec.Zyzzyva()
        parameters = spec.Quorum("q"), spec.View("w"), consensus.Value("v"), spec.View("evidence")
        self._guards = {
            guard.__name__: self._instance.scope.compiled(guard(*parameters), parameters)
            for guard in (zyzzyva.respects_certificates, zyzzyva.respects_orders)
        }

    def forbidden(
        self, executed: tuple[Executed, ...], reports: tuple[ViewChange, ...]
    ) -> Forbidden:
        """Return the requests that no evidence allows, given the reports of the honest members."""
        state = self._instance.state(frozenset(_facts_of(executed, reports)))
        forbidden = {}
        for index, request in enumerate(REQUESTS):
            for name, guard in self._guards.items():
                # The best evidence for a request is the same for both guards.
                if not any(
                    guard(state, self._quorum, VIEW, index, evidence) for evidence in range(VIEW)
                ):
                    forbidden[request] = name
        return forbidden


def _facts_of(executed: tuple[Executed, ...], reports: tuple[ViewChange, ...]) -> Iterator[Fact]:
    for node, requests in zip(HONEST, executed, strict=True):
        for view, request in enumerate(requests):
            if request:
                yield Fact("executed", (node, view, request))
            if _has_switched(requests, view):
                yield Fact("switched", (node, view))
    for node, report in zip(HONEST, reports, strict=False):
        if held := report.certificate:
            yield Fact("committed", (node, held.view, held.request))
