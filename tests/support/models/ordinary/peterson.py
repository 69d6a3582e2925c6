"""Shared variables in plain tuples: Peterson's lock. The flaw gives the turn to oneself."""

from dataclasses import dataclass

from paxiom import Model, TransitionSystem, action, always


def put(items, index, value):
    return (*items[:index], value, *items[index + 1 :])


@dataclass(frozen=True)
class Peterson(TransitionSystem):
    """Two threads, each with a label and a flag, and the variable ``turn``."""

    flawed: bool

    def initial(self):
        yield ("idle", "idle"), (False, False), 0

    @action(i=(0, 1))
    def move(self, state, i):
        labels, flags, turn = state
        match labels[i]:
            case "idle":
                yield put(labels, i, "yielding"), put(flags, i, value=True), turn
            case "yielding":
                yield put(labels, i, "waiting"), flags, i if self.flawed else 1 - i
            case "waiting" if not flags[1 - i] or turn == i:
                yield put(labels, i, "critical"), flags, turn
            case "critical":
                yield put(labels, i, "idle"), put(flags, i, value=False), turn


@always
def mutual_exclusion(state):
    (first, second), _, _ = state
    return not (first == "critical" and second == "critical")


def model(*, flawed: bool = False):
    return Model(protocol=Peterson(flawed), properties=(mutual_exclusion,))
