"""A service of one's own, replicated by Raft, in a bounded environment."""

from collections.abc import Hashable, Sequence
from dataclasses import replace
from typing import Any

from paxiom.impl.requests import Client, Request
from paxiom.impl.service import Open, Replica, Replicated, Service, Sessions
from paxiom.model_check.model.model import Model, Requests
from paxiom.model_check.model.monitors import LoggedCallMonitor, RequestMonitor
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.raft.sessions import Preloaded
from paxiom.model_check.protocols.replicas import of_server
from paxiom.spec.properties.linearizability import linearizable
from paxiom.spec.properties.replicated_log import applied_in_order
from paxiom.spec.property import Property


def state_of(node: Replica) -> Any:
    """Return the state of the service, which is what its properties are about."""
    return node.machine.machine


def replicated(
    service: Service, operations: Sequence[Hashable], *properties: Property, **bounds: Any
) -> Model:
    """Return a model of ``service`` on Raft, whose clients call one of the ``operations`` each.

    Any server may get a request, also twice. Clients must see what the service alone would have
    answered; ``properties`` say more about its state. ``bounds`` are arguments of
    :func:`~paxiom.model_check.protocols.raft.model.raft`.
    """
    plain = raft(**{"max_log": len(operations), "noop": False, **bounds})
    calls = [(Client(f"c{number}"), each) for number, each in enumerate(operations, 1)]
    opened = [Request(Client("c"), 1, Open())] * len(calls)
    sessions = Preloaded(Sessions(service=service, lifetime=0), tuple(opened))
    return replace(
        plain,
        name=type(service).__name__.lower(),
        protocol=Replicated(log=plain.protocol, service=sessions),
        properties=(*properties, linearizable(service), applied_in_order),
        requests=Requests(nodes=plain.nodes, commands=tuple(Request(c, 1, o) for c, o in calls)),
        monitor=LoggedCallMonitor(RequestMonitor()),
        observe=state_of,
        bounds=tuple(map(of_server, plain.bounds)),
        symmetry=(plain.nodes,),
    )
