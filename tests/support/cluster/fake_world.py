"""A fake clock, disk and network for one node, driven by the test."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.ports import Done


@dataclass
class FakeWorld:
    """A clock, disk and network that advance only on request; ``outputs`` records sends."""

    time: float = 0
    calls: list[tuple[float, Callable[[], object]]] = field(default_factory=list)
    content: bytes = b""
    writes: list[tuple[bytes, Done]] = field(default_factory=list)
    outputs: list[Any] = field(default_factory=list)
    has_free_space: bool = True

    def now(self) -> float:
        return self.time

    def date(self) -> float:
        return 1e9 + self.time

    def call_at(self, when: float, action: Callable[[], object]) -> None:
        self.calls.append((when, action))

    def send(self, to: NodeId, message: Hashable) -> None:
        self.outputs.append((to, message))

    def read(self) -> bytes:
        return self.content

    def has_space(self) -> bool:
        return self.has_free_space

    def append(self, content: bytes, done: Done) -> None:
        self.replace(self.content + content, done)

    def replace(self, content: bytes, done: Done) -> None:
        self.writes.append((content, done))

    def sync(self, error: OSError | None = None) -> None:
        """Complete the pending write."""
        ((content, done),) = self.writes
        self.writes.clear()
        if not error:
            self.content = content
        done(error)

    def advance(self, seconds: float) -> None:
        """Run every callback that is due within ``seconds``."""
        end = self.time + seconds
        while due := [call for call in self.calls if call[0] <= end]:
            first = min(due, key=lambda call: call[0])
            self.calls.remove(first)
            self.time = max(self.time, first[0])
            first[1]()  # the callback may advance the clock
        self.time = max(self.time, end)

    def take_outputs(self) -> list[Any]:
        """Return and clear the recorded outputs."""
        outputs = self.outputs.copy()
        self.outputs.clear()
        return outputs
