"""The rules that the arguments of a model must follow."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol
from paxiom.impl.roles import Roles
from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.model.environment import (
    Bound,
    Delivery,
    Faults,
    Network,
    Requests,
    UnboundedRounds,
    is_role,
)
from paxiom.model_check.model.errors import MAX_COUNT, ModelError, not_a_tuple
from paxiom.model_check.model.events import Emitted, Monitor, OutOfOrder
from paxiom.spec.properties.replicated_log import applied_in_order
from paxiom.spec.property import Kind, Property, Subject

if TYPE_CHECKING:
    from paxiom.model_check.model.model import Model

TUPLE_FIELDS = {  # field -> (the type of its items, the advice if an item has the wrong type)
    "properties": (Property, "declare one with @always, @step or @reachable"),
    "bounds": (Bound, "write Bound(name, predicate)"),
    "expected_actions": (str, "specify an action, such as 'receive Vote'"),
    "assumptions": (str, "write a string"),
}


def validate(model: "Model") -> None:
    """Raise ModelError for the first rule that ``model`` breaks."""
    for error in (
        _type_errors(model) or _system_errors(model) or _role_errors(model) or _errors(model)
    ):
        raise ModelError(f"model {model.name!r}: {error}")


def _protocol_errors(argument: str, protocol: object) -> list[str]:
    """List the reasons why ``protocol`` is not a protocol with a tuple of nodes."""
    errors = []
    if isinstance(protocol, type):
        name = protocol.__name__
        errors.append(f"{argument}= takes an object, not the class {name}: write {name}()")
    elif not isinstance(protocol, Protocol):
        errors.append(f"{argument}= takes a Protocol, not {protocol!r}")
    elif isinstance(protocol, Roles):
        if argument != "protocol":
            errors.append(f"Roles cannot be nested: list the roles of {argument}= with the others")
        for name, each in protocol.roles:
            errors += _protocol_errors(f"Roles: {name}", each)
            if isinstance(each, TransitionSystem):
                errors.append(f"a TransitionSystem cannot be a role: make {name}= a Protocol")
    elif not hasattr(protocol, "nodes"):
        errors.append(f"{type(protocol).__name__} has no nodes: give it a field of that name")
    elif not isinstance(protocol.nodes, tuple | list):
        errors.append(f"{type(protocol).__name__}.nodes {not_a_tuple(protocol.nodes)}")
    return errors


def _type_errors(model: "Model") -> list[str]:
    """List the arguments of the wrong type, for users without a type checker."""
    errors = _protocol_errors("protocol", model.protocol)
    if isinstance(model.symmetry, str):
        errors.append(f"symmetry= {not_a_tuple(model.symmetry)}")
    for name, (kind, remedy) in TUPLE_FIELDS.items():
        value = getattr(model, name)
        if not isinstance(value, tuple | list):
            errors.append(f"{name}= {not_a_tuple(value)}")
        elif invalid := [each for each in value if not isinstance(each, kind)]:
            label = getattr(invalid[0], "__name__", repr(invalid[0]))
            errors.append(f"{label} is not a {kind.__name__.lower()}: {remedy}")
    expected_types = (
        ("network", Network),
        ("faults", Faults),
        ("requests", Requests | None),
        ("rounds", UnboundedRounds | None),
    )
    for name, expected_type in expected_types:
        value = getattr(model, name)
        several = name == "requests" and isinstance(value, tuple | list)
        if not (
            all(isinstance(each, Requests) for each in value)
            if several
            else isinstance(value, expected_type)
        ):
            errors.append(f"{name}= takes {name.capitalize()}(...), not {value!r}")
    monitor: object = model.monitor
    if not isinstance(monitor, Monitor):
        errors.append(f"monitor= takes a Monitor, such as CallMonitor(), not {monitor!r}")
    return errors


def _role_errors(model: "Model") -> list[str]:
    """List the roles without nodes of their own, and the names that stand for no role or node."""
    errors, owners = [], dict[str, str]()
    for role, protocol in model.roles.items():
        if not protocol.nodes:
            errors.append(f"the role {role!r} has no nodes: leave it out")
        errors += [
            f"{node} has two roles, {owners[str(node)]!r} and {role!r}: give each its own nodes"
            for node in protocol.nodes
            if owners.setdefault(str(node), role) != role
        ]
    selections = [("faults", model.faults.nodes), *(("requests", e.nodes) for e in model.workloads)]
    references = [
        *((f"{what}=", nodes) for what, nodes in selections if is_role(nodes)),
        *(("symmetry=", each) for each in model.symmetry if is_role(each)),
        *((f"bound {each.name!r}", each.role) for each in model.bounds if each.role is not None),
        *((f"property {each.name!r}", role) for each in model.properties for role in each.roles),
        *(
            ("observe=", each)
            for each in (model.observe if isinstance(model.observe, Mapping) else ())
        ),
    ]
    known = (
        f"the roles are {', '.join(model.roles)}"
        if model.roles
        else "its protocol is not Roles(...)"
    )
    errors += [
        f"{where} names the unknown role {role!r}: {known}"
        for where, role in references
        if role not in [*model.roles]
    ]
    errors += [
        f"{what} go to unknown nodes: {unknown}; the nodes are {', '.join(map(str, model.nodes))}"
        for what, nodes in selections
        if (unknown := [each for each in model.select(nodes) if each not in model.nodes])
    ]
    errors += [
        f"{what}=: {name!r} is both a role and a node: rename one of them"
        for what, nodes in selections
        if nodes and not isinstance(nodes, str)
        for name in nodes
        if is_role(name) and name in model.nodes and model.select(name) != (name,)
    ]
    receivers = [node for each in model.workloads for node in model.select(each.nodes)]
    return errors + [
        f"{node} is in two Requests: give it one, with all its commands"
        for node in receivers
        if receivers.count(node) > 1
    ]


def _lacking(model: "Model", nodes: Iterable[NodeId], handler: str) -> list[str]:
    """Return the names of the protocol classes of ``nodes`` that do not define ``handler``."""
    kinds = dict.fromkeys(type(model.protocol_of(node)) for node in nodes)
    return [each.__name__ for each in kinds if getattr(each, handler) is getattr(Protocol, handler)]


def _system_errors(model: "Model") -> list[str]:
    """List the arguments that do not fit a transition system, or that fit nothing else."""
    if not isinstance(model.protocol, TransitionSystem):
        return [
            f"property {prop.name!r}: specify the subject, for example "
            f"@{prop.kind.name.lower()}(Subject.NODES)"
            for prop in model.all_properties
            if not prop.has_subject
        ]
    unsupported = {
        "network=": model.network != Network(),
        "faults=": model.faults != Faults(),
        "requests=": model.requests,
        "monitor= or a refinement mapping": model.has_monitor,
        "skew=": model.skew is not None,
        "timer_budgets=": model.timer_budgets,
        "after_gst()": model.after_gst or model.synchrony,
    }
    errors = [
        f"a TransitionSystem does not support {name}: model that with variables and actions"
        for name, is_given in unsupported.items()
        if is_given
    ]
    if model.rounds:
        errors.append("a TransitionSystem does not support rounds=: limit them with bounds=")
    if not model.protocol.actions:
        errors.append(f"{type(model.protocol).__name__} has no action: declare one with @action")
    return errors + [
        f"property {prop.name!r} reads the state of a TransitionSystem: remove its subject"
        for prop in model.properties
        if prop.subject is not Subject.NODE
    ]


def _errors(model: "Model") -> list[str]:
    """List the errors in ``model``, most basic first."""
    protocol, errors = model.protocol, []
    kind = type(protocol).__name__
    if not protocol.nodes or len(set(protocol.nodes)) < len(protocol.nodes):
        errors.append(f"{kind}.nodes must name at least one node, each once: {protocol.nodes}")
    if not all(isinstance(node, str) for node in protocol.nodes):
        errors.append(f"{kind}.nodes must be strings, such as 'n1': {protocol.nodes}")
    names = [prop.name for prop in model.all_properties]
    if len(set(names)) < len(names):
        errors.append(f"two properties have the same name: {names}")
    if errors:
        return errors
    confine = ": define it, or confine the faults with Faults(nodes=...)" if model.roles else ""
    errors += [
        f"it allows crashes, but {each} does not define recover(node, record){confine}"
        for each in _lacking(
            model, model.fallible if model.faults.allow_recovery else (), "recover"
        )
    ]
    if model.faults.byzantine:
        errors += _byzantine_errors(model)
    errors += _gst_errors(model)
    if model.skew is not None:
        errors += _clock_errors(model)
    if invalid := {each for pair in model.network.partitioned for each in pair} - set(
        protocol.nodes
    ):
        errors.append(f"the partition names unknown nodes: {sorted(invalid)}")
    is_default = replace(model.network, keeps_ignored=False) == Network()
    if model.rounds and not is_default and model.synchrony is None:
        errors.append("UnboundedRounds requires the default Network(): remove network= or rounds=")
    if model.rounds and model.network.keeps_ignored and not model.drops_only_stale:
        errors.append("UnboundedRounds drops ignored messages: to keep them, give it is_stale=")
    errors += [
        f"it has client requests, but {each} does not define request(state, command)"
        for each in _lacking(model, model.requests_at, "request")
    ]
    return errors + _timer_budget_errors(model) + _property_errors(model)


def _gst_errors(model: "Model") -> list[str]:
    """List the errors in a use of :func:`after_gst`."""
    errors = []
    fifo = {each.network.delivery is Delivery.FIFO for each in (model, model.after_gst or model)}
    if len(fifo) > 1 and not model.empty_at_gst:
        errors.append("its network is FIFO on one side of GST only: pass empty_at_gst=True")
    if model.after_gst and [*model.after_gst.role_of.items()] != [*model.role_of.items()]:
        errors.append(
            "its nodes or roles change at GST: give protocol= in after_gst() the same nodes and "
            "roles, in the same order"
        )
    if model.network.resets is not None and (model.after_gst or model.synchrony):
        errors.append(
            "after_gst() does not cover connections that are still broken at GST: put the temporal "
            "properties in properties=, or remove Network(resets=...)"
        )
    if model.synchrony and model.network.delivery is Delivery.DUPLICATING:
        errors.append("after GST, each message arrives once: give after_gst() another network=")
    if model.synchrony and model.synchrony.heartbeats:
        if not model.election_timers:
            errors.append("heartbeats= has no effect without election_timers=: name those too")
        if model.network.lossy:
            errors.append("a lossy network after GST may lose every heartbeat: pass heartbeats=()")
    return errors


def _timer_budget_errors(model: "Model") -> list[str]:
    """List the errors in ``model.timer_budgets``, and the checks that they would falsify."""
    budgets: object = model.timer_budgets
    if not isinstance(budgets, Mapping) or not all(
        type(name) is str and type(limit) is int and 0 <= limit <= MAX_COUNT
        for name, limit in budgets.items()
    ):
        example = "{'heartbeat': 2} for the action 'fire heartbeat'"
        return [f"timer_budgets= maps names to counts, such as {example}; not {budgets!r}"]
    if budgets and model.synchrony:
        return ["timer_budgets= cannot apply after GST, when timers must keep firing: remove it"]
    return [
        f"{prop.name!r} is a temporal property, which an exhausted timer budget could violate: "
        "replace timer_budgets= with a Bound, or check the property in after_gst()"
        for prop in model.temporal_properties
        if budgets
    ]


def _property_errors(model: "Model") -> list[str]:
    """List the properties that cannot be evaluated."""
    errors = []
    if model.synchrony is None:
        errors += [
            f"property {prop.name!r} compares all nodes before and after a step, which is possible "
            "only after GST: see after_gst()"
            for prop in model.properties
            if prop.kind is Kind.STEP and prop.subject is Subject.NODES
        ]
    for prop in model.message_properties:
        if model.synchrony is not None:
            errors.append(
                f"property {prop.name!r} reads messages in flight, but the search after GST drops "
                "and merges messages: move it from after_gst() to the model's own properties"
            )
        if model.rounds:
            errors.append(
                f"property {prop.name!r} reads messages in flight, but UnboundedRounds drops and "
                "merges messages: remove rounds=, and limit the rounds with a Bound"
            )
    errors += [
        f"property {prop.name!r} selects messages by role, which requires Network(senders=True)"
        for prop in model.message_properties
        if prop.role and not model.network.senders
    ]
    if not model.has_monitor:
        errors += [
            f"property {prop.name!r} reads the history, but there is no monitor: pass monitor="
            for prop in model.properties
            if prop.subject.reads_history
        ]
    if model.nodes and applied_in_order in model.properties and not _records_apply_order(model):
        errors.append(
            f"property {applied_in_order.name!r} cannot fail, because "
            f"{type(model.monitor).__name__} does not record the effect OutOfOrder: subclass "
            "LogMonitor, and pass what you do not handle to super().watches and super().record"
        )
    if model.after_gst and model.after_gst.has_monitor:
        before, after = (
            (type(m), m.__getstate__()) for m in (model.monitor, model.after_gst.monitor)
        )
        if before != after:
            errors.append(
                "the history continues at GST, so the monitor cannot change: record everything "
                "in the model's monitor, and remove monitor= in after_gst()"
            )
    return errors


def _records_apply_order(model: "Model") -> bool:
    """Whether the monitor records an entry that is applied out of order."""
    monitor, gap = model.monitor, Emitted(model.nodes[0], OutOfOrder(index=2, expected=1))
    return (
        monitor.checks_apply_order
        and monitor.watches(gap)
        and not applied_in_order.predicate(monitor.record(monitor.initial(), gap))
    )


def _clock_errors(model: "Model") -> list[str]:
    """List the errors in a model with clocks."""
    errors = []
    if model.skew is not None and model.skew < 1:
        errors.append(f"skew={model.skew}: no clock could tick; choose 1 or more, or None")
    return errors + [
        f"it has clocks, but {each} does not define tick(state)"
        for each in _lacking(model, model.nodes, "tick")
    ]


def _byzantine_errors(model: "Model") -> list[str]:
    """List the errors in a model with Byzantine nodes."""
    network, errors = model.network, []
    if model.after_gst or model.synchrony is not None:
        errors.append(
            "after_gst() does not cover what Byzantine nodes do after GST: put the temporal "
            "properties in properties=, or check silent nodes only, with Faults(crash_stops=...)"
        )
    for kind in dict.fromkeys(type(model.protocol_of(node)) for node in model.fallible):
        if not issubclass(kind, ByzantineProtocol):
            errors.append(
                f"it has Byzantine nodes, so {kind.__name__} must subclass ByzantineProtocol"
            )
        elif kind.byzantine_messages is ByzantineProtocol.byzantine_messages:
            errors.append(
                f"it has Byzantine nodes, but {kind.__name__} does not define "
                "byzantine_messages(node): return every message that such a node can sign on "
                "its own"
            )
    if network.delivery is not Delivery.DUPLICATING:
        errors.append(
            "Byzantine nodes need Network(delivery=Delivery.DUPLICATING): all their messages are "
            "sent at once, and may arrive at any time, repeatedly or never"
        )
    if network.capacity is not None:
        errors.append(
            "Byzantine nodes send all their messages at once: remove Network(capacity=...)"
        )
    if not network.senders:
        errors.append(
            "Byzantine nodes need Network(senders=True): a message's sender stands for its "
            "signature"
        )
    return errors
