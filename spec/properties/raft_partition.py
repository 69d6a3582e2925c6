"""Properties of a partition that leaves the leader of a replicated log in a minority."""

from paxiom.spec.properties.raft import RaftReplica
from paxiom.spec.property import Property, Subject, always, reachable

Replicas = tuple[RaftReplica | None, ...]  # None stands for a witness, which stores no data


def cut_off_write(reached: int) -> Property:
    """Return the goal that a write is stored, but not committed, on ``reached`` nodes."""

    @reachable(Subject.NODES)
    def a_write_is_stuck(replicas: Replicas) -> bool:
        """Every node that the leader reaches has stored a write that is not committed."""
        return any(
            replica
            and replica.progress is not None
            and replica.log
            and not replica.commit
            and sum(peer.match > 0 for peer in replica.progress) == reached - 1
            for replica in replicas
        )

    return a_write_is_stuck


@reachable(Subject.NODES)
def two_leaders(replicas: Replicas) -> bool:
    """Two nodes lead at once."""
    return sum(bool(replica and replica.leads) for replica in replicas) > 1


@reachable(Subject.NODES)
def majority_side_commits(replicas: Replicas) -> bool:
    """Two leaders have different writes, and the leader of the later term has committed."""
    match sorted(
        (replica for replica in replicas if replica and replica.leads), key=lambda r: r.term
    ):
        case [old, new]:
            return bool(old.log and new.commit) and old.log[0].command != new.log[0].command
        case _:
            return False


@reachable(Subject.NODES)
def one_history(replicas: Replicas) -> bool:
    """Exactly one node leads, and all data nodes have the same nonempty committed prefix."""
    data_nodes = [replica for replica in replicas if replica]
    logs = {replica.log[: replica.commit] for replica in data_nodes}
    return sum(replica.leads for replica in data_nodes) == 1 and len(logs) == 1 and () not in logs


@always(Subject.PAIR)
def commits_agree(one: RaftReplica, other: RaftReplica) -> bool:
    """The committed prefixes of any two logs agree."""
    common = min(one.commit, other.commit)
    return one.log[:common] == other.log[:common]
