"""Single-decree Paxos in a bounded environment."""

from typing import Annotated

from paxiom.impl.ballots import Ballot
from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.paxos import Paxos, Server
from paxiom.model_check.model.environment import Bound, Network, Requests, UnboundedRounds
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    NodeCount,
    OneOrTwo,
    OptionalCrashFaults,
    Phase1Size,
    Phase2Size,
    default_faults,
)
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
    """Return the highest round that a node has used or promised."""
    promised = server.acceptor.promised if server.acceptor else None
    return max((ballot.round for ballot in (server.used, promised) if ballot), default=0)


def progress(server: Server) -> ProposalStatus:
    """Return whether a node is proposing, and whether it has decided."""
    return ProposalStatus(server.proposer is not None, server.decided is not None)


def paxos(
    *,
    protocol: type[Paxos] = Paxos,
    nodes: NodeCount = 3,
    ballots: Annotated[int, Vary(1, 2, 3, 4)] = 2,
    proposers: Annotated[int | None, Vary(None, 2)] = None,
    value_count: int = 2,
    requests: OneOrTwo = 1,
    learners: Annotated[int, Vary(0, 2, 1)] = 0,
    acceptors: Annotated[int | None, Vary(None, 1)] = None,
    phase1: Phase1Size = None,
    phase2: Phase2Size = None,
    grid_rows: Annotated[int | None, Vary(None, 2)] = None,
    network: AnyNetwork = Network(),
    faults: OptionalCrashFaults = None,
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Single-decree Paxos, with flexible quorums.

    Checks agreement, validity, integrity and irrevocability. With P proposers, the ballot of the
    i-th proposer in round r has the number (r - 1) * P + i. Each role (proposer, learner, acceptor)
    is assigned to the lowest-numbered nodes. Sources: Lamport, Paxos Made Simple; Howard, Malkhi
    and Spiegelman, Flexible Paxos, OPODIS 2016.

    Unless faults are specified, one node may crash and restart. With ``liveness`` or
    ``refinement``, the default is no faults.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        ballots: Maximum number of ballots.
        proposers: Number of nodes that may propose (default: one per ballot, up to all nodes).
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per proposer.
        learners: Number of nodes that receive all votes. With 0, each proposer learns the outcome
            of its own ballots.
        acceptors: Number of acceptors, the nodes that count towards quorums (default: all).
        phase1: Size of a phase 1 quorum (default: a majority).
        phase2: Size of a phase 2 quorum (default: a majority).
        grid_rows: Arrange the acceptors in a grid with this many rows. Phase 1 quorums are rows,
            and phase 2 quorums are columns.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind. The default has one crash.
        liveness: Also check termination after GST.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import paxos
        >>> check(paxos(nodes=2, ballots=1)).verdict.name
        'HOLDS'
    """
    faults = faults or default_faults(liveness=liveness, refinement=refinement)
    require_counts("paxos", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("paxos", 1, ballots=ballots, requests=requests)
    require_counts("paxos", 0, nodes, proposers=proposers, learners=learners)
    names = node_ids(nodes)
    proposer_nodes = names[: proposers or min(ballots, nodes)]
    ranked = sorted(proposer_nodes)  # the order in which ballots break ties
    require_counts("paxos", 1, nodes, acceptors=acceptors)
    quorums = phases(names[:acceptors], phase1, phase2, grid_rows)

    def ballot_number(ballot: Ballot) -> int:
        return (ballot.round - 1) * len(ranked) + ranked.index(ballot.proposer) + 1

    def ballot_in_bounds(server: Server) -> bool:
        return server.used is None or ballot_number(server.used) <= ballots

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
        requests=Requests(nodes=proposer_nodes, commands=values(value_count), per_node=requests),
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

    # The spec needs more ballots than the bound allows. The ballot bound is checked only on running
    # nodes. A node that crashes during a step can therefore exceed it, so each fault can raise the
    # highest round by one. One extra fault is counted, because the engine checks a step that
    # exceeds the fault budget before pruning it.
    fault_count = sum(faults.limits.values())
    rounds = ballots + (len(ranked) * (fault_count + 1) if fault_count else 0)
    return refined(
        model,
        PaxosMapping(model.protocol, ballot_number),
        refinement_of(model.protocol, values(value_count), rounds),
    )
