"""Clients whose two actions call them by different names."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any

from paxiom import TransitionSystem, action


@dataclass(frozen=True)
class Winners(TransitionSystem[tuple[frozenset[Any], frozenset[Any]]]):
    """The state has a client only in its sets, which are empty at first."""

    clients: tuple[Hashable, ...]

    def initial(self):
        yield frozenset(), frozenset()

    @action(client=lambda self: self.clients)
    def test(self, state, client):
        yield state[0] | {client}, state[1]

    @action(winner=lambda self: self.clients)
    def take(self, state, winner):
        if winner in state[0]:
            yield state[0] - {winner}, state[1] | {winner}
