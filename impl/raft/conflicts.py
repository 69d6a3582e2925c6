"""Extensions of Raft that do not go together, and why.

A class with both is refused. All others may be combined by inheritance, as in
:mod:`paxiom.impl.raft.full`.
"""

from typing import Final, NamedTuple


class Conflict(NamedTuple):
    """Two extensions, by the names of their classes; perhaps a third one makes them fit."""

    one: str
    other: str
    why: str
    remedy: str = ""


CONFLICTS: Final = (
    Conflict(
        "LeaseRaft",
        "Membership",
        "a lease is granted by a quorum of the old members, and new ones may elect another leader "
        "before it ends",
        remedy="FullLeaseRaft",
    ),
    Conflict(
        "LeaseRaft",
        "TransferRaft",
        "a successor is elected before the lease of its predecessor ends",
        remedy="LeaseTransferRaft",
    ),
    Conflict(
        "WitnessedRaft",
        "TransferRaft",
        "a leader may hand over to a witness, which has no commands to send",
        remedy="FullRaft",
    ),
    Conflict(
        "WitnessedRaft",
        "Membership",
        "each has its own rule about who stands for election, so that a witness may lead, or a "
        "server that was removed",
        remedy="FullRaft",
    ),
)


def refuse_conflicts(extension: type) -> None:
    """Refuse a class that inherits from two extensions that do not go together."""
    names = {each.__name__ for each in extension.__mro__}
    for one, other, why, remedy in CONFLICTS:
        if {one, other} <= names and remedy not in names:
            advice = f"; inherit from {remedy}, which knows both" if remedy else ""
            raise TypeError(
                f"{extension.__name__}: {one} and {other} do not go together, because {why}{advice}"
            )
