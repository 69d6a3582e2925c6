"""The first difference between a replay and the recorded trace, as text."""

from paxiom.model_check.base.json_values import Change, Json, changes, plain, short
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.model_check.traces.replay import ReplayComparison
from paxiom.model_check.traces.step_text import headline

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
    if step.error and replayed.error:
        return f"at step {step.number} {headline(step)} {plain(replayed.error)}."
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
    differences = _effects([effect for effect in new if effect not in old], "sends", "emits")
    differences += _effects(
        [effect for effect in old if effect not in new], "does not send", "does not emit"
    )
    old_state, old_disk = _state_and_disk(step)
    new_state, new_disk = _state_and_disk(replayed)
    differences += map(_change, changes(old_state, new_state, "state"))
    differences += map(_change, changes(old_disk, new_disk, "disk"))
    return differences or [f"the order is {_order(new)}, not {_order(old)}"]


def _state_and_disk(step: StepRecord) -> tuple[Json, Json]:
    return (step.after.state, step.after.disk) if step.after else (None, None)


def _order(effects: list[Json]) -> str:
    return ", ".join(plain(str(effect.get("$"))) for effect in effects)


def _effects(effects: list[Json], send_verb: str, other_verb: str) -> list[str]:
    """Describe effects other than writes to disk, whose results are compared separately."""
    receivers: dict[str, list[str]] = {}
    phrases = []
    for effect in effects:
        match effect:
            case {"$": "Send", "to": to, "message": message}:
                receivers.setdefault(short(message), []).append(short(to))
            case {"$": "Persist"}:
                pass
            case _:
                phrases.append(f"{other_verb} {short(effect)}")
    return [*(f"{send_verb} {body} to {', '.join(to)}" for body, to in receivers.items()), *phrases]


def _change(change: Change) -> str:
    path = plain(change["path"])
    if "added" in change:
        added = [f"has {short(member)}" for member in change["added"]]
        removed = [f"lacks {short(member)}" for member in change["removed"]]
        return f"{path} {' and '.join([*added, *removed])}"
    old = short(change["before"]) if "before" in change else "nothing"
    new = short(change["after"]) if "after" in change else "nothing"
    return f"{path} is {new}, not {old}"
