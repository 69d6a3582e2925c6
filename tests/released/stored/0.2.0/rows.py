from dataclasses import dataclass

from paxiom import Model, TransitionSystem, action, always, eventually, suite


@dataclass(frozen=True)
class Count(TransitionSystem):
    goal: int

    def initial(self):
        yield 0

    @action
    def up(self, n):
        if n < self.goal:
            yield n + 1


@suite("", "--goal 1 --liveness", "--goal 3")
def model(*, goal: int = 2, liveness: bool = False):
    @always
    def in_range(n):
        return n <= goal

    @eventually
    def done(n):
        return n == goal

    return Model(protocol=Count(goal), properties=(in_range, done) if liveness else (in_range,))
