"""Names of nodes and values: labels without order or structure, which may be permuted.

Rounds are numbers that are only compared and counted up, and tallies are not even compared.
"""

from typing import TYPE_CHECKING, Annotated, Final, NewType

MAX_LABELS = 1_000  # of one kind: far more than can be explored


class Label(str):
    """A name without meaning: renaming it everywhere changes nothing.

    The checker finds labels inside states and messages by their type; symmetry reduction permutes
    those that are declared interchangeable.
    """

    __slots__ = ()

    def __repr__(self) -> str:
        """Return the bare name, as traces show it."""
        return str(self)


class NodeId(Label):
    """The name of a node."""

    __slots__ = ()


class Value(Label):
    """The name of a value that a client proposes."""

    __slots__ = ()


ROUND: Final = "round"
if TYPE_CHECKING:
    Round = Annotated[int, ROUND]  # a term, a view, an epoch, the round of a ballot; 0: none yet
else:  # Round(x) returns x itself, so the checker can follow a round through the cast
    Round = Annotated[NewType("Round", int), ROUND]


TALLY: Final = "tally"
Tally = Annotated[int, TALLY]  # counts what has happened, for bounds alone: no handler reads it


def node_ids(count: int) -> tuple[NodeId, ...]:
    """Return ``count`` nodes: n1, n2, ..."""
    return tuple(NodeId(f"n{number}") for number in _numbers(count))


def values(count: int) -> tuple[Value, ...]:
    """Return ``count`` values: a, b, ... z, v27, v28, ..."""
    letters = "abcdefghijklmnopqrstuvwxyz"
    return tuple(
        Value(letters[number - 1] if number <= len(letters) else f"v{number}")
        for number in _numbers(count)
    )


def _numbers(count: int) -> range:
    if count > MAX_LABELS:
        raise ValueError(f"{count} names: at most {MAX_LABELS:,} of a kind are possible")
    return range(1, count + 1)
