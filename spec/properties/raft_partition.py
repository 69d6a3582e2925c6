"""What happens in a partition that cuts the leader of a replicated log off from most nodes."""

from paxiom.spec.properties.raft import RaftReplica
from paxiom.spec.property import Property, Subject, always, reachable

Replicas = tuple[RaftReplica | None, ...]  # None are witnesses, which have no data


def cut_off_write(reached: int) -> Property:
    """Return what happens first, if the leader is one of ``reached`` nodes."""

    @reachable(Subject.NODES)
    def a_write_is_stuck(replicas: Replicas) -> bool:
        """All whom a leader reaches have stored its write, and it is not committed."""
        return any(
            each
            and each.progress is not None
            and each.log
            and not each.commit
            and sum(peer.match > 0 for peer in each.progress) == reached - 1
            for each in replicas
        )

    return a_write_is_stuck


@reachable(Subject.NODES)
def two_leaders(replicas: Replicas) -> bool:
    """Two nodes lead at once."""
    return sum(bool(each and each.leads) for each in replicas) > 1


@reachable(Subject.NODES)
def majority_side_commits(replicas: Replicas) -> bool:
    """Two nodes lead, with different writes, and the later one has committed its own."""
    match sorted((each for each in replicas if each and each.leads), key=lambda r: r.term):
        case [old, new]:
            return bool(old.log and new.commit) and old.log[0].command != new.log[0].command
        case _:
            return False


@reachable(Subject.NODES)
def one_history(replicas: Replicas) -> bool:
    """One node leads, and all have committed its log."""
    having = [each for each in replicas if each]
    logs = {each.log[: each.commit] for each in having}
    return sum(each.leads for each in having) == 1 and len(logs) == 1 and () not in logs


@always(Subject.PAIR)
def commits_agree(one: RaftReplica, other: RaftReplica) -> bool:
    """Two nodes have committed the same, as far as both have."""
    both = min(one.commit, other.commit)
    return one.log[:both] == other.log[:both]
