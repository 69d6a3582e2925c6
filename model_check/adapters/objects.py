"""Mutable Python objects as a protocol: thaw a node, call one of its methods, freeze it again."""

import math
import operator
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextvars import ContextVar
from copy import deepcopy
from dataclasses import fields, is_dataclass
from functools import partial
from itertools import islice
from typing import Any, NamedTuple, TypeVar

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Persist, Send, Step
from paxiom.model_check.adapters.clock import DIGITS, EPOCH, now
from paxiom.model_check.adapters.freezing import Freezer
from paxiom.model_check.adapters.isolation import Isolation
from paxiom.model_check.adapters.known_steps import KnownSteps
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.json_values import changes, short, sort_key, to_json
from paxiom.model_check.semantics.adapter import (
    Adapter,
    AdapterError,
    LiveEffect,
    LiveEvent,
    LiveNode,
)
from paxiom.model_check.semantics.environment import checked_timers, sort_concurrent
from paxiom.model_check.semantics.purity.calls import Invocation, Raised, describe_error
from paxiom.model_check.semantics.purity.iteration_order import orders, rotating, rotation

MAX_CHOICES = 100  # in one run of one event
MAX_RUNS = 10_000  # of one event, over all its choices
OTHER_EPOCH = EPOCH + 12_345.678  # repeated runs use it, to expose a dependence on absolute time
BOOTS = ("start", "recover")

Option = TypeVar("Option")
Choices = tuple[Hashable, ...]
# For each sequence of choices, a Step or a Raised; for "timers", the timers in place of the Step.
Results = dict[Choices, Any]


class Event(NamedTuple):
    """The name of a handler, and its arguments other than the state."""

    handler: str
    arguments: tuple[Any, ...]

    def __str__(self) -> str:
        return f"{self.handler}({', '.join(short(to_json(each)) for each in self.arguments)})"

    def map_payload(self, convert: Callable[[Any, str], Any]) -> tuple[Any, ...]:
        """Return the arguments, with ``convert`` applied to the message or the record."""
        if root := {"receive": "message", "recover": "record"}.get(self.handler):
            return self.arguments[0], convert(self.arguments[1], root)
        return self.arguments


class Run:
    """One execution of an event: it collects the effects, and answers the calls of ``choose``.

    Within ``with run:`` it is the current run, and the fake clock starts at ``seconds``.
    """

    def __init__(
        self, freezer: Freezer, choices: Iterable[Hashable], seconds: float = EPOCH
    ) -> None:
        self.freezer, self.choices, self.seconds = freezer, [*choices], seconds
        self.effects: list[Effect] = []
        self.untried: list[Choices] = []  # each differs from this run in its last choice
        self.used = 0
        self.error: AdapterError | None = None

    def __enter__(self) -> None:
        now.missing = None
        self._token, self._outer_seconds, now.seconds = (
            _current.set(self),
            now.seconds,
            self.seconds,
        )

    def __exit__(self, *_: object) -> None:
        _current.reset(self._token)
        self.seconds, now.seconds = now.seconds, self._outer_seconds
        if self.error:  # the node may have caught it
            raise self.error
        if now.missing:
            raise AdapterError(
                f"a node uses time.{now.missing}, which FakeClock lacks: define it in a subclass, "
                "or replace the function that uses it"
            )

    def freeze(self, value: object, root: str) -> Any:
        """Freeze a value that leaves the node."""
        try:
            return self.freezer.freeze(value, root)
        except AdapterError as error:
            self.error = error
            raise

    def emit(self, effect: Effect) -> None:
        """Record an effect, with its message or record frozen."""
        if isinstance(effect, Send):
            effect = Send(effect.to, self.freeze(effect.message, "message"))
        elif isinstance(effect, Persist):
            effect = Persist(self.freeze(effect.record, "record"))
        self.effects.append(effect)

    def choose(self, options: Iterable[Option]) -> Option:
        """Return the next choice. Choices are identified by value, as options may be unordered."""
        offered, repeats = dict[Hashable, Option](), dict[Hashable, int]()
        is_iterable = isinstance(options, Iterable) or hasattr(options, "__getitem__")
        for each in islice(options if is_iterable else (), MAX_RUNS + 1):
            frozen = self.freeze(each, "self")
            repeats[frozen] = repeats.get(frozen, 0) + 1
            offered[frozen, repeats[frozen]] = each
        if self.used == len(self.choices) < MAX_CHOICES and offered:
            first, *others = sorted(offered, key=lambda each: sort_key(to_json(each)))
            self.untried += [(*self.choices, each) for each in others]
            self.choices.append(first)
        if self.used == len(self.choices) or self.choices[self.used] not in offered:
            self.error = AdapterError(
                "choose() needs at least one option, the same options whenever an event is "
                f"repeated, and at most {MAX_CHOICES} calls in one event"
            )
            raise self.error
        self.used += 1
        return offered[self.choices[self.used - 1]]


class SilentRun(Run):
    """A run whose effects are of no interest."""

    def emit(self, effect: Effect) -> None:
        """Discard an effect."""


class CopyingRun(Run):
    """A run that also keeps real copies of messages and records, for other live nodes."""

    def __init__(self, freezer: Freezer, choices: Iterable[Hashable]) -> None:
        super().__init__(freezer, choices)
        self.payloads: list[object] = []  # one for each effect

    def copy(self, payload: object) -> object:
        """Copy a message or record, without freezing it."""
        try:
            return deepcopy(payload, self.freezer.constants())
        except TypeError as error:
            self.error = AdapterError(f"cannot copy {payload!r} ({error}): send only plain data")
            raise self.error from error

    def emit(self, effect: Effect) -> None:
        """Record an effect and its payload."""
        super().emit(effect)
        record = effect.record if isinstance(effect, Persist) else None
        self.payloads.append(self.copy(effect.message if isinstance(effect, Send) else record))


_current = ContextVar[Run]("run")


def _current_run() -> Run:
    if run := _current.get(None):
        return run
    raise AdapterError("a Node can send, persist, emit and choose only while it handles an event")


class Node:
    """The base class of mutable nodes. :class:`Objects` turns a subclass into a protocol.

    Its attributes may hold ordinary Python objects, such as an instance of a library. Override the
    handlers that you need. The four static methods act for the node that is handling an event, so
    a library's transport or storage can call ``Node.send`` or ``Node.persist`` directly.

    Args:
        name: The name of this node.
        nodes: The names of all nodes.
        disk: A copy of the last record that was persisted, or None. After a crash, the node is
            constructed again.

    Example:
        >>> from paxiom import Node, Objects, node_ids
        >>> class Greeter(Node):
        ...     def __init__(self, name, nodes, disk):
        ...         self.heard = []
        ...         self.send(nodes[0], self.choose(["hello", "hi"]))
        ...     def receive(self, source, message):
        ...         self.heard.append(message)
        >>> greeters = Objects(Greeter, node_ids(2))
        >>> [step.effects for step in greeters.start(greeters.nodes[1])]
        [(Send(to=n1, message='hello'),), (Send(to=n1, message='hi'),)]

    """

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        """Store ``name`` and ``nodes`` as attributes. A subclass need not call this."""
        self.name, self.nodes = name, nodes

    def receive(self, source: NodeId, message: Any) -> None:
        """Handle a copy of a message. By default, ignore it."""

    def timers(self) -> Iterable[Hashable] | None:
        """Return the timers that are set, without changing the node. Each may fire at any time."""
        return ()

    def fire(self, timer: Any) -> None:
        """Handle the expiry of one of :meth:`timers`."""
        raise AdapterError(f"{type(self).__name__} has timers, so it must define fire(timer)")

    def request(self, command: Any) -> None:
        """Handle a client's command."""
        raise AdapterError(
            f"{type(self).__name__} gets requests, so it must define request(command)"
        )

    def disconnected(self, peer: NodeId) -> None:
        """Handle a reset of the connection to ``peer``. By default, ignore it."""

    @staticmethod
    def send(to: NodeId, message: object) -> None:
        """Send a copy of ``message``. Traces name a dict after its "type", if it has one."""
        _current_run().emit(Send(to, message))

    @staticmethod
    def persist(record: object) -> None:
        """Replace the node's record on stable storage by a copy of ``record``, atomically."""
        _current_run().emit(Persist(record))

    @staticmethod
    def emit(effect: Effect) -> None:
        """Report an immutable effect, such as :class:`~paxiom.Decide`, to the monitor."""
        _current_run().emit(effect)

    @staticmethod
    def choose(options: Iterable[Option]) -> Option:
        """Return one of ``options``. The checker runs the event again for each of the others."""
        return _current_run().choose(options)


class Objects(Adapter[Any]):
    """The protocol whose nodes are instances of a :class:`Node` class.

    ``observe``, bounds and properties receive such instances.

    Args:
        node_class: A subclass of Node, or any callable that takes the same arguments and returns a
            Node, such as a ``functools.partial``.
        nodes: The names of all nodes.
        constants: Objects that never change, such as a configuration. States only refer to them.
        values: Classes whose instances never change, and so may be dict keys and set members.
        caches: Objects that nodes share and change, but whose contents cannot affect them.
        dict_order: Whether the order of a dict is part of the state. If false, dicts are treated
            like sets: there are fewer states, and a node that depends on the order is rejected.
        horizon: The age in seconds at which a past time of the :class:`~paxiom.FakeClock` stops
            ageing. Without it, a node that keeps an old time has infinitely many states. If any
            time is clamped to this age, the verdict is at best PASSED.

    Raises:
        ModelError: If an argument is invalid. A search raises :class:`~paxiom.AdapterError` if a
            node cannot be stored, is not deterministic, or uses anything outside itself.

    Example:
        >>> from paxiom import Node, Objects, node_ids
        >>> class Inbox(Node):
        ...     def __init__(self, name, nodes, disk):
        ...         self.messages = []
        ...     def receive(self, source, message):
        ...         self.messages.append(message)
        >>> inboxes = Objects(Inbox, node_ids(2))
        >>> [booted] = inboxes.start(inboxes.nodes[0])
        >>> [step] = inboxes.receive(booted.state, inboxes.nodes[1], "hello")
        >>> inboxes.view(step.state).messages
        ['hello']

    """

    def __init__(
        self,
        node_class: Callable[[NodeId, tuple[NodeId, ...], Any], Node],
        nodes: Iterable[NodeId],
        *,
        constants: Iterable[object] = (),
        values: Iterable[type] = (),
        caches: Iterable[object] = (),
        dict_order: bool = True,
        horizon: float = math.inf,
    ) -> None:
        """Validate the arguments."""
        if not callable(node_class):
            raise ModelError(f"Objects needs a subclass of Node, not {node_class!r}")
        collections = {"nodes": nodes, "constants": constants, "values": values, "caches": caches}
        for name, given in dict[str, object](collections).items():
            if not isinstance(given, Iterable) or isinstance(given, str | dict):
                raise ModelError(f"Objects needs a tuple for {name}=, not {given!r}")
        self.nodes, self._node_class, self._dict_order = tuple(nodes), node_class, dict_order
        self._constants, self._values, self._caches = (*constants,), (*values,), (*caches,)
        if not all(isinstance(each, type) for each in self._values):
            raise ModelError(f"Objects needs classes for values=, not {self._values!r}")
        if type(horizon) not in (int, float) or not horizon >= 0:
            raise ModelError(f"Objects needs at least 0 seconds for horizon=, not {horizon!r}")
        self._horizon = horizon
        self.assumptions = (
            "nodes with equal attributes behave alike",
            *["the objects in caches= do not affect them"] * bool(self._caches),
            *[f"past times need not age beyond {horizon:g} s"] * math.isfinite(horizon),
        )
        self.__setstate__({})

    def __getstate__(self) -> dict[str, Any]:
        """Leave out what was learned by running the nodes."""
        learned = "_isolation", "_freezer", "_known", "_results", "_clamping", "_has_clamped"
        return {name: each for name, each in vars(self).items() if name not in learned}

    def __setstate__(self, state: dict[str, Any]) -> None:
        """Start without any knowledge of the nodes."""
        vars(self).update(state)
        self._isolation = Isolation(self._caches)
        self._freezer = Freezer(
            self._values,
            self._isolation.variables,
            dict_order=self._dict_order,
            horizon=self._horizon,
        )
        self._known = KnownSteps[tuple[Event, Choices]]()
        self._results = dict[tuple[Any, Event], Results]()
        self._clamping = set[tuple[Any, Event]]()  # the keys of the results with a clamped time
        self._has_clamped = False
        self._freezer.constant(self.nodes, "nodes")  # its order would break symmetry
        for each in (*self._constants, *self._caches):
            self._freezer.constant(each)
        for each in (*self._constants, self._node_class):
            self._isolation.watch(each, type(each).__name__)

    def start(self, node: NodeId) -> list[Step[Any]]:
        """Construct the node, without a record."""
        return self._offer(None, "start", node)

    def recover(self, node: NodeId, record: Hashable) -> list[Step[Any]]:
        """Construct the node with its last record."""
        return self._offer(None, "recover", node, record)

    def receive(self, state: Any, source: NodeId, message: Hashable) -> list[Step[Any]]:
        """Call :meth:`Node.receive`. If that has no effect, the message counts as ignored."""
        return self._offer(state, "receive", source, message)

    def request(self, state: Any, command: Hashable) -> list[Step[Any]]:
        """Call :meth:`Node.request`. If that has no effect, the command counts as ignored."""
        return self._offer(state, "request", command)

    def disconnected(self, state: Any, peer: NodeId) -> list[Step[Any]]:
        """Call :meth:`Node.disconnected`."""
        return self._offer(state, "disconnected", peer)

    def fire(self, state: Any, timer: Hashable) -> list[Step[Any]]:
        """Call :meth:`Node.fire`."""
        return self._offer(state, "fire", timer)

    def timers(self, state: Any) -> frozenset[Hashable]:
        """Call :meth:`Node.timers`."""
        timers: frozenset[Hashable] = self._offer(state, "timers")[0]
        return timers

    def view(self, state: Any) -> Any:
        """Return a new instance of the node."""
        return self._freezer.thaw(state)

    def launch(self, node: NodeId) -> LiveNode:
        """Return a live node, whose clock only advances."""
        return LiveObject(self._freezer, self._handle)

    def payload(self, message: Hashable) -> object:
        """Thaw a message from a node of another kind of protocol."""
        return self._freezer.thaw(message, "message")

    def choices(self, handler: str, arguments: tuple[Any, ...], step: Step[Any] | None) -> Choices:
        """Return the results of ``choose`` that lead to ``step``."""
        state, *rest = (None, *arguments) if handler in BOOTS else arguments
        results = self._results_of(state, Event(handler, (*rest,)))
        wanted = (c for c, each in results.items() if each == step or isinstance(each, Raised))
        return next(wanted, next(iter(results)))

    def pop_inexactness(self) -> str:
        """Report whether a time was clamped to the horizon."""
        has_clamped, self._has_clamped = self._has_clamped, False
        reason = (
            f"Stored times were clamped to horizon={self._horizon:g}, which can hide a longer "
            "timeout. Raise horizon=, or remove it and bound the timers with timer_budgets=."
        )
        return reason if has_clamped else ""

    def audit(self, budget: int) -> int:
        """Repeat known steps on live nodes, and compare their effects and attributes."""
        count = 0
        for history, state, (event, choices) in islice(self._known.checks(), budget):
            count += 1
            replay = Invocation(self._replay, ((*history, (event, choices)),), lambda step: step)
            if problem := _difference(replay(), self._known.results[state][event, choices]):
                events = ", ".join(str(each) for each, _ in history)
                raise AdapterError(
                    f"after {events}, a live node handles {event} unlike its stored state: "
                    f"{problem}. Keep all state in attributes, do not depend on the identity of "
                    "immutable objects, and check constants=, values=, caches= and horizon="
                )
        return count

    def _replay(self, history: Sequence[tuple[Event, Choices]]) -> Step[Any]:
        """Return the step that a live node takes at the end of a history."""
        node, last = LiveObject(self._freezer, self._handle), Run(self._freezer, history[-1][1])
        for number, (event, choices) in enumerate(history, start=1):
            if event.handler not in BOOTS:
                node.timers()  # the stored state misses any change that this makes
            run = last if number == len(history) else SilentRun(self._freezer, choices)
            node.run(event.handler, event.map_payload(self._freezer.thaw), run)
        return self._step(node.frozen(), last.effects)

    # Running an event.

    def _offer(self, state: Any, handler: str, *arguments: Any) -> list[Any]:
        results = [*dict.fromkeys(self._results_of(state, Event(handler, arguments)).values())]
        for each in results:
            if isinstance(each, Raised):
                raise each.error
        return [] if handler in ("receive", "request") and results == [Step(state)] else results

    def _results_of(self, state: Any, event: Event) -> Results:
        if (results := self._results.get((state, event))) is None:
            self._freezer.has_clamped = False
            with self._isolation.guarding(event.__str__):
                results = self._explore(state, event, self._isolation.profiled)
                self._isolation.check(event.__str__)  # a repetition may undo a change
                self._require_determinism(state, event, results)
            self._results[state, event] = results
            if self._freezer.has_clamped:
                self._clamping.add((state, event))
            if event.handler != "timers" and state in self._known.results:
                for choices, result in results.items():
                    self._known.add(state, (event, choices), result)
        self._has_clamped = self._has_clamped or (state, event) in self._clamping
        return results

    def _require_determinism(self, state: Any, event: Event, first: Results) -> None:
        """Repeat an event at another time, and with its sets in other orders."""

        def repeat(offset: int, mask: int, call: Callable[..., Any]) -> str | None:
            rotation.offset, rotation.mask, rotation.collections = offset, mask, 0
            second = self._explore(state, event, call, is_repetition=True)
            if first.keys() != second.keys():
                return "the options of choose() differ"
            return next(filter(None, (_difference(second[c], first[c]) for c in first)), None)

        def instrumented(function: Any, *arguments: Any) -> Any:
            return rotating(function)(*arguments)

        before = dict(vars(rotation))
        rotation.libraries = self._isolation.builds_sets
        try:
            for order in orders():
                problem = repeat(*order, instrumented)
                if problem and repeat(0, 0, instrumented):  # the instrumented copy may be at fault
                    problem = repeat(*order, operator.call)
                if problem:
                    cause = (
                        "the absolute time, id(), or state outside the node: keep times as "
                        "readings of FakeClock plus durations, and all state in attributes"
                        if repeat(0, 0, operator.call)
                        else f"the order of a set{'' if self._dict_order else ' or a dict'}, or on "
                        "hash(): use sorted() or Node.choose"
                    )
                    if self._dict_order and problem.startswith("the order"):
                        cause += ", or pass dict_order=False"
                    raise AdapterError(
                        f"{event} gives another result when it is repeated: {problem}. "
                        f"It depends on {cause}"
                    )
        finally:
            vars(rotation).clear()
            vars(rotation).update(before)

    def _explore(
        self, state: Any, event: Event, call: Callable[..., Any], *, is_repetition: bool = False
    ) -> Results:
        """Run an event once for each sequence of choices."""
        results, pending = Results(), list[Choices]([()])
        thaw = partial(self._freezer.thaw, reorder=is_repetition)
        for choices in pending:
            run = Run(self._freezer, choices, OTHER_EPOCH if is_repetition else EPOCH)
            with run:
                arguments = thaw(state), event.handler, event.map_payload(thaw), call
                result = Invocation(self._handle, arguments, lambda node: node)()
                if event.handler == "timers":
                    if run.effects or run.choices:
                        raise AdapterError("timers() must not send, persist, emit or choose")
                elif not isinstance(result, Raised):
                    result = self._step(self._freezer.freeze(result), run.effects)
            results[(*run.choices,)] = result
            pending += run.untried
            if len(pending) > MAX_RUNS:
                raise AdapterError(f"{event} has over {MAX_RUNS:,} outcomes: choose from fewer")
        while self._freezer.classes:
            self._isolation.watch(self._freezer.classes.pop(), "")
        return results

    def _handle(self, node: Any, handler: str, arguments: tuple[Any, ...], call: Any) -> Any:
        """Call a handler through ``call``; return the node or, for "timers", the timers."""
        if handler == "timers":
            return frozenset(call(checked_timers, call(node.timers)))
        if handler in BOOTS:
            name, record = (*arguments, None)[:2]
            node = call(self._node_class, name, self.nodes, record)
            if not isinstance(node, Node):
                raise AdapterError(f"{type(node).__name__} must be a subclass of paxiom.Node")
        elif (result := call(getattr(node, handler), *arguments)) is not None and (
            isinstance(result, Step | Iterator) or hasattr(result, "__await__")
        ):
            raise AdapterError(
                f"{type(node).__name__}.{handler} returns a {type(result).__name__}, which would "
                "be ignored: write a plain method that changes the node and calls self.send"
            )
        return node

    def _step(self, state: Any, effects: list[Any]) -> Step[Any]:
        step = Step(state, tuple(effects))
        for each in effects:
            if not isinstance(each, Effect) or not _is_hashable(each):
                raise AdapterError(f"emit() needs an immutable Effect, not {each!r}")
            if isinstance(each, Send) and not isinstance(each.to, str):
                raise AdapterError(f"send() needs one of the names {self.nodes}, not {each.to!r}")
        # A receiver may have another role. The model rejects one that does not exist.
        others = {each.to for each in step.effects if isinstance(each, Send)} - {*self.nodes}
        return Step(state, sort_concurrent((*self.nodes, *sorted(others, key=str)), step.effects))


class LiveObject(LiveNode):
    """An instance that handles one event after another. It is frozen only to be compared."""

    def __init__(
        self, freezer: Freezer, handle: Callable[..., Any], seconds: float = EPOCH
    ) -> None:
        self._freezer, self._handle, self._seconds = freezer, handle, seconds
        self._node: Any = None
        self._events: list[LiveEvent] = []

    def run(self, handler: str, arguments: tuple[Any, ...], run: Run) -> None:
        """Call a method of the node, at the time that its last event ended."""
        run.seconds = self._seconds
        with run:
            self._node = self._handle(self._node, handler, arguments, operator.call)
        self._seconds = run.seconds

    def handle(
        self, handler: str, arguments: tuple[Any, ...], choices: Sequence[Hashable] = ()
    ) -> Sequence[LiveEffect]:
        """Call a method of the node, with a copy of the message or record."""
        self._events.append((handler, arguments, choices))
        run = CopyingRun(self._freezer, choices)
        self.run(handler, Event(handler, arguments).map_payload(lambda x, _: run.copy(x)), run)
        return [*map(LiveEffect, run.effects, run.payloads)]

    def timers(self) -> Iterable[Hashable]:
        """Return the node's timers."""
        with Run(self._freezer, (), self._seconds):
            timers: Iterable[Hashable] = self._handle(self._node, "timers", (), operator.call)
        return timers

    def view(self) -> Any:
        """Return the node itself or, if its time has passed, a twin that booted so much earlier.

        Properties read the clock outside any event, when it shows EPOCH.
        """
        if self._seconds == EPOCH:
            return self._node
        twin = LiveObject(self._freezer, self._handle, round(2 * EPOCH - self._seconds, DIGITS))
        for event in self._events:
            twin.handle(*event)
        return twin._node

    def frozen(self) -> Any:
        """Return the stored state that represents the node."""
        with Run(self._freezer, (), self._seconds):
            return self._freezer.freeze(self._node)

    def difference(self, state: Any) -> str | None:
        """Name the first attribute that differs from the stored state."""
        return _difference(Step(self.frozen()), Step(state))


def _is_hashable(value: object) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True


def _difference(actual: Any, expected: Any) -> str | None:
    """Describe how two results of an event differ, if they do."""
    if actual == expected:
        return None
    if isinstance(actual, Raised) or isinstance(expected, Raised):
        first, second = (
            f"raises {describe_error(each.error)}" if isinstance(each, Raised) else "returns"
            for each in (actual, expected)
        )
        return f"it {first}, but in the search it {second}"
    root, new, old = "timers()", actual, expected
    if isinstance(actual, Step) and actual.state != expected.state:
        root, new, old = "", actual.state, expected.state
    elif isinstance(actual, Step):
        root, new, old = "effects", actual.effects, expected.effects
    for change in changes(to_json(old), to_json(new), root):
        path = change["path"] or "the node"
        if "added" in change:
            extra, missing = short(change["added"]), short(change["removed"])
            return f"{path} has {extra} where the search has {missing}"
        after, before = (short(change.get(side, "absent")) for side in ("after", "before"))
        return f"{path} is {after}, but the search has {before}"
    path = _innermost_difference(new, old, root) or "the node"
    return f"the order of a dict, or the class of a collection, differs at {path}"


def _innermost_difference(new: Any, old: Any, path: str) -> str:
    """Locate a difference between two frozen values that their JSON forms do not show."""
    parts: Iterable[tuple[str, Any, Any]] = ()
    if type(new) is not type(old):
        return path
    if is_dataclass(new):
        names = (each.name for each in fields(new))
        parts = ((f".{name}", getattr(new, name), getattr(old, name)) for name in names)
    elif isinstance(new, dict) and [*new] == [*old]:
        parts = ((f"[{short(to_json(key))}]", new[key], old[key]) for key in new)
    elif isinstance(new, tuple):
        parts = ((f"[{n}]", *pair) for n, pair in enumerate(zip(new, old, strict=False)))
    for step, one, other in parts:
        if one != other:
            return _innermost_difference(one, other, (path + step).lstrip("."))
    return path
