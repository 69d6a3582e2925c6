"""Multi-Paxos in a bounded environment."""

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import Leader, MultiPaxos, Retired, Server, Timer
from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.model_check.model.model import (
    Bound,
    Delivery,
    Faults,
    Model,
    Network,
    Requests,
    UnboundedRounds,
    after_gst,
    require_counts,
)
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.protocols.multi_paxos.refinement import MultiPaxosMapping
from paxiom.model_check.protocols.multi_paxos.refinement import refinement as refinement_of
from paxiom.model_check.protocols.quorums import phases
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import multi_paxos as spec
from paxiom.spec.properties.replicated_log import some_commit, some_leader
from paxiom.spec.property import DOWN, Down


def replica(server: Server) -> spec.MultiPaxosReplica | Down:
    """Return the part of a node that properties observe; without its disk it counts as down."""
    if isinstance(server.role, Retired):
        return DOWN
    decided = frozenset((vote.slot, vote.command) for vote in server.decided)
    leading = None
    if isinstance(server.role, Leader):
        proposed = frozenset((accept.slot, accept.command) for accept in server.role.open)
        leading = spec.Leadership(server.role.ballot.round, server.role.next, proposed)
    return spec.MultiPaxosReplica(server.acceptor.promised, decided, server.applied, leading)


def last_round(server: Server) -> int:
    """Return the round above which a node picks its next ballot."""
    known = (server.stable.used, server.acceptor.promised)
    return max((ballot.round for ballot in known if ballot), default=0)


def multi_paxos(
    *,
    protocol: type[MultiPaxos] = MultiPaxos,
    nodes: int = 3,
    leaders: int | None = None,
    ballots: int = 2,
    slots: int = 2,
    value_count: int = 1,
    requests: int = 1,
    window: int = 2,
    learners: int = 0,
    acceptors: int | None = None,
    phase1: int | None = None,
    phase2: int | None = None,
    grid_rows: int | None = None,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Multi-Paxos among ``nodes``, over the first ``ballots`` ballots and ``slots`` slots.

    The first ``leaders`` nodes (default: as many as there are ballots) may lead, and receive up to
    ``requests`` client requests each, for one of ``value_count`` values. A leader proposes in at
    most ``window`` undecided slots. The first ``learners`` nodes learn of all votes; without
    learners, the leader announces decisions. With ``calm``, check also that a leader has its
    proposals applied once the network is calm. Ballots, quorums and ``refinement`` are as in paxos.
    """
    require_counts("multi-paxos", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("multi-paxos", 1, ballots=ballots, slots=slots, requests=requests, window=window)
    require_counts("multi-paxos", 0, nodes, leaders=leaders, learners=learners)
    names = node_ids(nodes)
    candidates = names[: leaders or min(ballots, nodes)]
    require_counts("multi-paxos", 1, nodes, acceptors=acceptors)
    quorums = phases(names[:acceptors], phase1, phase2, grid_rows)
    ranked = sorted(candidates)  # as ballots order them

    def number(ballot: Ballot) -> int:
        return (ballot.round - 1) * len(ranked) + ranked.index(ballot.proposer) + 1

    def ballot_in_bounds(server: Server) -> bool:
        return server.stable.used is None or number(server.stable.used) <= ballots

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
            rounds=UnboundedRounds(current=last_round, max_gap=ballots + 1),
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, MultiPaxos)
    # As in Paxos, each fault may admit one ballot and one slot beyond the bounds.
    count = sum(faults.limits.values())
    return refined(
        model,
        MultiPaxosMapping(model.protocol, number),
        refinement_of(
            model.protocol,
            values(value_count),
            ballots + (len(ranked) * (count + 1) if count else 0),
            slots + (count + 1 if count else 0),
        ),
    )
