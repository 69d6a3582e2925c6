"""Mutants whose bugs arise only if several extensions of Raft are combined."""

from paxiom.impl.raft import Server
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.membership import Configuration
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.mutants.membership import SWAP

bugs = Bugs(raft_full)


@bugs.add(
    "S11",
    violates="uses latest configuration",
    length=11,
    found_at={**SWAP, "terms": 1, "max_log": 3, "faults": Faults(crashes=1)},
    missed_at={"max_log": 2},
    source="async-raft#133; moby/swarmkit#238; databendlabs/openraft#1808",
    note="A server that was replaced restarts, and believes that it is the only member.",
)
class SnapshotWithoutMembers(FullRaft):
    """A snapshot does not contain the configuration."""

    def members_for_snapshot(self, server: Server) -> Configuration | None:
        return None


@bugs.add(
    "S12",
    violates="uses latest configuration",
    length=16,
    found_at={"nodes": 2, "terms": 1, "max_log": 2},
    missed_at={"max_log": 1},
    source="canonical/raft#250; ClickHouse/ClickHouse#105784",
    note="If the configuration entry is later overwritten in the log, the snapshot still contains "
    "that configuration.",
)
class SnapshotWithLatestMembers(FullRaft):
    """A snapshot contains a configuration that is not yet committed."""

    def members_for_snapshot(self, server: Server) -> Configuration | None:
        return self.members_of(server)
