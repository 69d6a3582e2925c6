"""Random walks in which a Byzantine node sends any well-typed message that forges no signature.

The fuzzer does not use the adversary that a protocol lists. It draws messages from the type hint of
``receive``, sees every message, and replays any of them to any node. Correct nodes step in the
reference semantics, so the model's properties and refinement are checked. They must not forge a
signature either: that fails long before they disagree.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from enum import EnumType
from functools import cache
from random import Random
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints

from paxiom.impl.names import NodeId, Round
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics import evaluation
from paxiom.model_check.semantics import global_state as semantics
from paxiom.model_check.semantics.declarations import (
    Deliver,
    Envelope,
    Event,
    Fail,
    Fire,
    LocalState,
)
from paxiom.model_check.semantics.queries import local_events
from support.oracles.fuzzer.signatures import is_genuine

DRAWS = 20  # messages that one attack tries, since most are forged or ignored
SIZES = 0, 0, 1, 1, 2, 3, 4, 6  # draws for a collection; in a set, some coincide
VIEW = get_args(Round)[0]  # as type hints show it


@cache
def hints(kind: Any) -> dict[str, Any]:
    """Return the types of the fields of a dataclass."""
    types = get_type_hints(kind)
    return {field.name: types[field.name] for field in fields(kind)}


def members(value: Any) -> Iterable[Any]:
    """Return the fields or the elements of a value."""
    if is_dataclass(value):
        return [getattr(value, field.name) for field in fields(value)]
    return value if isinstance(value, tuple | frozenset) else ()


def parts(value: Any) -> Iterator[Any]:
    """Yield a value and everything in it."""
    yield value
    for member in members(value):
        yield from parts(member)


def text(value: Any) -> str:
    """Describe a value; unlike ``repr``, in the same way under every hash seed."""
    if isinstance(value, frozenset):
        return f"{{{', '.join(sorted(map(text, value)))}}}"
    if is_dataclass(value) or isinstance(value, tuple):
        return f"{type(value).__name__}({', '.join(map(text, members(value)))})"
    return str(value)


class Adversary:
    """What a Byzantine node has seen, and the random values that it makes of that."""

    def __init__(self, protocol: object, node: NodeId, random: Random) -> None:
        self.protocol, self.node, self.random = protocol, node, random
        self.views = [0]  # of the correct nodes
        self.novelty = random.choice((0.1, 0.4))  # how often it builds a value from scratch
        self.signed: dict[Hashable, set[NodeId]] = {}
        self.seen = defaultdict[type, list[Any]](list, {bool: [False, True]})
        self.seen[NoneType] = self.seen[Hashable] = [None]

    def signers(self, message: Hashable) -> set[NodeId]:
        """Return the nodes whose signature on a message the adversary can show."""
        return {self.node, *self.signed.get(message, ())}

    def see(self, value: Hashable) -> None:
        """Remember the parts of a value."""
        for part in sorted(parts(value), key=text):
            if part not in self.seen[type(part)]:
                self.seen[type(part)].append(part)

    def draw(self, kind: Any) -> Any:
        """Return a random value of a type, trying a few times to avoid a forgery."""
        for _ in range(3):
            value = self._value(kind)
            if is_genuine(self.protocol, value, self.signers):
                return value
        return self._value(kind)

    def is_forged(self, message: Hashable) -> bool:
        """Whether some part of a message stands for a signature that does not exist."""
        return not all(is_genuine(self.protocol, part, self.signers) for part in parts(message))

    def _value(self, kind: Any) -> Any:
        random, origin, arguments = self.random, get_origin(kind), get_args(kind)
        if origin is Union:
            return self.draw(random.choice(arguments))
        if origin is frozenset or ... in arguments:
            return origin(self.draw(arguments[0]) for _ in range(random.choice(SIZES)))
        if origin is tuple:
            return self._tuple(arguments)
        if is_dataclass(kind):
            return self._dataclass(kind)
        if kind in (int, VIEW):
            is_current = kind is VIEW and random.random() < 0.7
            near = random.choice(self.views if is_current else [0, *self.seen[int]])
            return near + random.choice((-1, 0, 0, 0, 1))
        return random.choice([*kind] if isinstance(kind, EnumType) else self.seen[kind])

    def _tuple(self, kinds: tuple[Any, ...]) -> tuple[Any, ...]:
        """A node that is paired with a message has signed it, or the pair would be a forgery."""
        if kinds[:-1] == (NodeId,):
            message = self.draw(kinds[-1])
            return self.random.choice(sorted(self.signers(message))), message
        return tuple(map(self.draw, kinds))

    def _dataclass(self, kind: Any) -> Any:
        """Return a new instance, or one that was seen, in which a few fields may be changed."""
        types = hints(kind)
        if not self.seen[kind] or self.random.random() < self.novelty:
            return kind(**{name: self.draw(hint) for name, hint in types.items()})
        seen = self._recent(self.seen[kind])
        changed = [name for name in types if self.random.random() < 1 / (len(types) + 1)]
        return replace(seen, **{name: self.draw(types[name]) for name in changed})

    def _recent(self, values: Sequence[Any]) -> Any:
        """Choose a value, preferring the latest two: receivers ignore most old ones."""
        return self.random.choice(values[-2:] if self.random.random() < 0.5 else values)


class Walk:
    """One behaviour of a model, determined by ``seed``.

    The adversary knows ``values`` from the start, besides the nodes and the model's commands.
    It draws ``messages`` of the given type; by default, of the type that ``receive`` takes.
    """

    def __init__(
        self, model: Model, seed: int, values: Hashable = (), messages: Any = None
    ) -> None:
        self.model, self.seed, self.random = model, seed, Random(seed)  # noqa: S311 - no secret
        self.messages = messages or get_type_hints(type(model.protocol).receive)["message"]
        self.events: list[tuple[NodeId, Event]] = []
        byzantine = self.random.choice(sorted(model.fallible))
        self.correct = [node for node in model.nodes if node != byzantine]
        self.adversary = Adversary(model.protocol, byzantine, self.random)
        self.adversary.see((model.nodes, *model.commands, values))
        self.sent: list[tuple[NodeId, Hashable]] = []
        # The messages that each node has not been offered in its current state.
        self.untried: dict[NodeId, list[tuple[NodeId, Hashable]]] = {n: [] for n in self.correct}
        initial = next(semantics.initial_states(model))
        nodes = [*initial.locals]
        nodes[model.nodes.index(byzantine)] = LocalState(Status.BYZANTINE, None)
        self.state = replace(initial, locals=tuple(nodes))
        self._overhear(envelope for envelope, _ in initial.flight)

    def __str__(self) -> str:
        steps = (f"  {node}: {text(event)}" for node, event in self.events)
        return "\n".join((f"seed {self.seed}, in which {self.adversary.node} is Byzantine", *steps))

    def run(self, length: int = 120) -> None:
        """Take up to ``length`` steps; raise AssertionError, with the steps, on a violation."""
        random, any_message = self.random, self.messages
        kinds = get_args(any_message) if isinstance(any_message, UnionType) else (any_message,)
        # Swarm testing: a walk attacks mostly with a few kinds of message.
        kinds = tuple(random.choices(kinds, k=2))
        attack_rate, timeout_rate = random.choice((0.2, 0.6)), random.choice((0, 0.03, 0.15))
        for _ in range(length):
            if random.random() < attack_rate and self._attack(random.choice(kinds)):
                continue
            if random.random() < timeout_rate and self._local_step(timers=True):
                continue
            if self._deliver() or self._local_step(timers=False):
                continue
            # A Byzantine leader gets its turn before the timeout, but cannot postpone it forever.
            if random.random() < 0.8 and self._attack(any_message):
                continue
            if not (self._local_step(timers=True) or self._attack(any_message)):
                return

    def _attack(self, kind: Any) -> bool:
        """Deliver a new message of the Byzantine node; return whether one had an effect."""
        source = self.adversary.node
        self.adversary.views = [self._view(node) for node in self.correct]
        for _ in range(DRAWS):
            message = self.adversary.draw(kind)
            if self.adversary.is_forged(message):
                continue
            for node in self._shuffled(self.correct):
                if self._offer(source, node, message):
                    if self.random.random() < 0.5:  # otherwise only this node gets it
                        self._send(source, message)
                    return True
        return False

    def _deliver(self) -> bool:
        """Deliver any message that was ever sent; return whether one had an effect."""
        for node in self._shuffled(self.correct):
            while untried := self.untried[node]:
                source, message = untried.pop(self.random.randrange(len(untried)))
                if self._offer(source, node, message):
                    return True
        return False

    def _local_step(self, *, timers: bool) -> bool:
        """Fire a timer, or else submit a request. Nodes in early views go first, to catch up."""
        nodes = self._shuffled(self.correct)
        if self.random.random() < 0.9:
            nodes.sort(key=self._view)
        return any(
            self._take(node, event)
            for node in nodes
            for event in self._shuffled(local_events(self.model, self._local(node)))
            if isinstance(event, Fire) == timers and not isinstance(event, Fail)
        )

    def _offer(self, source: NodeId, node: NodeId, message: Hashable) -> bool:
        """Deliver a message. Most are ignored, so first ask the handler, which is faster."""
        with suppress(Exception):  # the semantics calls the handler again, and reports the error
            if self.model.protocol.receive(self._local(node).state, source, message) is None:
                return False
        return self._take(node, Deliver(Envelope(source, node, message)))

    def _take(self, node: NodeId, event: Event) -> bool:
        """Take and check a step; return False if it changes nothing or exceeds the bounds."""
        model, before = self.model, self.state
        steps = semantics.steps_of_event(model, before, model.nodes.index(node), event)
        possible = [step for step in steps if not step.pruned_by and step.target != before]
        if not possible:
            return False
        step = self.random.choice(possible)
        self.events.append((node, event))
        assert step.target, f"{step.outcome.error}: {self}"
        self.state, self.untried[node] = step.target, [*self.sent]
        self._overhear(step.outcome.sent)
        violated = evaluation.violated_by_step(model, before, step)
        violated += evaluation.violated_by_state(model, self.state)
        assert not violated, f"{violated[0].name} is violated: {self}"
        return True

    def _overhear(self, envelopes: Iterable[Envelope]) -> None:
        """Record the messages of a correct step, and check that they forge nothing."""
        messages = sorted({(each.source, each.message) for each in envelopes}, key=text)
        for source, message in messages:
            self.adversary.see(message)
            self._send(source, message)
        for source, message in messages:
            assert not self.adversary.is_forged(message), f"{source} forges {text(message)}: {self}"

    def _send(self, source: NodeId, message: Hashable) -> None:
        signers = self.adversary.signed.setdefault(message, set())
        if source not in signers:
            signers.add(source)
            for messages in (self.sent, *self.untried.values()):
                messages.append((source, message))

    def _view(self, node: NodeId) -> int:
        return getattr(self._local(node).state, "view", 0)

    def _local(self, node: NodeId) -> LocalState:
        return self.state.locals[self.model.nodes.index(node)]

    def _shuffled(self, values: Iterable[Any]) -> list[Any]:
        shuffled = sorted(values, key=text)
        self.random.shuffle(shuffled)
        return shuffled
