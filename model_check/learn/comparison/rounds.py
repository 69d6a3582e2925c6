"""Measure message delays and message counts by running a protocol in synchronous rounds.

Every message arrives in the round after it was sent, and none is lost. A node's messages to itself
arrive at once and are not counted. Timers fire only when the caller fires them, so results are
deterministic.
"""

from collections.abc import Collection, Hashable, Mapping
from dataclasses import dataclass
from typing import Any

from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Protocol, Send, Step, at_most_one, exactly_one


@dataclass(frozen=True, slots=True)
class Measurement:
    """The latency and the message count of one operation.

    ``delays`` is the number of message delays until the awaited effect happens, or None if it never
    does. ``messages`` is the number of messages sent until none is in flight.
    """

    delays: int | None
    messages: int

    def __add__(self, other: "Measurement") -> "Measurement":
        messages = self.messages + other.messages
        if self.delays is None or other.delays is None:
            return Measurement(None, messages)
        return Measurement(self.delays + other.delays, messages)


class Lockstep:
    """A synchronous execution of a protocol. A node without a state has crashed."""

    def __init__(self, protocol: Protocol[Any, Any], states: Mapping[NodeId, Any]) -> None:
        self.protocol, self.states = protocol, dict(states)

    @classmethod
    def booted(cls, protocol: Protocol[Any, Any], stopped: Collection[NodeId] = ()) -> "Lockstep":
        """Boot all nodes except those that are ``stopped`` from the start."""
        up = (node for node in protocol.nodes if node not in stopped)
        return cls(protocol, {node: exactly_one(protocol.start(node)).state for node in up})

    def boot(self, at: NodeId, awaited: type[Effect]) -> Measurement:
        """Execute every node's first step, and run until no message is in flight."""
        steps = [(node, exactly_one(self.protocol.start(node))) for node in self.states]
        return self._run(steps, at, awaited)

    def stop(self, node: NodeId) -> None:
        """Crash a node permanently."""
        del self.states[node]

    def fire(
        self, timers: Mapping[NodeId, Hashable], at: NodeId | None, awaited: type[Effect]
    ) -> Measurement:
        """Fire timers of running nodes, and run until no message is in flight.

        If ``at`` is None, the awaited effect may happen at any node.
        """
        steps = [
            (node, step)
            for node, timer in timers.items()
            if node in self.states
            and (step := at_most_one(self.protocol.fire(self.states[node], timer)))
        ]
        return self._run(steps, at, awaited)

    def request(
        self, node: NodeId, command: Hashable, awaited: type[Effect], at: NodeId | None = None
    ) -> Measurement:
        """Send a request to a node, and run until no message is in flight.

        The effect is awaited at the node ``at``, which defaults to ``node``.
        """
        step = at_most_one(self.protocol.request(self.states[node], command))
        return self._run([(node, step)], at or node, awaited) if step else Measurement(None, 0)

    def read(self, node: NodeId, command: Hashable, awaited: type[Effect]) -> Measurement:
        """Send a read-only request to a node, and run until no message is in flight."""
        assert isinstance(self.protocol, LogProtocol)
        step = self.protocol.read(self.states[node], command)
        return self._run([(node, step)], node, awaited) if step else Measurement(None, 0)

    def _run(
        self, steps: list[tuple[NodeId, Step[Any]]], at: NodeId | None, awaited: type[Effect]
    ) -> Measurement:
        """Execute ``steps``, and deliver messages in rounds until none is in flight.

        The effect is awaited at the node ``at``, or at any node if ``at`` is None.
        """
        in_flight: list[tuple[NodeId, NodeId, Hashable]] = []
        effects: list[tuple[NodeId, Effect]] = []
        for node, step in steps:
            sent, new_effects = self._execute(node, step)
            in_flight, effects = in_flight + sent, effects + new_effects
        delays = 0 if self._has_awaited_effect(effects, at, awaited) else None
        rounds = messages = 0
        while in_flight:
            rounds, messages, arriving, in_flight = (
                rounds + 1,
                messages + len(in_flight),
                in_flight,
                [],
            )
            for source, to, message in arriving:
                result = self._receive(source, to, message)
                sent, effects = self._execute(to, result) if result else ([], [])
                in_flight += sent
                if delays is None and self._has_awaited_effect(effects, at, awaited):
                    delays = rounds
        return Measurement(delays, messages)

    def _receive(self, source: NodeId, to: NodeId, message: Hashable) -> Step[Any] | None:
        if to not in self.states:
            return None
        return at_most_one(self.protocol.receive(self.states[to], source, message))

    def _execute(
        self, node: NodeId, step: Step[Any]
    ) -> tuple[list[tuple[NodeId, NodeId, Hashable]], list[tuple[NodeId, Effect]]]:
        """Execute a step, and deliver the messages that the node sends to itself.

        Returns the messages to other nodes, and all effects.
        """
        queue, in_flight, effects = [step], [], []
        while queue:
            step = queue.pop(0)
            self.states[node] = step.state
            for effect in step.effects:
                effects.append((node, effect))
                if isinstance(effect, Send) and effect.to == node:
                    reply = at_most_one(
                        self.protocol.receive(self.states[node], node, effect.message)
                    )
                    queue += [reply] if reply else []
                elif isinstance(effect, Send):
                    in_flight.append((node, effect.to, effect.message))
        return in_flight, effects

    @staticmethod
    def _has_awaited_effect(
        effects: list[tuple[NodeId, Effect]], at: NodeId | None, awaited: type[Effect]
    ) -> bool:
        return any(at in (None, node) and isinstance(effect, awaited) for node, effect in effects)
