"""Client requests, and requests for configuration changes."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from typing import ClassVar

from paxiom.impl.names import Label, NodeId


class Client(Label):
    """The name of a client."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Request:
    """The ``number``-th request of a client, to any replicated service."""

    client: Client
    number: int
    operation: Hashable = None

    def __str__(self) -> str:
        suffix = "" if self.operation is None else f" {self.operation}"
        return f"{self.client}#{self.number}{suffix}"


# --- the members of a cluster --------------------------------------------------------------------


Nodes = frozenset[NodeId]
Members = tuple[tuple[NodeId, str], ...]  # (name, address) pairs; the address is empty if unknown


@dataclass(frozen=True, slots=True)
class ConfChange:
    """A request to ``add`` voters, to add ``learners``, and to ``remove`` voters or learners.

    ``addresses`` has the address of each node that joins or whose address changes.
    """

    add: Nodes = frozenset()
    remove: Nodes = frozenset()
    learners: Nodes = frozenset()
    addresses: Members = ()


@dataclass(frozen=True, slots=True)
class Rejection:
    """The reason for rejecting a configuration change, and whether a retry may succeed."""

    reason: str
    retryable: bool = False


DONE = Rejection("the configuration is already in effect")


# --- the log ------------------------------------------------------------------------------------


def last_number(log: Iterable[Request], client: Client) -> int:
    """Return the number of the client's latest request in ``log``, or 0 if there is none."""
    return max((request.number for request in log if request.client == client), default=0)


# --- a storage service -------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Write:
    """A client's request to write ``value``."""

    value: Hashable


@dataclass(frozen=True, slots=True)
class Read:
    """A client's request to read."""

    read_only: ClassVar = True
