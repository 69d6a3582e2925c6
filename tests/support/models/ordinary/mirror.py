"""Liveness: a mirror follows its source. The flaw drops the update."""

from dataclasses import dataclass

from paxiom import Model, TransitionSystem, action, eventually, eventually_always


@dataclass(frozen=True)
class Mirror(TransitionSystem):
    """One write, which the repaired design applies to both copies at once."""

    flawed: bool

    def initial(self):
        yield 0, 0

    @action
    def write(self, copies):
        source, mirror = copies
        if not source:
            yield 1, mirror if self.flawed else 1


@eventually
def is_written(copies):
    return copies[0] == 1


@eventually_always
def converges(copies):
    return copies[0] == copies[1]


def model(*, flawed: bool = False):
    return Model(protocol=Mirror(flawed), properties=(is_written, converges))
