"""Raft in a bounded environment."""

from dataclasses import fields
from typing import Annotated, Any, TypeVar

from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Entry, Leader, Raft, Retired, Server, Timer
from paxiom.impl.raft.core import AppendEntries
from paxiom.model_check.model.environment import Bound, Delivery, Network, Requests, UnboundedRounds
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    NodeCount,
    OptionalCrashFaults,
    default_faults,
)
from paxiom.model_check.protocols.raft.refinement import RaftMapping
from paxiom.model_check.protocols.raft.refinement import refinement as refinement_of
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import raft as spec
from paxiom.spec.properties.replicated_log import (
    a_leader_commits_its_log,
    no_leader_is_disrupted,
    some_commit,
    some_leader,
)
from paxiom.spec.property import DOWN, Down

Observed = TypeVar("Observed", bound=spec.RaftReplica)


def observe_entry(entry: Entry) -> spec.Entry:
    """Return the part of an entry that properties observe."""
    return spec.Entry(entry.term, entry.command)


def replica(server: Server) -> spec.RaftReplica | Down:
    """Return the part of a server that properties observe. After disk loss it counts as down."""
    if isinstance(server.role, Retired):
        return DOWN
    log = tuple(map(observe_entry, server.log))
    progress = None
    if isinstance(server.role, Leader):
        progress = frozenset(spec.PeerProgress(p.node, p.next, p.match) for p in server.role.peers)
    return spec.RaftReplica(server.term, log, server.commit, server.applied, progress)


def with_fields(
    observed: spec.RaftReplica | Down, cls: type[Observed], **extra: Any
) -> Observed | Down:
    """Convert the observation of a server to the subclass ``cls``, adding fields."""
    if isinstance(observed, Down):
        return observed
    return cls(**{each.name: getattr(observed, each.name) for each in fields(observed)} | extra)


def has_entries(model: Model) -> bool:
    """Whether a log can grow: leaders append no-ops, or clients send requests."""
    protocol: Any = model.protocol
    return bool(protocol.noop or model.requests)


def raft(
    *,
    protocol: type[Raft] = Raft,
    nodes: NodeCount = 3,
    terms: Annotated[int, Vary(1, 2, 3, 4)] = 2,
    max_log: Annotated[int, Vary(1, 2, 3)] = 1,
    value_count: int = 1,
    requests: Annotated[int | None, Vary(0, 1, 2)] = None,
    batch: Annotated[int, Vary(1, 2)] = 2,
    noop: Annotated[bool | None, Vary(True, False, where=has_entries)] = None,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: OptionalCrashFaults = None,
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft: leader election and log replication.

    Checks Raft's safety properties (RAFT Figure 3) and invariants of the commit, match and next
    indexes. Source: Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm,
    2014.

    Unless faults are specified, one node may crash and restart. With ``liveness`` or
    ``refinement``, the default is no faults.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per node (default: 1, or 0 with ``liveness`` or
            ``refinement``).
        batch: Maximum number of entries per AppendEntries message.
        noop: A new leader appends a no-op, so logs grow even without clients (default: yes,
            unless the no-op would leave no room in the log for a request).
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind. The default has one crash.
        liveness: Also check that, after GST, a leader commits its log and is not deposed.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft
        >>> check(raft(nodes=2, terms=1, max_log=1)).verdict.name
        'HOLDS'
    """
    faults = faults or default_faults(liveness=liveness, refinement=refinement)
    if requests is None:
        requests = 0 if liveness or refinement else 1
    if noop is None:
        noop = max_log > 1 or not requests
    require_counts("raft", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("raft", 1, terms=terms, batch=batch)
    require_counts("raft", 0, max_log=max_log, requests=requests)
    names = node_ids(nodes)
    bounds = (
        Bound(f"terms <= {terms}", lambda server: server.term <= terms),
        Bound(f"log <= {max_log}", lambda server: server.last_index <= max_log),
    )
    commands = values(value_count)
    model = Model(
        name="raft",
        protocol=protocol(nodes=names, quorum=majority(names), batch=batch, noop=noop),
        properties=(*spec.SAFETY, some_leader, some_commit),
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=commands, per_node=requests) if requests else None,
        monitor=LogMonitor(observe_entry),
        observe=replica,
        bounds=bounds,
        symmetry=(names, commands) if requests else (names,),
    )
    if liveness:
        unbounded_terms = UnboundedRounds(current=lambda server: server.term, max_gap=terms + 1)
        model = after_gst(
            model,
            a_leader_commits_its_log,
            no_leader_is_disrupted,
            election_timers=(Timer.ELECTION,),
            heartbeats=(AppendEntries,),
            rounds=unbounded_terms,
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, Raft)
    # Extend the bounds by one: a step that exceeds them is checked before it is pruned.
    return refined(
        model,
        RaftMapping(model.protocol),
        refinement_of(model.protocol, commands if requests else (), terms + 1, max_log + 1),
    )
