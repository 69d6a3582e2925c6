"""Multi-Paxos in a bounded environment."""

from typing import Annotated

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import Leader, MultiPaxos, Retired, Server, Timer
from paxiom.impl.multi_paxos.core import Accept, Decided
from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.model_check.model.environment import Bound, Delivery, Network, Requests, UnboundedRounds
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.multi_paxos.refinement import MultiPaxosMapping
from paxiom.model_check.protocols.multi_paxos.refinement import refinement as refinement_of
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    NodeCount,
    OneOrTwo,
    OptionalCrashFaults,
    Phase1Size,
    Phase2Size,
    default_faults,
)
from paxiom.model_check.protocols.quorums import phases
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import multi_paxos as spec
from paxiom.spec.properties.replicated_log import some_commit, some_leader
from paxiom.spec.property import DOWN, Down


def replica(server: Server) -> spec.MultiPaxosReplica | Down:
    """Return the part of a node that properties observe. A node that lost its disk is DOWN."""
    if isinstance(server.role, Retired):
        return DOWN
    decided = frozenset((vote.slot, vote.command) for vote in server.decided)
    leadership = None
    if isinstance(server.role, Leader):
        proposed = frozenset((accept.slot, accept.command) for accept in server.role.open)
        leadership = spec.Leadership(server.role.ballot.round, server.role.next, proposed)
    return spec.MultiPaxosReplica(server.acceptor.promised, decided, server.applied, leadership)


def last_round(server: Server) -> int:
    """Return the highest round that a node has used or promised."""
    known = (server.stable.used, server.acceptor.promised)
    return max((ballot.round for ballot in known if ballot), default=0)


def multi_paxos(
    *,
    protocol: type[MultiPaxos] = MultiPaxos,
    nodes: NodeCount = 3,
    leaders: Annotated[int | None, Vary(None, 2)] = None,
    ballots: Annotated[int, Vary(1, 2, 3)] = 2,
    slots: Annotated[int, Vary(1, 2, 3)] = 2,
    value_count: Annotated[int, Vary(2, 1)] = 1,
    requests: OneOrTwo = 1,
    window: Annotated[int, Vary(2, 1)] = 1,
    learners: Annotated[int, Vary(0, 2, 1)] = 0,
    acceptors: Annotated[int | None, Vary(None, 1)] = None,
    phase1: Phase1Size = None,
    phase2: Phase2Size = None,
    grid_rows: Annotated[int | None, Vary(None, 2)] = None,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: OptionalCrashFaults = None,
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Multi-Paxos: a replicated log with a stable leader.

    Checks state machine safety and invariants of each slot. Ballots are numbered as in the paxos
    model. Source: Lamport, Paxos Made Simple, section 3.

    Unless faults are specified, one node may crash and restart. With ``liveness`` or
    ``refinement``, the default is no faults.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        leaders: Number of nodes that may lead (default: one per ballot).
        ballots: Maximum number of ballots.
        slots: Maximum number of log slots.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per leader.
        window: Maximum number of undecided slots in which a leader proposes.
        learners: Number of nodes that receive all votes. With 0, the leader announces decisions.
        acceptors: Number of acceptors, the nodes that count towards quorums (default: all).
        phase1: Size of a phase 1 quorum (default: a majority).
        phase2: Size of a phase 2 quorum (default: a majority).
        grid_rows: Arrange the acceptors in a grid with this many rows. Phase 1 quorums are rows,
            and phase 2 quorums are columns.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind. The default has one crash.
        liveness: Also check that, after GST, a leader's proposals are applied.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import multi_paxos
        >>> check(multi_paxos(nodes=2, ballots=1, slots=1)).verdict.name
        'HOLDS'
    """
    faults = faults or default_faults(liveness=liveness, refinement=refinement)
    require_counts("multi-paxos", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("multi-paxos", 1, ballots=ballots, slots=slots, requests=requests, window=window)
    require_counts("multi-paxos", 0, nodes, leaders=leaders, learners=learners)
    names = node_ids(nodes)
    candidates = names[: leaders or min(ballots, nodes)]
    require_counts("multi-paxos", 1, nodes, acceptors=acceptors)
    quorums = phases(names[:acceptors], phase1, phase2, grid_rows)
    ranked = sorted(candidates)  # the order in which ballots break ties

    def ballot_number(ballot: Ballot) -> int:
        return (ballot.round - 1) * len(ranked) + ranked.index(ballot.proposer) + 1

    def ballot_in_bounds(server: Server) -> bool:
        return server.stable.used is None or ballot_number(server.stable.used) <= ballots

    def slot_in_bounds(server: Server) -> bool:
        return not isinstance(server.role, Leader) or server.role.next <= slots + 1

    model = Model(
        name="multi-paxos",
        protocol=protocol(
            nodes=names,
            phase1=quorums.first,
            phase2=quorums.second,
            leaders=candidates,
            learners=names[:learners],
            window=window,
        ),
        properties=(*spec.SAFETY, some_leader, some_commit),
        network=network,
        faults=faults,
        requests=Requests(nodes=candidates, commands=values(value_count), per_node=requests),
        monitor=LogMonitor(),
        observe=replica,
        bounds=(
            Bound(f"ballots <= {ballots}", ballot_in_bounds),
            Bound(f"slots <= {slots}", slot_in_bounds),
        ),
        symmetry=(values(value_count),),
    )
    if liveness:
        model = after_gst(
            model,
            spec.a_leader_applies_its_proposals,
            election_timers=(Timer.ELECTION,),
            heartbeats=(Accept, Decided),
            rounds=UnboundedRounds(current=last_round, max_gap=ballots + 1),
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, MultiPaxos)
    # As in the Paxos model, each fault may let a node exceed the bounds by one ballot and one slot.
    fault_count = sum(faults.limits.values())
    return refined(
        model,
        MultiPaxosMapping(model.protocol, ballot_number),
        refinement_of(
            model.protocol,
            values(value_count),
            ballots + (len(ranked) * (fault_count + 1) if fault_count else 0),
            slots + (fault_count + 1 if fault_count else 0),
        ),
    )
