"""Raft with all its extensions, in a bounded environment."""

from dataclasses import replace
from functools import partial
from typing import Annotated, Any

from paxiom.impl.protocol import SNAPSHOT
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.impl.requests import ConfChange
from paxiom.impl.service import Replica
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.model.source import with_rules
from paxiom.model_check.protocols.parameters import (
    CrashFaults,
    LowCapacityFirst,
    OneOrTwo,
    OneToThree,
    ZeroOrOne,
    ZeroToTwo,
)
from paxiom.model_check.protocols.raft.extensions.membership import (
    observe_entry,
    observe_member,
    raft_membership,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    MembershipMapping,
    majorities,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    refinement as refinement_of,
)
from paxiom.model_check.protocols.raft.extensions.snapshots import (
    EntryRecorder,
    SnapshotMapping,
    join_chunks,
    split_in_two,
    uncompacted,
)
from paxiom.model_check.protocols.raft.model import with_fields
from paxiom.model_check.protocols.replicas import of_server
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import raft_members as spec
from paxiom.spec.properties.raft import state_machine_matches_log
from paxiom.spec.properties.services import Queue
from paxiom.spec.property import Down


def observe_replica(protocol: FullRaft, node: Replica) -> spec.MemberMachine | Down:
    """Return the part of a server and its state machine that properties observe."""
    initial_voters = frozenset(protocol.quorum.members)
    observed = observe_member(
        initial_voters, replace(node.server, stable=uncompacted(node.server.stable))
    )
    voters_in_use = majorities(protocol.members_of(node.server))
    return with_fields(
        observed,
        spec.MemberMachine,
        machine=tuple(map(observe_entry, node.machine)),
        voters_in_use=voters_in_use,
    )


def raft_full(
    *,
    protocol: type[Any] = FullRaft,
    nodes: Annotated[int, Vary(2, 3, 1)] = 2,
    spare: OneOrTwo = 1,
    add: Annotated[int, Vary(1, 0, 2)] = 1,
    remove: ZeroToTwo = 0,
    terms: OneToThree = 1,
    max_log: Annotated[int, Vary(2, 3, 4)] = 2,
    snapshot_every: OneOrTwo = 1,
    trailing_entries: ZeroOrOne = 0,
    requests: OneOrTwo = 1,
    network: LowCapacityFirst = Network(lossy=True, capacity=1),
    faults: CrashFaults = Faults(),
    refinement: bool = False,
) -> Model:
    """Raft with the extensions that the runtime uses.

    Combines the models raft-membership, raft-snapshots, raft-pre-vote and raft-transfer. Clients
    request only configuration changes and leadership transfers.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of initial voters.
        spare: Number of further servers that can be added.
        add: Number of spare servers that a configuration change adds.
        remove: Number of initial voters that a configuration change removes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        snapshot_every: Number of newly applied entries after which a node may take a snapshot.
        trailing_entries: Number of entries that stay in the log although a snapshot covers them.
        requests: Maximum number of client requests per node.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_full
        >>> check(raft_full(nodes=1)).verdict.name
        'HOLDS'
    """
    require_counts("raft-full", 1, snapshot_every=snapshot_every)
    require_counts("raft-full", 0, trailing_entries=trailing_entries)
    base_model = raft_membership(
        nodes=nodes,
        spare=spare,
        add=add,
        remove=remove,
        terms=terms,
        max_log=max_log,
        requests=requests,
        network=network,
        faults=faults,
    )
    commands = base_model.commands
    if base_model.requests:
        base_model = replace(
            base_model,
            requests=replace(base_model.workloads[0], commands=(*commands, TransferLeadership())),
        )
    server = extended(
        base_model,
        FullRaft,
        snapshot_every=snapshot_every,
        trailing_entries=trailing_entries,
        cut=split_in_two,
        join=join_chunks,
    ).protocol
    assert isinstance(server, FullRaft)
    model = replace(
        base_model,
        name="raft-full",
        protocol=with_rules(EntryRecorder(log=server, service=Queue()), protocol),
        observe=partial(observe_replica, server),
        properties=(
            *base_model.properties,
            state_machine_matches_log,
            spec.uses_latest_configuration,
        ),
        bounds=tuple(map(of_server, base_model.bounds)),
        expected_actions=(
            f"fire {SNAPSHOT}",
            "receive InstallSnapshot",
            *(("receive TimeoutNow",) if terms > 1 else ()),  # it starts a new term
        ),
    )
    if not refinement:
        return model
    changes = tuple(each for each in commands if isinstance(each, ConfChange))
    mapping = MembershipMapping(server, terms + 1, max_log + 1)
    return refined(
        model, SnapshotMapping(mapping), refinement_of(server, changes, terms + 1, max_log + 1)
    )
