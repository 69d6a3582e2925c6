"""The built-in protocols. Each has a package with its models, refinement mapping and mutants.

To add a protocol, list its models here. Its mutants are found in any module that has "mutants" in
its name.
"""

# Maps the name of each built-in model to a module, which defines a function of the same name (with
# underscores for hyphens).
MODELS = {
    "ben-or": "ben_or.model",
    "generals": "generals.model",
    "hotstuff": "hotstuff.model",
    "hotstuff-liveness": "hotstuff.liveness",
    "hotstuff-chained": "hotstuff.chained",
    "hotstuff-two-phase": "hotstuff.chained",
    "multi-paxos": "multi_paxos.model",
    "multi-paxos-lease": "multi_paxos.lease",
    "paxos": "paxos.model",
    "paxos-dueling": "paxos.dueling",
    "pbft": "pbft.model",
    "raft": "raft.model",
    "raft-elections": "raft.elections",
    "raft-leases": "raft.extensions.leases",
    "raft-membership": "raft.extensions.membership",
    "raft-partition": "raft.partition",
    "raft-pre-vote": "raft.extensions.pre_vote",
    "raft-reads": "raft.extensions.reads",
    "raft-recovery": "raft.recovery",
    "raft-sessions": "raft.sessions",
    "raft-snapshots": "raft.extensions.snapshots",
    "raft-transfer": "raft.extensions.transfer",
    "raft-full": "raft.extensions.full",
    "raft-witness": "raft.extensions.witness",
    "register": "register.model",
    "vr": "vr.model",
    "zab": "zab.model",
    "zyzzyva": "zyzzyva.model",
}

# The models that can check a class and its variants, the most thorough first. A built-in model
# refuses a class that is listed only for other models.
MODELS_BY_CLASS = {
    "BenOr": ("ben-or",),
    "OralMessages": ("generals",),
    "HotStuff": ("hotstuff", "hotstuff-liveness"),
    "ChainedHotStuff": ("hotstuff-chained", "hotstuff"),
    "TwoPhaseHotStuff": ("hotstuff-two-phase", "hotstuff-chained", "hotstuff"),
    "MultiPaxos": ("multi-paxos",),
    "CatchUpPaxos": ("multi-paxos",),
    "LeasedMultiPaxos": ("multi-paxos-lease",),
    "LeasedCatchUpPaxos": ("multi-paxos-lease",),
    "Paxos": ("paxos", "paxos-dueling"),
    "Pbft": ("pbft",),
    "Raft": ("raft", "raft-elections"),
    "PreVoteRaft": ("raft-pre-vote",),
    "TransferRaft": ("raft-transfer", "raft-pre-vote"),
    "ReadIndexRaft": ("raft-reads",),
    "FollowerReadRaft": ("raft-reads",),
    "LeaseRaft": ("raft-leases",),
    "LeaseTransferRaft": ("raft-leases",),
    "Membership": ("raft-membership",),
    "SnapshotRaft": ("raft-snapshots",),
    "FullRaft": ("raft-full",),
    "FullLeaseRaft": ("raft-full",),
    "WitnessedRaft": ("raft-witness",),
    "PreElectedRaft": ("raft-partition",),
    "RecoveringRaft": ("raft-recovery",),
    "QuorumRegister": ("register",),
    "ViewstampedReplication": ("vr",),
    "Zab": ("zab",),
    "Zyzzyva": ("zyzzyva",),
}
