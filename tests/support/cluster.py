"""A test cluster whose network delivers each message immediately or drops it."""

from collections import deque
from collections.abc import Callable, Hashable
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Protocol, Reply, Send, Step, at_most_one, exactly_one


class Cluster:
    """The nodes of a protocol, and an ordered record of their effects."""

    def __init__(self, protocol: Protocol[Any, Any]) -> None:
        self.protocol: Any = protocol
        self.nodes: dict[NodeId, Any] = {}
        self.effects: list[tuple[NodeId, Effect]] = []
        self.is_lost: Callable[[Send], bool] | None = None
        for node in protocol.nodes:
            self.take(node, exactly_one(protocol.start(node)))

    def take(self, node: NodeId, step: Step[Any] | None) -> None:
        """Apply a step, and every step that it triggers."""
        sent: deque[tuple[NodeId, Send]] = deque()
        while True:
            if step is not None:
                self.nodes[node] = step.state
                self.effects += ((node, effect) for effect in step.effects)
                sent += ((node, each) for each in step.effects if isinstance(each, Send))
            if not sent:
                return
            source, send = sent.popleft()
            node = send.to
            lost = self.is_lost and self.is_lost(send)
            step = (
                None
                if lost
                else at_most_one(self.protocol.receive(self.nodes[node], source, send.message))
            )

    def fire(self, node: NodeId, timer: Hashable) -> None:
        """Let a timer expire."""
        self.take(node, at_most_one(self.protocol.fire(self.nodes[node], timer)))

    def request(self, node: NodeId, command: Hashable) -> list[Any]:
        """Send a request to a node, and return the replies of all nodes."""
        before = len(self.effects)
        self.take(node, at_most_one(self.protocol.request(self.nodes[node], command)))
        return [each.value for _, each in self.effects[before:] if isinstance(each, Reply)]
