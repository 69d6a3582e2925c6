"""Unbounded rounds: livelocks are found as lassos; models that depend on numbers are rejected."""

from dataclasses import replace

import pytest

from paxiom.impl.protocol import Step
from paxiom.impl.raft import Raft, RequestVote, Server
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.model.gst import after_gst
from paxiom.model_check.protocols.paxos.dueling import paxos_dueling
from paxiom.model_check.protocols.raft.elections import raft_elections
from paxiom.spec.property import Subject, always_eventually
from support.models.fault_free import raft


def cycle_of(result: Result) -> list[str]:
    """List the steps in the cycle of a counterexample."""
    assert result.verdict is Verdict.VIOLATED
    assert result.violation is not None
    trace = result.violation.trace
    return [f"{step.node} {step.outcome.action}" for step in trace.steps[trace.cycle_start :]]


@pytest.mark.thorough
@pytest.mark.parametrize("nodes", [2, 3])
def test_votes_may_be_split_forever(nodes: int) -> None:
    """Every server campaigns in every term, and votes for itself (RAFT §5.2)."""
    result = reference.explore(raft_elections(nodes=nodes), Options(reduce=False))

    assert cycle_of(result) == [f"n{node} fire election" for node in range(1, nodes + 1)]


@pytest.mark.thorough
def test_proposers_may_duel_forever() -> None:
    """Two proposers interrupt each other before any acceptor votes (PMS §2.4)."""
    steps = cycle_of(reference.explore(paxos_dueling(), Options(reduce=False)))

    assert {"n1 fire retry", "n2 fire retry"} <= set(steps)


class TiresOfElections(Raft):
    """A server that stops campaigning after term 3, so it depends on round numbers."""

    def time_out(self, server: Server) -> Step[Server]:
        """Give up."""
        return Step(server) if server.term >= 3 else super().time_out(server)


class VotesInEvenTerms(Raft):
    """A server that grants votes in every other term only."""

    def may_grant_vote(self, server: Server, candidate: str, request: RequestVote) -> bool:
        """Depend on the parity of the term."""
        return request.term % 2 == 0 and Raft.may_grant_vote(self, server, candidate, request)


@pytest.mark.parametrize("protocol", [TiresOfElections, VotesInEvenTerms])
def test_a_protocol_that_depends_on_round_numbers_is_rejected(protocol: type[Raft]) -> None:
    with pytest.raises(ModelError, match="rounds by more than their order"):
        reference.explore(raft_elections(protocol=protocol, nodes=2), Options(reduce=False))


def test_a_property_that_depends_on_round_numbers_is_rejected() -> None:
    made = raft_elections(nodes=2)

    @always_eventually(Subject.NODES)
    def some_server_is_in_term_3(terms: tuple[int, ...]) -> bool:
        """Depend on a round number, not only on the order of rounds."""
        return 3 in terms

    checked = replace(
        made, properties=(some_server_is_in_term_3,), observe=lambda server: server.term
    )
    with pytest.raises(ModelError, match="'some server is in term 3' distinguishes rounds"):
        reference.explore(checked, Options(reduce=False))


def test_a_monitor_that_records_rounds_is_rejected() -> None:
    with pytest.raises(ModelError, match="the monitor records"):
        reference.explore(
            replace(raft_elections(), monitor=raft().monitor, bounds=raft().bounds),
            Options(reduce=False),
        )


def test_unbounded_rounds_need_a_finite_network() -> None:
    with pytest.raises(ModelError, match=r"requires the default Network\(\)"):
        replace(raft_elections(), network=Network(delivery=Delivery.FIFO))


def test_a_partition_is_accepted_only_after_gst() -> None:
    model = raft_elections()
    network = Network(partitioned=((model.nodes[0], model.nodes[1]),))

    assert after_gst(model, network=network).after_gst
    with pytest.raises(ModelError, match=r"after_gst\(network=\.\.\.\) accepts a partition"):
        replace(model, network=network)
