"""An application that defines its service in __main__, and runs a node of it with serve().

Its argument is a JSON object with the keyword arguments of serve(). SIGTERM stops it cleanly.
"""

import asyncio
import json
import signal
import sys
from dataclasses import dataclass
from typing import ClassVar

from paxiom import serve

STEP = 10


@dataclass(frozen=True)
class Mark:
    name: str
    total: int


@dataclass(frozen=True)
class Add:
    name: str
    steps: int


@dataclass(frozen=True)
class Read:
    read_only: ClassVar = True


class Tally:
    initial = ()

    def apply(
        self, marks: tuple[Mark, ...], operation: Add | Read
    ) -> tuple[tuple[Mark, ...], tuple[Mark, ...]]:
        if isinstance(operation, Add):
            total = marks[-1].total if marks else 0
            marks = (*marks, Mark(operation.name, total + STEP * operation.steps))
        return marks, marks


async def main():
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    async with serve(Tally, **json.loads(sys.argv[1])):
        await stopped.wait()


if __name__ == "__main__":
    asyncio.run(main())
