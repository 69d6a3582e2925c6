"""Both explorers use a model's values exactly as returned, or reject them."""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from decimal import Decimal
from enum import IntEnum, StrEnum
from typing import Any, NamedTuple

import numpy as np
import pytest

from paxiom.impl.names import NodeId, Value, node_ids
from paxiom.impl.protocol import Decide, Effect, Persist, Protocol, Send, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.environment import Bound, Delivery, Faults, Network, Requests
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent
from paxiom.model_check.model.model import Model
from paxiom.spec.property import DOWN, Property, Subject, always, step
from support.helpers.explorers import Explore, both_explorers
from support.helpers.random_behaviours import machine_of, run_machine

ONE, TWO = NODES = node_ids(2)


@dataclass(frozen=True, slots=True)
class Choosing(Protocol[Any, Any]):
    """Nodes that start as "idle" and take one of ``steps``, each of which is a timer."""

    steps: tuple[Any, ...] = ()
    nodes: tuple[NodeId, ...] = NODES[:1]
    first: Hashable = "idle"

    def start(self, node: NodeId) -> Step[Any]:
        return Step(self.first)

    def timers(self, state: Hashable) -> tuple[Hashable, ...]:
        return tuple(f"step {at}" for at in range(len(self.steps))) if state == self.first else ()

    def fire(self, state: Hashable, timer: Hashable) -> Step[Any]:
        made: Any = self.steps[int(str(timer).split()[1])]
        return made() if callable(made) else made

    def receive(self, state: Hashable, source: NodeId, message: Hashable) -> Step[Any] | None:
        return Step("received")

    def request(self, state: Hashable, command: Hashable) -> Step[Any] | None:
        return Step("asked")


def choosing(*steps: Any, **parts: Any) -> Model:
    """Make a model of one node that does one of ``steps``."""
    return Model(**{"name": "choosing", "protocol": Choosing(steps), "properties": (), **parts})


# --- equal values that are not the same ----------------------------------------------------------


class Prepare(NamedTuple):
    """A message."""

    ballot: int


class Abort(NamedTuple):
    """Another message."""

    ballot: int


class Ask(IntEnum):
    """A question."""

    VOTE = 1


class Tell(IntEnum):
    """An order."""

    STOP = 1


class Red(StrEnum):
    """A light."""

    LIGHT = "light"


class Green(StrEnum):
    """Another light."""

    LIGHT = "light"


@dataclass(frozen=True)
class Note:
    """A text, and how it came."""

    text: object
    how: str = field(default="", compare=False)


@dataclass(frozen=True, eq=False)
class Half:
    """Compares only one of its two fields."""

    seen: int
    unseen: int

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Half) and self.seen == other.seen

    def __hash__(self) -> int:
        return hash(self.seen)


class Map(dict[Any, Any]):
    """A dictionary that can be hashed."""

    def __hash__(self) -> int:
        return hash(frozenset(self.items()))


ALIKE = {
    "named tuples": (Prepare(1), Abort(1)),
    "int enums": (Ask.VOTE, Tell.STOP),
    "text enums": (Red.LIGHT, Green.LIGHT),
    "a number and a truth value": (1, True),
    "an int and a float": (2, 2.0),
    "zero and minus zero": (0.0, -0.0),
    "decimals of two precisions": (Decimal("1.0"), Decimal("1.00")),
    "labels of two classes": (NodeId("a"), Value("a")),
    "a label and its text": (Value("a"), "a"),
    "in a tuple": (("x", (1,)), ("x", (True,))),
    "in a set": (frozenset({"x", Ask.VOTE}), frozenset({"x", Tell.STOP})),
    "in a dataclass": (Note(Prepare(1)), Note(Abort(1))),
    "keys of a map": (Map({1: "x"}), Map({True: "x"})),
    "values of a map": (Map(x=0), Map(x=False)),
    "a field that is not compared": (Note(1, "by n1"), Note(1, "by n2")),
    "a class that compares half": (Half(1, 1), Half(1, 2)),
}


@both_explorers
@pytest.mark.parametrize(("one", "other"), ALIKE.values(), ids=ALIKE)
def test_equal_but_different_states_are_rejected(explore: Explore, one: Any, other: Any) -> None:
    with pytest.raises(ModelError, match=r"at n1 in .* equals a different value"):
        explore(choosing(Step(one), Step(other)))


@dataclass(frozen=True)
class Last(Monitor):
    """Remembers the last decision, or a value equal to it."""

    like: Callable[[Any], Hashable] = lambda value: value
    first: Hashable = "nothing"

    def initial(self) -> Hashable:
        return self.first

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        assert isinstance(event, Emitted)
        assert isinstance(event.effect, Decide)
        return self.like(event.effect.value)


@dataclass(frozen=True, slots=True)
class Timed(Choosing):
    """Has two timers."""

    def timers(self, state: Hashable) -> tuple[Hashable, ...]:
        return (Prepare(1), Abort(1)) if state == "idle" else ()


def is_shown(state: object) -> bool:
    """Something is shown."""
    return state is not NODES


PAIR = {"x": Prepare(1), "y": Abort(1)}


def effects(effect: Callable[[Any], Effect]) -> Model:
    return choosing(*(Step("done", (effect(each),)) for each in PAIR.values()))


PLACES = {
    "messages": effects(lambda each: Send(ONE, each)),
    "records": effects(Persist),
    "decisions": effects(Decide),
    "timers": choosing(protocol=Timed()),
    "commands": choosing(requests=Requests(nodes=(ONE,), commands=tuple(PAIR.values()))),
    "observations": choosing(
        *map(Step, PAIR),
        properties=(always(Subject.NODE)(is_shown),),
        observe=lambda state: PAIR.get(state, state),
    ),
    "histories": choosing(
        *(Step("done", (Decide(each),)) for each in PAIR), monitor=Last(PAIR.__getitem__)
    ),
}


@both_explorers
@pytest.mark.parametrize("model", PLACES.values(), ids=PLACES)
def test_equal_but_different_values_are_rejected_everywhere(explore: Explore, model: Model) -> None:
    with pytest.raises(
        ModelError, match=r"does not distinguish Prepare.* of class Prepare from Abort"
    ):
        explore(model)


def test_random_testing_rejects_equal_but_different_values() -> None:
    model = choosing(Step(1), Step(True))  # noqa: FBT003
    with pytest.raises(ModelError, match="equals a different value"):
        simulate(model, walks=10, depth=3)
    with pytest.raises(ModelError, match="equals a different value"):
        run_machine(machine_of(model, max_steps=3), 1)


@both_explorers
def test_equal_values_of_the_same_classes_are_identified(explore: Explore) -> None:
    """It does not matter how they were constructed."""
    result = explore(choosing(*(lambda: Step(Note((Map(x=1.5), Half(1, 2)))) for _ in range(2))))

    assert result.states == 2


# --- nodes that are down, and nodes that show None -----------------------------------------------


def asking(subject: Subject, predicate: Callable[..., bool], **parts: Any) -> Model:
    """Check a property on two nodes whose observation is None, or is given by ``observe``."""
    prop = always(subject)(predicate)
    everything = {"observe": lambda _: None, "monitor": Last(), "properties": (prop,), **parts}
    return choosing(protocol=Choosing(nodes=NODES), **everything)


def never(*_: object) -> bool:
    """Never."""
    return False


OF_NODES = pytest.mark.parametrize(
    "subject", [Subject.NODE, Subject.PAIR, Subject.NODE_AND_HISTORY]
)


@both_explorers
@OF_NODES
def test_a_predicate_is_evaluated_for_a_node_whose_observation_is_none(
    explore: Explore, subject: Subject
) -> None:
    assert explore(asking(subject, never)).verdict is Verdict.VIOLATED


@both_explorers
@OF_NODES
def test_a_predicate_is_not_evaluated_for_a_retired_node(
    explore: Explore, subject: Subject
) -> None:
    assert explore(asking(subject, never, observe=lambda _: DOWN)).verdict is Verdict.HOLDS


@both_explorers
def test_a_node_that_is_down_appears_as_none(explore: Explore) -> None:
    def shows(nodes: tuple[object, ...], *_: object) -> bool:
        """Each node shows its state, or None."""
        return all(each in ("idle", None) for each in nodes)

    def only_falls(before: object, after: object) -> bool:
        """A step is a stop."""
        return (before, after) == ("idle", None)

    parts: dict[str, Any] = {"observe": lambda state: state, "faults": Faults(crash_stops=1)}
    for subject in (Subject.NODES, Subject.ALL):
        assert explore(asking(subject, shows, **parts)).verdict is Verdict.HOLDS
    steps = (step(Subject.NODE)(only_falls),)
    assert explore(asking(Subject.NODE, never, **parts, properties=steps)).verdict is Verdict.HOLDS


# --- parts that raise, exit or forget to return --------------------------------------------------


class Odd(BaseException):
    """Not an Exception, and its ``__str__`` raises."""

    def __str__(self) -> str:
        raise ValueError


ERRORS = pytest.mark.parametrize("error", [SystemExit(0), GeneratorExit(), Odd()], ids=repr)


def raising(error: BaseException) -> Callable[..., Any]:
    def fail(*_: object) -> None:
        raise error

    return fail


@both_explorers
@ERRORS
def test_a_handler_that_exits_is_a_violation(explore: Explore, error: BaseException) -> None:
    result = explore(choosing(raising(error)))

    assert result.violation
    assert result.violation.name == "no handler raises"
    assert result.violation.description.startswith(type(error).__name__)


class Unhashable:
    """Exits when it is hashed."""

    def __eq__(self, other: object) -> bool:
        return True

    def __hash__(self) -> int:
        raise SystemExit


@dataclass(frozen=True)
class Failing(Last):
    """Does something else in one method."""

    part: str = ""
    does: Callable[..., Any] = never

    def __getattribute__(self, name: str) -> Any:
        own = super().__getattribute__
        return own("does") if name == own("part") else own(name)


def failing(error: BaseException) -> dict[str, Model]:
    fails, decision = raising(error), Step("done", (Decide("x"),))
    prop = Property("a property", "", always(Subject.NODE)(is_shown).kind, Subject.NODE, fails)
    return {
        "observe": choosing(observe=fails, properties=(always(Subject.NODE)(is_shown),)),
        "a bound": choosing(Step(1), bounds=(Bound("b", fails),)),
        "property 'a property'": choosing(observe=str, properties=(prop,)),
        **{
            f"the monitor's {part}": choosing(decision, monitor=Failing(part=part, does=fails))
            for part in ("initial", "watches", "record")
        },
    }


@both_explorers
@ERRORS
def test_an_exit_outside_of_handlers_is_rejected(explore: Explore, error: BaseException) -> None:
    for part, model in failing(error).items():
        with pytest.raises(ModelError, match=rf"^{part}.* raised {type(error).__name__}"):
            explore(model)
    with pytest.raises(ModelError, match=r"not an immutable value \(SystemExit"):
        explore(choosing(lambda: Step(Unhashable())))


def lazily(*_: object) -> Iterator[bool]:
    """All() is missing."""
    return (each for each in (False,))


@both_explorers
@pytest.mark.parametrize("answer", [lazily, (False,), never, "no", 0, None])
def test_a_predicate_must_return_a_truth_value(explore: Explore, answer: Any) -> None:
    def predicate(*_: object) -> Any:
        """Whatever."""
        return lazily() if answer is lazily else answer

    for model in (
        asking(Subject.NODE, predicate),
        choosing(bounds=(Bound("b", predicate),)),
        choosing(Step(1, (Decide(1),)), monitor=Failing(part="watches", does=predicate)),
    ):
        with pytest.raises(ModelError, match=r"raised TypeError: .* is neither true nor false"):
            explore(model)


@both_explorers
def test_truth_values_of_numpy_are_accepted(explore: Explore) -> None:
    def some(*_: object) -> Any:
        """Some."""
        return np.array([1, 0]).any()

    assert explore(asking(Subject.NODES, some, observe=str)).verdict is Verdict.HOLDS


@dataclass(frozen=True, slots=True)
class Forgetful(Choosing):
    """Handlers without a return; two of them may return None."""

    def tick(self, state: Hashable) -> Any:
        Step(state)

    def recover(self, node: NodeId, record: Hashable) -> Any:
        Step(record)

    def request(self, state: Hashable, command: Hashable) -> None:
        Step(state)

    def receive(self, state: Hashable, source: NodeId, message: Hashable) -> None:
        Step(state)


@both_explorers
@pytest.mark.parametrize(
    ("handler", "parts"),
    [
        ("fire tick", {"protocol": Forgetful(), "skew": 1}),
        ("recover", {"protocol": Forgetful(), "faults": Faults(crashes=1)}),
    ],
)
def test_a_handler_without_a_return_is_rejected(
    explore: Explore, handler: str, parts: dict[str, Any]
) -> None:
    complaint = f"^{handler} at n1 .*: must return a Step, not None; is a return statement missing"
    with pytest.raises(ModelError, match=complaint):
        explore(choosing(**parts))


@both_explorers
def test_requests_and_messages_can_be_ignored(explore: Explore) -> None:
    steps, requests = (Step(1, (Send(ONE, "x"),)),), Requests(nodes=(ONE,), commands=("go",))
    result: Result = explore(choosing(protocol=Forgetful(steps), requests=requests))

    assert result.states == 2


@both_explorers
def test_a_monitor_without_a_return_is_rejected(explore: Explore) -> None:
    model = choosing(Step(1, (Decide(1),)), monitor=Last(lambda _: None))
    with pytest.raises(
        ModelError, match=r"the monitor's record\(.*\) returned None; is a return statement missing"
    ):
        explore(model)


# --- parts that change what they are given, or remember something ---------------------------------


@dataclass(unsafe_hash=True)
class Count:
    """Hashable but mutable."""

    number: int = 0

    def add(self, *_: object) -> bool:
        """Change it on every call."""
        self.number += 1
        return True


def forward(_: object, message: Count) -> Step[Any]:
    """Change a message and pass it on."""
    return Step("done", (Send(ONE, message),) if message.add() else ())


@dataclass(frozen=True, slots=True)
class Forwarding(Choosing):
    """Begins with a message."""

    def start(self, node: NodeId) -> Step[Any]:
        return Step("idle", (Send(ONE, Count()),))

    def receive(self, state: Hashable, source: NodeId, message: Any) -> Step[Any] | None:
        return forward(source, message)


@both_explorers
def test_arguments_must_not_be_modified(explore: Explore) -> None:
    for part, model in {
        "receive Count": choosing(protocol=Forwarding()),
        "property": asking(Subject.NODE, Count.add, observe=lambda _: Count()),
        "prop": asking(Subject.NODES, lambda nodes: nodes[0].add(), observe=lambda _: Count()),
        "observe": choosing(
            protocol=Choosing(first=Count()),
            observe=Count.add,
            properties=(always(Subject.NODE)(is_shown),),
        ),
        "a bound": choosing(
            lambda: Step(Count()),
            bounds=(Bound("b", lambda state: state == "idle" or state.add()),),
        ),
    }.items():
        with pytest.raises(ModelError, match=f"^{part}.* modified its arguments"):
            explore(model)


@both_explorers
def test_a_named_tuple_is_one_timer(explore: Explore) -> None:
    @dataclass(frozen=True, slots=True)
    class Single(Choosing):
        def timers(self, state: Hashable) -> tuple[Hashable, ...]:
            return Prepare(1)

    with pytest.raises(ModelError, match=r"write \(Prepare\(ballot=1\),\), with a comma"):
        explore(choosing(protocol=Single()))


@both_explorers
def test_a_monitor_and_observe_must_be_pure(explore: Explore) -> None:
    numbers = iter(range(9))
    members = frozenset({"a", "b", "c"})
    counting = choosing(Step(1, (Decide(1),)), monitor=Last(lambda _: next(numbers)))
    ordering = choosing(
        protocol=Choosing(first=members),
        observe=tuple,
        properties=(always(Subject.NODE)(is_shown),),
    )
    for model, reason in ((counting, "keeps state"), (ordering, "order of a set")):
        with pytest.raises(ModelError, match=reason):
            explore(model)


@both_explorers
def test_states_that_cannot_be_compared(explore: Explore) -> None:
    array: Any = np.array([1, 2])
    with pytest.raises(ModelError, match=r"^comparing .* raised ValueError"):
        explore(choosing(lambda: Step(array)))


# --- every step is checked ------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Quiet(Choosing):
    """A node whose own state never changes, while the rest of the global state does."""

    def tick(self, state: Hashable) -> Step[Any]:
        """Let time pass."""
        return Step(state)

    def recover(self, node: NodeId, record: Hashable) -> Step[Any]:
        """Restart in the initial state."""
        return Step(self.first)

    def start(self, node: NodeId) -> Step[Any]:
        """Greet n2."""
        return Step(self.first, (Send(TWO, "hello"),) if node == ONE else ())

    def receive(self, state: Hashable, source: NodeId, message: Hashable) -> None:
        """Ignore everything."""


@step(Subject.NODE)
def every_step_shows(before: object, after: object) -> bool:
    """Every step shows."""
    return before != after


@step(Subject.HISTORY)
def every_step_is_recorded(before: object, after: object) -> bool:
    """Every step is recorded."""
    return before != after


STEPS = {
    "a loss": {"network": Network(lossy=True)},
    "a loss that costs": {"network": Network(lossy=True, drops=1)},
    "a loss of what may come again": {
        "network": Network(lossy=True, delivery=Delivery.DUPLICATING)
    },
    "a discarded message": {"network": Network(delivery=Delivery.FIFO)},
    "a tick": {"skew": 1},
    "a fault": {"faults": Faults(crashes=1)},
}


@both_explorers
@pytest.mark.parametrize("parts", STEPS.values(), ids=STEPS)
def test_step_properties_are_evaluated_for_stuttering_steps(
    explore: Explore, parts: dict[str, Any]
) -> None:
    quiet = Quiet(nodes=NODES)
    for prop in (every_step_is_recorded, every_step_shows)[: 1 if "faults" in parts else 2]:
        everything = {"observe": lambda _: 1, "monitor": Last(), "properties": (prop,), **parts}
        result = explore(choosing(protocol=quiet, **everything))

        assert result.violation
        assert result.violation.name == prop.name
        assert len(result.violation.trace) == 1


# --- the order of a set --------------------------------------------------------------------------


def picks(choose: Callable[[frozenset[Any]], Hashable]) -> Model:
    """Return a model whose node holds a set inside a tuple and picks a member of it."""

    @dataclass(frozen=True, slots=True)
    class Picking(Choosing):
        def fire(self, state: Any, timer: Hashable) -> Step[Any]:
            return Step(choose(state[0].text))

    first = (Note(frozenset({"a", "b", "c"})),)
    return choosing(protocol=Picking((None,), first=first))


@both_explorers
@pytest.mark.parametrize(
    "choose",
    [
        lambda members: next(iter(members)) == "a",
        lambda members: next(iter(members)) == "b",
        lambda members: next(iter(members)) == "c",
        lambda members: max(members, key=len),
        tuple,
        "".join,
    ],
    ids=["a", "b", "c", "max", "tuple", "join"],
)
def test_a_result_that_depends_on_the_order_of_a_set_is_rejected(
    explore: Explore, choose: Callable[[frozenset[Any]], Hashable]
) -> None:
    with pytest.raises(ModelError, match="the same input gave two outputs"):
        explore(picks(choose))


@both_explorers
@pytest.mark.parametrize("choose", [min, len, lambda members: members | {"d"}])
def test_a_result_that_does_not_depend_on_the_order_of_a_set(
    explore: Explore, choose: Callable[[frozenset[Any]], Hashable]
) -> None:
    assert explore(picks(choose)).verdict is Verdict.HOLDS
