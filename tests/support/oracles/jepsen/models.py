"""Check a recorded history for linearizability; each key is a register, string, list or mutex.

Where a history has several plausible interpretations, each is checked. If their verdicts differ,
the history is rejected as ambiguous.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from math import inf
from typing import Any

import msgspec
from msgspec import UNSET

from paxiom.spec.properties.histories import LinearizabilityResult, Recorded, check_linearizability
from paxiom.spec.properties.linearizability import Returned
from support.oracles.jepsen.edn import write_edn
from support.oracles.jepsen.history import Event, History, HistoryError

READS = {"read", "get"}
WRITES = {"write", "put", "append", "cas"}  # these take an argument
MUTEX = {"acquire", "release"}
FUNCTIONS = READS | WRITES | MUTEX | {"delete"}
NEMESIS = "nemesis"  # Jepsen's process that injects faults
EMPTY = ("", ())


@dataclass(frozen=True, slots=True)
class Function:
    """An operation: a function name ``f`` from FUNCTIONS, and its argument."""

    f: str
    value: Any = None


class Variable:
    """A register, string, list or mutex that is initially nil."""

    initial = None

    def apply(self, state: Any, operation: Function) -> tuple[Any, Any]:
        """Return the state after ``operation``, and its result. An append concatenates."""
        match operation.f, operation.value:
            case "write" | "put" | "delete", value:
                return value, None
            case "append", value if value is not None:
                longer = value if state is None else state + value
                return longer, longer
            case "cas", (old, new):
                return (new, True) if state == old else (state, False)
            case "acquire", _:
                return True, not state
            case "release", _:
                return None, bool(state)
            case _:
                return state, state


def check_history(history: History) -> tuple[list[Recorded], LinearizabilityResult]:
    """Return the operations of ``history`` that were checked, and whether they are linearizable.

    :raises HistoryError: If the history is inconsistent, ambiguous or unsupported.
    """
    calls = calls_of(history)
    results = [
        (
            check_linearizability(_with_traced_appends(ordered), Variable()),
            order_ambiguity or value_ambiguity,
        )
        for normalized, value_ambiguity in _empty_values(history, calls)
        for ordered, order_ambiguity in _orders(history, normalized)
    ]
    first, _ = results[0]
    for result, ambiguity in results:
        if result.undecided:
            return calls, result
        if ambiguity and bool(result.violation) != bool(first.violation):
            raise ambiguity
    return calls, first


# --- from events to operations ------------------------------------------------------------------


def calls_of(history: History) -> list[Recorded]:
    """Pair invocations with completions, skipping failed operations and the nemesis.

    :raises HistoryError: If events do not pair up, or an operation is unsupported.
    """
    events = _client_events(history)
    calls: dict[int, Recorded] = {}
    pending: dict[int | str, int] = {}
    for at, event in events.items():
        invoked_at = pending.pop(event.process, None)
        invocation = None if invoked_at is None else events[invoked_at]
        if problem := _mismatch(invocation, event) or _bad_value(event):
            raise history.error(at, problem)
        if invoked_at is None:
            pending[event.process] = at
            function = Function(event.f, event.value if event.f in WRITES else None)
            calls[at] = Recorded(event.process, function, at, key=event.key)
        elif event.type == "ok":
            calls[invoked_at] = replace(calls[invoked_at], returned=at, result=_result(event))
        elif event.type == "fail":
            del calls[invoked_at]
    for before, call in pairwise(calls.values()):
        if (before.key is None) != (call.key is None):
            raise history.error(call.called, "give a key to every operation, or to none")
        if (before.operation.f in MUTEX) != (call.operation.f in MUTEX):
            raise history.error(call.called, "check mutexes and registers in separate files")
    _reject_read_arguments(history, events)
    return _with_typed_appends(history, list(calls.values()))


def _reject_read_arguments(history: History, events: dict[int, Event]) -> None:
    """Reject a read with an argument, which may have been meant as a key.

    As in Knossos, the argument is ignored if it is a value that the history writes or reads.
    """
    values = {each.value for each in events.values() if each.f in WRITES or each.type == "ok"}
    values |= {None, UNSET}
    for at, event in events.items():
        if event.type == "invoke" and event.key is None and event.value not in values:
            reason = f"{event.f} takes no argument; if this is a key, give it in a field 'key'"
            raise history.error(at, reason)


def _client_events(history: History) -> dict[int, Event]:
    """Return the events of clients, by position.

    The ``[key value]`` pairs that ``jepsen.independent`` produces are split into key and value.
    """
    events = {at: each for at, each in enumerate(history.events) if not is_nemesis(each)}
    for at, event in events.items():
        if event.f not in FUNCTIONS:
            supported = ", ".join(sorted(FUNCTIONS))
            raise history.error(at, f"unsupported function {event.f!r}; use one of {supported}")
    invocations = [each for each in events.values() if each.type == "invoke"]
    if any(each.key is not None for each in invocations):
        return events
    pairs = [each for each in invocations if _is_pair(each.value)]
    if not any(each.f not in WRITES and each.value[1] is None for each in pairs):
        if (
            pairs
            and pairs == invocations
            and all(e.f != "cas" or _is_pair(e.value[1]) for e in pairs)
        ):
            reason = "this may be [key value] or a plain value; give the key in a field 'key'"
            raise history.error(min(events), reason)
        return events
    for at, event in events.items():
        if _is_pair(event.value):
            events[at] = msgspec.structs.replace(event, key=event.value[0], value=event.value[1])
        elif event.type in {"invoke", "ok"}:
            raise history.error(at, "expected [key value], as in the other operations")
    return events


def is_nemesis(event: Event) -> bool:
    """Whether ``event`` records an injected fault rather than an operation."""
    return event.process == NEMESIS and (event.type == "info" or event.f not in FUNCTIONS)


def _is_pair(value: Any) -> bool:
    return isinstance(value, tuple) and len(value) == 2


def _mismatch(pending: Event | None, event: Event) -> str | None:
    """Return why ``event`` cannot follow the ``pending`` invocation of its process, or None."""
    process = f"process {event.process}"
    if event.type == "invoke":
        remedy = "complete it with ok, fail or info"
        return f"{process} has a pending {pending.f}; {remedy}" if pending else None
    if pending is None or pending.f != event.f:
        return f"{process} has not invoked {event.f}"
    if event.key not in (None, pending.key):
        return f"{process} invoked {event.f} on another key"
    if event.type == "ok" and event.f in WRITES and event.value not in (UNSET, None, pending.value):
        return f"expected the argument of {event.f} again, not {write_edn(event.value)}"
    return None


def _bad_value(event: Event) -> str | None:
    if event.type in {"fail", "info"}:
        return None
    if event.value is UNSET and event.f in (WRITES if event.type == "invoke" else READS):
        return f"{event.f} has no value"
    if (event.type, event.f) == ("invoke", "cas") and not _is_pair(event.value):
        return "cas takes two values, the old one and the new one"
    if event.f not in READS | WRITES and event.value not in (UNSET, None):
        return f"{event.f} takes no value and has no result"
    return None


def _result(event: Event) -> Returned | None:
    if event.f in READS:
        return Returned(event.value)
    return Returned(value=True) if event.f in {"cas", *MUTEX} else None


def _written(call: Recorded) -> Any:
    """Return the value that an operation writes or appends, or None."""
    return call.operation.value[1] if call.operation.f == "cas" else call.operation.value


def _observed(call: Recorded) -> Any:
    """Return the value that a read returned or that a cas expects, or UNSET."""
    if call.operation.f == "cas":
        return call.operation.value[0]
    return call.result.value if call.result and call.operation.f in READS else UNSET


# --- interpretations ----------------------------------------------------------------------------

# Each interpretation after the first comes with the error to raise if its verdict differs.
Interpretations = Iterator[tuple[list[Recorded], HistoryError | None]]


def _orders(history: History, calls: list[Recorded]) -> Interpretations:
    """Yield the calls in line order, then in time order and index order if those differ.

    In Jepsen's own files, the timestamps are slightly out of order, because clients read the clock
    before they log.
    """
    yield calls, None
    positions = sorted(int(at) for call in calls for at in (call.called, call.returned) if at < inf)
    for field in ("time", "index"):
        timestamps = {at: getattr(history.events[at], field) for at in positions}
        stamped = [at for at in positions if timestamps[at] is not None]
        inversion = next((b for a, b in pairwise(stamped) if timestamps[b] < timestamps[a]), None)
        if inversion is None:
            continue
        ambiguity = history.error(
            inversion,
            f"{field} contradicts the order of lines; sort the events by it, or remove the field",
        )
        rank: dict[float, int] = {
            at: n for n, at in enumerate(sorted(stamped, key=timestamps.__getitem__))
        }
        if stamped != positions or any(rank.get(c.returned, inf) < rank[c.called] for c in calls):
            raise ambiguity
        reordered = [
            replace(c, called=rank[c.called], returned=rank.get(c.returned, inf)) for c in calls
        ]
        yield reordered, ambiguity


def _empty_values(history: History, calls: list[Recorded]) -> Interpretations:
    """Yield the calls with empty values treated as nil and, if plausible, the original calls.

    In stores with get or append, such as Porcupine's, a missing key may read as empty.
    """
    empty = next((call for call in calls if _observed(call) in EMPTY), None)
    if empty is None or not any(call.operation.f in {"get", "append"} for call in calls):
        yield calls, None
        return
    yield list(map(_with_nil_for_empty, calls)), None
    if any(_written(call) in EMPTY or _observed(call) is None for call in calls):
        reason = "an empty value may or may not mean a missing key; use nil for missing keys"
        yield calls, history.error(empty.called, reason)


def _with_nil_for_empty(call: Recorded) -> Recorded:
    def nil(value: Any) -> Any:
        return None if value in EMPTY else value

    f, value = call.operation.f, call.operation.value
    operation = Function(f, tuple(map(nil, value)) if f == "cas" else nil(value))
    return replace(
        call, operation=operation, result=call.result and Returned(nil(call.result.value))
    )


# --- appends ------------------------------------------------------------------------------------


def _with_typed_appends(history: History, calls: list[Recorded]) -> list[Recorded]:
    """Infer from the other operations on each key whether appends extend a string or a list.

    An element that is appended to a list is wrapped in a tuple, so that every append is a
    concatenation.
    """
    types = defaultdict[Any, set[type]](set)
    for call in calls:
        if call.operation.f != "append":
            values = _written(call), _observed(call)
            types[call.key] |= {type(each) for each in values if each not in (None, UNSET)}

    def typed(call: Recorded) -> Recorded:
        value = call.operation.value
        if call.operation.f != "append" or types[call.key] == {str} == {type(value)}:
            return call
        if types[call.key] <= {tuple} and not isinstance(value, tuple):
            return replace(call, operation=Function("append", (value,)))
        reason = "append must add a string to a string, or one element to a list"
        raise history.error(call.called, reason)

    return list(map(typed, calls))


def _with_traced_appends(calls: Sequence[Recorded]) -> list[Recorded]:
    """Give each append the result that a later read implies, which prunes the search.

    Kyle Kingsbury and Peter Alvaro call such histories traceable, in "Elle: Inferring Isolation
    Anomalies from Experimental Observations", VLDB 2020.
    """
    by_key = defaultdict[Any, list[Recorded]](list)
    for call in calls:
        by_key[call.key].append(call)
    appended_keys = {call.key for call in calls if call.operation.f == "append"}
    results = {key: _append_results(by_key[key]) for key in appended_keys}
    return [
        replace(call, result=results[call.key].get(call.operation.value))
        if call.operation.f == "append"
        else call
        for call in calls
    ]


def _append_results(calls: Sequence[Recorded]) -> dict[Any, Returned]:
    """Infer the value of one key just after each append, from the reads of that key.

    A *piece* is the argument of a write or append. If a piece is written exactly once and occurs in
    the result of a read, then the value just after its append is that result, up to and including
    the piece. Nothing is inferred if one piece is a prefix of another, because a read could then be
    split into pieces in several ways.
    """
    pieces = Counter(filter(None, map(_written, calls)))
    sizes = set(map(len, pieces))
    if any(piece[:size] in pieces for piece in pieces for size in sizes if size < len(piece)):
        return {}
    results: dict[Any, Returned] = {}
    reads = (_observed(call) for call in calls if call.result and call.operation.f in READS)
    for read in filter(None, reads):
        end = 0
        while piece := next((p for n in sizes if (p := read[end : end + n]) in pieces), None):
            end += len(piece)
            if pieces[piece] == 1 and piece not in results:
                results[piece] = Returned(read[:end])
    return results
