"""No crash interrupts ``start()``. This module rejects the models in which such a crash matters.

A search does include the behaviour in which the node completes ``start()`` and crashes at once.
That behaviour stands for an interrupted start, unless an effect that the crash would have prevented
makes a difference. There are three kinds of effect:

1. A **message** makes no difference if it may be lost, or may stay in flight forever without
   hindering any step. :func:`_why_unsent_differs` lists the models in which it can do neither.
2. A **record** makes no difference unless a crash keeps the disk for a restart.
3. Any **other effect** makes no difference unless the monitor records it.

A first ``Persist``, and a ``Lead`` that precedes all other effects but that one, *install* the
node. A node that crashes before it is installed has left no trace, and runs ``start()`` again.

Existing code is exempt, since its user cannot move an effect. Its report says so.
"""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Lead, Persist, Send
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.events import Emitted
from paxiom.model_check.model.model import Model, name_of_protocol
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.execution import all_boots, has_interrupting_faults
from paxiom.model_check.semantics.queries import is_watched


def require_harmless_start(model: Model) -> None:
    """Raise ModelError if a crash within ``start()`` could change a verdict."""
    if not has_interrupting_faults(model):
        return
    # The caller's model must keep no result. A test may patch a constant and check it again, and
    # the new start() would then be judged by the effects of the old one.
    fresh = model.without_caches()
    for node in model.fallible:
        protocol = model.protocol_of(node)
        if isinstance(protocol, Adapter):
            continue
        for boot in all_boots(fresh, node):
            for effect in _after_installation(boot.executed_effects):
                if reason := _why_effect_matters(fresh, node, effect):
                    raise ModelError(
                        f"{name_of_protocol(protocol)}.start({node}) has the effect {effect!r}. "
                        f"A crash before that effect could matter, because {reason}, but no crash "
                        "interrupts start(). Send from a timer: let start() return a state that "
                        "sets a timer, and move the effects to fire()"
                    )


def _after_installation(effects: tuple[Effect, ...]) -> tuple[Effect, ...]:
    for kind in (Persist, Lead):
        if effects and isinstance(effects[0], kind):
            effects = effects[1:]
    return effects


def _why_effect_matters(model: Model, node: NodeId, effect: Effect) -> str:
    if is_watched(model, Emitted(node, effect)):
        return "the monitor records the effect"
    keeps_disk = any(fault.interrupts and fault.keeps_disk for fault in model.faults.kinds)
    if isinstance(effect, Persist) and keeps_disk:
        return "the node would restart without that record"
    return _why_unsent_differs(model) if isinstance(effect, Send) else ""


def _why_unsent_differs(model: Model) -> str:
    """Return why a message that was never sent differs from a late or lost one, or ""."""
    network = model.network
    if model.message_properties:
        return f"{model.message_properties[0].name!r} reads the messages in flight"
    if network.loses_any:
        return ""
    is_lost_at_gst = model.empty_at_gst and not model.drains_before_gst
    if model.temporal_properties or (model.after_gst and not is_lost_at_gst):
        return "the check of progress assumes that the message arrives"
    if network.delivery is Delivery.FIFO and model.faults.allow_recovery:
        return "no message that the node sends after a restart can overtake this one"
    if network.capacity is not None:
        return "the message counts towards the network's capacity"
    return ""
