"""The evaluator against plain calls, on random functions of a state.

The slow tier runs a campaign. CAMPAIGN_PROGRAMS sets the number of its programs.
"""

import ast
import os
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

import pytest

from paxiom.model_check.explore.transition_systems.columns import frames, sources, stand_ins
from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator
from paxiom.model_check.explore.transition_systems.columns.values import Lanes, Opened, Value
from support.helpers.lanes import Bench
from support.models.random.program_parts import random_states
from support.models.random.programs import TEMPLATES, program, program_source

# The compiler warns of some unsafe programs, such as those that subscript None.
pytestmark = pytest.mark.filterwarnings("ignore::SyntaxWarning")

STATES = 200
GATE_SEEDS = range(len(TEMPLATES))
CAMPAIGN_PROGRAMS = int(os.environ.get("CAMPAIGN_PROGRAMS", "5000"))
PROGRAMS_PER_BENCH = 250


class Watched(Evaluator):
    """Notes in ``used`` the constructs that it follows."""

    def __init__(self) -> None:
        super().__init__(())
        self.used: set[object] = set()
        self.rule_ids = set(self._rules)
        self._rules = {key: partial(self._note_rule, key, self._rules[key]) for key in self._rules}

    def _note_rule(self, key: int, rule: Any, /, *arguments: Value, **keywords: Value) -> Value:
        result = rule(*arguments, **keywords)
        if result is not NotImplemented:
            self.used.add(key)
        return result

    def construct(self, kind: Any, lanes: Lanes, source: Value = ()) -> Value:
        self.used.add(id(kind))
        return super().construct(kind, lanes, source)

    def attribute(self, owner: Value, name: str, lanes: Lanes) -> Value:
        if isinstance(owner, Opened):
            self.used.add((owner.kind, name))
        return super().attribute(owner, name, lanes)

    def note_node(self, method: Any, frame: frames.Frame, node: ast.AST, lanes: Lanes) -> Any:
        children = map(type, ast.iter_child_nodes(node))
        function = frame._scope.function  # noqa: SLF001
        self.used.update((type(node), function), set(children) & {*sources.PARTS, *OPERATORS})
        return method(frame, node, lanes)


OPERATORS = *frames.OPERATORS, ast.Not, ast.And, ast.Or, ast.In, ast.NotIn, ast.Is, ast.IsNot


class Campaign(NamedTuple):
    """``compared`` has the constructs of the programs that were followed to their end."""

    followed: int
    compared: set[object]
    attempted: set[object]


def campaign(seeds: range) -> Campaign:
    """Compare some programs with plain calls, in every lane."""
    followed = 0
    compared: set[object] = set()
    attempted: set[object] = set()
    evaluator = Watched()
    with pytest.MonkeyPatch.context() as patch:
        for kind, method in frames.METHODS.items():
            patch.setitem(frames.METHODS, kind, partial(evaluator.note_node, method))
        for start in seeds[::PROGRAMS_PER_BENCH]:
            bench = Bench(random_states(STATES, start), evaluator)
            for seed in range(start, min(start + PROGRAMS_PER_BENCH, seeds.stop)):
                evaluator.used.clear()
                if is_followed(bench, seed):
                    followed += 1
                    compared |= evaluator.used
                attempted |= evaluator.used
    return Campaign(followed, compared, attempted)


def is_followed(bench: Bench, seed: int) -> bool:
    source = program_source(seed)
    try:
        return bench.follows(program(source))
    except AssertionError as error:
        error.add_note(f"seed {seed}:\n{source}")
        raise


@pytest.fixture(scope="module")
def gate() -> Campaign:
    return campaign(GATE_SEEDS)


@pytest.mark.thorough
def test_most_programs_are_followed_and_each_gets_the_results_of_python(gate: Campaign) -> None:
    assert 0.7 < gate.followed / len(GATE_SEEDS) < 0.9


@pytest.mark.thorough
def test_the_seeds_of_the_gate_compare_each_kind_of_syntax(gate: Campaign) -> None:
    listed = {*sources.STATEMENTS, *sources.EXPRESSIONS, *sources.PARTS, *OPERATORS}
    assert listed - gate.compared == {ast.Raise}  # the evaluator always gives up there
    assert ast.Raise in gate.attempted


@pytest.mark.thorough
def test_the_seeds_of_the_gate_compare_each_rule(gate: Campaign) -> None:
    evaluator = Watched()
    names = {id(function): repr(function) for function in evaluator.table()}
    assert evaluator.rule_ids > names.keys()
    assert [names.get(key, key) for key in evaluator.rule_ids - gate.compared] == []


def stand_ins_and_methods() -> Iterator[Callable[..., Any] | tuple[type, str]]:
    yield from stand_ins.FUNCTIONS.values()
    for kind, methods in stand_ins.METHODS.items():
        yield from ((kind, name) for name in methods)
        yield from (method for method in methods.values() if hasattr(method, "__code__"))


@pytest.mark.thorough
def test_the_seeds_of_the_gate_compare_each_stand_in_and_each_method(gate: Campaign) -> None:
    assert set(stand_ins_and_methods()) - gate.compared == set()


@pytest.mark.slow
def test_a_campaign(record_property: Callable[[str, object], None]) -> None:
    followed = campaign(range(GATE_SEEDS.stop, GATE_SEEDS.stop + CAMPAIGN_PROGRAMS)).followed
    record_property("followed", followed)
    assert followed > 0.6 * CAMPAIGN_PROGRAMS
