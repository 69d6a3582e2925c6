"""The properties of Raft in which some servers are witnesses: they vote, but store no commands."""

from dataclasses import dataclass

from paxiom.spec.properties import replicated_log
from paxiom.spec.properties.raft import RaftReplica, can_elect
from paxiom.spec.properties.replicated_log import LogHistory, Names
from paxiom.spec.property import Explanation, Observations, Subject, always, implementation_rule

Replicas = tuple[RaftReplica | None, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Witness(RaftReplica):
    """The observation of a witness: no log, but the term and index of its ``last`` entry."""

    last: tuple[int, int]

    @property
    def may_campaign(self) -> bool:
        """A witness never leads."""
        return False

    @property
    def last_entry(self) -> tuple[int, int]:
        """The term and index by which it compares logs."""
        return self.last


def _witnesses_down(replicas: Replicas) -> Replicas:
    return tuple(None if isinstance(replica, Witness) else replica for replica in replicas)


def _not_stored(names: Names, replicas: Replicas, history: LogHistory) -> Explanation:
    assert replicated_log.durability.explain
    return replicated_log.durability.explain(names, _witnesses_down(replicas), history)


@implementation_rule
@always(Subject.ALL, explain=_not_stored)
def durability(replicas: Replicas, history: LogHistory) -> bool:
    """Every committed entry is on a majority, counting witnesses and servers that are down."""
    return replicated_log.durability(_witnesses_down(replicas), history)


@always(Subject.NODES)
def some_server_is_electable(replicas: Observations) -> bool:
    """While all servers run, a quorum would vote for one that is not a witness.

    Not every quorum can do so: it must include a current copy of the data (Pâris 1986).
    """
    return None in replicas or can_elect(replicas, frozenset(replicas.names))
