"""What the built-in protocols show to their clients, and protocols that forge it."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import fields, replace
from random import Random
from typing import Any

from paxiom import Model, Protocol
from paxiom.impl.names import Value
from paxiom.impl.protocol import Apply, Effect, Lead, Persist, Reply, Restore, Send, Step
from paxiom.impl.requests import Request, Write
from paxiom.impl.service import Replicated, Response
from paxiom.model_check.explore.walks.phases import Phases, why_no_phases
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.explore.walks.walk import Walk
from paxiom.model_check.model.wording import identifier_of
from paxiom.model_check.protocols.hotstuff.liveness import ViewSchedule
from paxiom.model_check.semantics.declarations import Forward
from paxiom.model_check.semantics.states import Transition
from paxiom.model_check.suites.instances import draws_of
from paxiom.model_check.targets.lookup import find
from suite.rows import Row

# No client sees these. Any other effect counts as an output.
INTERNAL = (Send, Persist, Lead, Forward, ViewSchedule)
HANDLERS = ("request", "receive", "fire", "recover", "tick")
# The fields that lead from an effect to a command or a result. The first that exists is forged.
PAYLOADS = ("effects", "machine", "entry", "command", "value", "request", "certificate")
DEPTH = 120
# For each model that answers clients, an exhausted row in which a client can write and then read.
WRITE_THEN_READ = {
    "multi-paxos-lease": (
        "--values 2 --requests 2 --skew none --without some-read-sees-another-client"
    ),
    "pbft": "--views 1 --slots 2 --interval 1",
    "raft-full": (
        "--nodes 3 --spare 0 --add 0 --writers 1 --readers 1 --snapshot-every 3 "
        "--network fifo --lossy --capacity 1"
    ),
    "raft-leases": (
        "--mutant paxiom.impl.raft.lease:LeaseTransferRaft --candidates 1 --requests 2 --skew none"
    ),
    "raft-reads": "--max-log 1 --requests 2 --no-noop",
    "raft-sessions": "--terms 1 --calls 2 --requests 2",
    "register": "--clients 1 --values 2 --requests 3 --network duplicating",
    "vr": "--views 1 --clients 2 --requests 2",
}


def walk_of(model: Model, seed: int, depth: int = DEPTH) -> Walk:
    """Return a random walk. The two schedulers that run in plain Python take turns."""
    rng = Random(seed)  # noqa: S311 - no secrets
    if seed % 2 or why_no_phases(model):
        return Schedule(model, rng, depth)
    return Phases.draw(model, rng, depth)


def steps_of(walk: Walk) -> Iterator[Transition]:
    """Take the steps of a walk, one at a time."""
    return (cursor.trace.steps[-1] for cursor in walk)


def kind_of(effect: Effect) -> str:
    """Name the class of an effect and, for a reply, the class of what it carries."""
    match effect:
        case Reply(Response(value=value)):
            return f"Response({type(value).__name__})"
        case Reply(value):
            return f"Reply({type(value).__name__})"
        case _:
            return type(effect).__name__


def outputs_in(walk: Walk) -> set[str]:
    """Return the kinds of output that a walk emits."""
    effects = (each for step in steps_of(walk) for each in step.outcome.executed_effects)
    return {kind_of(each) for each in effects if not isinstance(each, INTERNAL)}


def models_of(rows: Iterable[Row]) -> Iterator[Model]:
    """Yield the model of each row of safety. A refinement checks that it watches each output."""
    for row in rows:
        if not {"--refinement", "--liveness"} & {*row.declared.args}:
            yield row.target.model()


def drawn(rows: Iterable[Row], seed: int = 0) -> Iterator[Row]:
    """Yield the configurations of some sampled rows."""
    for row in rows:
        for draw in draws_of(row.declared, find(row.model_name), seed):
            yield Row(check=f"{row.model_name} {draw.text}")


def declared_unread(model: Model) -> set[str]:
    """Return the kinds of output of which the model's report says that no property reads them."""
    kinds = set[str]()
    for assumption in model.assumptions:
        key, _, value = identifier_of(assumption).partition("=")
        if key == "unread":
            kinds.update(value.split(","))
    return kinds


def forged(original: Any, value: Value) -> Any:
    """Return a copy of an output with ``value`` in place of each command or result."""
    if isinstance(original, tuple):
        return tuple(forged(each, value) for each in original)
    if isinstance(original, Request):
        operation = original.operation
        is_write = isinstance(operation, Write)
        return replace(original, operation=Write(value) if is_write else value)
    for name in PAYLOADS:
        if name in getattr(original, "__dataclass_fields__", ()):
            return replace(original, **{name: forged(getattr(original, name), value)})
    assert not isinstance(original, Effect), f"add the payload of {original} to PAYLOADS"
    return value


def forging(protocol: Any, kind: str, *, nodes_agree: bool) -> Any:
    """Return a copy of a protocol that forges each output of one kind.

    A check of agreement notices only forgeries that differ between nodes. A client that waits for
    matching replies notices only those that do not.
    """
    if isinstance(protocol, Replicated) and kind in (Apply.__name__, Restore.__name__):
        # Clients see these through the service, which must therefore get the forgery too.
        return replace(protocol, log=forging(protocol.log, kind, nodes_agree=nodes_agree))

    def forge(step: Step[Any]) -> Step[Any]:
        value = Value("forged" if nodes_agree else f"forged by {getattr(step.state, 'id', '')}")
        effects = [forged(each, value) if kind_of(each) == kind else each for each in step.effects]
        return Step(step.state, effects)

    def forging_handler(name: str) -> Callable[..., Any]:
        def handle(self: Any, *arguments: Any) -> Any:
            steps = getattr(type(protocol), name)(self, *arguments)
            if steps is None:
                return None
            return forge(steps) if isinstance(steps, Step) else [*map(forge, steps)]

        return handle

    original = type(protocol)
    # The checker takes a handler that is overridden for one that is implemented.
    names = [name for name in HANDLERS if getattr(original, name) is not getattr(Protocol, name)]
    forger = type("Forger", (original,), {name: forging_handler(name) for name in names})
    return forger(**{each.name: getattr(protocol, each.name) for each in fields(protocol)})


def is_forgery_caught(kind: str, walks: Iterable[tuple[Model, int]]) -> bool:
    """Whether a property fails in one of these walks, if the outputs of one kind are forged.

    Each walk is a model and a seed. An exception in a handler does not count.
    """
    for model, seed in walks:
        for nodes_agree in (True, False):
            protocol = forging(model.protocol, kind, nodes_agree=nodes_agree)
            forgery = replace(model, protocol=protocol, symmetry=())
            violation = walk_of(forgery, seed).finish().violation
            if violation and violation.name in {each.name for each in model.properties}:
                return True
    return False
