"""The first difference between a replay and the recorded trace, as text."""

from collections.abc import Iterator

from rich.text import Text

from paxiom.model_check.analyses.replay import ReplayComparison
from paxiom.model_check.model.json_values import Change, Json, changes, plain, short
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.model_check.view.text.layout import hang
from paxiom.model_check.view.text.trace import headline

DIFFERENCES_MAX = 3  # listed per step


def departure_lines(
    where: str, recorded: TraceDocument, comparison: ReplayComparison, width: int
) -> Iterator[Text]:
    """Describe the first difference; ``where`` is a phrase that introduces the replay."""
    line = Text(f"{where}, ", "bold")
    if comparison.changed:
        line.append(f"the steps are the same, but {comparison.changed}.")
    elif comparison.diverges_at is None:
        line.append("the trace is the same.")
    elif comparison.diverges_at == 0:
        line.append("the initial state differs.")
    else:
        line += _difference(recorded.steps[comparison.diverges_at - 1], comparison.instead)
    yield from hang("", line, width)


def _difference(step: StepRecord, instead: StepRecord | None) -> Text:
    if instead is None and step.event.get("$") == "Deliver":
        source = "itself" if step.source == step.node else short(step.source)
        what = f"{plain(step.node)} ignores {short(step.message)} from {source}"
        return Text(f"{what} at step {step.number}.")
    if instead is None:
        return Text.assemble(f"step {step.number} is not enabled: ", headline(step), ".")
    found = _differences(step, instead)
    more = "; ..." if len(found) > DIFFERENCES_MAX else "."
    differences = "; ".join(found[:DIFFERENCES_MAX])
    return Text.assemble(f"at step {step.number} ", headline(step), f", and {differences}{more}")


def _differences(step: StepRecord, instead: StepRecord) -> list[str]:
    """List what differs: the effects, then the state and disk of the node."""
    if instead.error:
        return [f"its handler raises {plain(instead.error)}"]
    old, new = step.effects, instead.effects
    found = _effects([each for each in new if each not in old], "sends", "does")
    found += _effects([each for each in old if each not in new], "does not send", "does not")
    for name in ("state", "disk"):
        before, after = (getattr(each.after, name, None) for each in (step, instead))
        found += map(_change, changes(before, after, name))
    orders = [", ".join(plain(str(each.get("$"))) for each in effects) for effects in (new, old)]
    return found or [f"the order is {orders[0]}, not {orders[1]}"]


def _effects(effects: list[Json], sends: str, does: str) -> list[str]:
    """Describe effects, without writes to disk: the disk itself is compared."""
    receivers: dict[str, list[str]] = {}
    found = []
    for each in effects:
        match each:
            case {"$": "Send", "to": to, "message": message}:
                receivers.setdefault(short(message), []).append(short(to))
            case {"$": "Persist"}:
                pass
            case _:
                found.append(f"{does} {short(each)}")
    return [*(f"{sends} {body} to {', '.join(to)}" for body, to in receivers.items()), *found]


def _change(change: Change) -> str:
    path = plain(change["path"])
    if "added" in change:
        more = [f"has {short(each)}" for each in change["added"]]
        less = [f"lacks {short(each)}" for each in change["removed"]]
        return f"{path} {' and '.join([*more, *less])}"
    old, new = (short(change[key]) if key in change else "nothing" for key in ("before", "after"))
    return f"{path} is {new}, not {old}"
