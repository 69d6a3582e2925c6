"""Refinement mappings from the protocol specs to consensus or to a replicated log.

The first step that decides a value maps to the abstract action ``choose``. Deciding the same value
again, in another round or at another node, is a stuttering step.
"""

from collections.abc import Callable, Mapping

from paxiom.spec.abstract import raft_protocol, view_change, zyzzyva
from paxiom.spec.abstract.ben_or import BenOr
from paxiom.spec.abstract.consensus import Consensus, Index, ReplicatedLog, Value
from paxiom.spec.abstract.multi_paxos import FlexibleMultiPaxos
from paxiom.spec.abstract.paxos import FlexiblePaxos, Round
from paxiom.spec.abstract.pbft import Node, Pbft, Slot, View
from paxiom.spec.abstract.pbft import Value as Request
from paxiom.spec.abstract.raft import Raft
from paxiom.spec.abstract.view_change import Index as ViewIndex
from paxiom.spec.abstract.view_change import Value as Entry
from paxiom.spec.abstract.view_change import ViewChange
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.formulas import Formula, Relation, exists


def consensus(paxos: FlexiblePaxos) -> Abstraction:
    """A value is proposed or chosen if it is proposed or decided in some round."""
    abstract = Consensus()
    return Abstraction(
        abstract.system,
        (
            abstract.proposed.becomes(lambda v: exists(Round, lambda r: paxos.proposal(r, v))),
            abstract.chosen.becomes(lambda v: exists(Round, lambda r: paxos.decision(r, v))),
        ),
        {
            "propose": lambda _r, _q, _highest, v: ("propose", (v,)),
            "decide": lambda _r, v, _q: ("choose", (v,)),
        },
    )


def consensus_on_inputs(ben_or: BenOr) -> Abstraction:
    """A value is proposed if it is some node's input, and chosen if it is decided."""
    abstract = Consensus()
    return Abstraction(
        abstract.system,
        (
            abstract.proposed.becomes(ben_or.is_input),
            abstract.chosen.becomes(ben_or.is_decided),
        ),
        {
            "receive_input": lambda _n, v: ("propose", (v,)),
            "decide": lambda _r, v, _b: ("choose", (v,)),
        },
    )


def consensus_of_clients(spec: zyzzyva.Zyzzyva) -> Abstraction:
    """A request is proposed if an honest node executes it, and chosen if it completes."""
    abstract = Consensus()
    return Abstraction(
        abstract.system,
        (
            abstract.proposed.becomes(
                lambda v: exists(zyzzyva.Node, zyzzyva.View, lambda n, w: spec.executed(n, w, v))
            ),
            abstract.chosen.becomes(lambda v: exists(zyzzyva.View, lambda w: spec.completed(w, v))),
        ),
        {
            "execute": lambda _n, _w, v, _q, _evidence: ("propose", (v,)),
            "complete": lambda _u, v: ("choose", (v,)),
        },
    )


def log(paxos: FlexibleMultiPaxos) -> Abstraction:
    """A value is chosen at an index if it is decided there in some round."""
    abstract = ReplicatedLog()
    return Abstraction(
        abstract.system,
        (abstract.chosen.becomes(lambda i, v: exists(Round, lambda r: paxos.decision(i, r, v))),),
        {"decide": lambda i, _r, v, _q: ("choose", (i, v))},
    )


def log_applied(raft: Raft) -> Abstraction:
    """A value is chosen at an index if some server has applied it there."""
    chosen: Relation[raft_protocol.Index, Value] = Relation("chosen", (raft_protocol.Index, Value))

    def applied(i: raft_protocol.Index, v: Value) -> Formula:
        return exists(
            *(raft_protocol.Node, raft_protocol.Term, raft_protocol.Term),
            lambda n, t, x: raft.applied(n, t, i, x, v),
        )

    return Abstraction(
        ReplicatedLog().system,
        (chosen.becomes(applied),),
        {"apply": lambda _n, _t, i, _x, v, _u, _k: ("choose", (i, v))},
        sorts={Index: raft_protocol.Index},
    )


def log_committed(views: ViewChange) -> Abstraction:
    """A value is chosen at an index if some view's log has it there, in its committed prefix.

    Entries are committed in order, so each commit chooses at most one value.
    """
    chosen: Relation[ViewIndex, Entry] = Relation("chosen", (ViewIndex, Entry))

    def committed(i: ViewIndex, x: Entry) -> Formula:
        return exists(
            *(view_change.View, ViewIndex),
            lambda v, k: views.committed(v, k) & (i <= k) & views.entry(v, i, x),
        )

    return Abstraction(
        ReplicatedLog().system,
        (chosen.becomes(committed),),
        {"commit": lambda _v, i, x, _q: ("choose", (i, x))},
        sorts={Index: ViewIndex, Value: Entry},
    )


def log_of_honest(pbft: Pbft) -> Abstraction:
    """A value is chosen at a slot if an honest node decides it in some view."""
    chosen: Relation[Slot, Request] = Relation("chosen", (Slot, Request))
    return Abstraction(
        ReplicatedLog().system,
        (
            chosen.becomes(
                lambda s, v: exists(Node, View, lambda n, w: pbft.decision(n, w, s, v)),
            ),
        ),
        {"decide": lambda _n, _w, s, v, _q: ("choose", (s, v))},
        sorts={Index: Slot, Value: Request},
    )


# Keyed by the same names as SPECS.
ABSTRACTIONS: Mapping[str, Callable[[], Abstraction]] = {
    "paxos": lambda: consensus(FlexiblePaxos()),
    "multi-paxos": lambda: log(FlexibleMultiPaxos()),
    "raft": lambda: log_applied(Raft()),
    "view-change": lambda: log_committed(ViewChange()),
    "pbft": lambda: log_of_honest(Pbft()),
    "zyzzyva": lambda: consensus_of_clients(zyzzyva.Zyzzyva()),
    "ben-or": lambda: consensus_on_inputs(BenOr()),
}
