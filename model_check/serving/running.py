"""A service as a node runs it: from a start that is the same everywhere, and under a guard."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from enum import Enum
from typing import Any

from paxiom.impl.maps import Map
from paxiom.impl.service import Service
from paxiom.model_check.semantics.purity.dependencies import (
    CONTAINERS,
    STATE,
    Bindings,
    Container,
    impurity_message,
)
from paxiom.model_check.semantics.purity.hidden_state import for_a_service
from paxiom.model_check.semantics.values import field_names
from paxiom.model_check.serving.bodies import Place
from paxiom.model_check.serving.canonical_order import CANONICAL, in_order, thread


class HiddenStateError(Exception):
    """An operation has changed something outside the state."""


def hidden_state_message(place: Place) -> str:
    """Return the cause and the remedy for hidden state."""
    function, name = place
    return impurity_message(function, for_a_service(STATE), name)


class RunningService:
    """A ``service`` whose functions have the hooks of canonical_order.py.

    An operation fails if it changes one of the ``watched`` objects, and that change is undone. Of
    an object that is no container, only the ``attributes`` count.
    """

    def __init__(
        self, service: Service, watched: Sequence[tuple[Any, Place]], attributes: set[str]
    ) -> None:
        self.initial = _with_sorted_mappings(service.initial)
        self._service = service
        self.watched = watched
        self._readers = dict.fromkeys(attributes)

    def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
        """Apply an operation."""
        # The application may change a constant between two operations, so take new snapshots.
        snapshots = [self._snapshot(value) for value, _ in self.watched]
        thread.is_in_operation = True
        try:
            return self._service.apply(state, operation)
        except Exception as error:
            # The text of the exception becomes the result. It may be a frozen dataclass.
            object.__setattr__(error, "args", CANONICAL.printable(error.args))
            raise
        finally:
            thread.is_in_operation = False
            if snapshots:
                self._require_unchanged(snapshots)

    def _snapshot(self, value: Any) -> Container | Bindings:
        if isinstance(value, CONTAINERS):
            return Container(value, "", None)
        return Bindings(value, "{}", self._readers)

    def _require_unchanged(self, snapshots: Sequence[Any]) -> None:
        changed = [
            (snapshot, place)
            for snapshot, (_, place) in zip(snapshots, self.watched, strict=True)
            if snapshot.change()
            and not (isinstance(snapshot, Bindings) and snapshot.has_only_cached_properties())
        ]
        for snapshot, _ in changed:
            snapshot.restore()
        if changed:
            raise HiddenStateError(hidden_state_message(changed[0][1]))


def _with_sorted_mappings(value: Any) -> Any:
    """Sort the mappings in a storable value. One that was built from a set has the set's order."""
    kind: Any = type(value)
    sort = _with_sorted_mappings
    if isinstance(value, Mapping):
        keys = value if kind is Map or not value else in_order(value)
        return kind({sort(key): sort(value[key]) for key in keys})
    if kind in (tuple, frozenset):
        return kind(map(sort, value))
    if not isinstance(value, Enum) and (names := field_names(kind)):
        return replace(value, **{name: sort(getattr(value, name)) for name in names})
    return value
