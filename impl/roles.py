"""Roles: a system whose nodes run different protocols, such as clients and servers."""

from dataclasses import dataclass
from typing import Any, NoReturn

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol


@dataclass(frozen=True, init=False)
class Roles(Protocol[Any, Any]):
    """A system in which each node runs the protocol of its role.

    Each role is an ordinary :class:`Protocol`, with its own nodes and its own type of state. A node
    may send to a node of any role. :class:`Faults`, :class:`Requests`, :class:`Bound`, properties
    and a model's ``observe`` and ``symmetry`` can refer to a role by its name, which is its
    keyword here. :class:`Model` rejects roles that share a node.

    Example:
        >>> from dataclasses import dataclass
        >>> from paxiom import NodeId, Protocol, Roles, Send, Step, node_ids
        >>> @dataclass(frozen=True)
        ... class Server(Protocol[int, str]):
        ...     nodes: tuple[NodeId, ...] = (NodeId("s"),)
        ...     def start(self, node):
        ...         return Step(0)
        ...     def receive(self, count, source, message):
        ...         return Step(count + 1, (Send(source, "pong"),))
        >>> @dataclass(frozen=True)
        ... class Client(Protocol[str, str]):
        ...     nodes: tuple[NodeId, ...]
        ...     def start(self, node):
        ...         return Step("waiting", (Send(NodeId("s"), "ping"),))
        ...     def receive(self, phase, source, message):
        ...         return Step("done")
        >>> Roles(server=Server(), client=Client(node_ids(2))).nodes
        (s, n1, n2)
    """

    roles: tuple[tuple[str, Protocol[Any, Any]], ...]

    def __init__(self, /, **roles: Protocol[Any, Any]) -> None:
        object.__setattr__(self, "roles", tuple(roles.items()))

    @property
    def nodes(self) -> tuple[NodeId, ...]:  # type: ignore[override]
        """The nodes of all roles, in the order of the roles."""
        return tuple(node for _, protocol in self.roles for node in protocol.nodes)

    def _no_handler(self, *arguments: Any, **keywords: Any) -> NoReturn:
        """Reject the call. A state does not determine its role, so the caller must choose one."""
        names = ", ".join(name for name, _ in self.roles)
        raise TypeError(f"Roles has no handlers: use the protocol of one of its roles ({names})")

    start = receive = timers = fire = fairness = request = tick = recover = _no_handler
    disconnected = is_heartbeat = _no_handler
