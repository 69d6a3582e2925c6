"""The assumptions on which a verdict rests, other than the model's network, faults and bounds."""

from collections.abc import Iterator, Mapping
from typing import Any

from paxiom.impl.protocol import Fairness, Protocol
from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.model.environment import Delivery, Undeliverable
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.adapter import adapters
from paxiom.spec.property import Kind, Subject


def assumptions(model: Model, timers: Mapping[str, Fairness] | None = None) -> dict[str, str]:
    """Return the assumptions of ``model`` by topic, as printed in results and reports.

    ``timers`` names the timers that are not weakly fair, if a search has found them.
    """
    if isinstance(model.protocol, TransitionSystem):
        return _of_system(model, model.protocol)
    topics = {
        "timer bound": _timer_budgets(model),
        "assumed": iter({each: None for one in adapters(model) for each in one.assumptions}),
        "fairness": _fairness(model, timers),
        "deadlock": _deadlock(model),
        "reachability": _reachability(model),
        "duplicates": _duplicates(model),
        "exempt": _exempt(model),
        "GST": _at_gst(model),
        "after GST": _after_gst(model),
        "rounds": _rounds(model),
    }
    return {topic: text for topic, parts in topics.items() if (text := "; ".join(parts))}


def _timer_budgets(model: Model) -> Iterator[str]:
    for name, limit in sorted(model.timer_budgets.items()):
        times = "once" if limit == 1 else f"{limit:,} times"
        yield f"each node fires {name} at most {times}{' before GST' * bool(model.after_gst)}"


def _fairness(model: Model, timers: Mapping[str, Fairness] | None) -> Iterator[str]:
    """Describe the assumptions of :func:`~paxiom.model_check.semantics.fairness.fairness`."""
    for phase, prefix in ((model, ""), (model.after_gst, "after GST: ")):
        if not phase or not any(
            prop.kind.is_liveness or prop.kind is Kind.AT_TERMINAL_STATES
            for prop in phase.properties
        ):
            continue
        weak, unfair = ["each message delivery"], list[str]()
        if phase.skew:
            weak.append("clock ticks")
        if phase.network.resets is not None:
            weak.append("noticing a broken connection")
        if model.faults.allow_recovery:
            (weak if phase.fair_restarts else unfair).append("restarts")
        for each in phase.workloads:
            repeated = phase.synchrony is not None and not each.per_node
            to = f" to {' and '.join(phase.select(each.nodes))}" if phase.workloads[1:] else ""
            (weak if repeated else unfair).append(f"client requests{to}")
        optional = {
            "faults": phase.faults.limits,
            "message loss": phase.network.lossy,
            "connection resets": phase.network.resets,
            "duplicates": phase.tracks_optional,
            "messages from Byzantine nodes": phase.faults.byzantine,
        }
        unfair += [name for name, occurs in optional.items() if occurs]
        yield f"{prefix}weak fairness for {', '.join(weak)}"
        yield from _timer_fairness(phase, timers)
        if phase.synchrony:
            yield "a step that only has to wait for its turn does not count as disabled"
        if phase.rounds:
            yield "timers or messages that differ only in their round numbers count as one action"
        if unfair:
            yield f"no fairness for {', '.join(unfair)}"


def _timer_fairness(model: Model, timers: Mapping[str, Fairness] | None) -> Iterator[str]:
    is_declared = any(type(each).fairness is not Protocol.fairness for each in model.protocols)
    if timers is None and is_declared:
        yield "each timer has the fairness that the protocol declares"
        return
    for strength, word in ((Fairness.STRONG, "strong"), (Fairness.NONE, "no")):
        if names := sorted(name for name, each in (timers or {}).items() if each is strength):
            yield f"{word} fairness for the timer{'s' * (len(names) > 1)} {', '.join(names)}"
    yield f"weak fairness for each {'other ' if timers else ''}timer"


def _of_system(model: Model, system: TransitionSystem[Any]) -> dict[str, str]:
    """Describe the fairness of each action, if a property depends on it."""
    if not any(prop.kind.is_liveness for prop in model.properties):
        return {}
    parts = [
        f"{'no' if strength is Fairness.NONE else strength.value} fairness for {names}"
        for strength in Fairness
        if (
            names := ", ".join(n for n, each in system.actions.items() if each.fairness is strength)
        )
    ]
    if any(each.domains for each in system.actions.values()):
        parts.append("each value of an action's parameters counts separately")
    return {"fairness": "; ".join(parts)}


def _deadlock(model: Model) -> Iterator[str]:
    if any(prop.kind is Kind.AT_TERMINAL_STATES for prop in model.all_properties):
        yield "a state is terminal if no timer, client request or fair step changes it"


def _reachability(model: Model) -> Iterator[str]:
    if any(prop.kind is Kind.STAYS_REACHABLE for prop in model.all_properties):
        yield "the goal must be reachable using only timers, client requests and fair steps"


def _duplicates(model: Model) -> Iterator[str]:
    if model.tracks_optional:
        yield "identical messages in flight are merged, so only one copy has to be delivered"


def _exempt(model: Model) -> Iterator[str]:
    per_node = Subject.NODE, Subject.PAIR, Subject.NODE_AND_HISTORY
    names = [
        repr(prop.name)
        for prop in model.all_properties
        if prop.kind.is_temporal and prop.subject in per_node
    ]
    if names and model.faults.limits:
        yield f"nodes that stay down or are Byzantine need not satisfy {', '.join(names)}"


def _at_gst(model: Model) -> Iterator[str]:
    if not model.after_gst:
        return
    restarted = " in which crashed nodes have restarted" if model.restarts_before_gst else ""
    if model.drains_before_gst:
        yield f"may occur only in states{restarted} with no message in flight that can arrive"
        return
    yield f"may occur in any reachable state{restarted}"
    if model.empty_at_gst:
        yield "messages in flight at GST are lost"
    elif model.network.delivery is Delivery.DUPLICATING and not model.tracks_optional:
        yield "messages in flight at GST are delivered, even if they were delivered before"
    else:
        yield "messages in flight at GST are delivered"


def _after_gst(model: Model) -> Iterator[str]:
    """Describe the assumptions of :mod:`paxiom.model_check.semantics.partial_synchrony`."""
    after = model.after_gst
    if not after:
        return
    if not (after.faults.limits or after.network.lossy):
        yield "no node fails and no message is lost"
    if partitioned := ", ".join(f"{a}-{b}" for a, b in after.network.partitioned):
        yield f"the only partitioned links are {partitioned}"
    elif model.network.partitioned:
        yield "all partitions heal"
    yield "timeouts, client requests and restarts occur only when no message can be delivered"
    yield from _delivery_after_gst(after)
    if after.election_timers:
        timers = f"election timers ({', '.join(after.election_timers)})"
        if rules := dict.fromkeys(map(_name, filter(None, map(after.heartbeat_rule, after.nodes)))):
            yield f"{timers} fire only at nodes that receive no heartbeats ({', '.join(rules)})"
        else:
            yield f"no heartbeats suppress the {timers}"
        backoff = after.rounds and after.rounds.backoff
        yield (
            "the node in the lowest round times out first" if backoff else "nodes time out in turn"
        )
    yield from (f"bound: {name}" for name in after.bound_names)
    if names := ", ".join(repr(prop.name) for prop in after.properties if prop.after):
        yield f"for {names}, only premises that hold after GST are checked"


def _name(rule: object) -> str:
    """Name a rule for heartbeats by where it is written."""
    name = getattr(rule, "__qualname__", "<lambda>").rpartition("<locals>.")[2]
    return "heartbeats=" if name == "<lambda>" else name


def _delivery_after_gst(after: Model) -> Iterator[str]:
    yield "messages are delivered in synchronous rounds"
    if after.network.delivery is Delivery.ONCE:
        if after.undeliverable is Undeliverable.DISCARDED and not after.drops_only_stale:
            yield "a message to a node that is down is discarded"
        elif after.undeliverable is Undeliverable.KEPT and after.backlog:
            yield (
                f"an undeliverable message with {after.backlog} or more copies in flight is not "
                "retransmitted, unless the step also changes the sender's state"
            )
    elif (
        after.network.delivery is Delivery.FIFO
        and after.backlog is not None
        and after.fair_restarts
    ):
        yield (
            f"a crashed node whose queue exceeds {after.backlog} messages restarts before the next "
            "timeout or client request"
        )


def _rounds(model: Model) -> Iterator[str]:
    if rounds := model.rounds or (model.after_gst and model.after_gst.rounds):
        yield f"round numbers are unbounded{'' if model.rounds else ' after GST'}"
        period = f" and on their remainder modulo {rounds.period}" if rounds.period > 1 else ""
        yield f"the model is assumed to depend only on their order{period} (tested, not proved)"
        if rounds.is_stale:
            yield "a message for which is_stale() is true is assumed to be ignored forever"
