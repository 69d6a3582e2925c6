"""Linearizability of recorded histories with thousands of calls.

:mod:`paxiom.spec.properties.linearizability` has the definition. This search is faster:

- Keys are checked independently: Alex Horn and Daniel Kroening, "Faster Linearizability Checking
  via P-Compositionality", FORTE 2015. The keys are searched round-robin, with a budget that grows
  tenfold each round, so that a hard key does not hide a violation on an easy key.
- Calls are linearized just in time, when one of them returns, and configurations are memoized:
  Gavin Lowe, "Testing for Linearizability", Concurrency and Computation: Practice and Experience
  29(4), 2017.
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
    """A recorded client call. Calls on different keys are independent.

    ``called`` and ``returned`` are distinct positions in the history. A call that never returned
    may take effect at any time, or not at all. ``result`` is None if the response is unknown.
    """

    client: Hashable
    operation: Any
    called: int
    returned: float = inf
    result: Returned | None = None
    key: Hashable = None


@dataclass(frozen=True, slots=True)
class NonLinearizable:
    """Calls on one key that cannot be linearized from any of ``states``.

    The history is linearizable up to, but not including, the return of ``impossible``.
    """

    states: tuple[Hashable, ...]
    calls: tuple[Recorded, ...]
    impossible: Recorded


@dataclass(frozen=True, slots=True)
class LinearizabilityResult:
    """The result of a check. It is truthy if there is no ``violation`` and no ``undecided`` key."""

    violation: NonLinearizable | None = None
    undecided: tuple[Hashable, ...] = ()

    def __bool__(self) -> bool:
        return self.violation is None and not self.undecided


def check_linearizability(
    calls: Iterable[Recorded], specification: SequentialObject, max_configurations: int = 1_000_000
) -> LinearizabilityResult:
    """Check a history for linearizability, key by key.

    Returns the offending calls, or the keys still undecided after about ``max_configurations``
    configurations per key.
    """
    by_key = defaultdict[Hashable, list[Recorded]](list)
    for call in calls:
        by_key[call.key].append(call)
    shortest_first = sorted(by_key.items(), key=lambda pair: len(pair[1]))
    searches = {
        key: _KeySearch(key_calls, specification, specification.initial)
        for key, key_calls in shortest_first
    }
    budget = INITIAL_BUDGET
    while searches and budget <= max_configurations:
        for key, search in list(searches.items()):
            verdict = search.run(budget)
            if verdict is False:
                return LinearizabilityResult(search.explain())
            if verdict:
                del searches[key]
        budget *= 10
    return LinearizabilityResult(undecided=tuple(searches))


def overlap(calls: Iterable[Recorded]) -> bool:
    """Whether any two calls on the same key are concurrent. If not, only one order is possible."""
    last = defaultdict[Hashable, float](lambda: -inf)  # latest return, per key
    for call in sorted(calls, key=lambda call: call.called):
        if call.called < last[call.key]:
            return True
        last[call.key] = max(last[call.key], call.returned)
    return False


class _Return(NamedTuple):
    """A return event. ``pending`` is sorted by return time, so its first call is the one returning.

    Each call is paired with a bit, so sets of calls are bit masks. ``indeterminate`` is the mask of
    the calls that never return.
    """

    pending: tuple[tuple[int, Recorded], ...]
    indeterminate: int


def _returns(calls: Sequence[Recorded]) -> Iterator[_Return]:
    """Yield the pending calls at each return event."""
    events: list[tuple[float, Recorded]] = [(call.called, call) for call in calls]
    events += [(call.returned, call) for call in calls if call.returned < inf]
    pending: list[tuple[int, Recorded]] = []
    for position, call in sorted(events, key=itemgetter(0)):
        if position == call.called:
            used_bits = sum(bit for bit, _ in pending)
            pending.append((~used_bits & (used_bits + 1), call))  # the lowest bit that is free
            pending.sort(key=lambda pair: pair[1].returned)
        else:
            yield _Return(
                tuple(pending), sum(bit for bit, waiting in pending if waiting.returned == inf)
            )
            del pending[0]


class _KeySearch:
    """A resumable search for a linearization of the calls on one key.

    A configuration consists of the number of calls that have returned, the set of pending calls
    that have been linearized, and the resulting state.
    """

    def __init__(
        self, calls: Sequence[Recorded], specification: SequentialObject, initial: Hashable
    ) -> None:
        self.returns = list(_returns(calls))
        self.specification = specification
        self.initial = initial
        self.writes: set[tuple[Any, Returned | None]] = set()
        self.restart()

    def restart(self) -> None:
        """Restart from the initial state."""
        self.stack: list[tuple[int, int, Hashable]] = [(0, 0, self.initial)]
        self.visited = defaultdict[tuple[int, int, Hashable], list[int]](list)
        self.reads: set[tuple[Any, Returned | None]] = set()

    def run(self, budget: int) -> bool | None:
        """Return whether a linearization exists, or None after ``budget`` configurations."""
        for _ in range(budget):
            if not self.stack:
                if not self.misclassified_read():
                    return False
                self.restart()
            return_index, linearized, state = self.stack.pop()
            if return_index == len(self.returns):
                return True
            self.extend(return_index, linearized, state)
        return None

    def extend(self, return_index: int, linearized: int, state: Hashable) -> None:
        """Linearize pending calls in every order, up to the call that returns next.

        A read-only call is linearized as soon as its result matches, since delaying it cannot help.
        Every (operation, result) pair is presumed read-only. If it turns out to change a state, the
        search restarts. Of two identical calls, the first to return is linearized first.
        """
        pending, indeterminate = self.returns[return_index]
        options: list[tuple[int, Hashable]] = []
        tried: set[Hashable] = set()
        for bit, call in pending:
            kind = call.operation, call.result
            if linearized & bit or kind in tried:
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
                linearized |= bit
                self.reads.add(kind)
        if self.is_new(
            return_index, linearized & ~indeterminate, linearized & indeterminate, state
        ):
            returning_bit = pending[0][0]
            if linearized & returning_bit:
                self.stack.append((return_index + 1, linearized ^ returning_bit, state))
            else:
                self.stack += [
                    (return_index, linearized | bit, after) for bit, after in reversed(options)
                ]
        return None

    def misclassified_read(self) -> bool:
        """Whether a call presumed read-only changes some visited state."""
        states = {state for _, _, state in self.visited}
        for operation, result in self.reads:
            for state in states:
                after, value = self.specification.apply(state, operation)
                if after != state and (result is None or result.value == value):
                    self.writes.add((operation, result))
        return not self.reads.isdisjoint(self.writes)

    def is_new(
        self, return_index: int, linearized: int, linearized_indeterminate: int, state: Hashable
    ) -> bool:
        """Record a configuration and return True, unless a visited configuration subsumes it.

        Configuration A subsumes B if they differ only in the indeterminate calls that they have
        linearized, and A's are a subset of B's.
        """
        tried = self.visited[return_index, linearized, state]
        if any(mask & linearized_indeterminate == mask for mask in tried):
            return False
        tried.append(linearized_indeterminate)
        return True

    def explain(self) -> NonLinearizable:
        """Return a short window of calls, up to the violation, that is itself not linearizable."""
        configurations = self.configurations()
        last = max(configurations)
        impossible = self.returns[last].pending[0][1]
        for first in range(last, 0, -1):
            masks = [linearized for linearized, _ in configurations[first]]
            in_all = reduce(and_, masks)
            in_any = reduce(or_, masks)
            if (in_all ^ in_any) & ~self.returns[first].indeterminate:
                continue  # the orders disagree on which pending calls are linearized
            states = tuple({state for _, state in configurations[first]})
            calls = self.between(first, last, exclude=in_all)
            searches = (_KeySearch(calls, self.specification, state) for state in states)
            if all(search.run(INITIAL_BUDGET) is False for search in searches):
                return NonLinearizable(states, calls, impossible)
        return NonLinearizable((self.initial,), self.between(0, last), impossible)

    def configurations(self) -> dict[int, set[tuple[int, Hashable]]]:
        """Map each number of returns to the possible (linearized calls, state) pairs."""
        by_return = defaultdict[int, set[tuple[int, Hashable]]](set)
        by_return[0] = {(0, self.initial)}
        for (return_index, linearized, state), tried in self.visited.items():
            returning_bit = self.returns[return_index].pending[0][0]
            if linearized & returning_bit:
                by_return[return_index + 1] |= {
                    ((linearized | linearized_indeterminate) ^ returning_bit, state)
                    for linearized_indeterminate in tried
                }
        return by_return

    def between(self, first: int, last: int, exclude: int = 0) -> tuple[Recorded, ...]:
        """Return the calls that are pending at any of the return events ``first`` to ``last``.

        The calls in the mask ``exclude`` are omitted.
        """
        excluded = {call for bit, call in self.returns[first].pending if exclude & bit}
        calls = {call for event in self.returns[first : last + 1] for _, call in event.pending}
        return tuple(sorted(calls - excluded, key=lambda call: call.called))
