"""Shared variables in a named tuple: a buffer with a count of references. The flaw frees early."""

from dataclasses import dataclass
from typing import NamedTuple

from paxiom import Model, TransitionSystem, action, always


class Buffer(NamedTuple):
    """The status is "allocated", or "un" before that word once the buffer is freed."""

    status: str = "allocated"
    references: int = 2


@dataclass(frozen=True)
class Allocator(TransitionSystem):
    """Each of two owners drops its reference."""

    last: int

    def initial(self):
        yield Buffer()

    @action
    def drop(self, buffer):
        if buffer.references:
            prefix = "un" if buffer.references <= self.last else ""
            yield Buffer(prefix + buffer.status, buffer.references - 1)


@always
def no_dangling_reference(buffer):
    return not (buffer.references and buffer.status == "unallocated")


@always
def never_poisoned(buffer):
    """An earlier design marked a buffer like this when it was freed twice."""
    return buffer.status != "poisoned"


def model(*, flawed: bool = False):
    properties = no_dangling_reference, never_poisoned
    return Model(protocol=Allocator(2 if flawed else 1), properties=properties)
