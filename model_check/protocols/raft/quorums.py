"""The quorums that a variant of Raft declares, and what they mean for ``durability``."""

from collections.abc import Callable
from dataclasses import replace
from itertools import product

from paxiom.impl.names import NodeId
from paxiom.impl.quorum import QuorumSystem, majority, minimal_quorums
from paxiom.impl.raft import Raft, Server
from paxiom.impl.raft.membership import Membership
from paxiom.model_check.model.model import Model
from paxiom.spec.properties.raft_quorums import durability_on, no_durability
from paxiom.spec.properties.replicated_log import durability


def declares_quorums(protocol: Raft) -> bool:
    """Whether a protocol replaces the majorities that Raft uses for elections or commits."""
    kind = type(protocol)
    return (
        kind.commit_quorum_of is not Raft.commit_quorum_of
        or kind.quorum_of not in (Raft.quorum_of, Membership.quorum_of)
        or protocol.quorum != majority(protocol.quorum.members)
    )


def with_declared_quorums(model: Model, protocol: Raft) -> Model:
    """Make ``durability`` use the quorums that ``protocol`` declares for a new cluster, if any.

    Disjoint quorums violate it, even in a model that does not otherwise check it. They are not an
    error, because a sweep skips the configurations that it cannot build.
    """
    if not declares_quorums(protocol):
        return model

    def quorums(rule: Callable[[Server], QuorumSystem]) -> tuple[frozenset[NodeId], ...]:
        systems = (rule(protocol.state(node)) for node in protocol.nodes)
        return tuple(
            dict.fromkeys(quorum for system in systems for quorum in minimal_quorums(system))
        )

    commit_quorums = quorums(protocol.commit_quorum_of)
    for commit, election in product(commit_quorums, quorums(protocol.quorum_of)):
        if commit.isdisjoint(election):
            others = (prop for prop in model.properties if prop.name != durability.name)
            return replace(model, properties=(*others, no_durability(commit, election)))
    declared = durability_on(protocol.nodes, commit_quorums)
    properties = (declared if prop.name == durability.name else prop for prop in model.properties)
    return replace(model, properties=tuple(properties))
