"""Text output of linearizability checks."""

from collections.abc import Callable, Iterator
from math import inf

from paxiom.model_check.base.json_values import plain, short, to_json
from paxiom.model_check.report.report import Row
from paxiom.spec.properties.histories import NonLinearizable, Recorded

MAX_LENGTH = 60  # characters; longer values are abbreviated

When = Callable[[Recorded], str]  # formats a call's position in the recording


def abbreviate(value: object) -> str:
    """Format a value; leave out the middle of a long one."""
    text = plain("nothing" if value is None else short(to_json(value)))
    if len(text) <= MAX_LENGTH:
        return text
    return f"{text[: MAX_LENGTH // 3]} ... {text[-MAX_LENGTH // 2 :]}"


def non_linearizable_rows(violation: NonLinearizable, when: When) -> Iterator[Row]:
    """List calls that are not linearizable."""
    key = "" if violation.impossible.key is None else f" on {abbreviate(violation.impossible.key)}"
    yield "history", f"These calls{key} are not linearizable"
    yield "before", f"the value is {' or '.join(sorted(map(abbreviate, violation.states)))}"
    pending = []
    for call in violation.calls:
        if call.returned < inf:
            note = ", which is impossible" if call == violation.impossible else ""
            result = "" if call.result is None else f" returns {abbreviate(call.result.value)}"
            operation = f"process {plain(str(call.client))}: {short(to_json(call.operation))}"
            yield when(call), f"{operation}{result}{note}"
        else:
            pending.append(f"{short(to_json(call.operation))} ({when(call)})")
    if pending:
        yield "any time", f"pending calls, which need not take effect: {', '.join(pending)}"
