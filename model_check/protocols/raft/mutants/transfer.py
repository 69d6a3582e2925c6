"""Mutants of leadership transfer in Raft: the transferee is not elected."""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Peer, RequestVote, Server
from paxiom.impl.raft.pre_vote import PreVoteRaft
from paxiom.impl.raft.transfer import TransferRaft, TransferServer
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.transfer import raft_transfer

LIVENESS = {"terms": 2, "max_log": 0, "noop": False, "requests": 1, "liveness": True}
WRITES = {"terms": 1, "max_log": 2, "requests": 2}

bugs = Bugs(raft_transfer)


@bugs.add(
    "V07",
    violates="transfer completes",
    length=16,
    found_at=LIVENESS,
    missed_at={"nodes": 1},
    source="canonical/raft#203",
)
class TransfereeRunsPreVote(TransferRaft):
    """The transferee starts with a pre-vote, which no server grants while it has a leader."""

    def take_over(self, server: Server) -> Step[Server]:
        return self.time_out(server)


@bugs.add(
    "V07b",
    violates="transfer completes",
    length=16,
    found_at=LIVENESS,
    missed_at={"nodes": 1},
    source="Ongaro's thesis, section 4.2.3",
)
class IgnoresTransferee(TransferRaft):
    """A server that has a leader ignores the transferee like any other candidate."""

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return PreVoteRaft.is_disruptive(self, server, candidate, request)


@bugs.add(
    "V08",
    violates="transferee has the log",
    length=15,
    found_at=WRITES,
    missed_at={"max_log": 1},
    source="hashicorp/raft#487, #581",
)
class WritesDuringTransfer(TransferRaft):
    """A leader keeps accepting writes after it has sent TimeoutNow.

    The other servers then have longer logs than the transferee, and deny it their votes.
    """

    def accepts_requests(self, server: TransferServer) -> bool:
        return True


@bugs.add(
    "V08b",
    violates="transferee has the log",
    length=19,
    found_at=WRITES,
    missed_at={"max_log": 1},
    source="redpanda-data/redpanda#2606",
)
class TransfersToLaggingPeer(TransferRaft):
    """A leader sends TimeoutNow to the first server that responds, even if its log is behind."""

    def may_transfer_to(self, server: TransferServer, peer: Peer) -> bool:
        return server.transferee in (None, peer.node)
