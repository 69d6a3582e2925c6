"""The model refines the spec: paxiom verify examples/lock_service/lock_refinement.py."""

from collections.abc import Iterator

import lock
from lock_spec import Client, Mutex

from paxiom import Model, node_ids
from paxiom.logic import Fact, Refinement, refined


def facts(state: lock.State) -> Iterator[Fact]:
    """Yield the tuples that the relations of the spec have in a state of the model."""
    if state.lock != "absent":
        yield Fact(state.lock, ())
    if state.has_guard:
        yield Fact("has_guard", ())
    for client, pc in state.pc.items():
        if pc == "holding":
            yield Fact("holds", (client,))
        if pc in ("inspect", "remove", "unguard"):
            yield Fact("guards", (client,))
        if pc == "remove":
            yield Fact("saw_stale", (client,))


def model(*, nodes: int = 3, protocol: type[lock.Lock] = lock.Lock) -> Model:
    """Return the guarded lock, with the check that each step is one of the spec."""
    refinement = Refinement(Mutex().system, {Client: node_ids(nodes)})
    return refined(lock.model(nodes=nodes, protocol=protocol), facts, refinement)
