"""The covering search.

One state *covers* another if it has the same local states and history, and at least its messages
and budgets. For each tuple of local states and history, the search stores an antichain of states.
It runs in *passes*. The first two only scout the graph of local states, from which the classes of
messages are learned. A later pass is exhaustive, and is repeated if an assumption has failed.
"""

from collections import deque
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, count, islice, product
from operator import itemgetter
from typing import NamedTuple

from paxiom.model_check.explore.engine.covering.classes import MessageClasses
from paxiom.model_check.explore.engine.covering.closures import Closure, Components, Edge
from paxiom.model_check.explore.engine.covering.path import CoveringPath
from paxiom.model_check.explore.engine.covering.properties import ProductChecker
from paxiom.model_check.explore.engine.covering.steps import RAISED, GiveUp, LocalSteps, Memo
from paxiom.model_check.explore.engine.covering.witness import Witness
from paxiom.model_check.explore.engine.kernel.encoding import operation_number, operation_slot
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.progress import SearchProgress
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import BYZANTINE, Model, ModelError
from paxiom.model_check.semantics.budgets import Budgets, Cost
from paxiom.model_check.semantics.environment import Outcome, violated_bound
from paxiom.model_check.semantics.global_state import boot_combinations, booted, observation
from paxiom.spec.property import Property

SCOUTING_PASSES = 2
MAX_GROUP_ORDER = 1_440  # each local state and message has a list of all its images
POLL_INTERVAL = 32  # units of work, such as expansions, between two calls of ``must_stop``

Combination = tuple[tuple[Hashable, ...], Hashable]  # each node's observation, and the history


@dataclass(frozen=True, slots=True, kw_only=True)
class Covering:
    """The result of a covering search. It is exhaustive unless one of the first three is set."""

    path: CoveringPath | None  # leads to a violation
    stopped: str | None  # what ``must_stop`` returned
    gave_up: str | None  # why another search must decide
    states: int
    transitions: int
    depth: int
    passes: int
    components: int
    max_multiplicity: int
    examples: dict[str, bool]  # whether each ``@reachable`` property is satisfied
    actions: dict[str, int]  # positive for each action that is enabled somewhere
    pruned: dict[str, int]  # positive for each bound that has pruned a step
    tables: Tables  # has the counts of handler calls, evaluations and local states


def cover(
    model: Model,
    symmetry: Symmetry | None,
    must_stop: Callable[[SearchProgress], str | None] = lambda _: None,
    *,
    combinations: set[Combination] | None = None,
) -> Covering:
    """Check the safety and ``@reachable`` properties of ``model`` by a covering search.

    The caller must rule out a capacity, rounds, GST, temporal properties, properties of messages
    and action properties of all nodes. ``must_stop`` is called often; it may return a reason to
    stop. If ``combinations`` is given, an exhaustive search adds all reachable ones to it,
    including their images under ``symmetry``.
    """
    is_too_large = symmetry and symmetry.order > MAX_GROUP_ORDER
    group = symmetry if symmetry and symmetry.order > 1 and not is_too_large else None
    search, path, stopped, gave_up = _Search(model, group, must_stop), None, None, None
    try:
        if is_too_large:
            raise GiveUp(f"the symmetry group has more than {MAX_GROUP_ORDER:,} permutations")  # noqa: TRY301
        path = search.run(combinations)
    except GiveUp as reason:
        gave_up = str(reason)
    except _Stopped as reason:
        stopped = str(reason)
    last, steps = search.current, search.steps
    return Covering(
        path=path,
        stopped=stopped,
        gave_up=gave_up,
        states=last.states,
        transitions=last.transitions,
        depth=last.depth,
        passes=search.passes,
        components=len(last.components.local),
        max_multiplicity=last.components.max_multiplicity(),
        examples=search.examples,
        actions={
            steps.objects.actions[each]: 1 for each in sorted(steps.actions | steps.idle_actions)
        },
        pruned={model.bounds[each].name: 1 for each in sorted(last.components.pruned)},
        tables=steps.tables,
    )


class _Stopped(Exception):  # noqa: N818 - not an error
    """``must_stop`` has returned a reason."""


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


class _Found(NamedTuple):
    """A violation: the last steps from a stored state, each as a node, a member and a step."""

    stored: _Stored
    members: dict[int, int]  # the member that each of these nodes must reach
    last: Edge | None = None  # for a violating step, which the only node in ``members`` takes
    rank: int = 0  # for an invariant


class _Search:
    """Runs passes until one of them can be trusted."""

    def __init__(
        self,
        model: Model,
        symmetry: Symmetry | None,
        must_stop: Callable[[SearchProgress], str | None],
    ) -> None:
        self.model, self.steps, self._must_stop = model, LocalSteps(model, symmetry), must_stop
        self.classes = MessageClasses(self.steps, self.poll)
        self.never_silent = set[int]()  # operations that some history ignores, but a later one not
        self.newly_visible = set[int]()  # those found in this pass, which must then be repeated
        self.passes, self._work = 0, count()
        self.current = _Pass(self, scouting=1)
        self.examples = dict(self.current.checker.examples)  # only from passes without a split

    def poll(self) -> None:
        """Report progress now and then, and stop if the caller says so."""
        if next(self._work) % POLL_INTERVAL == 0:
            now = self.current
            phase = "scouting" if now.scouting else "exploring"
            progress = SearchProgress(phase, now.states, now.depth, len(now.frontier))
            if reason := self._must_stop(progress):
                raise _Stopped(reason)

    def run(self, combinations: set[Combination] | None) -> CoveringPath | None:
        """Return the path to a violation, or None if there is none."""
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
                return self.current.path(found)
            if not self.current.scouting and self.newly_visible <= self.never_silent:
                break
        self.classes.confirm()
        if combinations is not None:
            combinations.update(self.current.combinations())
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
        self.states = self.transitions = self.depth = 0
        self._antichains = dict[tuple[int, ...], list[_Stored]]()
        self._budgets = Memo(self._split_budgets)
        self._features = set[object]()
        # For each element, a function that moves the values of all slots to their images' slots.
        slots = range(self._nodes + 2)
        self._reorder = [
            itemgetter(*sorted(slots, key=[steps.slot_images[at][by] for at in slots].__getitem__))
            for by in steps.elements.values()
        ]

    def run(self) -> _Found | None:
        """Search until a property fails or no state is left."""
        for origin, starts in enumerate(boot_combinations(self._search.model)):
            self._insert(self._initial(starts), None, origin)
            self._search.poll()
        take = self.frontier.pop if self.scouting else self.frontier.popleft
        while self.frontier:
            stored = take()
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

    def _observations(self, state: Sequence[int], closures: list[Closure]) -> list[tuple[int, ...]]:
        history = int(self._objects.observation_of[state[-2]])
        return [*(each.observations for each in closures), (history,)]

    def _violation(self, stored: _Stored, closures: list[Closure]) -> _Found | None:
        if violation := self.checker.violation(self._observations(stored.state, closures)):
            rank, observed = violation
            observation_of, local_of = self._objects.observation_of, self.components.local_of
            members = {
                node: next(x for x in each.members if observation_of[local_of(x)] == observed[node])
                for node, each in enumerate(closures)
                if node in observed
            }
            return _Found(stored, members, rank=rank)
        self._steps.tables.auxiliary.check_idle_steps()
        self._steps.require_stuttering()
        for node, closure in enumerate(closures):
            if closure.violation:
                return _Found(stored, {node: closure.violation[0]}, closure.violation)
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
        budget decides which steps are silent.
        """
        slot, budgets = self._objects.locals[number]
        assert isinstance(budgets, Budgets)
        spare = {(op, n) for op, n in budgets.left if isinstance(op, Cost) and op != BYZANTINE}
        mask = sum(self.components.bits[op, unit] for op, n in spare for unit in range(n))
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
                other.closures = None
            else:
                kept.append(other)
        self.states += len(kept) - len(antichain)
        self._antichains[key] = kept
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

    def path(self, found: _Found) -> CoveringPath:
        """Reconstruct the path to a violation, by repeating the steps that led to it."""
        components, lineage = self.components, [found.stored]
        while parent := lineage[-1].parent:
            lineage.append(parent)
        starts = next(islice(boot_combinations(self._search.model), lineage[-1].origin, None))
        witness = Witness(self._steps, self._search.classes, components, starts)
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
            witness.take(closures[node], member, found.last[1] if found.last else None)
        return CoveringPath(starts, tuple(witness.moves), self._violated(found))

    def _violated(self, found: _Found) -> Property | None:
        """Return the violated property; raise any error that was deferred until this step."""
        model, tables, objects = self._search.model, self._steps.tables, self._objects
        if not found.last:
            return model.properties[found.rank]
        (node,), (member, record) = found.members, found.last
        if record.flags & RAISED:
            return None
        violated_bound(model, self._steps.state(record.target))
        observation(model, self._steps.state(record.target))
        history = after = found.stored.state[-2]
        for word in record.operations:
            if operation_slot(word) == objects.history_slot:
                after = tables.auxiliary.record(history, operation_number(word))
        ranks = list[int]()
        for slot, *pair in (
            (node, self.components.local_of(member), record.target),
            (objects.history_slot, history, after),
        ):
            observed = objects.observation_of[pair].tolist()
            ranks += tables.evaluations.violated_by_step(slot, *observed)
        return model.properties[min(ranks)]

    def combinations(self) -> Iterator[Combination]:
        """Yield the combinations that the stored states and their images stand for."""
        objects, local_of = self._objects, self.components.local_of
        images = self._steps.local_images
        for stored in chain.from_iterable(self._antichains.values()):
            closures = self.components.saturate([*stored.state])
            members = [[*map(local_of, each.members)] for each in closures]
            for by, reorder in enumerate(self._reorder):
                sets = [
                    {objects.observations[objects.observation_of[images[x][by]]] for x in each}
                    for each in (*members, [stored.state[-2]])
                ]
                for *nodes, history in product(*reorder([*sets, None])[:-1]):
                    yield tuple(nodes), history
