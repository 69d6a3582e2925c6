# Each name is imported on first use.

from .model_check.protocols.ben_or.model import ben_or as ben_or
from .model_check.protocols.ben_or.model import BenOrModel as BenOrModel
from .model_check.protocols.generals.model import generals as generals
from .model_check.protocols.generals.model import GeneralsModel as GeneralsModel
from .model_check.protocols.hotstuff.model import hotstuff as hotstuff
from .model_check.protocols.hotstuff.model import HotstuffModel as HotstuffModel
from .model_check.protocols.hotstuff.liveness import hotstuff_liveness as hotstuff_liveness
from .model_check.protocols.hotstuff.liveness import HotstuffLivenessModel as HotstuffLivenessModel
from .model_check.protocols.hotstuff.chained import hotstuff_chained as hotstuff_chained
from .model_check.protocols.hotstuff.chained import HotstuffChainedModel as HotstuffChainedModel
from .model_check.protocols.hotstuff.chained import hotstuff_two_phase as hotstuff_two_phase
from .model_check.protocols.hotstuff.chained import HotstuffTwoPhaseModel as HotstuffTwoPhaseModel
from .model_check.protocols.multi_paxos.model import multi_paxos as multi_paxos
from .model_check.protocols.multi_paxos.model import MultiPaxosModel as MultiPaxosModel
from .model_check.protocols.multi_paxos.lease import multi_paxos_lease as multi_paxos_lease
from .model_check.protocols.multi_paxos.lease import MultiPaxosLeaseModel as MultiPaxosLeaseModel
from .model_check.protocols.paxos.model import paxos as paxos
from .model_check.protocols.paxos.model import PaxosModel as PaxosModel
from .model_check.protocols.paxos.dueling import paxos_dueling as paxos_dueling
from .model_check.protocols.paxos.dueling import PaxosDuelingModel as PaxosDuelingModel
from .model_check.protocols.pbft.model import pbft as pbft
from .model_check.protocols.pbft.model import PbftModel as PbftModel
from .model_check.protocols.raft.model import raft as raft
from .model_check.protocols.raft.model import RaftModel as RaftModel
from .model_check.protocols.raft.elections import raft_elections as raft_elections
from .model_check.protocols.raft.elections import RaftElectionsModel as RaftElectionsModel
from .model_check.protocols.raft.extensions.leases import raft_leases as raft_leases
from .model_check.protocols.raft.extensions.leases import RaftLeasesModel as RaftLeasesModel
from .model_check.protocols.raft.extensions.membership import raft_membership as raft_membership
from .model_check.protocols.raft.extensions.membership import (
    RaftMembershipModel as RaftMembershipModel,
)
from .model_check.protocols.raft.partition import raft_partition as raft_partition
from .model_check.protocols.raft.partition import RaftPartitionModel as RaftPartitionModel
from .model_check.protocols.raft.extensions.pre_vote import raft_pre_vote as raft_pre_vote
from .model_check.protocols.raft.extensions.pre_vote import RaftPreVoteModel as RaftPreVoteModel
from .model_check.protocols.raft.extensions.reads import raft_reads as raft_reads
from .model_check.protocols.raft.extensions.reads import RaftReadsModel as RaftReadsModel
from .model_check.protocols.raft.recovery import raft_recovery as raft_recovery
from .model_check.protocols.raft.recovery import RaftRecoveryModel as RaftRecoveryModel
from .model_check.protocols.raft.sessions import raft_sessions as raft_sessions
from .model_check.protocols.raft.sessions import RaftSessionsModel as RaftSessionsModel
from .model_check.protocols.raft.extensions.snapshots import raft_snapshots as raft_snapshots
from .model_check.protocols.raft.extensions.snapshots import (
    RaftSnapshotsModel as RaftSnapshotsModel,
)
from .model_check.protocols.raft.extensions.transfer import raft_transfer as raft_transfer
from .model_check.protocols.raft.extensions.transfer import RaftTransferModel as RaftTransferModel
from .model_check.protocols.raft.extensions.full import raft_full as raft_full
from .model_check.protocols.raft.extensions.full import RaftFullModel as RaftFullModel
from .model_check.protocols.raft.extensions.witness import raft_witness as raft_witness
from .model_check.protocols.raft.extensions.witness import RaftWitnessModel as RaftWitnessModel
from .model_check.protocols.register.model import register as register
from .model_check.protocols.register.model import RegisterModel as RegisterModel
from .model_check.protocols.vr.model import vr as vr
from .model_check.protocols.vr.model import VrModel as VrModel
from .model_check.protocols.zab.model import zab as zab
from .model_check.protocols.zab.model import ZabModel as ZabModel
from .model_check.protocols.zyzzyva.model import zyzzyva as zyzzyva
from .model_check.protocols.zyzzyva.model import ZyzzyvaModel as ZyzzyvaModel
