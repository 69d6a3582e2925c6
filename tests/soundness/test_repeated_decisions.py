"""No cache or reduction hides a second Decide, although it equals the first and changes no node."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace

import pytest

from paxiom import (
    ConsensusMonitor,
    Decide,
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Persist,
    Protocol,
    Step,
    broadcast,
    node_ids,
)
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result
from paxiom.spec.properties.consensus import agreement, integrity
from support.helpers.explorers import with_keywords
from support.oracles.compare_covering import covering_search
from support.oracles.compare_explorers import both_hold

pytestmark = pytest.mark.thorough

NODES = node_ids(2)
SAVE, DECIDE = Persist("decided"), Decide("a")


@dataclass(frozen=True)
class Once(Protocol[str, str]):
    """A node decides when it first hears from its peer."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[str]:
        return Step("waiting", broadcast(self.others(node), "go"))

    def recover(self, node: NodeId, record: Hashable) -> Step[str]:
        return Step("decided" if record == "decided" else "waiting")

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        return self.decide() if state == "waiting" else None

    def decide(self) -> Step[str]:
        return Step("decided", (SAVE, DECIDE))


class TwiceInOneStep(Once):
    """One step has two equal effects."""

    def decide(self) -> Step[str]:
        return Step("decided", (SAVE, DECIDE, DECIDE))


class BeforePersisting(Once):
    """A crash between the two effects makes the node forget its decision."""

    def decide(self) -> Step[str]:
        return Step("decided", (DECIDE, SAVE))


class OnEveryCopy(Once):
    """Even the first decision leaves the node and the network unchanged."""

    def decide(self) -> Step[str]:
        return Step("waiting", (DECIDE,))


class OnEveryTimeout(Once):
    """A timer only repeats the decision."""

    def timers(self, state: str) -> list[str]:
        return ["remind"] if state == "decided" else []

    def fire(self, state: str, timer: Hashable) -> Step[str]:
        return Step(state, (DECIDE,))


class OnRestart(Once):
    """A node announces the decision that it finds on its disk."""

    def recover(self, node: NodeId, record: Hashable) -> Step[str]:
        return Step("decided", (DECIDE,)) if record == "decided" else Step("waiting")


def model_of(protocol: type[Once]) -> Model:
    return Model(
        protocol=protocol(NODES),
        properties=(integrity,),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(crashes=0 if protocol in (OnEveryCopy, OnEveryTimeout) else 1),
        monitor=ConsensusMonitor(),
        symmetry=(NODES,),
    )


REPEATING = TwiceInOneStep, BeforePersisting, OnEveryCopy, OnEveryTimeout, OnRestart
SEARCHES: dict[str, Callable[[Model], Result]] = {
    "reference": reference.explore,
    "unreduced": with_keywords(explore, symmetry=False, reduce=False),
    "partial order": explore,
    "covering": lambda model: covering_search(model)[0],
}


@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("protocol", REPEATING)
def test_every_search_sees_a_repeated_decision(protocol: type[Once], search: str) -> None:
    violation = SEARCHES[search](model_of(protocol)).violation

    assert violation
    assert violation.name == "integrity"


@pytest.mark.parametrize("search", SEARCHES)
def test_no_search_records_one_decision_twice(search: str) -> None:
    assert SEARCHES[search](model_of(Once)).verdict.name == "HOLDS"


@pytest.mark.parametrize("protocol", REPEATING)
def test_without_integrity_both_explorers_exhaust_the_same_states(protocol: type[Once]) -> None:
    both_hold(replace(model_of(protocol), properties=(agreement,)))
