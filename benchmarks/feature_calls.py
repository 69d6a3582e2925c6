"""What features.py runs in Python: each feature through its function, and the bare loops.

    benchmarks/feature_calls.py check barrier 4

The arguments are a function of this file, a model, and a size. The function prints the work that it
has done, such as "338 distinct states". A bare loop calls the same handlers and invariants as
paxiom, but has no faults, traces, limits, statistics or checks of purity.
"""

import os
import sys
from collections.abc import Hashable, Iterator
from itertools import permutations
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

import bare_loop
import feature_models
import two_phase_shared

import paxiom
from paxiom import Calls, Model, Reply, Send, Subject
from paxiom.spec.property import Kind

DEPTH = 100  # the steps of a walk
CLIENTS = 4  # of a recorded history
SPECS: dict[str, Any] = {"BarrierSpec": feature_models.BarrierSpec()}
OUT = Path()  # features.py runs each process in an empty folder


def build(name: str, size: int) -> Model:
    """Return a model of feature_models.py, or two-phase commit over shared variables."""
    if name == "two_phase":
        return two_phase_shared.model(managers=size)
    function = getattr(feature_models, name)
    model: Model = function() if name == "endless_ring" else function(size=size)
    return model


def passed(report: paxiom.Report) -> paxiom.Counts:
    """Return the counts of a report, which must be a success."""
    assert report, report
    assert report.counts
    return report.counts


def states(report: paxiom.Report) -> str:
    """Describe the work of a search as the command does."""
    counts = passed(report)
    later = f"; {counts.states_after_gst:,} after GST" if counts.states_after_gst else ""
    return f"{counts.states:,} distinct states, depth {counts.depth}{later}"


# --- paxiom's functions ------------------------------------------------------------------------


def check(name: str, size: int) -> str:
    """Search a model."""
    return states(paxiom.check(build(name, size), workers=1, reduce=False, symmetry=False))


def simulate(name: str, size: int) -> str:
    """Take ``size`` walks."""
    passed(paxiom.simulate(build(name, size), walks=size, depth=DEPTH, workers=1))
    return f"{size:,} random walks"


def itf(name: str, size: int) -> str:
    """Write ``size`` walks in ITF."""
    passed(paxiom.simulate(build(name, 10), walks=size, itf=OUT / "walks", workers=1))
    return f"{len(list((OUT / 'walks').iterdir())):,} runs in ITF"


def shrink(name: str, size: int) -> str:
    """Find a counterexample by a walk, and shrink it to ``size`` steps."""
    return str(paxiom.simulate(build(name, size), depth=4 * size, workers=1))


def replay(name: str, size: int) -> str:
    """Check the log that features.py has written."""
    report = paxiom.replay(build(name, size), OUT / "log.jsonl", logged=feature_models.logged)
    assert report, report
    return str(report)


def prove(name: str, _size: int) -> str:
    """Prove a spec of feature_models.py, or a built-in one."""
    report = paxiom.prove(SPECS.get(name, name), workers=1)
    assert report, report
    return str(report)


def record(_name: str, size: int) -> str:
    """Record a history of ``size`` calls."""
    calls = Calls()
    for number in range(size):
        client = number % CLIENTS
        calls = calls.invoke(client, "look").respond(client, "off")
    return f"{sum(len(made) for _, made in calls.of):,} calls"


def run(name: str, size: int) -> str:
    """Take ``size`` random steps of a ``Run``."""
    random = Random(0)  # noqa: S311 - it only chooses steps
    behaviour = paxiom.Run(build(name, size))
    for _ in range(size):
        behaviour.take(random.choice(behaviour.enabled))
    return f"{size:,} steps"


def machine(name: str, size: int) -> str:
    """Run ``size`` examples of a ``ProtocolMachine``."""
    from hypothesis import settings  # noqa: PLC0415 - the other rows must not pay for it

    from paxiom.testing import ProtocolMachine  # noqa: PLC0415 - the same

    @settings(max_examples=size, deadline=None, derandomize=True, database=None)
    class Machine(ProtocolMachine):
        model = build(name, size)
        directory = None

    Machine.TestCase().runTest()
    return f"{size:,} examples"


def test_fixture(model_check: Any) -> None:
    """Search the model that ``FEATURES_MODEL`` names, as in "barrier 4", under pytest."""
    name, size = os.environ["FEATURES_MODEL"].split()
    print(states(model_check(build(name, int(size)), workers=1, reduce=False, symmetry=False)))


# --- bare loops --------------------------------------------------------------------------------


class World(NamedTuple):
    """A global state. No model has two equal messages in flight on one link."""

    nodes: tuple[Any, ...]
    flight: frozenset[tuple[str, str, Hashable]] = frozenset()
    calls: Calls = Calls()


def after(model: Model, world: World, position: int, step: Any) -> World:
    """Apply the step of a node."""
    node = model.nodes[position]
    nodes, flight, calls = world
    for effect in step.effects:
        if isinstance(effect, Send):
            flight |= {(node, effect.to, effect.message)}
        elif isinstance(effect, Reply):
            calls = calls.respond(node, effect.value)
    return World((*nodes[:position], step.state, *nodes[position + 1 :]), flight, calls)


def first_world(model: Model) -> World:
    """Start all nodes."""
    world = World((None,) * len(model.nodes))
    for position, node in enumerate(model.nodes):
        world = after(model, world, position, model.protocols[0].start(node))
    return world


def successors(model: Model, world: World) -> Iterator[World]:
    """Deliver each message, fire each timer, and make each request."""
    protocol: Any = model.protocol
    for message in sorted(world.flight):
        source, to, content = message
        position = model.nodes.index(to)
        step = protocol.receive(world.nodes[position], source, content)
        yield after(model, world._replace(flight=world.flight - {message}), position, step)
    for position, state in enumerate(world.nodes):
        for timer in protocol.timers(state):
            yield after(model, world, position, protocol.fire(state, timer))
    made = dict(world.calls.of)
    for node, requests in model.requests_at.items():
        position = model.nodes.index(node)
        if len(made.get(node, ())) < (requests.per_node or 0):
            for command in requests.commands:
                if step := protocol.request(world.nodes[position], command):
                    invoked = world._replace(calls=world.calls.invoke(node, command))
                    yield after(model, invoked, position, step)


def require_invariants(model: Model, world: World) -> None:
    """Evaluate the invariants of the history, of each node and of each pair of nodes."""
    nodes = world.nodes
    for prop in model.properties:
        if prop.kind is not Kind.ALWAYS:
            continue
        if prop.subject is Subject.HISTORY:
            assert prop.predicate(world.calls)
        elif prop.subject is Subject.NODE:
            assert all(map(prop.predicate, nodes))
        else:
            assert all(prop.predicate(*pair) for pair in permutations(nodes, 2))


def bare_search(name: str, size: int) -> str:
    """Visit all states."""
    model = build(name, size)
    if isinstance(model.protocol, paxiom.TransitionSystem):
        return f"{bare_loop.count_states(model):,} distinct states"
    pending = [first_world(model)]
    seen = set(pending)
    while pending:
        world = pending.pop()
        require_invariants(model, world)
        for successor in successors(model, world):
            if successor not in seen:
                seen.add(successor)
                pending.append(successor)
    return f"{len(seen):,} distinct states"


def bare_walks(name: str, size: int) -> str:
    """Take ``size`` walks."""
    model = build(name, size)
    random = Random(0)  # noqa: S311 - it only chooses steps
    for _ in range(size):
        world = first_world(model)
        for _ in range(DEPTH):
            world = random.choice(list(successors(model, world)))
            require_invariants(model, world)
    return f"{size:,} random walks"


if __name__ == "__main__":
    function, model_name, model_size = sys.argv[1:]
    print(globals()[function](model_name, int(model_size)))
