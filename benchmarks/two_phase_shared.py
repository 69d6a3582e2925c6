"""Two-phase commit over shared variables, as a large search for ``paxiom check``.

It has the states of TwoPhase in Gray and Lamport, "Consensus on transaction commit", 2006. With n
resource managers, there are 6**n + 4**n + 2**n of them.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from paxiom import Model, TransitionSystem, action, always


class State(NamedTuple):
    """The coordinator announces its decision as it makes it, so that needs no message."""

    phases: tuple[str, ...]
    votes_sent: frozenset[int] = frozenset()
    votes_received: frozenset[int] = frozenset()
    decision: str | None = None

    def with_phase(self, manager: int, phase: str) -> State:
        """Change the phase of one resource manager."""
        return State((*self.phases[:manager], phase, *self.phases[manager + 1 :]), *self[1:])


@dataclass(frozen=True)
class TwoPhaseCommit(TransitionSystem[State]):
    """A coordinator commits only if all resource managers have prepared."""

    managers: int

    def initial(self) -> Iterator[State]:
        """All resource managers are at work."""
        yield State(("working",) * self.managers)

    @action
    def vote(self, state: State) -> Iterator[State]:
        """A resource manager aborts, or prepares and says so."""
        for manager, phase in enumerate(state.phases):
            if phase == "working":
                yield state.with_phase(manager, "aborted")
                prepared = state.with_phase(manager, "prepared")
                yield prepared._replace(votes_sent=state.votes_sent | {manager})

    @action
    def coordinate(self, state: State) -> Iterator[State]:
        """The coordinator receives a vote, or decides."""
        if state.decision:
            return
        for manager in state.votes_sent - state.votes_received:
            yield state._replace(votes_received=state.votes_received | {manager})
        yield state._replace(decision="aborted")
        if len(state.votes_received) == self.managers:
            yield state._replace(decision="committed")

    @action
    def learn(self, state: State) -> Iterator[State]:
        """A resource manager follows the decision."""
        for manager, phase in enumerate(state.phases):
            if state.decision and phase != state.decision:
                yield state.with_phase(manager, state.decision)


@always
def consistency(state: State) -> bool:
    """No resource manager commits while another aborts."""
    return not ("committed" in state.phases and "aborted" in state.phases)


def model(*, managers: int = 9) -> Model:
    """Check one transaction."""
    return Model(protocol=TwoPhaseCommit(managers), properties=(consistency,))
