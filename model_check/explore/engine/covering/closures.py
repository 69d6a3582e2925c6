"""Components, and their closures under silent steps.

A state is a sequence of numbers: a component for each node, then the history, then the budgets. A
step is *silent* in a state if it changes nothing outside its node: the history ignores it, it
spends no budget, and each message that it sends is dead or, with duplication, already in flight.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from paxiom.model_check.explore.engine.covering.classes import DEAD, MessageClasses
from paxiom.model_check.explore.engine.covering.steps import (
    PRUNED,
    VIOLATION,
    GiveUp,
    LocalSteps,
    Memo,
    Record,
)
from paxiom.model_check.explore.engine.kernel.encoding import operation_number, operation_slot
from paxiom.model_check.explore.engine.tables.outcomes import LOCAL_EVENTS
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.budgets import Budgets, FirstStep

MAX_CLOSURE = 20_000  # members; a larger closure is a search of its own, which nothing reduces
LARGE_CLOSURE = 500  # members; from this size on, the search can be stopped within a closure
DISABLED, VIOLATES = -1, -2  # the results of an operation that has no successor
Operations = tuple[tuple[int, Memo[int, int]], ...]  # slots, and how their values change
Edge = tuple[int, Record]  # a member of a closure, and a step that it can take


@dataclass(slots=True)
class Closure:
    """What a node can do in a state before it changes anything outside itself.

    On a duplicating network, the members are local states, because the inbox stays the same. On
    other networks they are components.
    """

    members: dict[int, Edge | None]  # each with the silent step that first led to it
    observations: tuple[int, ...] = ()  # those of its members
    exits: list[tuple[int, Operations, Edge]] = field(default_factory=list)  # with next components
    eager: list[tuple[Operations, Edge]] = field(default_factory=list)  # these only add messages
    ignored: tuple[int, ...] = ()  # silent steps' operations on the history
    violation: Edge | None = None


class Components:
    """The components and closures of one pass. An inbox holds only representatives."""

    def __init__(
        self,
        steps: LocalSteps,
        classes: MessageClasses,
        never_silent: set[int],
        poll: Callable[[], None],
    ) -> None:
        self._steps, self._objects, self._poll = steps, steps.objects, poll
        self._representatives, self._never_silent = classes.representatives, never_silent
        self.duplicates = steps.model.network.delivery is Delivery.DUPLICATING
        self.local, self.inbox = list[int](), list[tuple[int, ...]]()
        self.mask = list[int]()  # has a bit for each copy of a message
        self.bits: Memo[object, int] = Memo(lambda _: 1 << len(self.bits))
        self._numbers = Memo(self._new)
        self.images = [Memo(partial(self._image, element)) for element in steps.elements.values()]
        self.results = Memo[int, Memo[int, int]](lambda word: Memo(partial(self._result, word)))
        self._operations = Memo[tuple[int, ...], Operations](
            lambda words: tuple((operation_slot(word), self.results[word]) for word in words)
        )
        self._moves = Memo(self._consuming_moves)
        # A closure depends on the state only through the answers to a few questions, so it is the
        # leaf of a decision tree. An inner node is a slot, an operation on it, and three subtrees.
        self._trees = dict[int, Any]()
        self.pruned = set[int]()  # the bounds that have pruned a step

    def component(self, local: int, messages: Iterable[int]) -> int:
        """Return the number of the component with this local state and equivalent messages."""
        chosen = map(self._representatives[local].__getitem__, messages)
        if self._steps.is_fifo:
            inbox = sorted((each for each in chosen if each != DEAD), key=self.source)
        else:
            inbox = sorted(set(chosen) if self.duplicates else chosen)
            del inbox[: inbox.count(DEAD)]
        return self._numbers[local, tuple(inbox)]

    def source(self, message: int) -> int:
        """Return the slot of a message's sender."""
        return self._objects.slot_of.get(self._objects.envelopes[message].source, 0)

    def _new(self, key: tuple[int, tuple[int, ...]]) -> int:
        local, inbox = key
        self.local.append(local)
        self.inbox.append(inbox)
        if self.duplicates:
            self.mask.append(sum(map(self.bits.__getitem__, inbox)))
        else:
            copies = ((each, at - inbox.index(each)) for at, each in enumerate(inbox))
            self.mask.append(0 if self._steps.is_fifo else sum(map(self.bits.__getitem__, copies)))
        return len(self.local) - 1

    def max_multiplicity(self) -> int:
        """Return the highest multiplicity of a message in an inbox; for FIFO, the longest queue."""
        queue = self.source if self._steps.is_fifo else int
        inboxes = self.inbox if not self.duplicates else [max(self.inbox, default=())]
        return max((max(Counter(map(queue, each)).values()) for each in inboxes if each), default=0)

    def _image(self, element: int, component: int) -> int:
        if not element:
            return component
        images, local = self._steps.message_images, self._steps.local_images[self.local[component]]
        return self.component(local[element], [images[m][element] for m in self.inbox[component]])

    def _result(self, word: int, before: int) -> int:
        """Apply an operation to the value of its slot."""
        objects, tables, slot = self._objects, self._steps.tables, operation_slot(word)
        content: Any = objects.operations[operation_number(word)]
        if slot < objects.history_slot:
            return self.component(self.local[before], self.inbox[before] + content)
        if slot == objects.budget_slot:
            budgets = objects.locals[before][1]
            assert isinstance(budgets, Budgets)
            left = budgets.spend(content)
            return DISABLED if left is None else objects.local(slot, left)
        after = tables.auxiliary.record(before, operation_number(word))
        observed = objects.observation_of[[before, after]].tolist()
        return VIOLATES if tables.evaluations.violates(slot, *observed) else after

    def _consuming_moves(self, component: int) -> list[tuple[int, Record]]:
        """Return the steps of a component with their successors, if messages are consumed."""
        local, inbox = self.local[component], self.inbox[component]
        queues = [*map(self.source, inbox)] if self._steps.is_fifo else inbox
        events = [(LOCAL_EVENTS, inbox)] + [
            (message, inbox[:at] + inbox[at + 1 :])
            for at, message in enumerate(inbox)
            if not at or queues[at] != queues[at - 1]
        ]
        return [
            (
                component
                if each.flags & (PRUNED | VIOLATION)
                else self.component(each.target, rest),
                each,
            )
            for event, rest in events
            for each in self._steps.records[local][event]
        ]

    def _moves_of(self, member: int, events: Sequence[int]) -> Iterable[tuple[int, Record]]:
        if not self.duplicates:
            return self._moves[member]
        records = self._steps.records[member]
        return [(each.target, each) for event in events for each in records[event]]

    def local_of(self, member: int) -> int:
        """Return the local state of a member of a closure."""
        return member if self.duplicates else self.local[member]

    def closure(self, state: Sequence[int], node: int) -> Closure:
        """Return the closure of a node in a state."""
        tree = self._trees.get(state[node])
        while type(tree) is list:
            before = state[tree[0]]
            after = tree[1][before]
            tree = tree[2 if after == before else 3 if after >= 0 else 4]
        return tree or self._new_closure(state, node)

    def _new_closure(self, state: Sequence[int], node: int) -> Closure:
        parent: Any = self._trees
        branch = state[node]
        parent.setdefault(branch, None)

        def ask(word: int) -> int:
            """Apply an operation, and add the question to the decision tree."""
            nonlocal parent, branch
            slot, results = operation_slot(word), self.results[word]
            after = results[state[slot]]
            parent[branch] = parent[branch] or [slot, results, None, None, None]
            parent, branch = parent[branch], 2 if after == state[slot] else 3 if after >= 0 else 4
            return after

        closure = self._explore(state, node, Memo(partial(self._effect, state, Memo(ask))))
        parent[branch] = closure
        self._poll()
        return closure

    def _effect(self, state: Sequence[int], answers: Memo[int, int], words: tuple[int, ...]) -> str:
        """Classify the operations of a step by what they do to a state."""
        objects, is_visible = self._objects, False
        for word in words:  # the budgets come first, then the history, then the inboxes
            slot = operation_slot(word)
            if slot < objects.history_slot and is_visible:
                break
            after = answers[word]
            if after < 0:
                return "disabled" if after == DISABLED else "violation"
            if slot < objects.history_slot and after != state[slot]:
                return "sends"
            is_visible |= after != state[slot] or word in self._never_silent
            if slot == objects.budget_slot:  # another node's step can make a guard false
                is_visible |= set(objects.operations[operation_number(word)]) != {FirstStep()}
        return "visible" if is_visible else "silent"

    def _explore(
        self, state: Sequence[int], node: int, effects: Memo[tuple[int, ...], str]
    ) -> Closure:
        inbox = self.inbox[state[node]]
        seed, events = (
            self.local[state[node]] if self.duplicates else state[node],
            (LOCAL_EVENTS, *inbox),
        )
        closure, actions = Closure({seed: None}), self._steps.actions
        leaving, silent = dict[tuple[int, ...], dict[int, Edge]](), set[tuple[int, ...]]()
        for member in (queue := [seed]):
            for target, record in self._moves_of(member, events):
                words = record.operations
                if (effect := effects[words]) == "disabled":
                    continue
                if record.flags & PRUNED:
                    self.pruned.add(record.target)
                    continue
                actions.add(record.action)
                if record.flags & VIOLATION or effect == "violation":
                    closure.violation = closure.violation or (member, record)
                elif effect == "silent":
                    silent.add(words)
                    if target not in closure.members:
                        closure.members[target] = member, record
                        queue.append(target)
                elif effect == "sends" and target == seed and self.duplicates:
                    closure.eager.append((self._operations[words], (member, record)))
                else:
                    leaving.setdefault(words, {}).setdefault(target, (member, record))
            self._check_size(node, len(queue))
        if closure.eager:  # the search takes these steps first, and then needs another closure
            return closure
        closure.exits = [
            (
                self.component(each, inbox) if self.duplicates else each,
                self._operations[words],
                targets[each],
            )
            for words, targets in leaving.items()
            for each in self._earliest(targets, events)
        ]
        history = self._objects.history_slot
        closure.ignored = tuple(
            {x for words in silent for x in words if operation_slot(x) == history}
        )
        observed = self._objects.observation_of[[*map(self.local_of, queue)]].tolist()
        closure.observations = tuple(sorted(set(observed)))
        return closure

    def _check_size(self, node: int, members: int) -> None:
        if members > MAX_CLOSURE:
            name = self._steps.model.nodes[node]
            raise GiveUp(f"silent steps of {name} reach more than {MAX_CLOSURE:,} local states")
        if members > LARGE_CLOSURE:
            self._poll()

    def _earliest(self, targets: dict[int, Edge], events: Sequence[int]) -> Iterator[int]:
        """Yield the targets, except those in the closure of an earlier one in every state."""
        reached, remaining = set[int](), dict.fromkeys(targets)
        while remaining:
            yield (first := next(iter(remaining)))
            del remaining[first]
            reached.add(first)
            stack = [first]
            while stack and remaining and len(reached) < MAX_CLOSURE:
                for target, record in self._moves_of(stack.pop(), events):
                    if not (
                        record.operations
                        or record.flags & (PRUNED | VIOLATION)
                        or target in reached
                    ):
                        reached.add(target)
                        remaining.pop(target, None)
                        stack.append(target)

    def saturate(
        self, state: list[int], taken: list[tuple[Closure, Edge]] | None = None
    ) -> list[Closure]:
        """Take the steps that only add messages, until none is left; return each node's closure."""
        closures = list[Closure]()
        while len(closures) < self._objects.history_slot:
            closures.append(closure := self.closure(state, len(closures)))
            for operations, edge in closure.eager:
                for slot, results in operations:
                    state[slot] = results[state[slot]]
                if taken is not None:
                    taken.append((closure, edge))
                closures.clear()
        return closures
