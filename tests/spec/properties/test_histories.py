"""Linearizability of recorded histories, compared with the search that models use."""

from dataclasses import dataclass, replace
from math import inf

from hypothesis import given
from hypothesis import strategies as st

from paxiom.spec.properties.histories import LinearizabilityResult, Recorded, check_linearizability
from paxiom.spec.properties.linearizability import (
    Calls,
    Read,
    Register,
    Returned,
    Write,
    linearization,
)


@dataclass(frozen=True)
class Table:
    """Any object with three states, operations and results."""

    entries: tuple[tuple[int, int], ...]
    initial: int = 0

    def apply(self, state: int, operation: int) -> tuple[int, int]:
        return self.entries[3 * state + operation]


small = st.integers(0, 2)
tables = st.lists(st.tuples(small, small), min_size=9, max_size=9).map(tuple).map(Table)
events = st.lists(st.tuples(st.sampled_from("pqrs"), small), max_size=14)


def recorded(drawn: list[tuple[str, int]]) -> list[Recorded]:
    """Let each client call and return in turn, with the number drawn as operation or as result."""
    calls: dict[str, list[Recorded]] = {client: [] for client in "pqrs"}
    for at, (client, number) in enumerate(drawn):
        own = calls[client]
        if own and own[-1].returned == inf:
            own[-1] = replace(own[-1], returned=at, result=Returned(number))
        else:
            own.append(Recorded(client, number, at))
    return [call for own in calls.values() for call in own]


def in_models(calls: tuple[Recorded, ...] | list[Recorded]) -> Calls:
    """Return the same calls as models record them."""
    found = Calls()
    at: list[tuple[float, Recorded, bool]] = [(call.called, call, False) for call in calls]
    at += [(call.returned, call, True) for call in calls if call.returned < inf]
    for _, call, has_returned in sorted(at, key=lambda each: each[0]):
        if has_returned:
            assert call.result
            found = found.respond(call.client, call.result.value)
        else:
            found = found.invoke(call.client, call.operation)
    return found


@given(tables, events)
def test_it_decides_like_the_search_of_models(table: Table, drawn: list[tuple[str, int]]) -> None:
    calls = recorded(drawn)

    is_linearizable = check_linearizability(calls, table) == LinearizabilityResult()

    assert is_linearizable == (linearization(in_models(calls), table) is not None)


@given(tables, events, st.integers(0, 13))
def test_an_unknown_result_may_be_any(
    table: Table, drawn: list[tuple[str, int]], forgotten: int
) -> None:
    calls = recorded(drawn)
    which = forgotten % max(len(calls), 1)
    unknown = [replace(call, result=None) if i == which else call for i, call in enumerate(calls)]
    guesses = [
        [
            replace(call, result=Returned(guess)) if i == which and call.result else call
            for i, call in enumerate(calls)
        ]
        for guess in range(3)
    ]

    is_linearizable = check_linearizability(unknown, table) == LinearizabilityResult()

    assert is_linearizable == any(
        check_linearizability(guess, table) == LinearizabilityResult() for guess in guesses
    )


@given(tables, events)
def test_the_reported_calls_are_not_linearizable(
    table: Table, drawn: list[tuple[str, int]]
) -> None:
    """From any initial state; and the history before the offending return is linearizable."""
    calls = recorded(drawn)

    found = check_linearizability(calls, table).violation

    if found:
        last = found.impossible.returned
        before = [
            call if call.returned < last else replace(call, returned=inf)
            for call in calls
            if call.called < last
        ]
        assert check_linearizability(before, table) == LinearizabilityResult()
        renamed = tuple(replace(call, client=i) for i, call in enumerate(found.calls))
        for state in found.states:
            assert isinstance(state, int)
            assert linearization(in_models(renamed), replace(table, initial=state)) is None


@given(tables, events, events)
def test_keys_are_checked_independently(
    table: Table, one: list[tuple[str, int]], other: list[tuple[str, int]]
) -> None:
    first, second = recorded(one), [replace(call, key="other") for call in recorded(other)]

    is_linearizable = check_linearizability([*first, *second], table) == LinearizabilityResult()

    assert is_linearizable == (
        check_linearizability(first, table) == LinearizabilityResult()
        and check_linearizability(second, table) == LinearizabilityResult()
    )


def test_a_violation_is_shown_by_the_calls_that_matter() -> None:
    """The value is known to be 2; a write that never returned could not make it 1 again."""
    calls = [
        Recorded("p", Write(1), 0, 1, Returned(None)),
        Recorded("q", Write(3), 2),
        Recorded("p", Write(2), 3, 4, Returned(None)),
        Recorded("p", Read(), 5, 6, Returned(2)),
        Recorded("r", Read(), 7, 8, Returned(1)),
        Recorded("r", Read(), 9, 10, Returned(2)),
    ]

    found = check_linearizability(calls, Register()).violation

    assert found
    assert found.states == (2,)
    assert found.calls == (calls[1], calls[4])
    assert found.impossible == calls[4]


def test_a_hard_key_does_not_hide_a_violation_on_another() -> None:
    """On the first key, the search would have to try 2 to the power of 30 sets of lost writes."""
    lost = [Recorded(i, Write(i), i) for i in range(30)]
    reads = [Recorded("r", Read(), 2 * i, 2 * i + 1, Returned(i % 30)) for i in range(20, 60)]
    impossible = Recorded("r", Read(), 200, 201, Returned("never written"))
    hard = [replace(call, key="hard") for call in [*lost, *reads, impossible]]
    easy = [Recorded("e", Read(), 300 + i, 400 + i, Returned(None)) for i in range(80)]
    stale = Recorded("e", Read(), 500, 501, Returned("stale"))

    assert check_linearizability(
        hard, Register(), max_configurations=1_000
    ) == LinearizabilityResult(undecided=("hard",))
    found = check_linearizability(
        [*hard, *easy, stale], Register(), max_configurations=1_000
    ).violation
    assert found
    assert found.impossible == stale
