"""Models: a protocol in a bounded environment, and the properties that it must satisfy.

A :class:`Model` is a protocol together with the network, the faults that may happen and how often,
the requests of clients, a monitor that records a history, the observations of nodes, the
properties, and the bounds that make the state space finite. All of it is part of the result's
claim.
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field, fields, replace
from enum import Enum
from typing import Any

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import Label, NodeId
from paxiom.impl.protocol import Effect, Protocol
from paxiom.spec.logic.structure import Scope
from paxiom.spec.properties.replicated_log import applied_in_order
from paxiom.spec.property import Kind, Property, Subject

INTERFACES = (Protocol, LogProtocol, ByzantineProtocol)
MAX_COUNT = 1_000_000  # the largest count in a model: far more than any search can handle


class UserError(Exception):
    """An error that the user can correct; the message says what is wrong and what to do."""


class ModelError(UserError):
    """The model or its protocol breaks a rule of the checker; the message says which and where."""


def require_counts(owner: str, least: int, most: int = MAX_COUNT, **counts: object) -> None:
    """Refuse a count out of range; None means no limit, or a default."""
    for name, count in counts.items():
        if count is not None and not (isinstance(count, int) and least <= count <= most):
            raise ModelError(f"{owner}: {name} must be {least} to {most:,}, not {count!r}")


def not_a_tuple(given: object) -> str:
    """Refuse a value in place of a tuple, and say how to write one."""
    return f"takes a tuple, not a {type(given).__name__}: write (x,) for one item"


class Delivery(Enum):
    """How often and in which order messages arrive."""

    ONCE = "once"  # unordered, each message at most once
    DUPLICATING = "duplicating"  # unordered, each message any number of times
    FIFO = "fifo"  # in order between each pair of nodes, each at most once


@dataclass(frozen=True, slots=True, kw_only=True)
class Network:
    """The network; ``drops`` limits how many messages a ``lossy`` one may lose (None: no limit).

    Without ``senders``, messages do not carry their sender: ``receive`` gets None as ``source``,
    and equal messages from different nodes are interchangeable.

    ``capacity`` is a bound: steps are cut off if they leave more messages in flight to one node (on
    a duplicating network: more different messages; with temporal properties, one that is sent again
    after its delivery counts twice). ``partitioned`` are pairs of nodes that cannot reach each other:
    what one of them sends to the other is lost.
    """

    delivery: Delivery = Delivery.ONCE
    lossy: bool = False
    drops: int | None = None
    capacity: int | None = None
    senders: bool = True
    partitioned: tuple[tuple[NodeId, NodeId], ...] = ()

    def __post_init__(self) -> None:
        """Refuse contradictory options."""
        require_counts("Network", 0, drops=self.drops)
        require_counts("Network", 1, capacity=self.capacity)
        if not isinstance(self.delivery, Delivery):
            raise ModelError(
                f"Network: delivery is one of Delivery, such as Delivery.FIFO, not {self.delivery}"
            )
        if self.drops is not None and not self.lossy:
            raise ModelError(f"Network(drops={self.drops}) requires lossy=True")
        if self.delivery is Delivery.FIFO and not self.senders:
            raise ModelError(
                "Network(senders=False) cannot be FIFO: messages are ordered by their sender"
            )

    @property
    def overwrites(self) -> bool:
        """Whether a new message can always take the place of the one in flight to a node."""
        return self.capacity == 1 and self.lossy and self.drops is None

    @property
    def can_defer_delivery(self) -> bool:
        """Whether a message that waits to be received takes no room that another one could use."""
        stays = self.delivery is Delivery.DUPLICATING and not self.lossy  # received or not
        return self.capacity is None or self.overwrites or stays

    @property
    def bound(self) -> str:
        """The name of the bound set by ``capacity``."""
        return f"messages to a node <= {self.capacity}"


class Ignored(Enum):
    """What becomes of an unordered message after GST, if its receiver is down or ignores it."""

    DISCARDED = "discarded"
    MERGED = "merged"  # one copy stays in flight
    KEPT = "kept"  # all copies stay in flight


class Status(Enum):
    """Whether a node runs."""

    UP = "up"
    DOWN = "down"
    STOPPED = "stopped"  # down for good
    BYZANTINE = "byzantine"  # Byzantine: it may send anything that it can sign


@dataclass(frozen=True, slots=True)
class Fault:
    """A kind of fault: what it is called, and what it leaves of the node that it strikes."""

    plural: str  # the field of Faults that limits it
    label: str  # in the name of a step: "receive Vote, crash"
    phrase: str  # in a sentence about the node
    status: Status
    keeps_disk: bool = False


def _kind(label: str, phrase: str, status: Status, *, keeps_disk: bool = False) -> Any:
    return field(default=0, metadata={"kind": (label, phrase, status, keeps_disk)})


@dataclass(frozen=True, slots=True, kw_only=True)
class Faults:
    """How many faults of each kind may happen, over all nodes.

    Every fault may also strike before any effect of a step, except that ``byzantine`` nodes are
    faulty from the start. To add a kind of fault, add a field: this is the only list of them.
    """

    crashes: int = _kind("crash", "crashes", Status.DOWN, keeps_disk=True)
    crash_stops: int = _kind("crash-stop", "crashes permanently", Status.STOPPED)
    disk_losses: int = _kind("disk loss", "crashes and loses its disk", Status.DOWN)
    byzantine: int = _kind("Byzantine fault", "is Byzantine from the start", Status.BYZANTINE)

    def __post_init__(self) -> None:
        """Refuse negative limits."""
        require_counts("Faults", 0, **{each.plural: getattr(self, each.plural) for each in FAULTS})

    @property
    def limits(self) -> dict[Fault, int]:
        """The limit of each kind of fault that may happen."""
        return {each: limit for each in FAULTS if (limit := getattr(self, each.plural))}

    @property
    def allow_recovery(self) -> bool:
        """Whether a node may go down and restart."""
        return any(each.status is Status.DOWN for each in self.limits)


FAULTS = tuple(Fault(each.name, *each.metadata["kind"]) for each in fields(Faults))
(BYZANTINE,) = (each for each in FAULTS if each.status is Status.BYZANTINE)


@dataclass(frozen=True, slots=True, kw_only=True)
class Requests:
    """Clients may send each of ``nodes`` up to ``per_node`` requests, with any of ``commands``.

    If ``per_node`` is None, there is no limit.
    """

    nodes: tuple[NodeId, ...]
    commands: tuple[Hashable, ...]
    per_node: int | None = 1

    def __post_init__(self) -> None:
        """Refuse requests without a node or a command."""
        require_counts("Requests", 1, per_node=self.per_node)
        for name, given in (("nodes", self.nodes), ("commands", self.commands)):
            if type(given) not in (tuple, list):  # a named tuple is one command
                raise ModelError(f"Requests: {name}= {not_a_tuple(given)}")
        if not self.commands or not self.nodes:
            raise ModelError(
                f"{self}: give at least one node and one command, or no requests at all"
            )


@dataclass(frozen=True, slots=True)
class Bound:
    """States outside ``within`` are not visited; the result reports if any were cut off."""

    name: str
    within: Callable[[Any], bool]


@dataclass(frozen=True, slots=True, kw_only=True)
class UnboundedRounds:
    """Rounds without a limit: states that differ only by how many there have been are one.

    Messages must not pile up either: a message replaces one that differs from it only in rounds,
    and what its receiver ignores is gone. Such runs are those of a network that loses messages.
    A protocol that needs each message gives ``is_stale(state, message)``: whether a node that ignores a
    message always will. Then only such messages are gone, and none is lost.

    ``last`` returns the round above which a node starts its next one; None if it never does. Rounds
    may be up to ``apart`` above the lowest of these: that is a bound. Where a round determines its
    leader, the leaders repeat after ``period`` rounds. Fields of type
    :data:`~paxiom.impl.names.Round` hold rounds.

    ``choices`` are classes of timers that stand for an adversary's alternatives: fairness makes
    some timer of such a class fire, rather than each.
    """

    current: Callable[[Any], int | None]
    max_gap: int = 1
    period: int = 1
    is_stale: Callable[[Any, Any], bool] | None = None
    backoff: bool = False  # timeouts, from round to round: see after_gst()
    choices: tuple[type, ...] = ()

    def __post_init__(self) -> None:
        """Refuse numbers out of range."""
        require_counts("UnboundedRounds", 1, max_gap=self.max_gap, period=self.period)

    @property
    def bound(self) -> str:
        """The name of the bound set by ``apart``."""
        return f"rounds at most {self.max_gap} apart"


# --- happenings: what monitors see --------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Requested:
    """``node`` accepted a client's ``command``."""

    node: NodeId
    command: Hashable


@dataclass(frozen=True, slots=True)
class Received:
    """``node`` handled ``message`` from ``source`` (None if the network has no senders)."""

    node: NodeId
    source: NodeId | None
    message: Hashable


@dataclass(frozen=True, slots=True)
class Emitted:
    """``node`` carried out ``effect``."""

    node: NodeId
    effect: Effect


@dataclass(frozen=True, slots=True)
class OutOfOrder(Effect):
    """A ghost effect, seen only by monitors: an Apply had ``index`` when ``expected`` was next."""

    index: int
    expected: int


MonitorEvent = Requested | Received | Emitted


class Monitor(ABC):
    """Records a ghost history, which the protocol cannot see."""

    checks_apply_order = False  # whether it is shown the effect OutOfOrder

    @abstractmethod
    def initial(self) -> Hashable:
        """Return the initial history."""

    @abstractmethod
    def watches(self, event: MonitorEvent) -> bool:
        """Whether ``event`` can change any history; others cost nothing."""

    @abstractmethod
    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        """Return the history after ``event``."""


class NoMonitor(Monitor):
    """Records nothing."""

    def initial(self) -> None:
        """There is no history."""

    def watches(self, event: MonitorEvent) -> bool:
        """Ignore everything."""
        return False

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        """The history stays empty."""
        return history


@dataclass(frozen=True, slots=True, kw_only=True)
class PartialSynchrony:
    """The timing assumptions that hold from GST on: see :func:`after_gst`."""

    election_timers: tuple[Hashable, ...]
    empty_at_gst: bool
    ignored: Ignored
    backlog: int | None


def show_nothing(state: Any) -> None:
    """Observe nothing of a node, which suffices for properties of the history."""


@dataclass(frozen=True, kw_only=True)
class Model:
    """A protocol in a bounded environment, with the properties that it must satisfy.

    ``observe`` maps the state of a node to its observation, for properties of nodes; that of a node
    that is down is None. ``symmetry`` lists sets of interchangeable labels: permuting the labels of
    a set everywhere must not change anything else; the checker refuses a model where it does.
    ``skew`` gives each node a clock that can tick at any time, but is never more than this many
    ticks ahead of the slowest; ticks while a node is down have no effect on it. ``refines`` is the
    spec that the properties require the model to refine, if any: see
    :mod:`paxiom.model_check.refinement.refinement`. ``origin`` describes how to make the model
    again: see :mod:`paxiom.model_check.analyses.saved_model`.
    """

    name: str
    protocol: Protocol[Any, Any]
    properties: tuple[Property, ...]
    network: Network = Network()
    faults: Faults = Faults()
    requests: Requests | None = None
    monitor: Monitor = field(default_factory=NoMonitor)
    observe: Callable[[Any], Hashable] = show_nothing
    bounds: tuple[Bound, ...] = ()
    symmetry: tuple[tuple[Label, ...], ...] = ()
    rounds: UnboundedRounds | None = None  # if they are not bounded
    skew: int | None = None
    fair_restarts: bool = False  # every node that crashes restarts sooner or later
    after_gst: "Model | None" = None  # the model that applies from GST on
    synchrony: PartialSynchrony | None = None  # set in that model only
    assumptions: tuple[str, ...] = ()  # further assumptions, in words
    expected_actions: tuple[
        str, ...
    ] = ()  # kinds of step expected; a warning reports those never taken
    _refines: Scope | None = None
    _unrefined: tuple[Monitor, tuple[Property, ...]] | None = None  # what refined() replaced
    _origin: Mapping[str, Any] | None = field(default=None, compare=False, repr=False)
    _cache: dict[str, dict[Any, Any]] = field(  # caches of the explorers
        init=False, default_factory=lambda: defaultdict(dict), compare=False, repr=False
    )

    def __post_init__(self) -> None:
        """Refuse a model with a mistake."""
        for complaint in _ill_typed(self) or _complaints(self):
            raise ModelError(f"model {self.name!r}: {complaint}")

    @property
    def nodes(self) -> tuple[NodeId, ...]:
        """The protocol's nodes."""
        return self.protocol.nodes

    @property
    def adversary(self) -> ByzantineProtocol[Any, Any]:
        """The protocol of a model with Byzantine faults, which defines what they can send."""
        assert isinstance(self.protocol, ByzantineProtocol)
        return self.protocol

    @property
    def empty_at_gst(self) -> bool:
        """Whether the model assumes that no message is in flight at GST."""
        synchrony = self.after_gst and self.after_gst.synchrony
        return bool(synchrony and synchrony.empty_at_gst)

    @property
    def election_timers(self) -> tuple[Hashable, ...]:
        """After GST, the timers that heartbeats reset."""
        return self.synchrony.election_timers if self.synchrony else ()

    @property
    def ignored(self) -> Ignored:
        """After GST, what happens to a message that its receiver ignores."""
        return self.synchrony.ignored if self.synchrony else Ignored.DISCARDED

    @property
    def backlog(self) -> int | None:
        """After GST, the limit on retransmissions in flight."""
        return self.synchrony.backlog if self.synchrony else None

    def unrefined(self) -> "Model":
        """Return the model with its own monitor and properties instead of a refinement's."""
        if self._unrefined is None:
            return self
        monitor, properties = self._unrefined
        return replace(self, monitor=monitor, properties=properties, _refines=None, _unrefined=None)

    @property
    def all_properties(self) -> tuple[Property, ...]:
        """All properties, also those that must hold once the network is calm."""
        return (*self.properties, *(self.after_gst.properties if self.after_gst else ()))

    @property
    def reconnected(self) -> "Model":
        """The same model with the connections that there are once the network is calm."""
        broken = self.after_gst.network.partitioned if self.after_gst else self.network.partitioned
        network = replace(self.network, partitioned=broken, capacity=None)
        return replace(self, network=network, rounds=None)

    @property
    def has_monitor(self) -> bool:
        """Whether a history is recorded."""
        return not isinstance(self.monitor, NoMonitor)

    @property
    def keeps_newest(self) -> bool:
        """Whether a message replaces one that differs from it only in rounds: see Rounds."""
        return bool(self.rounds and not self.rounds.is_stale) and self.synchrony is None

    @property
    def tracks_optional(self) -> bool:
        """Whether states tell messages that must arrive from duplicates and Byzantine messages.

        Safety does not depend on the difference, which multiplies the number of states.
        """
        if self.network.delivery is not Delivery.DUPLICATING:
            return False
        return bool(
            self.temporal_properties
            or (self.after_gst and not (self.empty_at_gst or self.after_gst.keeps_all))
        )

    @property
    def drains_before_gst(self) -> bool:
        """Whether GST occurs only in states without a message in flight."""
        reliable = self.network.delivery is Delivery.FIFO and not self.network.lossy
        return self.empty_at_gst and reliable

    @property
    def keeps_all(self) -> bool:
        """Whether rounds are unbounded, and only stale messages are dropped: see Rounds."""
        return bool(self.rounds and self.rounds.is_stale)

    @property
    def temporal_properties(self) -> tuple[Property, ...]:
        """The properties of whole runs."""
        return tuple(prop for prop in self.properties if prop.kind.is_temporal)

    @property
    def bound_names(self) -> tuple[str, ...]:
        """The names of all bounds: those on nodes, then the one on messages in flight."""
        names = [bound.name for bound in self.bounds]
        names += [self.rounds.bound] if self.rounds else []
        return (*names, *([self.network.bound] if self.network.capacity is not None else []))


def reject_temporal(model: Model, asker: str) -> None:
    """Refuse properties of whole runs where only runs of limited length are seen."""
    for prop in model.temporal_properties:
        raise ModelError(
            f"model {model.name!r}: {prop.name!r} is about whole runs, and {asker} end: "
            "ask paxiom check, or leave the property out here"
        )
    if model.after_gst:
        raise ModelError(
            f"model {model.name!r}: its network becomes calm, which {asker} do not show: ask "
            "paxiom check, or leave that out here"
        )


def after_gst(
    model: Model,
    *properties: Property,
    election_timers: tuple[Hashable, ...] = (),
    empty_at_gst: bool = False,
    **changes: Any,
) -> Model:
    """Return ``model`` with properties to check under partial synchrony.

    The global stabilization time (GST) may occur in any reachable state. After it, no node fails
    and the network is synchronous: see :mod:`paxiom.model_check.semantics.partial_synchrony`.

    Args:
        model: The model before GST.
        properties: Checked on the part of each behaviour that starts at GST. The history that
            they read includes what happened before.
        election_timers: Timers that heartbeats reset, such as election timeouts.
        empty_at_gst: Assume that no message is in flight at GST, which leaves far fewer states.
            On a lossless FIFO network, GST then waits for empty channels. Any other network
            loses what is in flight, and later what a receiver ignores.
        changes: Fields of the model after GST, which by default has no bounds and no broken
            links. ``backlog`` defaults to the network's capacity. With that many copies of a
            message waiting, a step that leaves its node unchanged sends no more. On a FIFO
            network, a crashed node with a longer queue restarts before any timer fires.

    Raises:
        ModelError: If ``model`` has Byzantine nodes, or another monitor than the one given.

    Example::

        after_gst(model, somebody_leads, election_timers=(Timer.ELECTION,))

    """
    ignored = Ignored.MERGED if model.network.delivery is Delivery.DUPLICATING else Ignored.KEPT
    if empty_at_gst or changes.get("rounds", model.rounds):
        ignored = Ignored.DISCARDED
    if not model.has_monitor:
        model = replace(model, monitor=changes.get("monitor", model.monitor))
    given: tuple[object, ...] = properties  # Model rejects what is not a property
    reads_history = any(p.subject.reads_history for p in given if isinstance(p, Property))
    in_order = model.network.delivery is Delivery.FIFO
    calm: dict[str, Any] = {
        "properties": properties,
        "network": Network(
            delivery=Delivery.FIFO if in_order else Delivery.ONCE, senders=model.network.senders
        ),
        "faults": Faults(),
        "fair_restarts": True,
        "monitor": model.monitor if reads_history else NoMonitor(),
        "bounds": (),
        "symmetry": (),
        "expected_actions": (),
        "synchrony": PartialSynchrony(
            election_timers=election_timers,
            empty_at_gst=empty_at_gst,
            ignored=ignored,
            backlog=changes.pop("backlog", model.network.capacity),
        ),
    }
    return replace(model, after_gst=replace(model, **calm | changes))


def extended(model: Model, protocol: Callable[..., Protocol[Any, Any]], **parts: object) -> Model:
    """Return a model with an extension of its protocol, which takes ``parts`` in addition."""
    plain: Any = model.protocol
    same = {part.name: getattr(plain, part.name) for part in fields(plain)}
    return replace(model, protocol=protocol(**same, **parts))


SEVERAL = {  # fields that hold a tuple: of what, and how it is made
    "properties": (Property, "make one by @always, @step or @reachable"),
    "bounds": (Bound, "write Bound(name, predicate)"),
    "expected_actions": (str, "write the kind of step, such as 'receive Vote'"),
    "assumptions": (str, "write text"),
}


def _ill_typed(model: Model) -> list[str]:
    """List the arguments of the wrong type, for users without a type checker."""
    protocol: object = model.protocol
    found = []
    if isinstance(protocol, type):
        name = protocol.__name__
        found.append(f"protocol= takes an object, not the class {name}: write {name}()")
    elif not isinstance(protocol, Protocol):
        found.append(f"protocol= takes a Protocol, not {protocol!r}")
    elif not hasattr(protocol, "nodes"):
        found.append(f"{type(protocol).__name__} has no nodes: give it a field of that name")
    elif not isinstance(protocol.nodes, tuple | list):
        found.append(f"{type(protocol).__name__}.nodes {not_a_tuple(protocol.nodes)}")
    for name, (kind, remedy) in SEVERAL.items():
        given = getattr(model, name)
        if not isinstance(given, tuple | list):
            found.append(f"{name}= {not_a_tuple(given)}")
        elif strange := [each for each in given if not isinstance(each, kind)]:
            it = getattr(strange[0], "__name__", repr(strange[0]))
            found.append(f"{it} is not a {kind.__name__.lower()}: {remedy}")
    singles = (
        ("network", Network),
        ("faults", Faults),
        ("requests", Requests | None),
        ("rounds", UnboundedRounds | None),
    )
    for name, single in singles:
        if not isinstance(given := getattr(model, name), single):
            found.append(f"{name}= takes {name.capitalize()}(...), not {given!r}")
    return found


def _complaints(model: Model) -> list[str]:
    """List the mistakes in ``model``, most basic first."""
    protocol, found = model.protocol, []
    kind = type(protocol).__name__
    if not protocol.nodes or len(set(protocol.nodes)) < len(protocol.nodes):
        found.append(f"{kind}.nodes must name at least one node, each once: {protocol.nodes}")
    if not all(isinstance(node, NodeId) for node in protocol.nodes):
        found.append(f"{kind}.nodes must be NodeId values, such as NodeId('n1'): {protocol.nodes}")
    names = [prop.name for prop in model.all_properties]
    if len(set(names)) < len(names):
        found.append(f"two properties have one name: {names}")
    if model.faults.allow_recovery and type(protocol).recover is Protocol.recover:
        found.append(f"it allows crashes, but {kind} does not define recover(node, record)")
    if model.faults.byzantine:
        found += _complaints_about_liars(model)
    fifo = {each.network.delivery is Delivery.FIFO for each in (model, model.after_gst or model)}
    if len(fifo) > 1 and not model.empty_at_gst:
        found.append("its network is FIFO on one side of GST only: pass empty_at_gst=True")
    if model.skew is not None:
        found += _complaints_about_clocks(model)
    if strange := {each for pair in model.network.partitioned for each in pair} - set(
        protocol.nodes
    ):
        found.append(f"a connection of unknown nodes is broken: {sorted(strange)}")
    if model.rounds and model.network != Network() and model.synchrony is None:
        found.append("rounds without a limit need Network(): see the description of Rounds")
    if model.requests and type(protocol).request is Protocol.request:
        found.append(f"it has client requests, but {kind} does not define request(state, command)")
    if model.requests and (strange := set(model.requests.nodes) - set(protocol.nodes)):
        found.append(f"requests go to unknown nodes: {sorted(strange)}")
    return found + _complaints_about_properties(model)


def _complaints_about_properties(model: Model) -> list[str]:
    """List the properties that cannot be evaluated."""
    found = []
    if model.synchrony is None:
        found += [
            f"property {prop.name!r} compares all nodes before and after a step, which is possible "
            "only once the network is calm: see after_gst()"
            for prop in model.properties
            if prop.kind is Kind.STEP and prop.subject is Subject.NODES
        ]
    if not model.has_monitor:
        found += [
            f"property {prop.name!r} reads the history, but there is no monitor"
            for prop in model.properties
            if prop.subject.reads_history
        ]
    if model.nodes and applied_in_order in model.properties and not _records_apply_order(model):
        found.append(
            f"property {applied_in_order.name!r} cannot fail, because "
            f"{type(model.monitor).__name__} does not record the effect OutOfOrder: subclass "
            "LogMonitor, and pass what you do not handle to super().watches and super().record"
        )
    if model.after_gst and model.after_gst.has_monitor:
        before, after = (
            (type(m), m.__getstate__()) for m in (model.monitor, model.after_gst.monitor)
        )
        if before != after:
            found.append(
                "the history continues at GST, so the monitor cannot change: record everything "
                "in the model's monitor, and leave out monitor= in after_gst()"
            )
    if model.observe is show_nothing:
        found += [
            f"property {prop.name!r} reads what nodes show, but observe= is not given"
            for prop in model.properties
            if prop.subject is not Subject.HISTORY
        ]
    return found


def _records_apply_order(model: Model) -> bool:
    """Whether an entry that is applied out of order would show in the history."""
    monitor, gap = model.monitor, Emitted(model.nodes[0], OutOfOrder(index=2, expected=1))
    return (
        monitor.checks_apply_order
        and monitor.watches(gap)
        and not applied_in_order.predicate(monitor.record(monitor.initial(), gap))
    )


def _complaints_about_clocks(model: Model) -> list[str]:
    """List what keeps clocks from ticking."""
    kind, found = type(model.protocol), []
    if model.skew is not None and model.skew < 1:
        found.append(f"skew={model.skew}: no clock could tick; choose 1 or more, or None")
    if kind.tick is Protocol.tick:
        found.append(f"it has clocks, but {kind.__name__} does not define tick(state)")
    return found


def _complaints_about_liars(model: Model) -> list[str]:
    """List what keeps a model from covering all that Byzantine nodes can do."""
    kind, network, found = type(model.protocol), model.network, []
    if model.after_gst or model.synchrony is not None:
        found.append(
            "after_gst() does not cover what Byzantine nodes do after GST: put the temporal "
            "properties in properties=, or check silent nodes only, with Faults(crash_stops=...)"
        )
    if not issubclass(kind, ByzantineProtocol):
        found.append(f"it has Byzantine nodes, so {kind.__name__} must subclass ByzantineProtocol")
    elif kind.byzantine_messages is ByzantineProtocol.byzantine_messages:
        found.append(
            f"it has Byzantine nodes, but {kind.__name__} does not define byzantine_messages(node): return "
            "every message that a faulty node can sign by itself"
        )
    if network.delivery is not Delivery.DUPLICATING:
        found.append(
            "Byzantine nodes need Network(delivery=Delivery.DUPLICATING): what they can send is "
            "sent at once, and may arrive at any time, repeatedly or never"
        )
    if network.capacity is not None:
        found.append(
            "Byzantine nodes send all that they can at once: leave out Network(capacity=...)"
        )
    if not network.senders:
        found.append("Byzantine nodes need Network(senders=True): signatures are senders' names")
    return found
