"""Logs that are soon cut short, so that even a short run has snapshots, and states to look at."""

from dataclasses import replace
from typing import Any, TypeVar

from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.service import Replicated

KEPT = 5  # entries that a node keeps for others that are behind; these need a snapshot, then

Logged = TypeVar("Logged", Cluster, Replicated)


class ShortJournal(Journal):
    """A journal whose file is soon replaced."""

    small = 1 << 10


def with_short_log(cluster: Logged) -> Logged:
    """Return the same cluster, whose nodes keep few entries after a snapshot, if it has any."""
    log: Any = cluster.log
    return (
        replace(cluster, log=replace(log, trailing_entries=KEPT))
        if hasattr(log, "trailing_entries")
        else cluster
    )
