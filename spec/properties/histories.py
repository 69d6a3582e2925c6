"""Linearizability of recorded histories, thousands of calls long.

What it means is in :mod:`paxiom.spec.properties.linearizability`; here is a faster search:

- Calls with different keys are judged apart: Alex Horn and Daniel Kroening, "Faster Linearizability
  Checking via P-Compositionality", FORTE 2015. Keys take turns, each ten times as long as the last,
  so that a violation on an easy key is found before a hard one is decided.
- Calls take effect only when one of them returns, and no configuration is tried twice: Gavin Lowe,
  "Testing for Linearizability", Concurrency and Computation 29(4), 2017.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from math import inf
from operator import and_, itemgetter, or_
from typing import Any, NamedTuple

from paxiom.spec.properties.linearizability import Returned, SequentialObject

INITIAL_BUDGET = 1_000


@dataclass(frozen=True, slots=True)
class Recorded:
    """A call of a client; calls with different keys do not affect each other.

    ``called`` and ``returned`` are positions in the recording, no two of them equal. A call that
    never returned may take effect at any time, or not at all. Without ``result`` it is unknown what
    the call returned.
    """

    client: Hashable
    operation: Any
    called: int
    returned: float = inf
    result: Returned | None = None
    key: Hashable = None


@dataclass(frozen=True, slots=True)
class NonLinearizable:
    """Calls with one key whose results no order explains, whichever of ``states`` they start in.

    All that had returned before ``impossible`` did has an explanation.
    """

    states: tuple[Hashable, ...]
    calls: tuple[Recorded, ...]
    impossible: Recorded


@dataclass(frozen=True, slots=True)
class LinearizabilityResult:
    """Whether a history is linearizable; on the keys in ``undecided`` the search gave up."""

    violation: NonLinearizable | None = None
    undecided: tuple[Hashable, ...] = ()

    def __bool__(self) -> bool:
        return self.violation is None and not self.undecided


def check_linearizability(
    calls: Iterable[Recorded], specification: SequentialObject, max_configurations: int = 1_000_000
) -> LinearizabilityResult:
    """Decide whether ``calls`` are linearizable, trying about ``max_configurations`` configurations a key."""
    by_key = defaultdict[Hashable, list[Recorded]](list)
    for call in calls:
        by_key[call.key].append(call)
    shortest_first = sorted(by_key.items(), key=lambda each: len(each[1]))
    searches = {
        key: _KeySearch(own, specification, specification.initial) for key, own in shortest_first
    }
    turn = INITIAL_BUDGET
    while searches and turn <= max_configurations:
        for key, search in list(searches.items()):
            found = search.run(turn)
            if found is False:
                return LinearizabilityResult(search.explain())
            if found:
                del searches[key]
        turn *= 10
    return LinearizabilityResult(undecided=tuple(searches))


def overlap(calls: Iterable[Recorded]) -> bool:
    """Whether any two calls with the same key have overlapped; only then is there a choice."""
    last = defaultdict[Hashable, float](lambda: -inf)  # return of the calls so far, for each key
    for call in sorted(calls, key=lambda call: call.called):
        if call.called < last[call.key]:
            return True
        last[call.key] = max(last[call.key], call.returned)
    return False


class _Return(NamedTuple):
    """The return of the first of the ``pending`` calls, which are ordered by when they return.

    Each has a bit, so that a set of them is a number. Those in ``lost`` never return.
    """

    pending: tuple[tuple[int, Recorded], ...]
    lost: int


def _returns(calls: Sequence[Recorded]) -> Iterator[_Return]:
    """Return what is pending at each return of a call."""
    events: list[tuple[float, Recorded]] = [(call.called, call) for call in calls]
    events += [(call.returned, call) for call in calls if call.returned < inf]
    pending: list[tuple[int, Recorded]] = []
    for position, call in sorted(events, key=itemgetter(0)):
        if position == call.called:
            taken = sum(bit for bit, _ in pending)
            pending.append((~taken & (taken + 1), call))  # the lowest bit that is free
            pending.sort(key=lambda each: each[1].returned)
        else:
            yield _Return(tuple(pending), sum(bit for bit, each in pending if each.returned == inf))
            del pending[0]


class _KeySearch:
    """A search for an order of calls with one key, which can be interrupted and continued.

    A configuration is the number of calls that have returned, the set of pending calls that have
    taken effect, and the state after them.
    """

    def __init__(
        self, calls: Sequence[Recorded], specification: SequentialObject, initial: Hashable
    ) -> None:
        self.returns = list(_returns(calls))
        self.specification = specification
        self.initial = initial
        self.writes = set[tuple[Any, Returned | None]]()
        self.restart()

    def restart(self) -> None:
        """Begin with the initial state."""
        self.ahead: list[tuple[int, int, Hashable]] = [(0, 0, self.initial)]
        self.seen = defaultdict[tuple[int, int, Hashable], list[int]](list)
        self.reads = set[tuple[Any, Returned | None]]()

    def run(self, turn: int) -> bool | None:
        """Return whether there is an order, or None if ``turn`` configurations do not tell."""
        for _ in range(turn):
            if not self.ahead:
                if not self.is_mistaken():
                    return False
                self.restart()
            at, done, state = self.ahead.pop()
            if at == len(self.returns):
                return True
            self.extend(at, done, state)
        return None

    def extend(self, at: int, done: int, state: Hashable) -> None:
        """Let pending calls take effect, in every order, until the call that returns has.

        A call that changes no state takes effect as soon as its result is right: there is no better
        time. All kinds of calls are taken for such ``reads`` until one changes a state; then the
        search restarts. Of two calls of a kind, the first to return takes effect first.
        """
        pending, lost = self.returns[at]
        options: list[tuple[int, Hashable]] = []
        tried = set[Hashable]()
        for bit, call in pending:
            kind = call.operation, call.result
            if done & bit or kind in tried:
                continue
            after, value = self.specification.apply(state, call.operation)
            if call.result and call.result.value != value:
                continue
            if after != state:
                self.writes.add(kind)
                if kind in self.reads:
                    return self.restart()
            if kind in self.writes:
                options.append((bit, after))
                tried |= {kind, (call.operation, None)}
            elif call.returned < inf:
                done |= bit
                self.reads.add(kind)
        if self.is_new(at, done & ~lost, done & lost, state):
            due = pending[0][0]
            if done & due:
                self.ahead.append((at + 1, done ^ due, state))
            else:
                self.ahead += [(at, done | bit, after) for bit, after in reversed(options)]
        return None

    def is_mistaken(self) -> bool:
        """Whether one of the ``reads`` changes a state that was reached."""
        states = {state for _, _, state in self.seen}
        for operation, result in self.reads:
            for state in states:
                after, value = self.specification.apply(state, operation)
                if after != state and (result is None or result.value == value):
                    self.writes.add((operation, result))
        return not self.reads.isdisjoint(self.writes)

    def is_new(self, at: int, done: int, spent: int, state: Hashable) -> bool:
        """Having used up more of the calls that never return is no better than what was tried."""
        tried = self.seen[at, done, state]
        if any(each & spent == each for each in tried):
            return False
        tried.append(spent)
        return True

    def explain(self) -> NonLinearizable:
        """Return as few of the last calls as have no explanation by themselves."""
        entered = self.entered()
        last = max(entered)
        impossible = self.returns[last].pending[0][1]
        for first in range(last, 0, -1):
            dones = [done for done, _ in entered[first]]
            in_all, in_any = reduce(and_, dones), reduce(or_, dones)
            if (in_all ^ in_any) & ~self.returns[first].lost:
                continue  # in some orders a call that returns later has taken effect, in some not
            states = tuple({state for _, state in entered[first]})
            calls = self.between(first, last, over=in_all)
            searches = (_KeySearch(calls, self.specification, state) for state in states)
            if all(search.run(INITIAL_BUDGET) is False for search in searches):
                return NonLinearizable(states, calls, impossible)
        return NonLinearizable((self.initial,), self.between(0, last), impossible)

    def entered(self) -> dict[int, set[tuple[int, Hashable]]]:
        """For each number of returns: the sets of calls and states that are possible then."""
        found = defaultdict[int, set[tuple[int, Hashable]]](set)
        found[0] = {(0, self.initial)}
        for (at, done, state), tried in self.seen.items():
            due = self.returns[at].pending[0][0]
            if done & due:
                found[at + 1] |= {((done | spent) ^ due, state) for spent in tried}
        return found

    def between(self, first: int, last: int, over: int = 0) -> tuple[Recorded, ...]:
        """Return the calls that are pending at these returns, except those already ``over``."""
        gone = {call for bit, call in self.returns[first].pending if over & bit}
        calls = {call for each in self.returns[first : last + 1] for _, call in each.pending}
        return tuple(sorted(calls - gone, key=lambda call: call.called))
