"""Labels for nodes and values, and the integer types that the checker treats specially.

A ``Round`` is a ballot number, term, view or epoch. Code may only compare and increment it, so that
:class:`~paxiom.UnboundedRounds` can renumber it. A ``Tally`` is a counter that is read only by a
model's bounds.
"""

from typing import TYPE_CHECKING, Annotated, Final, NewType

MAX_LABELS = 1_000  # per label type; far more than any search can explore


class Label(str):
    """An opaque name, like a model value in TLC.

    The checker finds labels in states and messages by their type. Symmetry reduction permutes the
    labels that the model declares interchangeable.
    """

    __slots__ = ()

    def __repr__(self) -> str:
        """Return the bare name, as traces show it."""
        return str(self)


class NodeId(Label):
    """The name of a node: a string that symmetry reduction can find and permute."""

    __slots__ = ()


class Value(Label):
    """A value that a client proposes: a string that symmetry reduction can find and permute."""

    __slots__ = ()


ROUND: Final = "round"
if TYPE_CHECKING:
    Round = Annotated[int, ROUND]  # a term, view, epoch or ballot round; 0 means none yet
else:  # Round(x) returns x itself, so the checker can follow a round through the cast
    RoundNumber = NewType("RoundNumber", int)  # pickle looks a NewType up by its name
    Round = Annotated[RoundNumber, ROUND]


TALLY: Final = "tally"
Tally = Annotated[int, TALLY]  # an event counter for bounds; handlers must not branch on it


def node_ids(count: int) -> tuple[NodeId, ...]:
    """Return the node names n1, n2, and so on.

    There may be at most 1,000; more raise ValueError.
    """
    return tuple(NodeId(f"n{number}") for number in _numbers(count))


def values(count: int) -> tuple[Value, ...]:
    """Return the values a, b, ..., z, v27, v28, and so on.

    There may be at most 1,000; more raise ValueError.
    """
    letters = "abcdefghijklmnopqrstuvwxyz"
    return tuple(
        Value(letters[number - 1] if number <= len(letters) else f"v{number}")
        for number in _numbers(count)
    )


def _numbers(count: int) -> range:
    if count > MAX_LABELS:
        raise ValueError(f"{count} names: at most {MAX_LABELS:,} of one type are supported")
    return range(1, count + 1)
