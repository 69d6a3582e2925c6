"""Text output of linearizability checks."""

from collections.abc import Callable, Iterator, Sequence
from math import inf

from rich.text import Text

from paxiom.model_check.chaos.histories.edn import write_edn
from paxiom.model_check.chaos.histories.history import History
from paxiom.model_check.chaos.histories.models import is_nemesis
from paxiom.model_check.model.json_values import plain, short, to_json
from paxiom.model_check.view.text.layout import BAD, HEAD, count, hang, rows
from paxiom.spec.properties.histories import LinearizabilityResult, NonLinearizable, Recorded

LINEARIZABLE, VIOLATED, INCOMPLETE = "LINEARIZABLE", "VIOLATED", "INCOMPLETE"
STYLES = {LINEARIZABLE: "bold green", VIOLATED: BAD, INCOMPLETE: "bold yellow"}
MAX_LENGTH = 60  # characters; longer values are abbreviated

When = Callable[[Recorded], str]  # formats a call's position in the recording


def verdict_on(calls: Sequence[Recorded], result: LinearizabilityResult) -> str:
    """Return the name of the verdict."""
    if result.violation:
        return VIOLATED
    decided = not result.undecided and any(call.returned < inf for call in calls)
    return LINEARIZABLE if decided else INCOMPLETE


def history_lines(
    history: History, calls: Sequence[Recorded], result: LinearizabilityResult, width: int
) -> Iterator[Text]:
    """Render the verdict on a history's ``calls``, the skipped input, and any violation."""

    def when(call: Recorded) -> str:
        if call.returned == inf:
            return f"line {history.lines[call.called]}"
        return f"lines {history.lines[call.called]}-{history.lines[int(call.returned)]}"

    verdict = verdict_on(calls, result)
    keys = {call.key for call in calls}
    invocations = sum(each.type == "invoke" and not is_nemesis(each) for each in history.events)
    summary = f"{count(invocations, 'operation')} read" + (
        f" on {len(keys):,} keys" if len(keys) > 1 else ""
    )
    summary += f", {invocations - len(calls):,} skipped" + (
        " (failed)" if invocations > len(calls) else ""
    )
    ignored_counts = {
        "nemesis event": sum(map(is_nemesis, history.events)),
        "other line": history.other_lines,
    }
    ignored = [count(number, noun) for noun, number in ignored_counts.items() if number]
    ignored += [f"field :{plain(name)}" for name in history.other_fields]
    if ignored:
        summary += f"; ignored {', '.join(ignored)}"
    if result.undecided:
        on_keys = f" on {', '.join(map(write_edn, result.undecided))}" if len(keys) > 1 else ""
        summary += f"; too many possible linearizations to check{plain(on_keys)}"
    elif verdict == INCOMPLETE:
        summary += "; no operation succeeded"
    yield from hang(
        Text(f"{verdict}  ", STYLES[verdict]), f"{plain(history.name)}: {summary}", width
    )
    if result.violation:
        yield Text()
        yield from non_linearizable_lines(result.violation, when, width, write_edn)


def _python(value: object) -> str:
    return "nothing" if value is None else short(to_json(value))


def non_linearizable_lines(
    violation: NonLinearizable, when: When, width: int, write: Callable[[object], str] = _python
) -> Iterator[Text]:
    """Render calls that are not linearizable; ``write`` formats their values."""

    def abbreviate(value: object) -> str:
        text = plain(write(value))
        return (
            text
            if len(text) <= MAX_LENGTH
            else f"{text[: MAX_LENGTH // 3]} ... {text[-MAX_LENGTH // 2 :]}"
        )

    key = "" if violation.impossible.key is None else f" on {abbreviate(violation.impossible.key)}"
    yield Text(f"These calls{key} are not linearizable", HEAD)
    entries = [("before", f"the value is {' or '.join(sorted(map(abbreviate, violation.states)))}")]
    pending = []
    for call in violation.calls:
        if call.returned < inf:
            note = ", which is impossible" if call == violation.impossible else ""
            result = "" if call.result is None else f" returns {abbreviate(call.result.value)}"
            operation = f"process {plain(str(call.client))}: {short(to_json(call.operation))}"
            entries.append((when(call), f"{operation}{result}{note}"))
        else:
            pending.append(f"{short(to_json(call.operation))} ({when(call)})")
    if pending:
        entries.append(
            ("any time", f"pending calls, which need not take effect: {', '.join(pending)}")
        )
    yield from rows(entries, width)
