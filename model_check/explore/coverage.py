"""What never made a difference in a search: messages, timers, requests, overridden rules.

Both explorers search an instrumented copy of the protocol: it answers as the protocol does, and
records which calls ever mattered.
"""

from collections import deque
from collections.abc import Callable, Hashable, Iterator
from copy import copy
from dataclasses import replace
from functools import cached_property, wraps
from inspect import unwrap
from typing import Any, Concatenate, ParamSpec, get_args, get_origin

from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.explore.growth import growing
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.codec import Json, short, to_json
from paxiom.model_check.model.model import Model, Received
from paxiom.model_check.model.source import RAW, Override, overrides, parts, with_parts
from paxiom.model_check.semantics.environment import kind_name
from paxiom.model_check.semantics.purity import differ
from paxiom.spec.property import Kind, Property

Limits = ParamSpec("Limits")
IDLE = {
    "receive": "sent, never handled: {}; does receive() recognize it?",
    "fire": "timer {} never changes anything: fire() returns the same state, no effects",
    "request": "request {} never changes anything; does request() return a Step?",
}
LATEST = 1000  # states, in which growth without end shows


def covered(
    explore: Callable[Concatenate[Model, Limits], Result],
) -> Callable[Concatenate[Model, Limits], Result]:
    """Decorate an explorer to warn about what never made a difference in its search."""

    @wraps(explore)
    def explored(model: Model, /, *limits: Limits.args, **more: Limits.kwargs) -> Result:
        coverage = _Coverage(model)
        result = explore(coverage.instrumented(), *limits, **more)
        warnings = list(too_many_faulty(model))
        if result.verdict is Verdict.INCOMPLETE and result.runs is None:
            warnings += growing(model, result, coverage.latest)
        elif result.verdict is not Verdict.VIOLATED:
            warnings += (*coverage.unchecked(result), *coverage.unused(result))
        return replace(result, warnings=tuple(warnings))

    return explored


def too_many_faulty(model: Model) -> Iterator[str]:
    """Say if more nodes may be Byzantine than the protocol is designed for."""
    faulty, borne = model.faults.byzantine, model.protocol.tolerates
    if borne is not None and faulty > borne:
        nodes = len(model.nodes)
        yield f"{faulty} Byzantine of {nodes} nodes: {nodes} tolerate {borne or 'none'}"


class _Coverage:
    def __init__(self, model: Model) -> None:
        self.model, self.kind = model, type(model.protocol)
        self.events: dict[tuple[str, str], bool] = {}  # handler and kind of event -> it mattered
        # Whether a rule ever answered otherwise; None: it was never called.
        self.rules: dict[Override, bool | None] = dict.fromkeys(
            rule for part in parts(model.protocol) for rule in overrides(type(part))
        )
        self.latest = deque[Any](maxlen=LATEST)
        self.evaluated = set[str]()  # names of properties
        inner = with_parts(model.protocol, self._with_comparisons)
        twin = _with(inner, {name: self._watched(name, getattr(inner, name)) for name in IDLE})
        self.twins, self.held = (inner, twin), _held(model.protocol)

    def instrumented(self) -> Model:
        """Return a model that behaves the same, and records its calls."""
        properties = tuple(map(self._watched_property, self.model.properties))
        made = replace(self.model, protocol=self.twins[1], properties=properties)
        made.memory["protocol"][""] = self.model.protocol  # for calls that cover nothing new
        return made

    def _watched_property(self, prop: Property) -> Property:
        def watching(*observed: Any) -> bool:
            self.evaluated.add(prop.name)
            return prop.predicate(*observed)

        return replace(prop, predicate=watching)

    def _watched(self, name: str, handler: Callable[..., Any]) -> Callable[..., Any]:
        """Record whether a handler changes anything, for each kind of event."""

        @wraps(handler)
        def watching(_: object, state: Hashable, *about: Any) -> Any:
            step = handler(state, *about)
            event = name, short(to_json(about[0])) if name == "request" else kind_name(about[-1])
            if isinstance(step, Step):
                self.latest.append(step.state)
                if not self.events.get(event):
                    changes = step.effects or differ(step.state, state)
                    self.events[event] = bool(changes or self._is_watched(name, about))
            else:
                self.events.setdefault(event, False)
            return step

        return watching

    def _is_watched(self, name: str, about: tuple[Any, ...]) -> bool:
        """Whether the monitor reacts to a message, even if the node ignores it."""
        return name == "receive" and any(
            self.model.monitor.watches(Received(node, *about)) for node in self.model.nodes
        )

    def _with_comparisons(self, part: Any) -> Any:
        rules = {rule.name: self._compared(rule) for rule in overrides(type(part))}
        return _with(part, rules) if rules else part

    def _compared(self, rule: Override) -> Any:
        """Record whether a rule ever answers differently from the one that it overrides."""
        mine, other = (vars(kind)[rule.name] for kind in (rule.owner, rule.original))
        part = RAW.get(type(mine), "")
        own, inherited = (getattr(each, part, each) for each in (mine, other))

        @wraps(own)
        def comparing(*arguments: Any, **named: Any) -> Any:
            answer = own(*arguments, **named)
            if not self.rules[rule]:
                try:
                    hash((arguments, *named.values()))  # a list could be changed a second time
                    self.rules[rule] = bool(inherited(*arguments, **named) != answer)
                except KeyboardInterrupt:
                    raise
                except BaseException:  # noqa: BLE001 - raised by a rule that is overridden
                    self.rules[rule] = True
            return answer

        return type(mine)(comparing) if part else comparing

    def unchecked(self, result: Result) -> Iterator[str]:
        """Name properties that were never evaluated, and state that handlers keep elsewhere."""
        for prop in self.model.properties if result.transitions else ():
            if prop.kind is not Kind.REACHABLE and prop.name not in self.evaluated:
                yield f"{prop.name!r} was never evaluated: no state has enough nodes that are up"
        for name, value in self.held.items():
            if any(_held(twin).get(name) != value for twin in self.twins):
                yield f"handlers changed {self.kind.__name__}.{name}: keep it in the nodes' states"

    def unused(self, result: Result) -> Iterator[str]:
        """Name what never made a difference, and what to do about it."""
        for (handler, kind), mattered in sorted(self.events.items()):
            if not mattered:
                yield IDLE[handler].format(kind)
        called = {handler for handler, _ in self.events}
        if "fire" not in called and self.kind.fire is not Protocol.fire:
            yield "fire() is never called: timers() names no timer in any state"
        if "receive" not in called and len(self.model.nodes) > 1:
            yield "receive() is never called: no node sends anything"
        off = _switched_off(self.model)
        sent = {kind for handler, kind in self.events if handler == "receive"}
        for kind in [] if off or self.model.steps else declared(self.kind):
            if kind not in sent:
                yield f"never sent: {kind}, which {self.kind.__name__} declares as a message"
        bounds = f" ({', '.join(result.cuts)})" if result.cuts else ""
        for rule, differed in self.rules.items():
            name, other = f"{rule.owner.__name__}.{rule.name}", rule.original.__name__
            if differed is False:
                yield f"{name} always returned the same as {other}'s: raise the bounds{bounds}"
            elif differed is None and rule.name not in off:
                yield f"{name} was never called: raise the bounds{bounds}"


def _switched_off(model: Model) -> list[str]:
    """Return the handlers of a protocol that the model never calls."""
    handlers = {
        "request": model.requests,
        "recover": model.faults.allow_recovery,
        "tick": model.skew,
    }
    kind = type(model.protocol)
    return [
        name
        for name, used in handlers.items()
        if not used and getattr(kind, name) is not getattr(Protocol, name)
    ]


def _held(protocol: Protocol[Any, Any]) -> dict[str, Json]:
    """Return where handlers could keep state outside the nodes: attributes and default arguments.

    Private attributes are left out, since they may be caches.
    """
    found = dict(getattr(protocol, "__dict__", {}))
    for kind in reversed(type(protocol).__mro__):
        found |= {} if kind in Protocol.__mro__ else vars(kind)
    held: dict[str, Any] = {
        name: getattr(protocol, name, None)
        for name, value in found.items()
        if not (name.startswith("_") or isinstance(value, property | cached_property))
    }
    return {
        name: to_json(getattr(unwrap(each), "__defaults__", each)) for name, each in held.items()
    }


def _with(protocol: Any, methods: dict[str, Any]) -> Any:
    """Copy a protocol, or a part of one, into a class with other methods and the same name."""
    kind: Any = type(protocol)
    twin = copy(protocol)
    named = {name: getattr(kind, name) for name in ("__module__", "__qualname__", "__doc__")}
    made = type(kind)(kind.__name__, (kind,), {"__slots__": (), **named, **methods})
    object.__setattr__(twin, "__class__", made)
    return twin


def declared(protocol: type) -> list[str]:
    """Return the message types that a protocol declares: class P(Protocol[State, A | B])."""
    for base in protocol.__mro__:
        for declared in base.__dict__.get("__orig_bases__", ()):
            if get_origin(declared) is Protocol:
                messages = get_args(declared)[-1]
                kinds = get_args(messages) or (messages,)
                return [kind.__name__ for kind in kinds if hasattr(kind, "__dataclass_fields__")]
    return []
