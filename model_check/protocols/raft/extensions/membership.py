"""Raft whose members change, in a bounded environment."""

from dataclasses import replace
from functools import partial
from itertools import combinations, product
from typing import Any

from paxiom.impl.names import MAX_LABELS, NodeId
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Entry, Raft, Server
from paxiom.impl.raft.membership import Configuration, Membership
from paxiom.impl.requests import ConfChange
from paxiom.model_check.model.model import (
    Delivery,
    Faults,
    Model,
    Network,
    Requests,
    UnboundedRounds,
    extended,
    require_counts,
)
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    MembershipMapping,
    majorities,
)
from paxiom.model_check.protocols.raft.extensions.membership_refinement import (
    refinement as refinement_of,
)
from paxiom.model_check.protocols.raft.model import observe_entry as observe_command
from paxiom.model_check.protocols.raft.model import raft, replica, with_more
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


def member(first: frozenset[NodeId], server: Server) -> spec.MemberReplica | Down:
    """Return the part of a server that properties observe; ``first`` were the voters at first."""
    log = tuple(map(observe_entry, server.log))
    return with_more(replica(server), spec.MemberReplica, log=log, node=server.id, first=first)


def changes(old: Nodes, new: Nodes, add: int, remove: int) -> tuple[ConfChange, ...]:
    """Return all changes that add so many of the ``new`` servers, and remove so many others."""
    found = product(combinations(new, add), combinations(old, remove))
    return tuple(ConfChange(frozenset(some), frozenset(others)) for some, others in found)


def raft_membership(
    *,
    protocol: type[Membership] = Membership,
    nodes: int = 3,
    spare: int = 1,
    add: int = 1,
    remove: int = 0,
    learners: bool = False,
    terms: int = 2,
    max_log: int = 2,
    requests: int = 1,
    batch: int = 2,
    noop: bool = True,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft that begins with ``nodes`` servers, while ``spare`` others wait to become members.

    Each server may be asked for up to ``requests`` changes, while it leads: to add ``add`` of the
    others, and to remove ``remove`` of the first. With ``learners``, new servers may be learners
    first. With ``refinement``, check instead that every step is a step of the spec that is proved
    for any number of servers. Otherwise it is like raft.
    """
    require_counts("raft-membership", 1, MAX_LABELS, nodes=nodes)
    require_counts("raft-membership", 0, spare=spare, remove=remove, add=add, requests=requests)
    plain = raft(
        nodes=nodes + spare,
        terms=terms,
        max_log=max_log,
        batch=batch,
        noop=noop,
        network=network,
        faults=faults,
        liveness=liveness,
    )
    old, new = plain.nodes[:nodes], plain.nodes[nodes:]
    commands = changes(old, new, add, remove)
    if learners:
        commands += tuple(ConfChange(learners=each.add, remove=each.remove) for each in commands)
    assert isinstance(plain.protocol, Raft)
    of_old = replace(plain, protocol=replace(plain.protocol, quorum=majority(old)))
    changing = extended(of_old, protocol).protocol
    assert isinstance(changing, Membership)
    members: dict[str, Any] = {
        "name": "raft-membership",
        "protocol": changing,
        "observe": partial(member, frozenset(old)),
        "requests": Requests(nodes=plain.nodes, commands=commands, per_node=requests)
        if requests
        else None,
    }
    if plain.after_gst:
        rounds = UnboundedRounds(
            current=lambda server: server.term if changing.may_campaign(server) else None,
            max_gap=terms + 1,
        )
        members["after_gst"] = replace(
            plain.after_gst, properties=spec.AFTER_GST, rounds=rounds, **members
        )
    model = replace(
        plain,
        properties=(*spec.SAFETY, some_leader, some_commit),
        monitor=LogMonitor(observe_entry),
        symmetry=tuple(each for each in (old, new) if each),
        **members,
    )
    if not refinement:
        return model
    # A step beyond the bounds is checked before it is cut off.
    facts = MembershipMapping(changing, terms + 1, max_log + 1)
    return refined(model, facts, refinement_of(changing, commands, terms + 1, max_log + 1))
