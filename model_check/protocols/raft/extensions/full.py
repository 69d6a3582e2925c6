"""Raft with all its extensions, in a bounded environment."""

from dataclasses import replace
from functools import partial
from typing import Annotated, Any

from paxiom.impl.protocol import SNAPSHOT
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.impl.service import Replica
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import Limits
from paxiom.model_check.model.parameters import model_function
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.model.source import with_rules
from paxiom.model_check.protocols.parameters import LowCapacityFirst
from paxiom.model_check.protocols.raft.extensions.membership import (
    RaftMembershipModel,
    observe_entry,
    observe_member,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    MembershipMapping,
    majorities,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    refinement as refinement_of,
)
from paxiom.model_check.protocols.raft.extensions.pre_vote import (
    BrokenLinks,
    with_broken_links,
    with_one_candidate,
)
from paxiom.model_check.protocols.raft.extensions.snapshots import (
    EntryRecorder,
    SnapshotMapping,
    TrailingEntries,
    snapshot_fields,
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


class RaftFullModel(RaftMembershipModel, fixed=("learners", "batch", "noop")):
    """Raft with the extensions that the runtime uses.

    Combines the models raft-membership, raft-snapshots, raft-pre-vote and raft-transfer. Clients
    request only configuration changes and leadership transfers.

    Unless a network is specified, it is duplicating. With ``liveness`` or ``refinement``, the
    default is a lossy network with a capacity of one.
    """

    protocol: type[Any] = FullRaft
    nodes: Annotated[int, Vary(2, 3, 1)] = 2
    add: Annotated[
        int, "Number of spare servers that a configuration change adds.", Vary(1, 0, 2)
    ] = 1
    remove: Annotated[int, "Number of initial voters that a configuration change removes."] = 0
    terms: Annotated[int, "Maximum number of terms."] = 1
    snapshot_every: Annotated[
        int | None,
        "Number of newly applied entries after which a node may take a snapshot (default: 1, or 2 "
        "with ``liveness``).",
        Limits(1),
        Vary(1, 2),
    ] = None
    trailing_entries: TrailingEntries = 0
    requests: Annotated[int, "Maximum number of client requests per node."] = 1
    broken_links: BrokenLinks = None
    network: LowCapacityFirst = None
    liveness: Annotated[
        bool,
        "Also check termination after GST, which includes that a configuration change completes.",
    ] = False

    def server_class(self) -> type[FullRaft]:
        """Return ``protocol``, unless it replaces another layer."""
        return self.protocol if issubclass(self.protocol, FullRaft) else FullRaft

    def extra_fields(self) -> dict[str, Any]:
        """Say when to take a snapshot, and how to send it."""
        every = self.snapshot_every or (2 if self.liveness else 1)
        return super().extra_fields() | snapshot_fields(every, self.trailing_entries)

    def build(self) -> Model:
        """Add the broken links."""
        return with_broken_links(super().build(), self.broken_links)

    def safety_model(self) -> Model:
        """Add transfers, and a state machine that records every entry."""
        model, server = super().safety_model(), self.server()
        commands = (*model.commands, TransferLeadership())
        return replace(
            model,
            protocol=with_rules(EntryRecorder(log=server, service=Queue()), self.protocol),
            properties=(
                *model.properties,
                state_machine_matches_log,
                spec.uses_latest_configuration,
            ),
            requests=replace(model.workloads[0], commands=commands) if self.requests else None,
            observe=partial(observe_replica, with_rules(server, FullRaft)),
            bounds=tuple(map(of_server, model.bounds)),
            expected_actions=(
                f"fire {SNAPSHOT}",
                "receive InstallSnapshot",
                *(("receive TimeoutNow",) if self.max_term > 1 else ()),  # it starts a new term
            ),
        )

    def with_liveness(self, model: Model) -> Model:
        """Check that what clients have requested before GST ends. A transfer disrupts a leader."""
        return self.terminating(with_one_candidate(model, self.max_term), requests=None)

    def with_refinement(self, model: Model) -> Model:
        """Map the servers as if they never compacted their logs."""
        plain, terms, log = with_rules(self.server(), FullRaft), self.max_term + 1, self.max_log + 1
        changes = self.conf_changes if self.requests else ()
        mapping = SnapshotMapping(MembershipMapping(plain, terms, log))
        return refined(model, mapping, refinement_of(plain, changes, terms, log))


raft_full = model_function(RaftFullModel)
