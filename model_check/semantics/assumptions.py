"""The assumptions of a verdict, beyond the model's network, faults and bounds."""

from collections.abc import Iterator

from paxiom.model_check.model.model import Delivery, Ignored, Model
from paxiom.model_check.semantics.environment import kind_name
from paxiom.spec.property import Kind, Subject


def assumptions(model: Model) -> dict[str, str]:
    """Return the assumptions of ``model`` by topic, as printed in results and reports."""
    topics = {
        "fairness": _fairness(model),
        "deadlock": _deadlock(model),
        "reachability": _reachability(model),
        "duplicates": _duplicates(model),
        "exempt": _exempt(model),
        "GST": _at_gst(model),
        "after GST": _after_gst(model),
        "rounds": _rounds(model),
    }
    return {topic: text for topic, parts in topics.items() if (text := "; ".join(parts))}


def _fairness(model: Model) -> Iterator[str]:
    """Describe :func:`~paxiom.model_check.semantics.fairness.fairness`."""
    for phase, prefix in ((model, ""), (model.after_gst, "after GST: ")):
        if not phase or not any(
            prop.kind.is_liveness or prop.kind is Kind.AT_TERMINAL_STATES
            for prop in phase.properties
        ):
            continue
        weak, unfair = ["each delivery"], list[str]()
        if model.faults.allow_recovery:
            (weak if phase.fair_restarts else unfair).append("restarts")
        if phase.requests:
            repeated = phase.synchrony is not None and not phase.requests.per_node
            (weak if repeated else unfair).append("client requests")
        optional = {
            "faults": phase.faults.limits,
            "message loss": phase.network.lossy,
            "duplicates": phase.tracks_optional,
            "messages from Byzantine nodes": phase.faults.byzantine,
        }
        unfair += [name for name, occurs in optional.items() if occurs]
        yield f"{prefix}weak for {', '.join(weak)}"
        yield "strong for each timer (if enabled infinitely often, it fires)"
        if phase.rounds:
            yield "timers or messages that differ only in rounds count as one"
            yield from (f"so do all {each.__name__} timers" for each in phase.rounds.choices)
        if unfair:
            yield f"none for {', '.join(unfair)}"


def _deadlock(model: Model) -> Iterator[str]:
    if any(prop.kind is Kind.AT_TERMINAL_STATES for prop in model.all_properties):
        yield "a state is terminal if no fair step and no client request changes it"


def _reachability(model: Model) -> Iterator[str]:
    if any(prop.kind is Kind.STAYS_REACHABLE for prop in model.all_properties):
        yield "by fair steps and client requests alone"


def _duplicates(model: Model) -> Iterator[str]:
    if model.tracks_optional:
        yield "equal messages in flight merge, so only one of them has to arrive"


def _exempt(model: Model) -> Iterator[str]:
    per_node = Subject.NODE, Subject.PAIR, Subject.NODE_AND_HISTORY
    names = [
        repr(prop.name)
        for prop in model.all_properties
        if prop.kind.is_temporal and prop.subject in per_node
    ]
    if names and model.faults.limits:
        yield f"nodes that stay down or are Byzantine, from {', '.join(names)}"


def _at_gst(model: Model) -> Iterator[str]:
    if not model.after_gst:
        return
    if model.drains_before_gst:
        yield "only in states without a message in flight"
        return
    yield "in any reachable state"
    if model.empty_at_gst:
        yield "all messages then in flight are lost"
    elif model.network.delivery is Delivery.DUPLICATING and not model.tracks_optional:
        yield "all messages then in flight arrive, even those that have arrived before"
    else:
        yield "all messages then in flight arrive"


def _after_gst(model: Model) -> Iterator[str]:
    """Describe :mod:`paxiom.model_check.semantics.partial_synchrony`."""
    after = model.after_gst
    if not after:
        return
    if not (after.faults.limits or after.network.lossy):
        yield "no faults or losses"
    if broken := ", ".join(f"{one}-{other}" for one, other in after.network.partitioned):
        yield f"the only partitioned links are {broken}"
    elif model.network.partitioned:
        yield "all partitions heal"
    yield "timers, requests and restarts wait until no message can be delivered"
    yield from _delivery_after_gst(after)
    if after.election_timers:
        timers = ", ".join(dict.fromkeys(map(kind_name, after.election_timers)))
        order = "lowest round first" if after.rounds and after.rounds.backoff else "in turns"
        yield f"timeouts ({timers}) fire only without heartbeats, and {order}"
    yield from (f"bound: {name}" for name in after.bound_names)
    if names := ", ".join(repr(prop.name) for prop in after.properties if prop.after):
        yield f"a premise of {names} that held only before GST requires nothing"


def _delivery_after_gst(after: Model) -> Iterator[str]:
    if after.network.delivery is Delivery.ONCE:
        yield "messages arrive in lockstep, node by node"
        if after.ignored is Ignored.DISCARDED and not after.keeps_all:
            yield "ignored messages are discarded"
        elif after.ignored is Ignored.KEPT and after.backlog:
            yield (
                "a step that leaves its node unchanged does not resend an undeliverable message "
                f"with {after.backlog} or more copies in flight"
            )
    elif (
        after.network.delivery is Delivery.FIFO
        and after.backlog is not None
        and after.fair_restarts
    ):
        yield f"timers and requests wait for a crashed node whose queue exceeds {after.backlog}"


def _rounds(model: Model) -> Iterator[str]:
    if rounds := model.rounds or (model.after_gst and model.after_gst.rounds):
        yield "unbounded" if model.rounds else "unbounded after GST"
        period = f" and on their remainder modulo {rounds.period}" if rounds.period > 1 else ""
        yield f"assumes that the model depends only on their order{period} (tested, not proved)"
        if rounds.is_stale:
            yield "assumes that a message for which late() is true is ignored forever"
