"""Steps and searches by columns against those by plain calls, on random transition systems.

The slow tier runs a campaign. CAMPAIGN_SYSTEMS sets the number of its systems.
"""

import os
from collections import Counter
from contextlib import closing, suppress

import pytest

from paxiom import Model, ModelError
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.transition_systems import questions
from paxiom.model_check.explore.transition_systems.batched import BatchedSearch
from paxiom.model_check.explore.transition_systems.batches import Expander
from paxiom.model_check.explore.transition_systems.code_arrays import as_array
from paxiom.model_check.explore.transition_systems.columns.blocks import Block
from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator
from paxiom.model_check.explore.transition_systems.columns.values import Lanes, NotFollowed
from paxiom.model_check.explore.transition_systems.steps import (
    FollowedSteps,
    Outcome,
    PlainSteps,
    Steps,
    holds,
)
from support.helpers.lanes import WORK
from support.models.random.program_parts import random_states
from support.models.random.programs import system_model, system_source

pytestmark = pytest.mark.filterwarnings("ignore::SyntaxWarning")

STATES = 150
CAMPAIGN_SYSTEMS = int(os.environ.get("CAMPAIGN_SYSTEMS", "200"))


def tiers(gate: int) -> pytest.MarkDecorator:
    cases = [
        pytest.param(range(gate), marks=pytest.mark.thorough, id="gate"),
        pytest.param(range(gate, gate + CAMPAIGN_SYSTEMS), marks=pytest.mark.slow, id="campaign"),
    ]
    return pytest.mark.parametrize("seeds", cases)


class Trial:
    """The initial states of a model, in one block. ``seen`` counts what has been compared."""

    def __init__(self, model: Model, seen: Counter[object]) -> None:
        self.expander = Expander(model, is_symmetric=False)
        self.actions = self.expander.actions
        self.evaluator = Evaluator(self.expander.codes.constants)
        self.seen = seen

    def block(self) -> Block:
        codes = self.expander.codes
        starts = as_array(list(map(codes.code_of, self.expander.initial.listed())), codes.width)
        return Block(codes, starts, self.evaluator)

    def compare_steps(self, block: Block, lanes: Lanes) -> None:
        actions = self.actions
        tests = [(prop, prop.predicate) for prop in actions.goals]
        for call in actions.calls:
            self.evaluator.begin(WORK, set())
            self.seen["attempts"] += 1
            try:
                followed = FollowedSteps(block, actions, call, tests, lanes)
            except NotFollowed, Exception:  # noqa: BLE001, S112 - it gives up
                continue
            plain = PlainSteps(block, actions, {call[0]: lanes}, tests)
            assert followed.listed(block.lanes) == plain.listed(block.lanes)
            assert followed.teachers & plain.teachers == followed.teachers
            assert self.lessons(followed, call[0]) == self.lessons(plain, call[0])
            self.seen["followed"] += 1
            self.seen.update(outcome for outcome in Outcome if plain.lanes_with(outcome))

    def lessons(self, steps: Steps, number: int) -> list[int]:
        """Return the teachers from which a new numbering would learn, in their order."""
        codes = type(self.expander.codes)(None, ())
        codes.learn(self.learned)
        lessons = []
        for lane, _, state in steps.block.states(steps.teachers):
            moves = self.actions.moves(state, [self.actions.calls[number]])
            digest = codes.digest
            codes.learn(after for _, after in self.expander.within_bounds(moves))
            lessons += [lane] * (codes.digest != digest)
        return lessons

    def compare_truths(self, block: Block) -> None:
        for prop in *self.actions.invariants, *self.actions.goals:
            self.evaluator.begin(WORK, set())
            try:
                true = holds(
                    self.evaluator, self.actions, prop.predicate, [block.value], block.lanes
                )
            except NotFollowed, Exception:  # noqa: BLE001, S112 - it gives up
                continue
            states = block.states(block.lanes)
            assert true == sum(prop.predicate(state) << lane for lane, _, state in states)

    def run(self) -> None:
        """Compare all lanes, then learn the new facts and compare every other lane."""
        self.learned = list(self.expander.initial.listed())
        block = self.block()
        self.compare_truths(block)
        self.compare_steps(block, block.lanes)
        with suppress(ModelError):  # a bound of an unsafe system may raise
            moves = [move for state in self.learned[::3] for move in self.actions.moves(state)]
            successors = [after for _, after in self.expander.within_bounds(moves)]
            self.expander.codes.learn(successors)
            self.learned += successors
        block = self.block()
        self.compare_steps(block, block.lanes // 3)


@tiers(gate=20)
def test_the_steps_by_columns_are_those_of_plain_calls_in_every_lane(seeds: range) -> None:
    seen = Counter[object]()
    for seed in seeds:
        source = system_source(seed)
        try:
            Trial(system_model(source, random_states(STATES, seed)), seen).run()
        except (AssertionError, ModelError) as error:
            error.add_note(f"seed {seed}:\n{source}")
            raise
    assert seen["followed"] > seen["attempts"] / 2
    assert {outcome for outcome in Outcome if not seen[outcome]} == {Outcome.RAISES}


def searched(model: Model) -> object:
    """Return all that a search finds, and its lessons."""
    options = Options(workers=1, max_states=150).started()
    try:
        with closing(BatchedSearch(model, options, None)) as search:
            search.run(None)
            result = search.result()
    except ModelError as error:  # a predicate of an unsafe system may raise
        return str(error)
    counts = result.states, result.transitions, result.depth, result.actions, result.pruned
    lessons = search._expander.lessons  # noqa: SLF001
    return result.verdict, counts, result.examples, repr(result.violation), lessons


@tiers(gate=12)
@pytest.mark.usefixtures("few_audits")
def test_a_search_by_columns_has_the_counts_lessons_and_trace_of_one_by_plain_calls(
    seeds: range, monkeypatch: pytest.MonkeyPatch, attempts: Counter[str]
) -> None:
    for seed in seeds:
        source = system_source(seed)
        model = system_model(source, random_states(12, seed), is_safe=seed % 2 == 0)
        monkeypatch.setattr(questions, "MIN_LANES", 10**9)
        before = attempts.total()
        plain = searched(model)
        assert attempts.total() == before
        monkeypatch.setattr(questions, "MIN_LANES", 1)
        assert searched(model) == plain, f"seed {seed}:\n{source}"
    assert attempts.keys() >= {"first", "second", "near", "small", "invariant", "goal", "allowed"}
