"""A protocol that tells connections from lossy channels."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any

from paxiom import NodeId, Protocol, Send, Step, node_ids

N1, N2 = node_ids(2)


@dataclass(frozen=True)
class Stream(Protocol[tuple[int, ...], int]):
    """n1 sends 1 and 2 to n2, which keeps what it receives."""

    nodes: tuple[NodeId, ...] = (N1, N2)
    resends: bool = False

    def start(self, node: NodeId) -> Step[tuple[int, ...]]:
        return Step((), (Send(N2, 1), Send(N2, 2)) if node == N1 else ())

    def recover(self, node: NodeId, record: Hashable) -> Step[tuple[int, ...]]:
        return Step(())

    def receive(self, state: Any, source: NodeId, message: int) -> Step[tuple[int, ...]]:
        return Step((*state, message))

    def disconnected(self, state: Any, peer: NodeId) -> Step[tuple[int, ...]] | None:
        return self.start(N1) if self.resends and peer == N2 else None
