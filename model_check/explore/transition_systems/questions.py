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
from itertools import batched, compress, groupby, islice
from math import ceil
from operator import itemgetter, xor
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
from paxiom.model_check.explore.transition_systems.spread import Spread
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
SPREAD_LANES = 1 << 16  # the most lanes in which instances of an action are evaluated together
SPREAD_CALLS = 64  # the most instances that are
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

    def is_due(self, lanes: int) -> bool:
        """Whether to make an attempt in this number of lanes. They count towards the pause."""
        if lanes < MIN_LANES:
            return False
        self.pause -= lanes
        return self.pause < 0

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
        self._spreads: dict[int, _Attempts] = defaultdict(_Attempts)  # likewise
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
        for calls in self._groups(block, wanted):
            if len(calls) > 1 and (together := self._spread(block, calls, wanted, exit_tests)):
                attempts = [together]
            else:
                attempts = []
                for call in calls:
                    number, _, _ = call
                    if attempt := self._single(block, call, wanted[number], exit_tests):
                        attempts.append(attempt)
                    else:
                        plain[number] = wanted[number]
            for found, witnesses in attempts:
                steps.add(found)
                confirming |= witnesses
        followed = wanted.keys() - plain.keys()
        for number in followed:
            confirming |= self._sample(block, wanted[number])
        if confirming:
            repeated = {number: wanted[number] & confirming for number in followed}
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

    def _groups(self, block: Block, wanted: dict[int, Lanes]) -> Iterator[Sequence[Call]]:
        """Yield the instances of each action, as many at a time as are worth a spread."""
        most = max(min(SPREAD_LANES // max(block.size, 1), SPREAD_CALLS), 1)
        for _, group in groupby(map(self._actions.calls.__getitem__, wanted), itemgetter(1)):
            calls = list(group)
            yield from batched(calls, ceil(len(calls) / ceil(len(calls) / most)), strict=False)

    def _single(
        self, block: Block, call: Call, lanes: Lanes, exit_tests: Sequence[Test]
    ) -> tuple[Steps, Lanes] | None:
        """Return the steps of an instance by columns, with their witnesses."""
        follow = partial(FollowedSteps, block, self._actions, call, exit_tests)
        attempt = self._attempt(call[1], block, lanes, follow, Steps.lanes_unlike)
        if attempt is None or self._teaches_type_error(attempt[0], [call]):
            return None
        self._forget_blind_witnesses(call[1], attempt[0])
        return attempt

    def _spread(
        self,
        block: Block,
        calls: Sequence[Call],
        wanted: dict[int, Lanes],
        exit_tests: Sequence[Test],
    ) -> tuple[Steps, Lanes] | None:
        """Return the steps of several instances. A failure leaves no trace but a pause."""
        _, method, _ = calls[0]
        count = max(wanted[number].bit_count() for number, _, _ in calls)
        attempts = self._spreads[id(method)]
        attempts.confirmed = self._attempts[id(method)].confirmed
        if not attempts.is_due(count):
            return None
        spread = Spread(block, calls)

        def follow(lanes: Lanes) -> Steps:
            return FollowedSteps(spread.wide, self._actions, spread.call(), exit_tests, lanes)

        left_to_python = set(self._evaluator.left_to_python)
        lanes = spread.lanes(wanted)
        # With the work of one instance for each state, it gives up before it builds all states.
        work = WORK_PER_LANE * count + MIN_WORK * len(calls)
        attempt = self._evaluate(
            method, attempts, spread.wide, lanes, follow, Steps.lanes_unlike, work
        )
        if attempt is None:
            self._evaluator.left_to_python = left_to_python
            return None
        wide, witnesses = attempt
        steps = spread.gathered(wide)
        if self._teaches_type_error(steps, calls):
            return None
        self._forget_blind_witnesses(method, wide)
        return steps, spread.states(witnesses)

    def _forget_blind_witnesses(self, method: Any, steps: Steps) -> None:
        """With a new fact, a witness has no successor to compare. Its branch needs another."""
        unknown = steps.lanes_with(Outcome.HAS_NEW_FACT)
        blind = [key for key, lane in self._evaluator.witnesses.items() if lane & unknown]
        self._attempts[id(method)].confirmed.difference_update(blind)

    def _teaches_type_error(self, steps: Steps, calls: Sequence[Call]) -> bool:
        """Whether a plain call raises. A field that its annotation forbids is always a new fact."""
        teachers = steps.block.states(steps.teachers) if steps.teachers else ()
        return any(
            after is RAISES
            for _, _, state in teachers
            for _, after in self._actions.moves(state, calls)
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
        attempts = self._attempts[id(function)]
        attempt = None
        if attempts.is_due(count):
            work = max(WORK_PER_LANE * count, MIN_WORK)
            attempt = self._evaluate(function, attempts, block, lanes, evaluate, lanes_unlike, work)
        if attempt is None and count >= MIN_LANES:
            self.unfollowed[attempts.obstacle] += count
        return attempt

    def _evaluate[Answer](
        self,
        function: Any,
        attempts: _Attempts,
        block: Block,
        lanes: Lanes,
        evaluate: Callable[[Lanes], Answer],
        lanes_unlike: Callable[[Answer, Answer], Lanes] | None,
        work: int,
    ) -> tuple[Answer, Lanes] | None:
        """Make one attempt, and note how it has fared."""
        evaluator = self._evaluator
        count = lanes.bit_count()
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
            return None
        if unstable:
            self._actions.audit(block.first_state(unstable))
            reason = "it needs the order of a set or mapping. Sort it"
            attempts.fail(count, f"{describe(function)}: {reason}")
            return None
        attempts.failures = 0
        attempts.confirmed.update(evaluator.witnesses)
        return answer, sum(set(evaluator.witnesses.values()))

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
