"""A world for one running node in which nothing happens by itself."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.ports import Done


@dataclass
class StillWorld:
    """Time, a disk and a network that do nothing by themselves; ``told`` is what came out."""

    time: float = 0
    calls: list[tuple[float, Callable[[], object]]] = field(default_factory=list)
    content: bytes = b""
    writes: list[tuple[bytes, Done]] = field(default_factory=list)
    told: list[Any] = field(default_factory=list)
    room: bool = True

    def now(self) -> float:
        return self.time

    def date(self) -> float:
        return 1e9 + self.time

    def call_at(self, when: float, action: Callable[[], object]) -> None:
        self.calls.append((when, action))

    def send(self, to: NodeId, message: Hashable) -> None:
        self.told.append((to, message))

    def read(self) -> bytes:
        return self.content

    def has_space(self) -> bool:
        return self.room

    def append(self, content: bytes, done: Done) -> None:
        self.replace(self.content + content, done)

    def replace(self, content: bytes, done: Done) -> None:
        self.writes.append((content, done))

    def sync(self, error: OSError | None = None) -> None:
        """Finish the write that is under way."""
        ((content, done),) = self.writes
        self.writes.clear()
        if not error:
            self.content = content
        done(error)

    def advance(self, seconds: float) -> None:
        """Do all that is due within ``seconds``."""
        end = self.time + seconds
        while due := [call for call in self.calls if call[0] <= end]:
            first = min(due, key=lambda call: call[0])
            self.calls.remove(first)
            self.time = max(self.time, first[0])
            first[1]()  # which may take time
        self.time = max(self.time, end)

    def tell(self) -> list[Any]:
        """Return what came out since the last time."""
        told = self.told.copy()
        self.told.clear()
        return told
