"""A client of PBFT accepts only what a correct replica has replied, and that was committed."""

from collections.abc import Hashable
from itertools import combinations

import pytest

from paxiom import Reply, Step, Verdict, check
from paxiom.impl.byzantine.pbft import Entry, Pbft, Replica
from paxiom.protocols import pbft


class RepliesToNewRequests(Pbft):
    """A replica replies as soon as a request arrives."""

    def request(self, state: Replica, command: Hashable) -> Step[Replica]:
        step = super().request(state, command) or Step(state)
        return Step(step.state, (*step.effects, Reply(command)))


class RepliesOnceAccepted(Pbft):
    """A replica replies in any phase of a slot."""

    def advance(self, replica: Replica, entry: Entry) -> Step[Replica]:
        step = super().advance(replica, entry)
        return Step(step.state, (*step.effects, Reply(entry.request)))


@pytest.mark.thorough
@pytest.mark.parametrize("variant", [RepliesToNewRequests, RepliesOnceAccepted])
def test_an_early_reply_is_rejected(variant: type[Pbft]) -> None:
    report = check(pbft(protocol=variant, views=1), workers=1)

    assert report.verdict is Verdict.VIOLATED
    assert report.violated == "acknowledged was committed"


def test_that_is_only_a_rule_because_clients_could_wait_for_more_replies() -> None:
    rules = [each.name for each in pbft().properties if each.is_implementation_rule]

    assert rules == ["acknowledged was committed"]


@pytest.mark.parametrize(("nodes", "faulty"), [(4, 1), (5, 1), (6, 1), (7, 2)])
def test_the_faulty_replicas_can_neither_convince_nor_block_a_client(
    nodes: int, faulty: int
) -> None:
    protocol = pbft(nodes=nodes).protocol
    assert isinstance(protocol, Pbft)

    for byzantine in map(frozenset, combinations(protocol.nodes, faulty)):
        assert not protocol.accept_result(byzantine)
        assert protocol.accept_result(frozenset(protocol.nodes) - byzantine)
