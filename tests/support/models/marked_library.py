"""A library that knows nothing of paxiom. A comment marks each line that a test expects."""

import asyncio
import threading
import time
from pathlib import Path


class Tally:
    """A number, and ways to change it."""

    def __init__(self) -> None:
        self.total, self.lock = 0, threading.Lock()

    def add(self, amount: int) -> int:
        if amount == 1:
            self.total += 1
            return self.total  # one
        self.total += 2
        return self.total  # two

    def divide(self) -> None:
        with self.lock:
            self.total //= 0  # raises

    async def count(self) -> None:
        while True:
            await asyncio.sleep(1)  # awaits
            self.total += 1  # coroutine

    def tick(self) -> None:
        while True:
            time.sleep(1)  # blocks
            self.total += 1  # thread

    def by_address(self) -> None:
        self.total = id(self) + self.add(1)  # by_address
        self.add(1)

    def by_time(self, now: float) -> None:
        seconds = int(now)  # by_time
        self.total = seconds

    def by_cache(self, shared: list[object]) -> None:
        count = len(shared)  # by_cache
        self.total = count


def marked(comment: str) -> int:
    lines = Path(__file__).read_text().splitlines()
    return next(at for at, each in enumerate(lines, 1) if each.endswith(f"# {comment}"))
