"""Raft with PreVote and CheckQuorum, in a bounded environment."""

from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Candidate, Server
from paxiom.impl.raft.pre_vote import PreCandidate, PreVoteRaft
from paxiom.model_check.model.environment import Bound, Faults, Network
from paxiom.model_check.model.errors import ModelError, require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.parameters import (
    CrashFaults,
    LowCapacityFirst,
    NodeCount,
    OneToThree,
    OnOrOff,
    ZeroOrOne,
)
from paxiom.model_check.protocols.raft.model import raft
from paxiom.spec.properties import replicated_log as spec
from paxiom.spec.property import Property


def raft_pre_vote(
    *,
    protocol: type[PreVoteRaft] = PreVoteRaft,
    nodes: NodeCount = 3,
    terms: OneToThree = 2,
    max_log: OneToThree = 1,
    requests: ZeroOrOne = 0,
    noop: OnOrOff = True,
    isolated: bool = False,
    reachable_peers: int | None = None,
    network: LowCapacityFirst = Network(lossy=True, capacity=1),
    faults: CrashFaults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft with PreVote and CheckQuorum.

    Checks the properties of the raft model. Also checks that no server gets more than one term
    ahead of a majority. Source: Ongaro's thesis, sections 4.2.3, 6.2 and 9.6.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        requests: Maximum number of client requests per node.
        noop: A new leader appends a no-op, so logs grow even without clients.
        isolated: Partition the first server from all others until GST. Needs ``liveness``.
        reachable_peers: Number of peers that the first server can reach after GST. Needs
            ``liveness``.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        liveness: Also check that, after GST, a stable leader emerges and commits its log.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range, or two arguments are incompatible.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_pre_vote
        >>> check(raft_pre_vote(nodes=2, terms=1)).verdict.name
        'HOLDS'
    """
    require_counts("raft-pre-vote", 1, nodes - 1, reachable_peers=reachable_peers)
    if (isolated or reachable_peers) and not liveness:
        raise ModelError("raft-pre-vote: isolated and reachable_peers need liveness=True")
    base_model = raft(
        protocol=protocol,
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        requests=requests,
        noop=noop,
        network=network,
        faults=faults,
        liveness=liveness,
        refinement=refinement,
    )
    model = replace(base_model, name="raft-pre-vote")
    if refinement:
        return model
    if isolated:
        return with_isolated_server(model)
    if reachable_peers:
        return with_broken_links(model, reachable_peers)
    model = replace(model, properties=(*model.properties, spec.bounded_term_gap))
    if not liveness:
        return model
    return replace(
        model, after_gst=liveness_model(model, spec.no_leader_is_disrupted, spec.stable_leadership)
    )


def with_isolated_server(model: Model) -> Model:
    """Partition the first server from all others until GST."""
    first, second, *others = model.nodes
    links = tuple((first, each) for each in (second, *others))
    return replace(
        model,
        network=replace(model.network, partitioned=links),
        bounds=(*model.bounds, restrict_candidates(first, second)),
        symmetry=(),
        after_gst=liveness_model(model, spec.a_leader_keeps_its_term, spec.stable_leadership),
    )


def with_broken_links(model: Model, reachable_peers: int) -> Model:
    """Let the first server reach only ``reachable_peers`` others after GST.

    Before GST that server belongs to a connected group that is just large enough to be a majority,
    and the remaining servers are isolated.
    """
    first, *others = model.nodes
    cut_links = tuple((first, each) for each in others[reachable_peers:])
    after_gst = liveness_model(model, spec.stable_leadership)
    minority = others[len(model.nodes) // 2 :]
    isolated = tuple((each, other) for each in minority for other in model.nodes if other != each)
    return replace(
        model,
        network=replace(model.network, partitioned=isolated),
        assumptions=(
            *model.assumptions,
            f"after GST, {first} reaches only {', '.join(others[:reachable_peers])}",
        ),
        bounds=(*model.bounds, restrict_candidates(first)),
        symmetry=(),
        after_gst=replace(after_gst, network=replace(after_gst.network, partitioned=cut_links)),
    )


def liveness_model(model: Model, *properties: Property) -> Model:
    """Return the model that applies after GST.

    It checks ``properties``, and that a leader commits its log.
    """
    assert model.after_gst
    return replace(model.after_gst, properties=(spec.a_leader_commits_its_log, *properties))


def restrict_candidates(*nodes: NodeId) -> Bound:
    """Return a bound under which only ``nodes`` may start an election before GST."""

    def within(server: Server) -> bool:
        return server.id in nodes or not isinstance(server.role, PreCandidate | Candidate)

    return Bound(f"only {' and '.join(nodes)} may campaign before GST", within)
