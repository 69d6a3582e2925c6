"""A model that uses a shared file of properties, but not all of them. The flaw is off by one."""

from dataclasses import dataclass

from paxiom import TransitionSystem, action
from support.models.ordinary.shared import build


@dataclass(frozen=True)
class Queue(TransitionSystem):
    """A queue with one producer and one consumer."""

    capacity: int

    def initial(self):
        yield ()

    @action
    def put(self, queue):
        if len(queue) < self.capacity:
            yield (*queue, "item")

    @action
    def take(self, queue):
        yield queue[1:]


def model(*, flawed: bool = False):
    return build(Queue(2 if flawed else 1))
