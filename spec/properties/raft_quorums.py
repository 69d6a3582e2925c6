"""Durability in a variant of Raft that declares quorums other than majorities.

A committed entry survives if every commit quorum intersects every election quorum. Source: Howard,
Malkhi and Spiegelman, "Flexible Paxos: Quorum Intersection Revisited", 2016.
"""

from collections.abc import Iterable, Sequence

from paxiom.spec.properties.raft_witnesses import Replicas, Witness
from paxiom.spec.properties.replicated_log import CommittedEntry, LogHistory, Names, has
from paxiom.spec.property import Explanation, Property, Subject, always, implementation_rule

Quorum = frozenset[str]


def _listed(nodes: Iterable[str]) -> str:
    return f"{{{', '.join(sorted(nodes))}}}"


def durability_on(nodes: Sequence[str], commit_quorums: Sequence[Quorum]) -> Property:
    """Return the property ``durability``, with ``commit_quorums`` in place of majorities."""

    def holders(replicas: Replicas, entry: CommittedEntry) -> set[str]:
        return {
            node
            for node, replica in zip(nodes, replicas, strict=True)
            if replica is None or isinstance(replica, Witness) or has(replica, entry)
        }

    def is_stored(replicas: Replicas, entry: CommittedEntry) -> bool:
        return any(map(holders(replicas, entry).issuperset, commit_quorums))

    def explain(_: Names, replicas: Replicas, history: LogHistory) -> Explanation:
        lost = (committed for committed in history.committed if not is_stored(replicas, committed))
        first = min(lost, key=lambda committed: (committed.index, committed.term))
        return Explanation(
            f"Entry {first.index} is committed, but is stored at most by "
            f"{_listed(holders(replicas, first))}, which is not a commit quorum.",
            (first,),
        )

    @implementation_rule
    @always(Subject.ALL, explain=explain)
    def durability(replicas: Replicas, history: LogHistory) -> bool:
        """Every committed entry is on a commit quorum, counting witnesses and crashed nodes."""
        return all(is_stored(replicas, committed) for committed in history.committed)

    return durability


def no_durability(commit_quorum: Quorum, election_quorum: Quorum) -> Property:
    """Return the property ``durability`` for two disjoint quorums.

    It is false in every state, so that the verdict does not depend on the bounds of a search.
    """

    def explain(_: object) -> Explanation:
        return Explanation(
            f"The commit quorum {_listed(commit_quorum)} and the election quorum "
            f"{_listed(election_quorum)} share no node, so a new leader may lack a committed entry."
        )

    @always(Subject.HISTORY, explain=explain)
    def durability(_: object) -> bool:
        """Every commit quorum intersects every election quorum."""
        return False

    return durability
