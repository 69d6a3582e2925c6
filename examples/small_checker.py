"""A model checker in one page: what ``paxiom.check`` computes, without what makes it fast.

    python examples/small_checker.py

A distributed system is a graph. A vertex is a global state, and an edge is one step of one node.
``check`` visits every reachable vertex, and evaluates the properties on the way.

It takes ordinary models, such as the built-in Paxos and Raft, whose messages may be delayed,
reordered and duplicated, and whose nodes may crash in the middle of a step. It refuses all other
features, and will not gain any. Unlike ``paxiom.check``, it trusts that the model is valid and its
handlers are pure, and it lets their exceptions escape. Properties index nodes only by position.
"""

from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, fields, replace
from itertools import combinations, starmap
from typing import Any

from frozendict import frozendict

import paxiom.protocols
from paxiom import Delivery, Emitted, Model, NodeId, Received, Requested, Requests, UserError
from paxiom.impl.protocol import Apply, Effect, Persist, Restore, Send, Step
from paxiom.impl.raft import Raft
from paxiom.spec.property import DOWN, Kind, Property, Subject, visible


@dataclass(frozen=True)
class Node:
    """The part of a global state that belongs to one node."""

    memory: Any = DOWN  # the state that its handlers receive
    disk: Any = None  # the record that it last persisted
    applied: int = 0  # how many log entries it has applied since it last started
    requests: int = 0  # how many requests it has accepted


@dataclass(frozen=True)
class State:
    """A global state: everything that a later step or a property can depend on."""

    nodes: frozendict[NodeId, Node]
    flight: frozendict[Any, int]  # the number of copies of each (source, receiver, message)
    history: Any  # what the monitor has recorded
    crashes: int  # how many more crashes may occur


# --- the search -------------------------------------------------------------------------------


def check(model: Model) -> tuple[int, str | None, list[str]]:
    """Return the number of states found, the property that fails if any, and its counterexample.

    The search is breadth-first, so the counterexample is a shortest one. A ``@reachable`` property
    fails if no state satisfies it, and has no counterexample.
    """
    require_supported(model)
    start = initial_state(model)
    # The states whose edges are yet to be followed; and all states found, with the steps to each.
    queue = deque([start])
    traces = {start: list[str]()}
    if failed := violated_by_state(model, start):
        return len(traces), failed, []
    while queue:
        state = queue.popleft()
        for node, action, after in successors(model, state):
            trace = [*traces[state], f"{node} {action}"]
            if not is_within_bounds(model, after.nodes[node].memory):  # checked, but not expanded
                with suppress(LookupError):  # a property may use a table that ends at the bound
                    failed = violated_by_state(model, after)
                    if failed := failed or violated_by_step(model, node, state, after):
                        return len(traces), failed, trace
                continue
            if after not in traces:
                traces[after] = trace
                queue.append(after)
                failed = violated_by_state(model, after)
            if failed := failed or violated_by_step(model, node, state, after):
                return len(traces), failed, trace
    for prop in model.properties:
        if prop.kind is Kind.REACHABLE and not any(any(evaluate(model, s, prop)) for s in traces):
            return len(traces), prop.name, []
    return len(traces), None, []


# --- the graph --------------------------------------------------------------------------------


def initial_state(model: Model) -> State:
    """Start every node."""
    nodes = frozendict({node: Node() for node in model.protocol.nodes})
    state = State(nodes, frozendict(), model.monitor.initial(), int(model.faults.crashes))
    for node in nodes:
        state = execute(model, state, node, single(model.protocol.start(node)))
    return state


def successors(model: Model, state: State) -> Iterator[tuple[NodeId, str, State]]:
    """Yield the edges that leave a state. A step completes, or a crash cuts it short."""
    for node in state.nodes:
        for action, before, response in events(model, state, node):
            if step := single(response):
                yield node, action, execute(model, before, node, step)
                if state.crashes and is_within_bounds(model, step.state):
                    for done in partial_effects(step.effects):
                        yield node, f"{action}, crashes midway", crash(model, before, node, done)
        if state.crashes and state.nodes[node].memory is not DOWN:
            yield node, "crashes", crash(model, state, node, ())


def is_within_bounds(model: Model, memory: Any) -> bool:
    """Whether the state of a node is within the bounds. They do not see a node that is down."""
    return memory is DOWN or all(bound.within(memory) for bound in model.bounds)


def events(model: Model, state: State, node: NodeId) -> Iterator[tuple[str, State, object]]:
    """Yield each event at a node: its name, the state once it is consumed, the node's response."""
    protocol = model.protocol
    load = model.requests
    local = state.nodes[node]
    if (memory := local.memory) is DOWN:
        yield "restarts", state, protocol.recover(node, local.disk)
        return
    require(not isinstance(timers := protocol.timers(memory) or (), str), "a string as timers")
    for timer in sorted(timers, key=repr):
        yield f"fires {timer}", state, protocol.fire(memory, timer)
    if isinstance(load, Requests) and node in load.nodes and local.requests != load.per_node:
        nodes = state.nodes.set(node, replace(local, requests=local.requests + 1))
        for command in load.commands:
            before = record(model, replace(state, nodes=nodes), Requested(node, command))
            yield f"is asked for {command}", before, protocol.request(memory, command)
    for source, _, message in sorted((sent for sent in state.flight if sent[1] == node), key=repr):
        before = record(model, state, Received(node, source, message))
        if model.network.delivery is Delivery.ONCE:  # otherwise it stays, and may arrive again
            flight = Counter(state.flight) - Counter([(source, node, message)])
            before = replace(before, flight=frozendict(flight))
        yield f"receives {message} from {source}", before, protocol.receive(memory, source, message)


def execute(model: Model, state: State, node: NodeId, step: Step[Any]) -> State:
    """Execute the effects of a step in order, and give the node its new state."""
    local = replace(state.nodes[node], memory=step.state)
    flight = Counter(state.flight)
    for effect in step.effects:
        state = record(model, state, Emitted(node, effect))
        if isinstance(effect, Persist):
            local = replace(local, disk=effect.record)
        elif isinstance(effect, Send):  # a network that duplicates needs only one copy
            sent = node, effect.to, effect.message
            flight[sent] = flight[sent] + 1 if model.network.delivery is Delivery.ONCE else 1
        elif isinstance(effect, Apply | Restore):
            require(effect.index == local.applied + 1, "applying a log other than entry by entry")
            local = replace(local, applied=effect.index)
    return replace(state, nodes=state.nodes.set(node, local), flight=frozendict(flight))


def crash(model: Model, state: State, node: NodeId, done: tuple[Effect, ...]) -> State:
    """Crash a node after it has executed the effects ``done``. It loses its memory."""
    state = execute(model, state, node, Step(DOWN, done))
    nodes = state.nodes.set(node, replace(state.nodes[node], applied=0))
    return replace(state, nodes=nodes, crashes=state.crashes - 1)


def partial_effects(effects: tuple[Effect, ...]) -> Iterator[tuple[Effect, ...]]:
    """Yield each incomplete set of effects that a crash can leave behind.

    An effect can overtake an earlier one only if both are messages, to different nodes.
    """
    for size in range(len(effects)):
        for done in combinations(range(len(effects)), size):
            pairs = ((effects[i], effects[j]) for j in done for i in range(j) if i not in done)
            if all(isinstance(a, Send) and isinstance(b, Send) and a.to != b.to for a, b in pairs):
                yield tuple(effects[i] for i in done)


def record(model: Model, state: State, event: Requested | Received | Emitted) -> State:
    """Show an event to the monitor, which may add it to the history."""
    if model.monitor.watches(event):
        return replace(state, history=model.monitor.record(state.history, event))
    return state


# --- the properties ---------------------------------------------------------------------------


def violated_by_state(model: Model, state: State) -> str | None:
    """Return the name of an invariant that is false in a state, if any."""
    invariants = (prop for prop in model.properties if prop.kind is Kind.ALWAYS)
    return next((prop.name for prop in invariants if not all(evaluate(model, state, prop))), None)


def violated_by_step(model: Model, node: NodeId, before: State, after: State) -> str | None:
    """Return the name of an action property that a step of ``node`` violates, if any."""
    old, new = (visible(observe(model, state.nodes[node])) for state in (before, after))
    for prop in model.properties:
        arguments = (old, new) if prop.subject is Subject.NODE else (before.history, after.history)
        if prop.kind is Kind.STEP and not prop(*arguments):
            return prop.name
    return None


def evaluate(model: Model, state: State, prop: Property) -> Iterator[bool]:
    """Evaluate a predicate on each of its subjects: on each node, on each pair, and so on."""
    seen = [observe(model, local) for local in state.nodes.values()]
    for group in prop.subject.groups(len(seen)):
        yield from starmap(prop, prop.arguments(tuple(seen[i] for i in group), state.history))


def observe(model: Any, local: Node) -> Any:
    """Return what properties can see of a node."""
    return DOWN if local.memory is DOWN else model.observe(local.memory)


# --- what is left out -------------------------------------------------------------------------

# Symmetry only makes a search faster, and assumptions are only text, so both are safe to ignore.
SUPPORTED = {"name", "protocol", "properties", "monitor", "observe", "bounds", "symmetry"}
SUPPORTED |= {"network", "delivery", "faults", "crashes", "requests", "assumptions"}
SUPPORTED |= {"Protocol", "LogProtocol"}


def require_supported(model: Model) -> None:
    """Refuse a model that sets any other field, or extends any other class of ``paxiom``."""
    for part in (model, model.network, model.faults):
        for field in (f for f in fields(part) if f.compare and f.name not in SUPPORTED):
            default = field.default_factory() if callable(field.default_factory) else field.default
            require(getattr(part, field.name) == default, f"{type(part).__name__}.{field.name}")
    for base in (cls for cls in type(model.protocol).__mro__ if cls.__name__ not in SUPPORTED):
        require(getattr(paxiom, base.__name__, None) is not base, base.__name__)
    for prop in model.properties:
        require(not (prop.kind.is_temporal or prop.subject.reads_messages), f"property {prop.name}")
    require(model.network.delivery in (Delivery.ONCE, Delivery.DUPLICATING), "ordered delivery")
    require(getattr(model.requests, "per_node", not model.requests), "several or endless workloads")
    require(model.faults.crashes != "unlimited", "unlimited crashes")
    require(not model.monitor.watches_states, "a monitor that watches states")


def single(response: Any) -> Any:
    """Return the response of a handler, which must be one step, or None to ignore the event."""
    require(isinstance(response, Step | None), "a handler that offers alternative steps")
    return response


def require(supported: object, feature: str) -> None:
    """Refuse a feature, rather than give a verdict that ignores it."""
    if not supported:
        raise UserError(f"the small checker does not support {feature}: use paxiom.check")


# --- an example -------------------------------------------------------------------------------


class PersistsLast(Raft):
    """A mutant: a server sends its messages first, and writes to its disk afterwards."""

    def order_effects(self, durable: Any, others: Any) -> tuple[Effect, ...]:
        """Put the writes last."""
        return (*others, *durable)


if __name__ == "__main__":
    for protocol in (Raft, PersistsLast):
        count, failed, trace = check(paxiom.protocols.raft(protocol=protocol, nodes=2, requests=0))
        verdict = f"violates {failed}" if failed else f"holds in all {count:,} states"
        print(f"{protocol.__name__} {verdict}", *trace, sep="\n  ")
