"""Frequent compaction, so that even a short test takes and installs snapshots."""

from dataclasses import replace
from typing import Any

from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.journal import Journal

TRAILING_ENTRIES = 5  # entries kept after compaction; a follower further behind needs a snapshot


class ShortJournal(Journal):
    """A journal that is compacted early."""

    min_size = 1 << 10


def with_short_log(cluster: Cluster) -> Cluster:
    """Configure the cluster to keep few entries after a snapshot, if it takes snapshots."""
    log: Any = cluster.log
    return (
        replace(cluster, log=replace(log, trailing_entries=TRAILING_ENTRIES))
        if hasattr(log, "trailing_entries")
        else cluster
    )
