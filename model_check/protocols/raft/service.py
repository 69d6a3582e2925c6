"""A model of a user's service, replicated by Raft."""

from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Any

from paxiom.impl.requests import Client, Request
from paxiom.impl.runtime.cluster import hints_of
from paxiom.impl.runtime.encoding.codec import Codec, UnsupportedTypeError
from paxiom.impl.service import CatchingService, Open, Replica, Replicated, Service, Sessions
from paxiom.model_check.model.environment import Faults, Requests
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import LoggedCallMonitor, RequestMonitor
from paxiom.model_check.protocols.assumptions import OPEN_SESSIONS, assuming
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.raft.sessions import Preloaded
from paxiom.model_check.protocols.replicas import of_server
from paxiom.spec.properties.linearizability import linearizable
from paxiom.spec.properties.replicated_log import applied_in_order
from paxiom.spec.property import Property


def state_of(node: Replica) -> Any:
    """Return the state of the replica's service. This is what the user's properties observe."""
    return node.machine.machine


def replicated(
    service: Service, operations: Sequence[Hashable], *properties: Property, **bounds: Any
) -> Model:
    """Return a model of ``service`` replicated by Raft, with one client per operation.

    Any server may receive any request, and requests may be retried. The model checks that the
    responses are linearizable with respect to ``service``. As in a cluster, an exception of
    ``apply`` is a response, and changes nothing.

    Args:
        service: The state machine, with ``initial`` and ``apply(state, operation)``.
        operations: The operations that clients call concurrently.
        *properties: Further properties, which observe the state of the service.
        **bounds: Arguments of :func:`paxiom.protocols.raft`. By default the log holds one entry
            per operation, leaders append no no-op, and there are no faults.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: A bound is out of range, or a cluster could not store a type of the service.

    Example:
        >>> from paxiom import check, replicated
        >>> class Counter:
        ...     initial = 0
        ...
        ...     def apply(self, state, amount):
        ...         return state + amount, state
        >>> check(replicated(Counter(), [1, 2], nodes=2, terms=1)).verdict.name
        'HOLDS'
    """
    given: object = service
    if isinstance(given, type) or not isinstance(given, Service):
        raise ModelError(
            "replicated() takes an object with an attribute initial and a method "
            f"apply(state, operation), not {given!r}"
        )
    try:
        Codec(unchecked=(*hints_of(service), *map(type, (service.initial, *operations))))
    except UnsupportedTypeError as error:
        raise ModelError(str(error)) from None
    base_model = raft(**{"max_log": len(operations), "noop": False, "faults": Faults(), **bounds})
    calls = [(Client(f"c{number}"), each) for number, each in enumerate(operations, 1)]
    open_requests = [Request(Client("c"), 1, Open())] * len(calls)
    sessions = Preloaded(Sessions(service=service, lifetime=0), tuple(open_requests))
    return replace(
        assuming(base_model, OPEN_SESSIONS),
        name=type(service).__name__.lower(),
        protocol=Replicated(log=base_model.log_protocol, service=sessions),
        properties=(*properties, linearizable(CatchingService(service)), applied_in_order),
        requests=Requests(
            nodes=base_model.nodes, commands=tuple(Request(c, 1, o) for c, o in calls)
        ),
        monitor=LoggedCallMonitor(RequestMonitor()),
        observe=state_of,
        bounds=tuple(map(of_server, base_model.bounds)),
        symmetry=(base_model.nodes,),
    )
