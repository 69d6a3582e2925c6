"""Raft with PreVote and CheckQuorum, in a bounded environment."""

from dataclasses import replace
from typing import Annotated

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Candidate, Server
from paxiom.impl.raft.pre_vote import PreCandidate, PreVoteRaft
from paxiom.model_check.model.environment import Bound
from paxiom.model_check.model.errors import ModelError, require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.parameters import model_function
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import LowCapacityFirst
from paxiom.model_check.protocols.raft.model import RaftExtensionModel
from paxiom.spec.properties import replicated_log as spec
from paxiom.spec.property import Property


class RaftPreVoteModel(RaftExtensionModel, fixed=("value_count", "batch")):
    """Raft with PreVote and CheckQuorum.

    Checks the properties of the raft model. Also checks that no server gets more than one term
    ahead of a majority. Source: Ongaro's thesis, sections 4.2.3, 6.2 and 9.6.

    Unless a network is specified, it is duplicating. With ``liveness`` or ``refinement``, the
    default is a lossy network with a capacity of one.
    """

    protocol: type[PreVoteRaft] = PreVoteRaft
    requests: Annotated[int, Vary(0, 1)] = 0
    isolated: Annotated[
        bool, "Partition the first server from all others until GST. Needs ``liveness``."
    ] = False
    reachable_peers: Annotated[
        int | None, "Number of peers that the first server can reach after GST. Needs ``liveness``."
    ] = None
    network: LowCapacityFirst = None
    liveness: Annotated[
        bool, "Also check that, after GST, a stable leader emerges and commits its log."
    ] = False

    def build(self) -> Model:
        """Add the properties of PreVote, or the partition that an option asks for."""
        require_counts(self.model_name, 1, self.nodes - 1, reachable_peers=self.reachable_peers)
        if (self.isolated or self.reachable_peers) and not self.liveness:
            raise ModelError(f"{self.model_name}: isolated and reachable_peers need liveness=True")
        if (self.isolated or self.reachable_peers) and self.refinement:
            raise ModelError(f"{self.model_name}: check a partition and refinement separately")
        model = super().build()
        if self.refinement:
            return model
        if self.isolated:
            return with_isolated_server(model)
        if self.reachable_peers:
            return with_broken_links(model, self.reachable_peers)
        model = replace(model, properties=(*model.properties, spec.bounded_term_gap))
        if not self.liveness:
            return model
        after_gst = liveness_model(model, spec.no_leader_is_disrupted, spec.stable_leadership)
        return replace(model, after_gst=after_gst)


raft_pre_vote = model_function(RaftPreVoteModel)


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
