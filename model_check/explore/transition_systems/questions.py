"""Answers what a search asks about a block of states: which satisfy a property, and their steps.

Each function is evaluated by columns if that is possible and worth it, and else by plain calls. The
answer is the same either way, so the choice may depend on anything, such as the size of the block.

Plain calls *confirm* each answer by columns, in a sample of the lanes, and in a witness for each
branch that the function has not taken before.

The evaluator has its own order for the members of a set, and for the keys of a mapping in a state.
So in the lanes in which that may show, it answers again with the opposite order, and a state with
two answers is audited.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, field
from functools import partial
from itertools import compress, islice
from operator import xor
from typing import Any, NoReturn

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.explore.transition_systems.actions import RAISES, Actions, Call
from paxiom.model_check.explore.transition_systems.code_arrays import Words
from paxiom.model_check.explore.transition_systems.codes import Codes, writers_in
from paxiom.model_check.explore.transition_systems.columns.blocks import Block
from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator
from paxiom.model_check.explore.transition_systems.columns.values import (
    Collection,
    Lanes,
    NotFollowed,
    Record,
    Value,
    cases,
    first_lane,
)
from paxiom.model_check.explore.transition_systems.steps import (
    FollowedSteps,
    Outcome,
    PlainSteps,
    Steps,
    Test,
    decide,
    holds,
    observed,
)
from paxiom.model_check.semantics.purity.calls import polled
from paxiom.model_check.semantics.purity.dependencies import describe
from paxiom.spec.property import Kind

MIN_LANES = 100  # for fewer states, plain calls are faster
WORK_PER_LANE = 4  # with more work than this, they are faster too; see Python.spend
MIN_WORK = 3_000
CONSTRUCTORS = "__init__", "__post_init__"  # these may write to the instance that they build


class EvaluatorError(Exception):
    """The evaluator of columns disagrees with plain calls of a pure model: a bug in paxiom."""


@dataclass
class _Attempts:
    """How the evaluation of one function by columns has fared.

    Attributes:
        pause: How many more lanes get plain calls without an attempt.
        failures: The number of attempts that have failed since the last success.
    """

    confirmed: set[Any] = field(default_factory=set)
    pause: int = 0
    failures: int = 0
    obstacle: str = ""

    def fail(self, lanes: int, obstacle: str) -> None:
        """Note a failed attempt in so many lanes. Each failure in a row doubles the pause."""
        self.failures += 1
        self.pause = lanes * 2**self.failures
        self.obstacle = obstacle


class Questions:
    """The evaluator of one process.

    Attributes:
        unfollowed: For each obstacle, the number of plain calls that it has made necessary.
    """

    def __init__(self, actions: Actions, numbering: Codes) -> None:
        self.unfollowed: Counter[str] = Counter()
        self._actions = actions
        self._numbering = numbering
        self._evaluator = Evaluator(numbering.constants)
        self._attempts: dict[int, _Attempts] = defaultdict(_Attempts)  # by the id() of a function
        writers = writers_in(actions.dependencies)
        self._writers = [writer for writer in writers if writer.__name__ not in CONSTRUCTORS]

    def block(self, codes: Words) -> Block:
        """Return the block of some codes. The previous block must not be used again."""
        self._evaluator.limit_memory()
        return Block(self._numbering, codes, self._evaluator)

    def truths(
        self, block: Block, tests: Sequence[Test], lanes: Lanes, *, seeks_goals: bool = False
    ) -> list[Lanes]:
        """Return the lanes in which each test is true. To seek a goal, one such lane is enough."""
        actions = self._actions
        self._look_for_unseen(block, lanes)
        answers: dict[int, Lanes] = {}
        confirming = 0
        for number, (_, test) in enumerate(tests):

            def follow(some: Lanes, test: Any = test) -> Lanes:
                return holds(self._evaluator, actions, test, [block.value], some)

            if attempt := self._attempt(test, block, lanes, follow, xor):
                answers[number], witnesses = attempt
                confirming |= witnesses | self._sample(block, lanes)
        followed = {number: tests[number] for number in answers}
        for number, true in self._plain_truths(block, followed, confirming, stops=False).items():
            if wrong := true ^ (answers[number] & confirming):
                self._explain(
                    block, wrong, tests[number][1], partial(actions.holds, *tests[number])
                )
        plain = {number: test for number, test in enumerate(tests) if number not in answers}
        answers |= self._plain_truths(block, plain, lanes, stops=seeks_goals)
        return [answers[number] for number in range(len(tests))]

    def _plain_truths(
        self, block: Block, tests: dict[int, Test], lanes: Lanes, *, stops: bool
    ) -> dict[int, Lanes]:
        if not (tests and lanes):
            return dict.fromkeys(tests, 0)
        true: dict[int, list[int]] = {number: [] for number in tests}
        for indices, _, states in block.chunks(lanes):
            for number, (prop, test) in tests.items():
                is_goal = stops and prop.kind is Kind.REACHABLE
                if is_goal and true[number]:
                    continue
                truths = self._actions.truths(test, states) or (
                    self._actions.holds(prop, test, state) for state in polled(states)
                )
                true[number] += islice(compress(indices, truths), 1 if is_goal else None)
        return {number: block.lanes_at(found) for number, found in true.items()}

    def perhaps_outside(self, block: Block) -> Lanes:
        """Return the lanes in which plain calls must tell whether the state is within bounds."""
        doubtful = 0
        for bound in self._actions.model.bounds:

            def follow(some: Lanes, within: Any = bound.within) -> Lanes:
                return decide(self._evaluator, within, [block.value], some)

            attempt = self._attempt(bound.within, block, block.lanes, follow, xor)
            within, witnesses = attempt or (0, 0)
            doubtful |= (block.lanes ^ within) | witnesses | block.sample
        return doubtful

    def _look_for_unseen(self, block: Block, lanes: Lanes) -> None:
        """Look at each part of the states and observations, while something is still unseen."""
        actions = self._actions
        if not (actions.unseen.missing and lanes):
            return
        (observe,) = actions.model.observers

        def examples(some: Lanes) -> Lanes:
            both = block.value, observed(self._evaluator, actions, block.value, some)
            return sum({lane for value in both for lane in _examples(value, some)})

        chosen = lanes  # a history may be computed from several parts of a state
        if not actions.unseen.seeks_response:
            chosen, _ = self._attempt(observe, block, lanes, examples) or (lanes, 0)
        for _, _, state in block.states(chosen):
            actions.look_at(state)

    def steps(
        self, block: Block, wanted: dict[int, Lanes], exit_tests: Sequence[Test] = ()
    ) -> Steps:
        """Return the steps of some action instances, each in its own lanes."""
        actions = self._actions
        steps = Steps(block)
        plain = {}
        confirming = 0
        for number, lanes in wanted.items():
            call = actions.calls[number]
            follow = partial(FollowedSteps, block, actions, call, exit_tests)
            attempt = self._attempt(call[1], block, lanes, follow, Steps.lanes_unlike)
            if attempt and not self._teaches_type_error(attempt[0], call):
                found, witnesses = attempt
                steps.add(found)
                # With a new fact, a witness has no successor to compare. Its branch needs another.
                unknown = found.lanes_with(Outcome.HAS_NEW_FACT)
                blind = [key for key, lane in self._evaluator.witnesses.items() if lane & unknown]
                self._attempts[id(call[1])].confirmed.difference_update(blind)
                confirming |= witnesses | self._sample(block, lanes)
            else:
                plain[number] = lanes
        if confirming:
            repeated = {
                number: wanted[number] & confirming for number in wanted.keys() - plain.keys()
            }
            expected = PlainSteps(block, actions, repeated, exit_tests).listed(confirming)
            listed = steps.listed(confirming)
            if wrong := (expected - listed) + (listed - expected):
                lane, number = min((row[0], getattr(row[1], "action", row[1])) for row in wrong)
                call = actions.calls[number]
                self._explain(
                    block, 1 << lane, call[1], lambda state: set(actions.moves(state, [call]))
                )
        if plain:
            steps.add(PlainSteps(block, actions, plain, exit_tests))
        return steps

    def _teaches_type_error(self, steps: Steps, call: Call) -> bool:
        """Whether a plain call raises. A field that its annotation forbids is always a new fact."""
        teachers = steps.block.states(steps.teachers) if steps.teachers else ()
        return any(
            after is RAISES
            for _, _, state in teachers
            for _, after in self._actions.moves(state, [call])
        )

    def _sample(self, block: Block, lanes: Lanes) -> Lanes:
        return block.sample & lanes or first_lane(lanes)

    def _attempt[Answer](
        self,
        function: Any,
        block: Block,
        lanes: Lanes,
        evaluate: Callable[[Lanes], Answer],
        lanes_unlike: Callable[[Answer, Answer], Lanes] | None = None,
    ) -> tuple[Answer, Lanes] | None:
        """Return an answer by columns with its witnesses, or None if plain calls must give it."""
        count = lanes.bit_count()
        if count < MIN_LANES:
            return None
        attempts = self._attempts[id(function)]
        attempts.pause -= count
        if attempts.pause < 0:
            evaluator = self._evaluator
            work = max(WORK_PER_LANE * count, MIN_WORK)
            evaluator.begin(work, attempts.confirmed)
            unstable = 0
            try:
                self._require_no_writers()
                answer = evaluate(lanes)
                if lanes_unlike and (shown := evaluator.order.shown & lanes):
                    backwards = self._backwards(block, partial(evaluate, shown), work)
                    unstable = shown & lanes_unlike(answer, backwards)
            except BaseException as error:  # noqa: BLE001 - a plain call raises it again, if it is real
                if not isinstance(error, RecursionError):  # the evaluator needs more frames
                    reraise_interruption(error)
                attempts.fail(count, _obstacle(function, error))
            else:
                if not unstable:
                    attempts.failures = 0
                    attempts.confirmed.update(evaluator.witnesses)
                    return answer, sum(set(evaluator.witnesses.values()))
                self._actions.audit(block.first_state(unstable))
                attempts.fail(
                    count, f"{describe(function)}: it needs the order of a set or mapping. Sort it"
                )
        self.unfollowed[attempts.obstacle] += count
        return None

    def _backwards[Answer](self, block: Block, evaluate: Callable[[], Answer], work: int) -> Answer:
        """Repeat an evaluation in the opposite orders, and keep the old witnesses."""
        evaluator = self._evaluator
        witnesses = evaluator.witnesses
        evaluator.begin(work, evaluator.known_branches)
        evaluator.order.is_backwards = True
        block.reverse_mappings()
        try:
            answer = evaluate()
        finally:
            block.reverse_mappings()
        evaluator.witnesses = witnesses
        return answer

    def _require_no_writers(self) -> None:
        """Lanes share real objects, so no code may change one that looks frozen."""
        if self._writers:
            writer = self._writers[0]
            reason = "it may write to a frozen object. Use dataclasses.replace, and not __dict__"
            raise NotFollowed(reason).locate(writer, writer.__code__.co_firstlineno)

    def _explain(
        self, block: Block, lanes: Lanes, function: Any, plain: Callable[[Any], object]
    ) -> NoReturn:
        """Raise the error for a disagreement: that of an impure model, or else of our own bug."""
        actions = self._actions
        state = block.first_state(lanes)
        actions.require_unchanged_variables()
        actions.audit(state)
        if plain(state) != plain(deepcopy(state)):
            raise actions.inequality(state)
        raise EvaluatorError(
            f"{describe(function)} gives another result by columns than by a plain call, although "
            f"it seems pure. --reference makes only plain calls. The state is {state!r}"
        )


def _obstacle(function: Any, error: BaseException) -> str:
    if isinstance(error, NotFollowed):
        return f"{error.where or describe(function)}: {error}"
    return f"{describe(function)}: by columns, it raises {type(error).__name__}. Simplify it"


def _examples(value: Value, lanes: Lanes) -> Iterator[Lanes]:
    """Yield a lane for each case and each entry, at any depth of a value."""
    for some, shape in cases(value, lanes):
        yield first_lane(some)
        if isinstance(shape, Record):
            for part in shape.parts:
                yield from _examples(part, some)
        elif isinstance(shape, Collection):
            for entry in shape.entries:
                if entry.lanes & some:
                    yield from _examples(entry.value, entry.lanes & some)
