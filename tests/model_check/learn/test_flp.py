"""The theorem of Fischer, Lynch and Paterson, on Ben-Or's protocol with and without its coin."""

import random
from dataclasses import replace

import pytest

from paxiom.impl.ben_or import VALUES, BenOr, Coin, Node, Proposal, Report, WithoutCoin
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Fairness, Send, Step
from paxiom.model_check.explore.liveness.graph import Action, Graph
from paxiom.model_check.learn.flp.valency import (
    INPUTS,
    ValencyMap,
    explore,
    fair_end_components,
    is_stale,
    until_decided,
)
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.environment import Envelope, Fire
from paxiom.model_check.semantics.global_state import initial_states, round_free_key, successors

ZERO, ONE = VALUES
N1, N2, N3 = node_ids(3)


@pytest.fixture(scope="module")
def found() -> ValencyMap:
    """The states that follow the inputs 0, 1 and 1."""
    return explore((ZERO, ONE, ONE))


def decisions_after(found: ValencyMap, state: int) -> set[str]:
    """Return the decisions reachable from a state, by the definition of valency."""
    seen, waiting, decided = {state}, [state], set[str]()
    while waiting:
        here = waiting.pop()
        decided |= {local.state.decided for local in found.global_states[here].locals} - {None}
        new = {to for to, _ in found.graph.steps[here]} - seen
        seen |= new
        waiting += new
    return decided


@pytest.mark.thorough
def test_valency_matches_its_definition(found: ValencyMap) -> None:
    assert found.pruned == frozenset()
    for state in range(len(found.global_states)):
        assert set(found.possible[state]) == decisions_after(found, state)


def test_some_initial_state_is_bivalent() -> None:
    """Lemma 2. Nodes that agree from the start decide that value: validity."""
    first = {inputs: explore(inputs).possible[0] for inputs in (INPUTS[0], INPUTS[1], INPUTS[3])}

    assert first == {(ZERO,) * 3: (ZERO,), (ZERO, ZERO, ONE): (ZERO,), (ONE,) * 3: (ONE,)}


@pytest.mark.thorough
def test_both_values_stay_possible_whoever_must_move(found: ValencyMap) -> None:
    """Lemma 3, whose premise is that a decision does not depend on any single node."""
    assert 0 in found.bivalent
    for node in (N1, N2, N3):
        assert found.stuck_without(node) == frozenset()
        assert found.stays_bivalent(node) == found.bivalent


def test_without_the_coin_a_fair_lasso_never_decides(found: ValencyMap) -> None:
    """Each node ends a round, which takes it two steps."""
    run = found.nondeciding_lasso()

    assert run is not None
    assert run.cycle is not None
    assert len(run.cycle) == 6
    assert {state for state, _ in run.cycle} <= found.bivalent
    assert found.can_decide == found.undecided
    assert not found.will_decide & found.bivalent


def test_the_protocol_follows_that_lasso(found: ValencyMap) -> None:
    """Replay the cycle three times through the handlers; leftover messages are stale."""
    run = found.nondeciding_lasso()
    assert run is not None
    protocol = WithoutCoin(nodes=(N1, N2, N3), stops=1)
    states, flight = dict[NodeId, Node](), list[tuple[NodeId, NodeId, Report | Proposal]]()

    def carry_out(node: NodeId, step: Step[Node] | None) -> None:
        assert step is not None
        states[node] = step.state
        for effect in step.effects:
            assert isinstance(effect, Send)  # and not Decide
            assert isinstance(effect.message, Report | Proposal)
            flight.append((node, effect.to, effect.message))

    def is_handled(source: NodeId, to: NodeId, message: Report | Proposal) -> bool:
        return protocol.receive(states[to], source, message) is not None

    for node, value in zip(protocol.nodes, found.inputs, strict=True):
        carry_out(node, protocol.request(protocol.start(node).state, value))
    for _, kind in (run.cycle or ()) * 3:
        (arriving,) = (
            each for each in flight if is_handled(*each) and round_free_key(Envelope(*each)) == kind
        )
        flight.remove(arriving)
        source, to, message = arriving
        carry_out(to, protocol.receive(states[to], source, message))
        flight = [
            each for each in flight if is_handled(*each) or not is_stale(states[each[1]], each[2])
        ]

    assert [state.round for state in states.values()] == [4, 4, 4]
    assert {message.round for _, _, message in flight} == {4}


@pytest.mark.thorough
def test_with_the_coin_no_schedule_prevents_a_decision_forever() -> None:
    found = explore((ZERO, ONE, ONE), BenOr, max_gap=1)

    assert found.nondeciding_lasso() is not None
    assert found.can_decide == found.will_decide == found.undecided


class WaitsForAll(WithoutCoin):
    """A node that waits for all three: it decides, unless one of them is silent."""

    def has_heard_enough(self, node: Node) -> bool:
        return len(node.heard) == len(self.nodes)


def test_a_protocol_that_waits_for_all_escapes_and_does_not_tolerate_a_crash() -> None:
    found = explore((ZERO, ONE, ONE), WaitsForAll)

    assert found.bivalent == frozenset()
    assert found.nondeciding_lasso() is None
    assert all(0 in found.stuck_without(node) for node in (N1, N2, N3))


# --- messages that nobody waits for ------------------------------------------------------------


def first_difference(model: Model, seed: int, steps: int = 40) -> int | None:
    """Take random steps, and the same on a network that keeps all messages."""
    chance = random.Random(seed)  # noqa: S311 - reproducible
    models = model, replace(model, rounds=None, bounds=())
    global_states = [next(initial_states(each)) for each in models]
    for number in range(steps):
        here, there = (
            {(step.node, step.event): step.target for step in successors(*each)}
            for each in zip(models, global_states, strict=True)
        )
        if here.keys() != there.keys():
            return number
        event = chance.choice([event for event, state in here.items() if state])
        global_states = [state for each in (here, there) if (state := each[event])]
    return None


@pytest.mark.thorough
def test_only_stale_messages_are_dropped() -> None:
    model = replace(until_decided(BenOr, max_gap=1), bounds=())
    assert model.rounds

    assert [first_difference(model, seed) for seed in range(5)] == [None] * 5
    forgetful = replace(model, rounds=replace(model.rounds, is_stale=lambda *_: True))
    assert any(first_difference(forgetful, seed) is not None for seed in range(5))


# --- luck --------------------------------------------------------------------------------------


def tossing(*ends: int) -> Graph:
    """Node n1 tosses a coin in state 0, with one end for each value; from 1 it comes back."""
    shows = [(N1, Fire(Coin(value)), None) for value in VALUES]
    back = (N1, "back", None)
    steps: list[list[tuple[int, Action]]] = [[], [(0, back)], [(0, back)], []]
    steps[0] += zip(ends, shows, strict=True)
    return Graph(steps, dict.fromkeys([*shows, back], Fairness.WEAK))


@pytest.mark.parametrize(
    ("ends", "kept"), [((1, 2), [{0, 1, 2}]), ((1, 3), []), ((3, 1), []), ((3, 3), [])]
)
def test_a_schedule_does_not_choose_what_a_coin_shows(
    ends: tuple[int, int], kept: list[set[int]]
) -> None:
    assert fair_end_components(tossing(*ends), {0, 1, 2}) == kept
