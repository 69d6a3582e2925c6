"""Heuristics that warn, after an incomplete search, that the state space may be infinite."""

from collections.abc import Hashable, Iterable, Iterator

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.json_values import Json, to_json
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.outcomes import boots

GROWTH_THRESHOLD = 3  # smaller increases are not reported


def growth_warnings(
    model: Model, result: Result, latest_states: Iterable[Hashable]
) -> Iterator[str]:
    """Report what grew with the search depth: the messages in flight, or a field of a state."""
    threshold = max(GROWTH_THRESHOLD, result.depth // 3)
    if result.max_multiplicity > threshold and result.states_after_gst:
        remedy = "if they are retransmissions, pass after_gst(..., backlog=1)"
        if model.after_gst and model.after_gst.backlog is not None:
            remedy = "if they go to a node that is down, use a FIFO network"
        yield (
            f"up to {result.max_multiplicity} messages pile up after GST: {remedy}; otherwise "
            "bound them with after_gst(..., network=Network(..., capacity=...))"
        )
    elif result.max_multiplicity > threshold and model.network.capacity is None:
        if model.network.delivery is Delivery.FIFO:
            yield (
                f"up to {result.max_multiplicity} messages in one queue: "
                "bound them with Network(capacity=...)"
            )
        else:
            yield (
                f"up to {result.max_multiplicity} copies of one message in flight: bound them with "
                "Network(capacity=...), or use a duplicating network, which stores a message once"
            )
    initial_sizes = _max_sizes(_initial_states(model))
    growth = {
        path: size - initial_sizes.get(path, 0) for path, size in _max_sizes(latest_states).items()
    }
    path = max(growth, key=growth.__getitem__, default="")
    if path and growth[path] > threshold:
        yield f"{path} grew by {growth[path]} in {result.depth} steps: add a Bound on it"


def _initial_states(model: Model) -> Iterable[Hashable]:
    if isinstance(model.protocol, TransitionSystem):  # boots() can take longer than the search
        return model.protocol.initial()
    return (local.state for node in model.nodes for local in boots(model, node))


def _max_sizes(states: Iterable[Hashable]) -> dict[str, int]:
    """Return the largest size of each field in ``states``.

    The size of an integer is its value, and the size of a collection is its length.
    """
    sizes = [size for state in states for size in _sizes(to_json(state), "state")]
    return dict(sorted(sizes))


def _sizes(value: Json, path: str) -> Iterator[tuple[str, int]]:
    match value:
        case bool():
            pass
        case int():
            yield path, value
        case list(members) | {"$set": list(members)} | {"$map": list(members)}:
            yield f"len({path})", len(members)
        case {"$": _, **parts}:
            for name, each in parts.items():
                yield from _sizes(each, f"{path}.{name}")
        case _:
            pass
