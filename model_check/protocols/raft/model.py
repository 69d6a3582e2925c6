"""Raft in a bounded environment."""

from dataclasses import fields
from typing import Any, TypeVar

from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Entry, Leader, Raft, Retired, Server, Timer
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
    """Return the part of a server that properties observe; without its disk it counts as down."""
    if isinstance(server.role, Retired):
        return DOWN
    log = tuple(map(observe_entry, server.log))
    progress = None
    if isinstance(server.role, Leader):
        progress = frozenset(spec.PeerProgress(p.node, p.next, p.match) for p in server.role.peers)
    return spec.RaftReplica(server.term, log, server.commit, server.applied, progress)


def with_more(seen: spec.RaftReplica | Down, kind: type[Observed], **more: Any) -> Observed | Down:
    """Return what properties observe of a server as another ``kind``, with more fields."""
    if isinstance(seen, Down):
        return seen
    return kind(**{each.name: getattr(seen, each.name) for each in fields(seen)} | more)


def raft(
    *,
    protocol: type[Raft] = Raft,
    nodes: int = 3,
    terms: int = 2,
    max_log: int = 2,
    value_count: int = 1,
    requests: int = 0,
    batch: int = 2,
    noop: bool = True,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft among ``nodes`` servers, with at most ``terms`` terms and ``log`` log entries.

    With ``noop``, leaders start with an entry of their own, so that logs fill without clients. Each
    server may receive up to ``requests`` client requests, for one of ``value_count`` values. A
    message carries at most ``batch`` entries. With ``calm``, check also that a leader commits its
    log once the network is calm. With ``refinement``, check instead that every step is
    a step of the spec that is proved for any number of servers.
    """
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
        unlimited = UnboundedRounds(current=lambda server: server.term, max_gap=terms + 1)
        model = after_gst(
            model,
            a_leader_commits_its_log,
            no_leader_is_disrupted,
            election_timers=(Timer.ELECTION,),
            rounds=unlimited,
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, Raft)
    # A step beyond the bounds is checked before it is cut off.
    return refined(
        model,
        RaftMapping(model.protocol),
        refinement_of(model.protocol, commands if requests else (), terms + 1, max_log + 1),
    )
