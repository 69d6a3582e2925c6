"""The covering search.

One state *covers* another if it has the same local states and history, and at least its messages
and budgets. For each tuple of local states and history, the search stores an antichain of states.
It runs in *passes*. The first two only scout the graph of local states, from which the classes of
messages are learned. A later pass is exhaustive, and is repeated if an assumption has failed.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, count, islice
from operator import itemgetter
from typing import Any, NamedTuple

from paxiom.model_check.explore.engine.covering.classes import MessageClasses
from paxiom.model_check.explore.engine.covering.closures import Closure, Components, Edge
from paxiom.model_check.explore.engine.covering.properties import ProductChecker
from paxiom.model_check.explore.engine.covering.steps import GiveUp, LocalSteps, Memo, Record
from paxiom.model_check.explore.engine.covering.witness import Witness
from paxiom.model_check.explore.engine.kernel.encoding import operation_slot
from paxiom.model_check.explore.engine.tables.guesses import MAX_TIMEOUTS, GuessTimeoutError
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.environment import BYZANTINE
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import Budgets, Cost, initial_budgets
from paxiom.model_check.semantics.environment import Outcome
from paxiom.model_check.semantics.global_state import boot_combinations, booted, observation

SCOUTING_PASSES = 2
MAX_SCOUTING_DEPTH = 100  # a depth-first pass would never leave an infinite branch
MAX_GROUP_ORDER = 1_440  # each local state and message has a list of all its images
MAX_SPARE = 256  # the units of a budget that have a bit in the mask
POLL_INTERVAL = 32  # units of work, such as expansions, between two calls of ``take_turn``


@dataclass(frozen=True, slots=True)
class Covering:
    """The result of a covering search. It is exhaustive unless one of the first three is set."""

    violation: Violation | None = None  # replayed, but rarely a shortest one
    stopped: str | None = None  # what ``must_stop`` or ``take_turn`` returned
    gave_up: str | None = None  # why another search must decide
    counts: dict[str, Any] = field(default_factory=dict)  # fields of a ``Result``


def cover(
    model: Model,
    symmetry: Symmetry | None,
    must_stop: Callable[[Progress], str | None],
    take_turn: Callable[[], str | None],
) -> Covering:
    """Check the safety and ``@reachable`` properties of ``model`` by a covering search.

    The caller must rule out a capacity, rounds, GST, temporal properties, properties of messages
    and action properties of all nodes. ``must_stop`` is called before each use of a handler, and
    ``take_turn`` after a fixed amount of work. Either may return a reason to stop.
    """
    if symmetry and symmetry.order > MAX_GROUP_ORDER:
        return Covering(gave_up=f"the symmetry group has over {MAX_GROUP_ORDER:,} permutations")
    search = _Search(model, symmetry, must_stop, take_turn)
    try:
        with search.steps.tables.handlers.guesses.watched():
            return Covering(search.run(), counts=search.counts())
    except (GiveUp, GuessTimeoutError) as reason:
        return Covering(gave_up=str(reason))
    except MemoryError:
        return Covering(gave_up="its tables do not fit in memory")
    except _Stopped as reason:
        counts = search.counts() | {"states": search.current.visited}
        return Covering(stopped=str(reason), counts=counts)


class _Stopped(Exception):  # noqa: N818 - not an error
    """The caller has given a reason to stop."""


@dataclass(slots=True, eq=False)
class _Stored:
    """A stored state: an image of a successor of ``parent``, saturated."""

    state: tuple[int, ...]
    masks: list[int]  # its messages and budgets, under each element that preserves its key
    closures: list[Closure] | None  # None once it is expanded or covered
    parent: "_Stored | None"
    origin: int  # the index among the parent's successors, or among the initial states
    element: int
    depth: int
    covered_by: "_Stored | None" = None


class _Found(NamedTuple):
    """A violation: a stored state, and the last steps from it."""

    stored: _Stored
    members: dict[int, int]  # the member that each of these nodes must reach
    last: Record | None = None  # a violating step, which the only node in ``members`` then takes


class _Search:
    """Runs passes until one of them can be trusted."""

    def __init__(
        self,
        model: Model,
        symmetry: Symmetry | None,
        must_stop: Callable[[Progress], str | None],
        take_turn: Callable[[], str | None],
    ) -> None:
        self.model, self._must_stop, self._take_turn = model, must_stop, take_turn
        self.steps = LocalSteps(model, symmetry, self._check_limits)
        self.classes = MessageClasses(self.steps, self.poll)
        self.never_silent = set[int]()  # operations that some history ignores, but a later one not
        self.newly_visible = set[int]()  # those found in this pass, which must then be repeated
        self.passes, self._work, self._progress = 0, count(), Progress("scouting")
        self.current = _Pass(self, scouting=1)
        self.examples = dict(self.current.checker.examples)  # only from passes without a split

    def _check_limits(self) -> None:
        if reason := self._must_stop(self._progress):
            raise _Stopped(reason)
        if self.steps.tables.handlers.guesses.timeouts >= MAX_TIMEOUTS:
            raise GiveUp("handlers take too long on messages that may never arrive")

    def poll(self) -> None:
        """Count a unit of work, and stop if the caller says so."""
        if next(self._work) % POLL_INTERVAL == 0:
            if reason := self._take_turn():
                raise _Stopped(reason)
            now = self.current
            phase = "scouting" if now.scouting else "exploring"
            self._progress = Progress(phase, now.visited, now.depth, len(now.frontier))
            self._check_limits()

    def counts(self) -> dict[str, Any]:
        """Return the statistics of the latest pass. Actions and bounds are not really counted."""
        last, steps, tables = self.current, self.steps, self.steps.tables
        actions = sorted(steps.actions | steps.idle_actions)
        return {
            "states": last.states,
            "transitions": last.transitions,
            "depth": last.depth,
            "components": len(last.components.local),
            "max_multiplicity": last.components.max_multiplicity(),
            "examples": self.examples,
            "actions": {steps.objects.actions[each]: 1 for each in actions},
            "pruned": {self.model.bounds[each].name: 1 for each in sorted(last.components.pruned)},
            "tables": tables.memory,
            "handler_calls": tables.handlers.count,
            "evaluations": tables.evaluations.count,
            "local_states": len(steps.objects.locals),
        }

    def run(self) -> Violation | None:
        """Return a violation, or None if there is none."""
        while True:
            self.passes += 1
            self.classes.forget()
            self.steps.actions.clear()
            self.never_silent |= self.newly_visible
            self.current = _Pass(self, self.passes if self.passes <= SCOUTING_PASSES else 0)
            # A wrong class invents messages, so neither a violation nor an error counts yet.
            try:
                found = self.current.run()
            except ModelError:
                if self.classes.learn():
                    raise
                continue
            if not self.classes.learn():
                continue
            self.examples |= {
                name: True for name, met in self.current.checker.examples.items() if met
            }
            if found:
                return self.current.replay(found)
            is_complete = not self.current.scouting and self.newly_visible <= self.never_silent
            if is_complete and self.classes.confirm():
                return None


class _Pass:
    """One search from the initial states, with fixed classes of messages.

    A scouting pass is depth-first, and stores a state only if it pairs a local state with a new
    message, history or budgets. The second scouting pass also distinguishes the sizes of inboxes.
    """

    def __init__(self, search: _Search, scouting: int) -> None:
        self._search, self.scouting = search, scouting
        self._steps = steps = search.steps
        self._objects, self._nodes = steps.objects, len(search.model.nodes)
        self.components = Components(steps, search.classes, search.never_silent, search.poll)
        self.checker = ProductChecker(steps.tables, search.poll)
        self.frontier = deque[_Stored]()
        self.states = self.transitions = self.depth = self._insertions = 0
        self._antichains = dict[tuple[int, ...], list[_Stored]]()
        self._budgets = Memo(self._split_budgets)
        self._features = set[object]()
        # For each element, a function that moves the values of all slots to their images' slots.
        slots = range(self._nodes + 2)
        self._reorder = [
            itemgetter(*sorted(slots, key=[steps.slot_images[at][by] for at in slots].__getitem__))
            for by in steps.elements.values()
        ]

    @property
    def visited(self) -> int:
        """A lower bound on the number of distinct states seen, including those covered since.

        Unlike ``states``, it grows for as long as the pass runs, so a limit on it ends the pass.
        """
        return max(self._insertions, self.checker.combinations // len(self._reorder))

    def run(self) -> _Found | None:
        """Search until a property fails or no state is left."""
        for origin, starts in enumerate(boot_combinations(self._search.model)):
            self._insert(self._initial(starts), None, origin)
            self._search.poll()
        take = self.frontier.pop if self.scouting else self.frontier.popleft
        while self.frontier and not (self.scouting and self.depth >= MAX_SCOUTING_DEPTH):
            stored = take()
            # A state takes the turn of one that it covers, or it could be overtaken forever.
            while stored.covered_by and not self.scouting:
                stored = stored.covered_by
            if closures := stored.closures:
                stored.closures, self.depth = None, max(self.depth, stored.depth)
                if found := self._violation(stored, closures):
                    return found
                self._expand(stored, closures)
                self._search.poll()
        return None

    def _initial(self, starts: Sequence[Outcome]) -> list[int]:
        objects, model = self._objects, self._search.model
        start = booted(model, starts)
        if objects.symmetry:
            objects.symmetry.check_initial_state(start)
        state = list[int]()
        for slot, local in enumerate(start.locals):
            observation(model, local)  # the state is always reached, so do not defer an error
            state.append(self.components.component(objects.local(slot, local), ()))
        state += map(objects.local, (self._nodes, self._nodes + 1), (start.history, start.budgets))
        for word in objects.additions(chain.from_iterable(boot.sent for boot in starts)):
            slot = operation_slot(word)
            state[slot] = self.components.results[word][state[slot]]
        return state

    def _violation(self, stored: _Stored, closures: list[Closure]) -> _Found | None:
        observation_of, local_of = self._objects.observation_of, self.components.local_of
        sets = [*(each.observations for each in closures), (int(observation_of[stored.state[-2]]),)]
        if observed := self.checker.violation(sets):
            members = {
                node: next(x for x in each.members if observation_of[local_of(x)] == observed[node])
                for node, each in enumerate(closures)
                if node in observed
            }
            return _Found(stored, members)
        self._steps.tables.auxiliary.check_idle_steps()
        self._steps.require_stuttering()
        for node, closure in enumerate(closures):
            if closure.violation:
                return _Found(stored, {node: closure.violation[0]}, closure.violation[1])
        return None

    @staticmethod
    def _successors(
        state: Sequence[int], closures: list[Closure]
    ) -> Iterator[tuple[int, Edge, list[int]]]:
        for node, closure in enumerate(closures):
            for component, operations, edge in closure.exits:
                after = [*state]
                after[node] = component
                for slot, results in operations:
                    after[slot] = results[after[slot]]
                yield node, edge, after

    def _expand(self, stored: _Stored, closures: list[Closure]) -> None:
        history = stored.state[-2]
        for origin, (node, _, after) in enumerate(self._successors(stored.state, closures)):
            if after[-2] != history:
                self._check_ignored(after[-2], closures[:node] + closures[node + 1 :])
            self.transitions += 1
            self._insert(after, stored, origin)

    def _check_ignored(self, history: int, closures: list[Closure]) -> None:
        """Check that the silent steps of these closures are still silent with a new history."""
        for closure in closures:
            for word in closure.ignored:
                if self.components.results[word][history] != history:
                    self._search.newly_visible.update(self._steps.operation_images[word])

    def _split_budgets(self, number: int) -> tuple[int, int]:
        """Return the part of the budgets that must be equal, and a mask of the rest.

        More of a budget disables no step. That is false of clocks and markers, and the Byzantine
        budget decides whether a node's first step is silent. Only the first ``MAX_SPARE`` units to
        be spent have bits; beyond them, a budget must be equal too.
        """
        slot, budgets = self._objects.locals[number]
        assert isinstance(budgets, Budgets)
        least = {op: max(n - MAX_SPARE, 0) for op, n in initial_budgets(self._search.model).left}
        costs = ((op, n) for op, n in budgets.left if isinstance(op, Cost) and op != BYZANTINE)
        spare = {(op, n) for op, n in costs if n > least.get(op, 0)}
        bits = self.components.bits
        mask = sum(bits[op, unit] for op, n in spare for unit in range(least.get(op, 0), n))
        return self._objects.local(slot, Budgets(budgets.left - spare, budgets.clocks)), mask

    def _image(self, state: Sequence[int], element: int) -> list[int]:
        images, local_images = self.components.images[element], self._steps.local_images
        renamed = [*map(images.__getitem__, state[:-2])]
        renamed += local_images[state[-2]][element], local_images[state[-1]][element]
        return [*self._reorder[element](renamed)]

    def _mask(self, state: Sequence[int]) -> int:
        masks, mask = self.components.mask, self._budgets[state[-1]][1]
        for component in state[:-2]:
            mask |= masks[component]
        return mask

    def _key(self, state: Sequence[int]) -> tuple[tuple[int, ...], list[int]]:
        """Return the least image of what must be equal in a state, and the elements giving it."""
        steps = self._steps
        values = [*map(self.components.local.__getitem__, state[:-2])]
        values += state[-2], self._budgets[state[-1]][0]
        if not steps.factors:
            return (*state[:-1], values[-1]) if steps.is_fifo else tuple(values), [0]
        # Only the elements that minimize one value are tried. The choice depends on orbits alone.
        ranked = [*map(steps.to_least.__getitem__, values)]
        first = min(ranked)[:2]
        elements = [by for each in ranked if each[:2] == first for by in each[2]]
        pick = itemgetter(*elements, elements[0])  # the extra item makes the result a tuple
        images = zip(*map(pick, map(steps.local_images.__getitem__, values)), strict=True)
        candidates = [*map(sorted, images)]  # the number of a value determines its slot
        least = min(candidates)
        elements = [by for by, each in zip(elements, candidates, strict=False) if each == least]
        key = tuple(least)
        if steps.is_fifo:  # queues must be equal too
            keys = [(*self._image(state, by)[:-1], *key) for by in elements]
            key = min(keys)
            elements = [by for by, each in zip(elements, keys, strict=True) if each == key]
        return key, elements

    def _insert(self, state: list[int], parent: _Stored | None, origin: int) -> None:
        """Store a state unless it is covered, and remove the states that it covers."""
        key, elements = self._key(state)
        image = self._image(state, elements[0]) if elements[0] else state
        antichain, mask = self._antichains.get(key, ()), self._mask(image)
        for other in antichain:
            for larger in other.masks:
                if mask & larger == mask:
                    return
        closures = self.components.saturate(image)
        if self.scouting and not self._is_novel(image):
            return
        stabilizer = self._key(image)[1] if len(elements) > 1 else [0]
        masks = [*{self._mask(self._image(image, by) if by else image) for by in stabilizer}]
        depth = parent.depth + 1 if parent else 0
        kept = [_Stored(tuple(image), masks, closures, parent, origin, elements[0], depth)]
        for other in antichain:
            if any(other.masks[0] & larger == other.masks[0] for larger in masks):
                other.covered_by, other.closures = kept[0] if other.closures else None, None
            else:
                kept.append(other)
        self.states += len(kept) - len(antichain)
        self._antichains[key] = kept
        self._insertions += 1
        self.frontier.append(kept[0])

    def _is_novel(self, state: Sequence[int]) -> bool:
        steps, features, known = self._steps, self._features, len(self._features)
        for component in state[:-2]:
            inbox = self.components.inbox[component]
            _, least, elements = steps.to_least[self.components.local[component]]
            size = len(inbox) if self.scouting > 1 else 0
            for images, values in ((steps.message_images, inbox), (steps.local_images, state[-2:])):
                for value in values:
                    image = min(map(images[value].__getitem__, elements))
                    features.add((least, size, values is inbox, image))
        return len(features) > known

    def replay(self, found: _Found) -> Violation:
        """Repeat the steps that led to a violation, this time on global states too."""
        model, components, lineage = self._search.model, self.components, [found.stored]
        while parent := lineage[-1].parent:
            lineage.append(parent)
        starts = next(islice(boot_combinations(model), lineage[-1].origin, None))
        witness = Witness(self._steps, self._search.classes, components, booted(model, starts))
        state, closures = self._initial(starts), list[Closure]()
        for stored in reversed(lineage):
            if stored.parent:
                node, edge, state = [*self._successors(state, closures)][stored.origin]
                witness.take(closures[node], *edge)
            witness.rename(stored.element)
            state, eager = self._image(state, stored.element), list[tuple[Closure, Edge]]()
            closures = components.saturate(state, eager)
            for closure, edge in eager:
                witness.take(closure, *edge)
        for node, member in found.members.items():
            witness.take(closures[node], member, found.last)
        return witness.violation()
