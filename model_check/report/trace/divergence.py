"""The first difference between a replay and the recorded trace, as text."""

from paxiom.model_check.model.json_values import Change, Json, changes, plain, short
from paxiom.model_check.report.trace.format import StepRecord, TraceDocument
from paxiom.model_check.report.trace.replay import ReplayComparison
from paxiom.model_check.report.trace.text import headline

DIFFERENCES_MAX = 3  # the maximum number of differences to list for a step


def divergence(recorded: TraceDocument, comparison: ReplayComparison) -> str:
    """Describe the first difference, to follow a phrase that introduces the replay."""
    if comparison.changed:
        return f"the steps are the same, but {comparison.changed}."
    if comparison.diverges_at is None:
        return "the trace is the same."
    if comparison.diverges_at == 0:
        return "the initial state differs."
    return _difference(recorded.steps[comparison.diverges_at - 1], comparison.replacement)


def _difference(step: StepRecord, replayed: StepRecord | None) -> str:
    # If a delivery is disabled, the node ignores the message. That does not follow if a fault
    # interrupted the delivery: the step is also disabled if the effects before the fault changed.
    if replayed is None and step.event.get("$") == "Deliver" and not step.fault:
        source = "itself" if step.source == step.node else short(step.source)
        text = f"{plain(step.node)} ignores {short(step.message)} from {source}"
        return f"{text} at step {step.number}."
    if replayed is None:
        return f"step {step.number} is not enabled: {headline(step)}."
    items = _differences(step, replayed)
    more = "; ..." if len(items) > DIFFERENCES_MAX else "."
    differences = "; ".join(items[:DIFFERENCES_MAX])
    return f"at step {step.number} {headline(step)}, and {differences}{more}"


def _differences(step: StepRecord, replayed: StepRecord) -> list[str]:
    """List what differs: the effects, then the state and disk of the node."""
    if replayed.error:
        return [f"its handler raises {plain(replayed.error)}"]
    old = step.effects
    new = replayed.effects
    differences = _effects([each for each in new if each not in old], "sends", "emits")
    differences += _effects(
        [each for each in old if each not in new], "does not send", "does not emit"
    )
    for name in ("state", "disk"):
        before, after = (getattr(record.after, name, None) for record in (step, replayed))
        differences += map(_change, changes(before, after, name))
    orders = [
        ", ".join(plain(str(effect.get("$"))) for effect in effects) for effects in (new, old)
    ]
    return differences or [f"the order is {orders[0]}, not {orders[1]}"]


def _effects(effects: list[Json], send_verb: str, other_verb: str) -> list[str]:
    """Describe effects other than writes to disk, whose results are compared separately."""
    receivers: dict[str, list[str]] = {}
    phrases = []
    for each in effects:
        match each:
            case {"$": "Send", "to": to, "message": message}:
                receivers.setdefault(short(message), []).append(short(to))
            case {"$": "Persist"}:
                pass
            case _:
                phrases.append(f"{other_verb} {short(each)}")
    return [*(f"{send_verb} {body} to {', '.join(to)}" for body, to in receivers.items()), *phrases]


def _change(change: Change) -> str:
    path = plain(change["path"])
    if "added" in change:
        added = [f"has {short(each)}" for each in change["added"]]
        removed = [f"lacks {short(each)}" for each in change["removed"]]
        return f"{path} {' and '.join([*added, *removed])}"
    old, new = (short(change[key]) if key in change else "nothing" for key in ("before", "after"))
    return f"{path} is {new}, not {old}"
