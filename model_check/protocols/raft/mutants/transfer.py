"""Mutants of leadership transfer in Raft: the transferee is not elected."""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Peer, RequestVote, Server
from paxiom.impl.raft.pre_vote import PreVoteRaft
from paxiom.impl.raft.transfer import TransferRaft, TransferServer, as_transfer_server
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.extensions.transfer import raft_transfer


@mutant(raft_transfer, "transfer completes", max_log=0, noop=False, faults=Faults(), liveness=True)
class TransfereeRunsPreVote(TransferRaft):
    """The transferee starts with a pre-vote, which no server grants while it has a leader.

    (canonical/raft#203)
    """

    def take_over(self, server: Server) -> Step[Server]:
        return self.time_out(server)


@mutant(raft_transfer, "transfer completes", max_log=0, noop=False, faults=Faults(), liveness=True)
class IgnoresTransferee(TransferRaft):
    """A server that has a leader ignores the transferee like any other candidate.

    (Ongaro's thesis, section 4.2.3)
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return PreVoteRaft.is_disruptive(self, server, candidate, request)


@mutant(raft_transfer, "transfer ends", max_log=0, noop=False, liveness=True, early_transfer=True)
class WaitsForTransferee(TransferRaft):
    """A leader never gives up on the server that it has chosen, which may have stopped."""

    def check_quorum(self, server: Server) -> Step[Server]:
        if as_transfer_server(server).transferee:
            return PreVoteRaft.check_quorum(self, server)
        return super().check_quorum(server)


@mutant(raft_transfer, "transferee has the log", terms=1, max_log=2, requests=2)
class WritesDuringTransfer(TransferRaft):
    """A leader keeps accepting writes after it has sent TimeoutNow.

    The other servers then have longer logs than the transferee, and deny it their votes.
    (hashicorp/raft#487, #581)
    """

    def accepts_requests(self, server: TransferServer) -> bool:
        return True


@mutant(raft_transfer, "transferee has the log", terms=1, max_log=2, requests=2)
class TransfersToLaggingPeer(TransferRaft):
    """A leader sends TimeoutNow to the first server that responds, even if its log is behind.

    (redpanda-data/redpanda#2606)
    """

    def may_transfer_to(self, server: TransferServer, peer: Peer) -> bool:
        return server.transferee in (None, peer.node)
