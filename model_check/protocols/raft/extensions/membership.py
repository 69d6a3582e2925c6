"""Raft with membership changes, in a bounded environment."""

from dataclasses import replace
from functools import partial
from itertools import combinations, product
from typing import Annotated, Any

from paxiom.impl.names import MAX_LABELS, NodeId
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Entry, Raft, Server
from paxiom.impl.raft.membership import Configuration, Membership
from paxiom.impl.requests import ConfChange
from paxiom.model_check.model.environment import (
    Delivery,
    Faults,
    Network,
    Requests,
    UnboundedRounds,
)
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    CrashFaults,
    OffOrOn,
    OneOrTwo,
    OneToThree,
    OnOrOff,
    ZeroToTwo,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    MembershipMapping,
    majorities,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    refinement as refinement_of,
)
from paxiom.model_check.protocols.raft.model import observe_entry as observe_command
from paxiom.model_check.protocols.raft.model import raft, replica, with_fields
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import raft as plain_spec
from paxiom.spec.properties import raft_members as spec
from paxiom.spec.properties.replicated_log import some_commit, some_leader
from paxiom.spec.property import Down

Nodes = tuple[NodeId, ...]


def observe_entry(entry: Entry) -> plain_spec.Entry:
    """Return the part of an entry that properties observe."""
    if isinstance(entry.command, Configuration):
        return spec.ConfigEntry(entry.term, voters=majorities(entry.command))
    return observe_command(entry)


def observe_member(initial_voters: frozenset[NodeId], server: Server) -> spec.MemberReplica | Down:
    """Return the part of a server that properties observe."""
    log = tuple(map(observe_entry, server.log))
    return with_fields(
        replica(server), spec.MemberReplica, log=log, node=server.id, first=initial_voters
    )


def changes(voters: Nodes, spares: Nodes, add: int, remove: int) -> tuple[ConfChange, ...]:
    """Return all changes that add ``add`` of the spares and remove ``remove`` of the voters."""
    pairs = product(combinations(spares, add), combinations(voters, remove))
    return tuple(ConfChange(frozenset(added), frozenset(removed)) for added, removed in pairs)


def raft_membership(
    *,
    protocol: type[Membership] = Membership,
    nodes: Annotated[int, Vary(3, 2, 4, 1)] = 3,
    spare: OneOrTwo = 1,
    add: Annotated[int, Vary(1, 0, 2)] = 1,
    remove: ZeroToTwo = 0,
    learners: OffOrOn = False,
    terms: OneToThree = 2,
    max_log: Annotated[int, Vary(2, 3, 4)] = 2,
    requests: OneOrTwo = 1,
    batch: OneOrTwo = 2,
    noop: OnOrOff = True,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft with membership changes and joint consensus.

    Checks Raft's safety properties (RAFT Figure 3) across single-server changes and joint
    consensus. Source: Ongaro's thesis, chapter 4.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of initial voters.
        spare: Number of further servers that can be added.
        add: Number of spare servers that a configuration change adds.
        remove: Number of initial voters that a configuration change removes.
        learners: Also allow spare servers to be added as learners.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        requests: Maximum number of configuration changes requested per server.
        batch: Maximum number of entries per AppendEntries message.
        noop: A new leader appends a no-op, so logs grow even without clients.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        liveness: Also check that, after GST, a configuration change completes and no removed server
            disrupts the leader.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_membership
        >>> check(raft_membership(nodes=1, terms=1)).verdict.name
        'HOLDS'
    """
    require_counts("raft-membership", 1, MAX_LABELS, nodes=nodes)
    require_counts("raft-membership", 0, spare=spare, remove=remove, add=add, requests=requests)
    base_model = raft(
        nodes=nodes + spare,
        terms=terms,
        max_log=max_log,
        batch=batch,
        noop=noop,
        network=network,
        faults=faults,
        liveness=liveness,
        requests=0,
    )
    voters, spares = base_model.nodes[:nodes], base_model.nodes[nodes:]
    commands = changes(voters, spares, add, remove)
    if learners:
        commands += tuple(ConfChange(learners=each.add, remove=each.remove) for each in commands)
    assert isinstance(base_model.protocol, Raft)
    with_initial_quorum = replace(
        base_model, protocol=replace(base_model.protocol, quorum=majority(voters))
    )
    instance = extended(with_initial_quorum, protocol).protocol
    assert isinstance(instance, Membership)
    overrides: dict[str, Any] = {
        "name": "raft-membership",
        "protocol": instance,
        "observe": partial(observe_member, frozenset(voters)),
        "requests": Requests(nodes=base_model.nodes, commands=commands, per_node=requests)
        if requests
        else None,
    }
    if base_model.after_gst:
        rounds = UnboundedRounds(
            current=lambda server: server.term if instance.may_campaign(server) else None,
            max_gap=terms + 1,
        )
        overrides["after_gst"] = replace(
            base_model.after_gst, properties=spec.AFTER_GST, rounds=rounds, **overrides
        )
    model = replace(
        base_model,
        properties=(*spec.SAFETY, some_leader, some_commit),
        monitor=LogMonitor(observe_entry),
        symmetry=tuple(each for each in (voters, spares) if each),
        **overrides,
    )
    if not refinement:
        return model
    # Extend the bounds by one: a step that exceeds them is checked before it is pruned.
    mapping = MembershipMapping(instance, terms + 1, max_log + 1)
    return refined(model, mapping, refinement_of(instance, commands, terms + 1, max_log + 1))
