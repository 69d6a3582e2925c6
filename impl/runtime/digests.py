"""Divergence detection: replicas compare digests of their states and results.

Every ``PERIOD`` entries, a replica sends its digest to the others. Different digests mean that
``apply`` is not deterministic. A replica stops if at least half of all replicas disagree with it.

The digest of a value is a sum over its parts, each hashed with its position. So equal values have
equal digests, whatever the order of their sets and mappings, and updating a digest rehashes only
the parts that have changed.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields, is_dataclass
from enum import Enum
from functools import cache
from typing import Any
from zlib import crc32

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect
from paxiom.impl.runtime.encoding.changes import ABSENT, changes, children, field_names
from paxiom.impl.service import Failure, Replicated

PERIOD = 64  # entries
RETAINED_PERIODS = 64  # how long digests are kept for comparison with lagging replicas
MODULUS = 2**64
CONTAINERS = tuple, frozenset, Mapping
DIVERGED = "it has diverged"  # begins the message of a DivergedError, which a node stores


def digest(value: Any, seed: int = 0) -> int:
    """Return a 64-bit digest of a value that the codec accepts; ``seed`` encodes its position."""
    if isinstance(value, str):
        return crc32(value.encode(), seed) ** 2  # a CRC is linear, so square it before summing
    match value:
        case None:
            content = b"\xffnone"
        case float() if not value.is_integer():
            content = b"\xff" + value.hex().encode()
        case int() | float():
            content = b"\xff%x" % int(value)
        case bytes():
            content = b"\xfe" + value
        case Enum():
            content = f"\0{type(value).__name__}.{value.name}".encode()
        case _ if value is ABSENT:
            return 0
        case _:
            kind = "mapping" if isinstance(value, Mapping) else type(value).__name__
            type_hash = crc32(f"\0{kind}".encode(), seed) ** 2
            return (type_hash + _sum_of_parts(type(value), children(value), seed)) % MODULUS
    return crc32(content, seed) ** 2


def digest_change(old: Any, new: Any, seed: int = 0) -> int:
    """Return ``digest(new) - digest(old)`` modulo ``MODULUS``, skipping shared parts."""
    if old is new:
        return 0
    cls: type = type(new)
    is_same_kind = cls is type(old) and not issubclass(cls, Enum)  # enums are hashed by name
    if not is_same_kind or not (field_names(cls) or issubclass(cls, CONTAINERS)):
        return digest(new, seed) - digest(old, seed)
    before, after = changes(old, new)
    return sum(
        digest_change(before.get(key, ABSENT), after.get(key, ABSENT), _position(key, seed))
        for key in {*before, *after} - _fields_without_compare(cls)
    )


def _sum_of_parts(cls: type, parts: Mapping[Any, Any], seed: int) -> int:
    skip = _fields_without_compare(cls)
    return sum(digest(v, _position(k, seed)) for k, v in parts.items() if k not in skip)


def _position(key: Any, seed: int) -> int:
    return digest(key, seed) % (2**32 - 5)  # a prime modulus, so that all 64 bits matter


@cache
def _fields_without_compare(cls: type) -> frozenset[str]:
    all_fields = fields(cls) if is_dataclass(cls) else ()
    return frozenset(field.name for field in all_fields if not field.compare)


@dataclass(frozen=True, slots=True)
class PeriodEnd(Effect):
    """The service is in ``state`` after the entry at ``index``, the last one of a period."""

    index: int
    state: Any


@dataclass(frozen=True, slots=True, kw_only=True)
class DigestedReplicated(Replicated):
    """A replicated service that reports its state at the end of each period."""

    def after_entry(self, index: int, machine: Any) -> tuple[Effect, ...]:
        """Report the state after every ``PERIOD`` entries."""
        return () if index % PERIOD else (PeriodEnd(index, machine.machine),)


@dataclass(frozen=True, slots=True)
class Digest:
    """The digest of the state after entry ``index``, and of the results in its period."""

    index: int
    value: int


class DivergedError(Exception):
    """The replica's state or results differ from those of at least half of the replicas."""


class Digests:
    """Compares the digests of ``node`` with those of the other ``replicas``.

    ``dispute`` describes a mismatch that is unresolved because too few replicas have reported.
    """

    def __init__(self, node: NodeId, replicas: tuple[NodeId, ...]) -> None:
        self.node = node
        self.replicas = replicas
        self.state = ABSENT
        self.state_digest = 0
        self.results_digest: int | None = None  # None if part of this period was not applied here
        self.reports: dict[int, dict[NodeId, int]] = {}
        self.dispute = ""

    def begin_entry(self, index: int) -> None:
        """Start a new digest of results if entry ``index`` is the first of a period."""
        if index % PERIOD == 1:
            self.results_digest = 0

    def add(self, result: Any) -> None:
        """Add a result to the digest of the current period.

        For an exception, only the type is hashed: the message varies between Python versions.
        """
        if self.results_digest is not None:
            value = result.kind if isinstance(result, Failure) else result
            self.results_digest = _position(value, self.results_digest)

    def restore(self, state: Any) -> None:
        """Reset the digests after a snapshot has replaced the state."""
        self.state = state
        self.state_digest = digest(state)
        self.results_digest = None

    def end_period(self, period: PeriodEnd) -> Digest | None:
        """Return the digest of a period, if this replica has applied all of its entries."""
        self.state_digest += digest_change(self.state, period.state)
        self.state = period.state
        if self.results_digest is None:
            return None
        return Digest(period.index, (self.state_digest + self.results_digest) % MODULUS)

    def compare(self, node: NodeId, reported: Digest) -> None:
        """Record ``node``'s digest; raise DivergedError if half the replicas disagree with ours."""
        values = self.reports.setdefault(reported.index, {})
        values[node] = reported.value
        if self.node in values:
            dissenters = sorted(
                replica for replica, value in values.items() if value != values[self.node]
            )
            others = ", ".join(dissenters)
            if 2 * len(dissenters) >= len(self.replicas) and dissenters:
                raise DivergedError(
                    f"{DIVERGED} from {others} after entry {reported.index}; apply must use no "
                    "clock, no random numbers, no I/O, and no library that iterates over a set"
                )
            if 2 * (len(values) - len(dissenters)) > len(self.replicas):
                self.dispute = ""
            elif dissenters:
                self.dispute = f"after entry {reported.index} it has diverged from {others}"
        while len(self.reports) > RETAINED_PERIODS:
            del self.reports[min(self.reports)]
