"""Single-decree Paxos in a bounded environment."""

from paxiom.impl.ballots import Ballot
from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.paxos import Paxos, Server
from paxiom.model_check.model.model import (
    Bound,
    Faults,
    Model,
    Network,
    Requests,
    UnboundedRounds,
    after_gst,
    require_counts,
)
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.protocols.paxos.refinement import PaxosMapping
from paxiom.model_check.protocols.paxos.refinement import refinement as refinement_of
from paxiom.model_check.protocols.quorums import phases
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties.consensus import (
    ProposalStatus,
    agreement,
    integrity,
    irrevocability,
    some_decision,
    termination,
    validity,
)


def last_round(server: Server) -> int:
    """Return the round above which a proposer picks its next ballot."""
    promised = server.acceptor.promised if server.acceptor else None
    return max((ballot.round for ballot in (server.used, promised) if ballot), default=0)


def progress(server: Server) -> ProposalStatus:
    """Return whether a node proposes, and whether it has decided."""
    return ProposalStatus(server.proposer is not None, server.decided is not None)


def paxos(
    *,
    protocol: type[Paxos] = Paxos,
    nodes: int = 3,
    ballots: int = 2,
    proposers: int | None = None,
    value_count: int = 2,
    requests: int = 1,
    learners: int = 0,
    acceptors: int | None = None,
    phase1: int | None = None,
    phase2: int | None = None,
    grid_rows: int | None = None,
    network: Network = Network(),
    faults: Faults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Single-decree Paxos among ``nodes``, over the first ``ballots`` ballots.

    The first ``proposers`` nodes (default: as many as there are ballots) may retry, and receive up
    to ``requests`` client requests each, for one of ``value_count`` values. With P proposers, the
    i-th proposer's ballot in round r is number (r - 1) * P + i. The first ``learners`` nodes learn
    of all votes; without learners, the proposer of a ballot learns its outcome.

    Only the first ``acceptors`` nodes (default: all) count towards quorums. ``phase1`` and
    ``phase2`` are quorum sizes (default: majorities). With ``rows``, the acceptors form a grid: a
    quorum of phase 1 is a row, and one of phase 2 a column. With ``calm``, check also that nodes
    decide once the network is calm. With ``refinement``, check instead that every step is a
    step of the spec that is proved for any number of nodes.
    """
    require_counts("paxos", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("paxos", 1, ballots=ballots, requests=requests)
    require_counts("paxos", 0, nodes, proposers=proposers, learners=learners)
    names = node_ids(nodes)
    proposing = names[: proposers or min(ballots, nodes)]
    ranked = sorted(proposing)  # as ballots order them
    require_counts("paxos", 1, nodes, acceptors=acceptors)
    quorums = phases(names[:acceptors], phase1, phase2, grid_rows)

    def number(ballot: Ballot) -> int:
        return (ballot.round - 1) * len(ranked) + ranked.index(ballot.proposer) + 1

    def ballot_in_bounds(server: Server) -> bool:
        return server.used is None or number(server.used) <= ballots

    model = Model(
        name="paxos",
        protocol=protocol(
            nodes=names,
            phase1=quorums.first,
            phase2=quorums.second,
            learners=names[:learners],
        ),
        properties=(agreement, validity, integrity, irrevocability, some_decision),
        network=network,
        faults=faults,
        requests=Requests(nodes=proposing, commands=values(value_count), per_node=requests),
        monitor=ConsensusMonitor(),
        bounds=(Bound(f"ballots <= {ballots}", ballot_in_bounds),),
        symmetry=(values(value_count),),
    )
    if liveness:
        model = after_gst(
            model,
            termination,
            observe=progress,
            rounds=UnboundedRounds(current=last_round, max_gap=ballots + 1),
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, Paxos)

    # A node that exceeds the bound and fails in the same step is not cut off: each fault may admit
    # one more ballot, of at most the next round. The engine also checks steps with one fault more
    # than allowed before it discards them.
    count = sum(faults.limits.values())
    rounds = ballots + (len(ranked) * (count + 1) if count else 0)
    return refined(
        model,
        PaxosMapping(model.protocol, number),
        refinement_of(model.protocol, values(value_count), rounds),
    )
