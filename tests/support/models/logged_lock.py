"""A user's model file: a lock, with the function that says what its steps log."""

LOCK = """
from dataclasses import dataclass, replace
from paxiom import Model, TransitionSystem, action, always

@dataclass(frozen=True)
class State:
    waiting: frozenset = frozenset()
    holders: frozenset = frozenset()

@dataclass(frozen=True)
class Lock(TransitionSystem):
    clients: tuple
    seats: int

    def initial(self):
        yield State()

    @action(client=lambda self: self.clients)
    def ask(self, state, client):
        if client not in state.waiting | state.holders:
            yield replace(state, waiting=state.waiting | {client})

    @action(client=lambda self: self.clients)
    def acquire(self, state, client):
        if client in state.waiting and len(state.holders) < self.seats:
            yield State(state.waiting - {client}, state.holders | {client})

    @action(client=lambda self: self.clients)
    def release(self, state, client):
        if client in state.holders:
            yield replace(state, holders=state.holders - {client})

@always
def exclusive(state):
    return len(state.holders) <= 1

def model(*, clients: int = 2, seats: int = 1):
    names = frozenset(("ann", "bob", "cy", "dee")[:clients])
    return Model(name="lock", protocol=Lock(names, seats), properties=(exclusive,))

def logged(step):
    if step.action != "ask":
        return {"event": step.action, "client": step.arguments["client"]}

def by_file(step):
    if step.action != "ask":
        return {"event": step.action, "$file": step.arguments["client"]}

def nameless(step):
    if step.action != "ask":
        return {"event": step.action}
"""
