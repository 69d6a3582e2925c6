"""Single-decree Paxos with shared variables: paxiom check examples/tla/synod.py.

Its states are those of the TLA+ module Paxos in tlaplus/Examples. There are no leaders: any action
may read all messages that were ever sent. synod_nodes.py has the same design as nodes.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Literal

from frozendict import frozendict

from paxiom import Model, TransitionSystem, Value, action, always, reachable

VALUES = Value("x"), Value("y")


@dataclass(frozen=True)
class Message:
    """A message of one phase. In phase 1b, it reports the sender's last vote."""

    phase: Literal["1a", "1b", "2a", "2b"]
    ballot: int
    sender: Value | None = None
    value: Value | None = None
    voted: int = -1


@dataclass(frozen=True)
class State:
    """The variables maxBal, maxVBal, maxVal and msgs."""

    promised: frozendict[Value, int]
    voted: frozendict[Value, int]
    value: frozendict[Value, Value | None]
    sent: frozenset[Message] = frozenset()

    def messages(self, phase: str, ballot: int) -> list[Message]:
        """Return what was sent in one phase of a ballot."""
        return [
            message for message in self.sent if message.phase == phase and message.ballot == ballot
        ]


@dataclass(frozen=True)
class Synod(TransitionSystem[State]):
    """Paxos, with one action for each phase."""

    acceptors: tuple[Value, ...]
    ballots: int

    def initial(self) -> Iterator[State]:
        """No acceptor has promised or voted."""
        never = frozendict(dict.fromkeys(self.acceptors, -1))
        yield State(never, never, frozendict(dict.fromkeys(self.acceptors)))

    @action(ballot=lambda self: range(self.ballots))
    def prepare(self, state: State, ballot: int) -> Iterator[State]:
        """Phase 1a: start a ballot."""
        yield replace(state, sent=state.sent | {Message("1a", ballot)})

    @action(node=lambda self: self.acceptors)
    def promise(self, state: State, node: Value) -> Iterator[State]:
        """Phase 1b: join a higher ballot, and report the last vote."""
        for message in state.sent:
            if message.phase == "1a" and message.ballot > state.promised[node]:
                reply = Message("1b", message.ballot, node, state.value[node], state.voted[node])
                promised = state.promised.set(node, message.ballot)
                yield replace(state, promised=promised, sent=state.sent | {reply})

    @action(ballot=lambda self: range(self.ballots))
    def propose(self, state: State, ballot: int) -> Iterator[State]:
        """Phase 2a: propose the value of a majority's latest vote, or any value if it has none."""
        if state.messages("2a", ballot):
            return
        for quorum in combinations(state.messages("1b", ballot), len(self.acceptors) // 2 + 1):
            latest = max(quorum, key=lambda reply: reply.voted)
            for value in VALUES:
                if latest.value in (None, value):
                    yield replace(state, sent=state.sent | {Message("2a", ballot, value=value)})

    @action(node=lambda self: self.acceptors)
    def accept(self, state: State, node: Value) -> Iterator[State]:
        """Phase 2b: vote for a proposal, unless that breaks a promise."""
        for message in state.sent:
            if message.phase == "2a" and message.ballot >= state.promised[node]:
                yield State(
                    promised=state.promised.set(node, message.ballot),
                    voted=state.voted.set(node, message.ballot),
                    value=state.value.set(node, message.value),
                    sent=state.sent | {Message("2b", message.ballot, node, message.value)},
                )


def chosen(state: State) -> set[Value | None]:
    """Return the values for which a majority has voted in one ballot."""
    tally = Counter(
        (message.ballot, message.value) for message in state.sent if message.phase == "2b"
    )
    return {value for (_, value), votes in tally.items() if 2 * votes > len(state.voted)}


@always
def agreement(state: State) -> bool:
    """At most one value is chosen."""
    return len(chosen(state)) <= 1


@reachable
def some_choice(state: State) -> bool:
    """A value is chosen."""
    return bool(chosen(state))


def model(*, acceptors: int = 3, ballots: int = 3) -> Model:
    """Check interchangeable acceptors and two interchangeable values."""
    names = tuple(Value(f"n{number}") for number in range(1, acceptors + 1))
    return Model(
        name="synod",
        protocol=Synod(names, ballots),
        properties=(agreement, some_choice),
        symmetry=(names, VALUES),
    )
