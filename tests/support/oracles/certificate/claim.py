"""What a covering search claims of a model, in the model's own values."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from paxiom.model_check.semantics.budgets import Budgets
from paxiom.model_check.semantics.declarations import Envelope, LocalState


class Stored(NamedTuple):
    """A stored state."""

    locals: Sequence[LocalState]
    flight: Iterable[Envelope]
    history: Hashable
    budgets: Budgets


@dataclass(frozen=True)
class Claim:
    """The claim that some states stand for an inductive invariant. None of it is trusted.

    Attributes:
        states: Each stands for the product of its nodes' closures under silent steps, for all that
            this covers, and for their images. They are read once.
        stand_in: For a node's index, its local state and a message to it: the representative of the
            message's class there, or None if the message is dead.
        generators: Functions that rename any value, and generate the symmetry group.
    """

    states: Iterable[Stored]
    stand_in: Callable[[int, LocalState, Envelope], Envelope | None] = lambda _, __, each: each
    generators: Sequence[Callable[[Any], Any]] = ()


class Rejected(Exception):  # noqa: N818 - a verdict
    """The claim does not prove the model safe. The model may still be safe."""


def require(condition: object, reason: str) -> None:
    if not condition:
        raise Rejected(reason)
