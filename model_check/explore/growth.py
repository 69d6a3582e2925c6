"""Heuristic warnings that the state space of an incomplete search is infinite."""

from collections.abc import Hashable, Iterable, Iterator

from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.json_values import Json, to_json
from paxiom.model_check.model.model import Delivery, Model
from paxiom.model_check.semantics.global_state import initial_state

GROWTH_THRESHOLD = 3  # smaller increases are not reported


def growing(model: Model, result: Result, latest: Iterable[Hashable]) -> Iterator[str]:
    """Report what grew with the search depth: the messages in flight, or a field of a state."""
    threshold = max(GROWTH_THRESHOLD, result.depth // 3)
    if result.copies > threshold and result.states_after_gst:
        yield (
            f"up to {result.copies} messages pile up after GST: "
            "after_gst(..., network=Network(..., capacity=...)) bounds them"
        )
    elif result.copies > threshold and model.network.capacity is None:
        if model.network.delivery is Delivery.FIFO:
            yield f"up to {result.copies} messages in one queue: Network(capacity=...) bounds them"
        else:
            yield (
                f"up to {result.copies} copies of one message in flight: a duplicating network "
                "(which counts no copies) or capacity= would bound them"
            )
    first = _largest(local.state for local in initial_state(model).locals)
    grown = {path: size - first.get(path, 0) for path, size in _largest(latest).items()}
    path = max(grown, key=grown.__getitem__, default="")
    if path and grown[path] > threshold:
        yield f"{path} grew by {grown[path]} in {result.depth} steps: add a Bound on it"


def _largest(states: Iterable[Hashable]) -> dict[str, int]:
    """Return the maximum of each integer field and each collection's length over ``states``."""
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
