"""In some exhausted row of each model, a message can arrive late enough to do harm.

A late message misleads a leader only if it belongs to one of that leader's earlier rounds. It can
only be late on a network without a capacity. The harm usually needs a *rival*, another node that
leads too: a lease that is held too long, for example, matters only once someone else is elected.
"""

from collections.abc import Hashable
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Emitted, Lead, Model, Monitor, Send, Subject, always, check
from paxiom.impl import paxos
from paxiom.impl.byzantine import hotstuff, zyzzyva
from paxiom.impl.byzantine.pbft import core as pbft
from paxiom.impl.names import NodeId
from paxiom.model_check.model.source import layers
from paxiom.model_check.protocols import MODELS
from suite.rows import Row, rows_of, sampled_rows_of

NO_CAPACITY = "--network duplicating --no-lossy --capacity none"
# For each model, the start of an exhausted row in which one node leads twice, and has a rival.
LEADS_TWICE = {
    "multi-paxos": "--nodes 2 --phase1 1 --ballots 3",
    "multi-paxos-lease": "--nodes 2 --phase1 1 --ballots 4",
    "paxos": "--nodes 2 --phase2 1 --ballots 3",
    "pbft": "--nodes 2 --views 3",
    "raft": "--nodes 2 --terms 3",
    "raft-leases": "--nodes 2 --terms 3",
    "raft-membership": "--nodes 2 --terms 3",
    "raft-partition": "--nodes 3 --terms 4",
    "raft-pre-vote": "--terms 3 --max-log 0",
    "raft-reads": "--nodes 2 --terms 3",
    "raft-sessions": "--nodes 2 --terms 3",
    "raft-snapshots": "--nodes 2 --terms 3 --no-noop --requests 2",
    "raft-transfer": "--terms 3 --max-log 0",
    "raft-witness": "--terms 3",
    "vr": "--nodes 2 --views 3",
    "zab": "--epochs 3 --crashes 0",
    "zyzzyva": "--nodes 2 --views 3",
}
# The same without a rival. docs/checking/suites.md names these gaps.
LEADS_TWICE_ALONE = {
    "hotstuff": "--mutant",
    "raft-full": "--terms 2 --spare 0 --add 0 --readers 1 --crashes 1",
    "raft-recovery": NO_CAPACITY,
}
WITHOUT_LEADERS = ("ben-or", "generals", "register")
# The first two end with the first success, and the third checks only progress.
WITHOUT_SAFETY = ("paxos-dueling", "raft-elections", "hotstuff-liveness")
ADVERSARY_LEADS = ("hotstuff-chained", "hotstuff-two-phase")  # in every view
WITH_READS = ("multi-paxos-lease", "raft-leases", "raft-reads")
WITH_LEASES = ("multi-paxos-lease", "raft-full", "raft-leases")

Terms = frozenset[tuple[NodeId, Hashable]]


def round_led(event: object) -> Hashable:
    """Return the round in which an event shows its node as the leader, or None."""
    match event.effect if isinstance(event, Emitted) else None:
        case Lead(term):
            return term
        case Send(message=paxos.Accept(ballot)):
            return ballot
        case Send(message=pbft.PrePrepare(view) | pbft.NewView(view) | zyzzyva.OrderRequest(view)):
            return view
        case Send(message=hotstuff.Proposal(block)):
            return block.view
        case _:
            return None


class Leaders(Monitor[Terms]):
    """Records each leader with its round."""

    def initial(self) -> Terms:
        return frozenset()

    def watches(self, event: object) -> bool:
        return round_led(event) is not None

    def record(self, history: Terms, event: Emitted) -> Terms:
        return history | {(event.node, round_led(event))}


@always(Subject.HISTORY)
def each_leads_once(history: Terms) -> bool:
    return len(dict(history)) == len(history)


@always(Subject.HISTORY)
def rivals_lead_once(history: Terms) -> bool:
    leaders = len(dict(history))
    return leaders in (1, len(history))


def can_lead_twice(model: Model, *, with_rival: bool) -> bool:
    once = rivals_lead_once if with_rival else each_leads_once
    watched = replace(model.unrefined(), properties=(once,), monitor=Leaders(), symmetry=())
    return check(watched, workers=1).violated == once.name


def has_late_messages(model: Model) -> bool:
    return len(model.nodes) > 1 and model.network.capacity is None


def has_two_requests(model: Model) -> bool:
    return any(workload.per_node is None or workload.per_node > 1 for workload in model.workloads)


def lease_duration(model: Model) -> int:
    """Return the ticks for which a leader holds a lease, or 0 if there are no leases or clocks."""
    leasing: list[Any] = [layer for layer in layers(model.protocol) if hasattr(layer, "margin")]
    return int(leasing[0].lease_duration()) if leasing and model.skew else 0


def test_every_model_with_leaders_names_its_row() -> None:
    named = [*LEADS_TWICE, *LEADS_TWICE_ALONE, *WITHOUT_LEADERS, *WITHOUT_SAFETY, *ADVERSARY_LEADS]

    assert sorted(named) == sorted(MODELS)


@pytest.mark.thorough
@pytest.mark.parametrize("name", LEADS_TWICE | LEADS_TWICE_ALONE)
def test_one_node_leads_twice_on_a_network_without_a_capacity(name: str) -> None:
    start = (LEADS_TWICE | LEADS_TWICE_ALONE)[name]
    models = [row.target.model() for row in rows_of(name) if row.declared.text.startswith(start)]

    assert any(
        can_lead_twice(model, with_rival=name in LEADS_TWICE)
        for model in models
        if has_late_messages(model)
    )


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["multi-paxos --nodes 2", "raft --nodes 2 --crashes 0"])
def test_two_rounds_without_a_crash_have_two_leaders(command: str) -> None:
    assert not can_lead_twice(Row(check=command).target.model(), with_rival=False)


@pytest.mark.thorough
def test_a_sole_leader_that_restarts_has_no_rival() -> None:
    model = Row(check="multi-paxos-lease --nodes 2 --leaders 1 --crashes 1").target.model()

    assert can_lead_twice(model, with_rival=False)
    assert not can_lead_twice(model, with_rival=True)


def can_depose_a_reader(model: Model) -> bool:
    """Whether a response can wait at a node with two requests, while the others elect a leader."""
    return len(model.nodes) > 2 and has_late_messages(model) and has_two_requests(model)


@pytest.mark.thorough
@pytest.mark.parametrize("name", WITH_READS)
def test_a_response_to_a_reader_can_wait_for_an_election(name: str) -> None:
    models = [row.target.model() for row in rows_of(name)]

    # A grant that never expires prevents the election.
    assert any(
        can_depose_a_reader(model) and (model.skew or name not in WITH_LEASES) for model in models
    )


@pytest.mark.thorough
def test_full_raft_samples_that_case() -> None:
    rows = [row for row in sampled_rows_of("raft-full") if "--readers" in row.check]

    assert any(can_depose_a_reader(row.target.model()) for row in rows)


@pytest.mark.thorough
@pytest.mark.parametrize("name", WITH_LEASES)
def test_a_lease_can_outlive_the_round_that_requested_it(name: str) -> None:
    models = [row.target.model() for row in rows_of(name) if "--refinement" not in row.check]

    assert any(lease_duration(model) > 1 and has_two_requests(model) for model in models)
