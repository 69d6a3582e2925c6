"""A lock service with fencing tokens.

Source: Mike Burrows, "The Chubby Lock Service for Loosely-Coupled Distributed Systems", OSDI 2006,
section 2.4, which calls them sequencers. A holder that was paused may not know that it has lost its
lock. So it presents its token to the protected resource, which rejects any token lower than one it
has seen.
"""

from dataclasses import dataclass

from paxiom.impl.maps import Map


@dataclass(frozen=True, slots=True)
class Held:
    """``owner`` holds the lock. Each later holder gets a higher token."""

    owner: str
    token: int


@dataclass(frozen=True, slots=True)
class Acquire:
    """Take ``lock`` for ``owner``, if it is free."""

    lock: str
    owner: str


@dataclass(frozen=True, slots=True)
class Release:
    """Release ``lock`` if ``token`` is current.

    The holder sends this, or another client does so after a timeout.
    """

    lock: str
    token: int


Locks = tuple[Map[str, Held], int]  # the locks that are held, and the last token issued


class LockService:
    """Named locks, each with at most one holder; an operation returns the current holder."""

    initial: Locks = (Map(), 0)

    def apply(self, state: Locks, operation: Acquire | Release) -> tuple[Locks, Held | None]:
        """Acquire or release a lock."""
        locks, last = state
        holder = locks.get(operation.lock)
        match operation:
            case Acquire(lock, owner) if holder is None:
                last += 1
                locks = locks.insert(lock, Held(owner, last))
            case Release(lock, token) if holder and holder.token == token:
                locks = locks.remove(lock)
        return (locks, last), locks.get(operation.lock)
