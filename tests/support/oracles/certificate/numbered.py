"""The model as cached functions on numbers, and the check that these functions are symmetric."""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cache
from typing import Any, NamedTuple

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics import evaluation, outcomes, queries
from paxiom.model_check.semantics.budgets import Cost
from paxiom.model_check.semantics.declarations import Deliver, Envelope, Event, Lose, Outcome
from paxiom.model_check.semantics.history import extend_history
from paxiom.spec.property import Kind, Property, Subject
from support.oracles.certificate.claim import Rejected, require

NOTHING = -1  # in place of a message, a node, a history, or the result of a disabled or failed step
MAX_VALUES = 500_000  # a wrong claim may lead to infinitely many


class Table[Key, Result](dict[Key, Result]):
    """A cached function whose calls can be listed."""

    def __init__(self, function: Callable[[Key], Result]) -> None:
        self._function = function

    def __missing__(self, key: Key) -> Result:
        result = self[key] = self._function(key)
        return result


class Label(NamedTuple):
    """What a step does outside its node."""

    costs: int  # its operations on the budgets
    events: int  # for the monitor
    sent: frozenset[int]


class Step(NamedTuple):
    """A step of a node. If it raises or violates an action property, its target is NOTHING."""

    target: int
    label: Label


class Numbered:
    """Numbers the values of a model. A value may belong to a node: a message, to its receiver."""

    def __init__(self, model: Model, generators: Sequence[Callable[[Any], Any]]) -> None:
        _require_supported(model)
        self.model, self.nodes = model, range(len(model.nodes))
        self.kind, self.owner, self.value = list[str](), list[int](), list[Any]()
        self._numbers = Table(self._new_number)
        self._no_costs, self.no_events = self.number("costs", ()), self.number("events", ())
        self.generators = [self._generator(rename) for rename in generators]
        self.failures = dict[tuple[int, int], str]()  # for a key of ``steps``, why a step fails
        self.invariants = defaultdict[tuple[frozenset[int], bool], list[Any]](list)
        for prop in model.properties:
            for group in model.groups(prop) if prop.kind is Kind.ALWAYS else ():
                self.invariants[frozenset(group), prop.subject.reads_history].append((prop, group))
        self.steps, self.spend = Table(self._steps), Table(self._spend)
        self.record, self.observe = Table(self._record), Table(self._observe)
        self.at_most, self.is_safe = Table(self._at_most), Table(self._is_safe)
        self._violated = cache(self._first_violated)

    def number(self, kind: str, value: Hashable, owner: int = NOTHING) -> int:
        return self._numbers[kind, owner, value]

    def message(self, envelope: Envelope) -> int:
        return self.number("message", envelope, self.model.nodes.index(envelope.to))

    def _new_number(self, key: tuple[str, int, Hashable]) -> int:
        require(len(self.value) < MAX_VALUES, "there are too many values")
        self.kind.append(key[0])
        self.owner.append(key[1])
        self.value.append(key[2])
        return len(self.value) - 1

    def _generator(self, rename: Callable[[Any], Any]) -> Table[int, int]:
        names = [*map(rename, self.model.nodes)]
        require(set(names) == set(self.model.nodes), "a generator does not permute the nodes")
        owners = dict(enumerate(map(self.model.nodes.index, names))) | {NOTHING: NOTHING}

        def image(number: int) -> int:
            if number == NOTHING:
                return NOTHING
            kind, owner = self.kind[number], owners[self.owner[number]]
            renamed = rename(self.value[number])
            require(kind != "message" or renamed.to == self.model.nodes[owner], "a wrong receiver")
            return self.number(kind, renamed, owner)

        return Table(image)

    def _steps(self, key: tuple[int, int]) -> frozenset[Step]:
        """Return a local state's steps on a message, or on local events if the message is NOTHING.

        A step is left out if another differs from it only by sending more.
        """
        try:
            found = {self._step(key, each) for each in self._outcomes(*key)}
        except ModelError as error:  # the message may never arrive in this local state
            found = {self._failure(key, str(error), self._no_costs)}
        return frozenset(step for step in found if not any(_exceeds(x, step) for x in found))

    def _outcomes(self, local: int, message: int) -> Iterator[Outcome]:
        model, node, state = self.model, self.model.nodes[self.owner[local]], self.value[local]
        events: Iterable[Event]
        if message == NOTHING:
            events = queries.local_events(model, state)
        else:
            envelope = self.value[message]
            events = [Deliver(envelope), *([Lose(envelope)] if model.network.lossy else [])]
        for event in events:
            for outcome in outcomes.outcomes(model, node, state, event, once=True):
                if outcome.error or not queries.violated_bound(model, outcome.local):
                    yield outcome

    def _step(self, key: tuple[int, int], outcome: Outcome) -> Step:
        costs = self.number("costs", outcome.budget_ops)
        if outcome.error:
            return self._failure(key, f"a handler raises {outcome.error}", costs)
        target = self.number("local", outcome.local, self.owner[key[0]])
        if prop := self._violated(Subject.NODE, self.observe[key[0]], self.observe[target]):
            return self._failure(key, f"a step violates {prop.name}", costs)
        events = self.number("events", outcome.monitor_events)
        return Step(target, Label(costs, events, frozenset(map(self.message, outcome.sent))))

    def _failure(self, key: tuple[int, int], reason: str, costs: int) -> Step:
        self.failures[key] = reason
        return Step(NOTHING, Label(costs, self.no_events, frozenset()))

    def _first_violated(self, subject: Subject, before: int, after: int) -> Property | None:
        """Return an action property that two observations of a node, or two histories, violate."""
        model, pair = self.model, (self.value[before], self.value[after])
        for prop in model.properties:
            if (
                (prop.kind, prop.subject) == (Kind.STEP, subject)
                and evaluation.step_group(model, prop, self.owner[before]) is not None
                and not evaluation.evaluate_property(model, prop, *pair)
            ):
                return prop
        return None

    def _spend(self, key: tuple[int, int]) -> int:
        left = self.value[key[0]].spend(self.value[key[1]])
        return NOTHING if left is None else self.number("budgets", left)

    def _record(self, key: tuple[int, int]) -> int:
        """Return a history after monitor events; reject if that violates an action property."""
        history = extend_history(self.model, self.value[key[0]], self.value[key[1]])
        after = self.number("history", history)
        if prop := self._violated(Subject.HISTORY, key[0], after):
            raise Rejected(f"a step violates {prop.name}")
        return after

    def _observe(self, local: int) -> int:
        observed = evaluation.observation(self.model, self.value[local])
        return self.number("observation", observed, self.owner[local])

    def _at_most(self, key: tuple[int, int]) -> bool:
        """Whether the first budgets have no more of any cost, and are otherwise equal."""
        less, more = self.value[key[0]], self.value[key[1]]
        small, large = Counter(dict(less.left)), Counter(dict(more.left))
        is_spent = small <= large and all(isinstance(op, Cost) for op in large - small)
        return is_spent and less.clocks == more.clocks

    def _is_safe(self, key: tuple[int, ...]) -> bool:
        """Reject unless the invariants hold that read just this history and these observations."""
        history, observed = key[0], {self.owner[each]: self.value[each] for each in key[1:]}
        context = None if history == NOTHING else self.value[history]
        for prop, group in self.invariants.get((frozenset(observed), history != NOTHING), ()):
            for arguments in prop.arguments(tuple(observed[at] for at in group), context):
                if not evaluation.evaluate_property(self.model, prop, *arguments):
                    raise Rejected(f"a state violates {prop.name}")
        return True

    def check_symmetry(self) -> None:
        """Require that each generator commutes with every call so far, and with their images."""

        def pair(g: Table[int, int], key: tuple[int, int]) -> tuple[int, int]:
            return g[key[0]], g[key[1]]

        def steps(g: Table[int, int], found: frozenset[Step]) -> set[Step]:
            return {
                Step(g[target], Label(g[costs], g[events], frozenset(g[each] for each in sent)))
                for target, (costs, events, sent) in found
            }

        def combination(g: Table[int, int], key: tuple[int, ...]) -> tuple[int, ...]:
            return g[key[0]], *sorted((g[each] for each in key[1:]), key=self.owner.__getitem__)

        self._require_commuting(self.steps, pair, steps)
        self._require_commuting(self.spend, pair, Table.__getitem__)
        self._require_commuting(self.record, pair, Table.__getitem__)
        self._require_commuting(self.observe, Table.__getitem__, Table.__getitem__)
        self._require_commuting(self.at_most, pair, lambda _, result: result)
        self._require_commuting(self.is_safe, combination, lambda _, result: result)
        for g in self.generators:
            require(len({*g.values()}) == len(g), "a generator is not a permutation")
            moved = {self.owner[number]: self.owner[g[number]] for number in self.observe}
            scopes = {(frozenset(map(moved.get, nodes)), reads) for nodes, reads in self.invariants}
            require(scopes == {*self.invariants}, "the invariants are not symmetric")

    def _require_commuting[Key, Result](
        self,
        table: Table[Key, Result],
        key_image: Callable[[Table[int, int], Key], Key],
        result_image: Callable[[Table[int, int], Result], object],
    ) -> None:
        for key in (queue := [*table]):
            for g in self.generators:
                if (image := key_image(g, key)) not in table:
                    queue.append(image)
                require(table[image] == result_image(g, table[key]), "the model is not symmetric")


def _exceeds(step: Step, other: Step) -> bool:
    is_alike = step.target == other.target and step.label[:2] == other.label[:2]
    return is_alike and step.label.sent > other.label.sent


def _require_supported(model: Model) -> None:
    require(model.network.delivery is Delivery.DUPLICATING, "unsupported: no duplication")
    require(model.network.capacity is None, "unsupported: a capacity")
    require(not (model.rounds or model.synchrony or model.after_gst), "unsupported: rounds or GST")
    for prop in model.properties:
        is_global_step = prop.kind is Kind.STEP and prop.subject is Subject.NODES
        is_unsupported = prop.kind.is_temporal or prop.subject.reads_messages or is_global_step
        require(not is_unsupported, f"unsupported: the property {prop.name}")
