"""The checks of purity for :func:`~paxiom.linearizable`, which repeat only the user's code.

The predicate of that property is paxiom's search for a linearization, which calls the user's
sequential specification. To repeat the whole predicate as an instrumented copy would take many
times as long as the search itself. So the search runs once, and only its calls of the specification
are checked, as those of a handler are. Few of these calls differ, however many histories there are.

This is sound because the search learns nothing about the specification except through ``initial``
and ``apply``. If those two are pure, then so is the answer: whether a linearization exists does not
depend on the order in which the search tries the clients. The result of a call is reused only for
the very same objects, so equal values such as 1 and True are never confused.
"""

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from copy import deepcopy
from functools import partial
from typing import Any

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.model import Cache, Model
from paxiom.model_check.semantics.purity.calls import call_pure, poll
from paxiom.model_check.semantics.values import MAX_CACHED
from paxiom.spec.properties.linearizability import Calls, Specification, require_pair, search

# These have a part for each specification.
_INITIAL = Cache[None, Hashable]()
# Keyed by id(). Each entry keeps its state and its operation alive, so the ids stay valid.
_APPLIED = Cache[tuple[int, int], tuple[Any, Hashable, Hashable]]()


def is_linearizable(
    model: Model, describe_subject: Callable[[], str], specification: Specification, calls: Calls
) -> bool:
    """Search for a linearization; raise ModelError if the specification is impure."""
    poll()
    checked = partial(call_pure, model, describe_subject)
    initial = _INITIAL.of(model, specification)
    if not initial:
        initial[None] = checked(specification.initial)
    applied = _APPLIED.of(model, specification)
    pair = partial(require_pair, specification.given)

    def apply(state: Hashable, operation: Hashable) -> Any:
        key = id(state), id(operation)
        if (entry := applied.get(key)) is None:
            if len(applied) == MAX_CACHED:
                applied.clear()
            with _requiring_unchanged(specification, state):
                answer = checked(specification.given.apply, state, operation, convert=pair)
            entry = applied[key] = answer, state, operation
        return entry[0]

    return search(calls, initial[None], apply) is not None


@contextmanager
def _requiring_unchanged(specification: Specification, state: Hashable) -> Iterator[None]:
    """Refuse a change to a state, also if its hash hides that. Results for it would be stale."""
    before = deepcopy(state)
    is_comparable = before == state  # a copy of a sentinel is not
    yield
    if is_comparable and before != state:
        raise ModelError(
            f"{type(specification.given).__name__}.apply modified its state: return a new state, "
            "made of frozen dataclasses, tuples, frozensets and frozendicts"
        )
