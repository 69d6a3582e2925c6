"""Both explorers reject an ill-formed protocol with an error that gives its location and a fix."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from itertools import count
from typing import Any, NamedTuple

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Persist, Protocol, Send, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Faults, Network, Requests
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Kind, Property, Subject, always, reachable, step
from support.helpers.explorers import Explore, both_explorers

ONE, TWO = NODES = node_ids(2)


@dataclass(frozen=True, slots=True)
class Ticking(Protocol[Any, Any]):
    """Nodes in state 0, whose one timer does ``on_tick``."""

    on_tick: Callable[[Any], Any]
    nodes: tuple[NodeId, ...] = NODES
    first: Callable[[], Any] = int

    def start(self, node: NodeId) -> Step[Any]:
        return Step(self.first())

    def timers(self, state: Any) -> tuple[str, ...]:
        return ("tick",)

    def fire(self, state: Any, timer: Hashable) -> Step[Any]:
        answer: Step[Any] = self.on_tick(state)
        return answer

    def receive(self, state: Any, source: NodeId, message: Any) -> Step[Any] | None:
        return None


def ticking(on_tick: Callable[[Any], Any], first: Callable[[], Any] = int) -> Model:
    return Model(name="ticking", protocol=Ticking(on_tick, first=first), properties=())


@dataclass
class Unfrozen:
    """Compares by value, and so has no hash."""

    number: int


@dataclass(eq=False)
class Identical:
    """Hashable, because it compares by identity."""

    numbers: list[int] = field(default_factory=list)

    def append(self, number: int) -> Identical:
        self.numbers.append(number)
        return self


@dataclass(unsafe_hash=True)
class Slippery:
    """Compares and hashes by value, which can change."""

    number: int = 0

    def increase(self) -> Slippery:
        self.number += 1
        return self


NUMBERS = count()
REMEDY = (
    "use frozen dataclasses, tuples, frozensets and frozendicts instead of lists, sets and dicts"
)


@both_explorers
@pytest.mark.parametrize(
    ("on_tick", "what", "remedy"),
    [
        pytest.param(lambda _: Step([1]), "the new state", REMEDY, id="a list as state"),
        pytest.param(lambda _: Step(Unfrozen(1)), "the new state", REMEDY, id="a mutable state"),
        pytest.param(
            lambda _: Step(((1, [2]),)),
            "the new state",
            REMEDY,
            id="a list inside",
        ),
        pytest.param(
            lambda _: Step(1, (Send(TWO, {"key": 1}),)),
            "the effect",
            REMEDY,
            id="a mutable message",
        ),
        pytest.param(
            lambda _: Step(1, (Persist([1]),)),
            "the effect",
            REMEDY,
            id="a mutable record",
        ),
        pytest.param(
            lambda _: Step(Identical()),
            "the same input gave two outputs",
            "states must compare by value (frozen dataclasses",
            id="a state that equals only itself",
        ),
        pytest.param(
            lambda _: Step(next(globals()["NUMBERS"])),  # hidden from the scan before the search
            "the same input gave two outputs",
            "must be a pure function of its arguments",
            id="an answer that depends on the past",
        ),
        pytest.param(
            lambda _: Step(1, (Send(NodeId("n3"), "hello"),)),
            "sends 'hello' to n3",
            "which is not a node; the nodes are n1, n2",
            id="a message to an unknown node",
        ),
        pytest.param(
            lambda _: Step(1, ("hello",)),
            "'hello' is not an Effect",
            "use Send, Persist, Decide",
            id="an effect that is none",
        ),
        pytest.param(
            lambda _: Step(1, {Send(TWO, "hello")}),
            "the effects of a step must be a list or a tuple",
            "not {Send",
            id="effects in a set",
        ),
        pytest.param(lambda _: 1, "must return a Step", "not 1", id="a state instead of a step"),
    ],
)
def test_a_handler_that_breaks_a_rule(
    explore: Explore, on_tick: Callable[[Any], Any], what: str, remedy: str
) -> None:
    with pytest.raises(ModelError) as caught:
        explore(ticking(on_tick))

    said = str(caught.value)
    assert said.startswith("fire tick at n1 in state 0: ")
    assert what in said
    assert remedy in said


@both_explorers
@pytest.mark.parametrize(
    ("first", "on_tick"),
    [
        pytest.param(Slippery, lambda state: Step(state.increase()), id="hashed by value"),
        pytest.param(
            lambda: (Slippery(),), lambda state: Step((state[0].increase(),)), id="in a tuple"
        ),
        pytest.param(
            lambda: Step((Slippery(),)),
            lambda state: Step(Step((state.state[0].increase(),))),
            id="in a tuple in a dataclass",
        ),
        pytest.param(
            lambda kept=Identical(): kept,  # noqa: B008 - the shared default is intended
            lambda state: Step(state.append(1)),
            id="hashed by identity",
        ),
    ],
)
def test_a_handler_that_modifies_its_state_is_rejected(
    explore: Explore, first: Callable[[], Any], on_tick: Callable[[Any], Any]
) -> None:
    with pytest.raises(ModelError, match=r"at n1 in state .*frozen dataclasses"):
        explore(ticking(on_tick, first), max_states=50)


@both_explorers
def test_a_start_that_breaks_a_rule(explore: Explore) -> None:
    with pytest.raises(ModelError, match=r"^start at n1 .*the new state is not an immutable value"):
        explore(ticking(Step, first=list))


@both_explorers
def test_a_start_that_raises(explore: Explore) -> None:
    def refuse() -> None:
        raise ValueError("not today")

    with pytest.raises(ModelError, match=r"start\(n1\) raised ValueError: not today"):
        explore(ticking(Step, first=refuse))


@both_explorers
def test_a_start_that_returns_nothing(explore: Explore) -> None:
    @dataclass(frozen=True, slots=True)
    class Idle(Ticking):
        def start(self, node: NodeId) -> None:
            return None

    with pytest.raises(ModelError, match=r"^start\(n1\) gives no initial state: return a Step"):
        explore(Model(name="idle", protocol=Idle(Step), properties=()))


@both_explorers
def test_a_timer_without_its_comma(explore: Explore) -> None:
    @dataclass(frozen=True, slots=True)
    class Spelling(Ticking):
        def timers(self, state: Any) -> str:
            return "tick"

    complaint = (
        r"timers\(0\) raised TypeError: a string is not a tuple of timers: write \('tick',\)"
    )
    with pytest.raises(ModelError, match=complaint):
        explore(Model(name="spelling", protocol=Spelling(Step), properties=()))


@both_explorers
def test_a_property_without_a_return_is_rejected(explore: Explore) -> None:
    @always(Subject.NODES)
    def silent(nodes: tuple[object, ...]) -> bool:
        """Nothing is said."""
        bool(nodes)

    model = Model(
        name="silent", protocol=Ticking(Step), properties=(silent,), observe=lambda state: state
    )
    complaint = "property 'silent' raised TypeError: None is neither true nor false"
    with pytest.raises(ModelError, match=complaint):
        explore(model)


@both_explorers
def test_a_handler_that_raises_is_a_violation_with_its_trace(explore: Explore) -> None:
    """Two ticks of one node lead to the state whose tick raises; the raising tick is the third."""

    def climb(state: int) -> Step[int]:
        if state == 2:
            raise ValueError("no further")
        return Step(state + 1)

    result = explore(ticking(climb))

    assert result.verdict is Verdict.VIOLATED
    assert result.violation is not None
    assert result.violation.name == "no handler raises"
    assert "ValueError: no further" in result.violation.description
    trace = result.violation.trace
    assert len(trace) == 3
    assert [each.outcome.error for each in trace.steps] == [None, None, "ValueError: no further"]
    assert trace.steps[-1].target is None
    assert len({each.node for each in trace.steps}) == 1


# --- models that could only mislead ------------------------------------------------------------


@always(Subject.NODES)
def shows_something(nodes: tuple[object, ...]) -> bool:
    """Something is shown."""
    return bool(nodes)


@step(Subject.NODE)
def stays(before: object, after: object) -> bool:
    """Nothing changes."""
    return before == after


@reachable(Subject.HISTORY)
def remembers(history: object) -> bool:
    """Something has happened."""
    return bool(history)


@always(Subject.ALL)
def knows_all(nodes: tuple[object, ...], history: object) -> bool:
    """Something is shown of everything."""
    return bool(nodes and history)


class Homeless(Protocol[Any, Any]):
    """Has no nodes."""

    def start(self, node: NodeId) -> Step[Any]:
        return Step(0)

    def receive(self, state: Any, source: NodeId, message: Any) -> None:
        return None


@pytest.mark.parametrize(
    ("settings", "complaint"),
    [
        pytest.param(
            {"faults": Faults(crashes=1)},
            r"it allows crashes, but Ticking does not define recover\(node, record\)",
            id="no recover",
        ),
        pytest.param(
            {"faults": Faults(disk_losses=1)},
            r"it allows crashes, but Ticking does not define recover\(node, record\)",
            id="no recover after a disk loss",
        ),
        pytest.param(
            {"requests": Requests(nodes=NODES, commands=("go",))},
            r"it has client requests, but Ticking does not define request\(state, command\)",
            id="no request",
        ),
        pytest.param(
            {"properties": (remembers,)},
            "property 'remembers' reads the history, but there is no monitor",
            id="no monitor",
        ),
        pytest.param(
            {"properties": (knows_all,), "observe": lambda state: state},
            "property 'knows all' reads the history, but there is no monitor",
            id="no monitor for everything",
        ),
        pytest.param(
            {"properties": (always(Subject.ALL)(lambda _: True),)},
            r"does not take \(nodes, history\).* Subject.NODES for \(nodes\)",
            id="all nodes without a history",
        ),
        pytest.param(
            {"properties": (always(Subject.NODE_AND_HISTORY)(lambda _: True),)},
            r"does not take \(node, history\).* Subject.NODE for \(node\)",
            id="one node without a history",
        ),
        pytest.param(
            {"properties": (always(Subject.NODES)(lambda _one, _other: True),)},
            r"does not take \(nodes\).* Subject.PAIR for \(one, other\)",
            id="a pair in place of all nodes",
        ),
        pytest.param(
            {"properties": (stays, stays), "observe": lambda state: state},
            "two properties have the same name",
            id="a property twice",
        ),
        pytest.param(
            {"protocol": Ticking},
            r"protocol= takes an object, not the class Ticking: write Ticking\(\)",
            id="a class for a protocol",
        ),
        pytest.param({"protocol": 3}, "protocol= takes a Protocol, not 3", id="no protocol"),
        pytest.param(
            {"protocol": Homeless()},
            "Homeless has no nodes: give it a field of that name",
            id="a protocol without nodes",
        ),
        pytest.param(
            {"properties": shows_something},
            "properties= takes a tuple, not a Property",
            id="no tuple",
        ),
        pytest.param(
            {"properties": (len,)},
            "len is not a property: declare one with @always, @step or @reachable",
            id="a function for a property",
        ),
        pytest.param({"bounds": len}, "bounds= takes a tuple, not a builtin", id="a bound alone"),
        pytest.param({"bounds": (len,)}, "len is not a bound: write Bound", id="no bound"),
        pytest.param(
            {"expected_actions": "fire a"},
            "expected_actions= takes a tuple, not a str",
            id="steps in a text",
        ),
        pytest.param({"network": "fifo"}, "network= takes Network", id="no network"),
        pytest.param(
            {"protocol": Ticking(Step, nodes=iter((ONE,)))},
            "Ticking.nodes takes a tuple",
            id="nodes of an iterator",
        ),
        pytest.param(
            {"protocol": Ticking(Step, nodes=())},
            "Ticking.nodes must name at least one node",
            id="no nodes",
        ),
        pytest.param(
            {"protocol": Ticking(Step, nodes=(ONE, ONE))},
            "each once",
            id="a node twice",
        ),
        pytest.param(
            {"protocol": Ticking(Step, nodes=(1,))},
            "nodes must be strings, such as 'n1'",
            id="a number for a node",
        ),
    ],
)
def test_a_contradictory_model_is_rejected(settings: dict[str, Any], complaint: str) -> None:
    sound: dict[str, Any] = {"name": "odd", "protocol": Ticking(Step), "properties": ()}

    with pytest.raises(ModelError, match=f"^model 'odd': .*{complaint}"):
        Model(**{**sound, **settings})


def test_a_property_needs_a_subject() -> None:
    complaint = r"specify the subject, for example @always\(Subject.NODES\)"
    with pytest.raises(TypeError, match=complaint):
        always("nodes")
    with pytest.raises(ModelError, match=complaint):
        Model(protocol=Ticking(Step), properties=(always(callable),))


class Write(NamedTuple):
    """A command."""

    value: int


def test_a_property_of_no_kind_or_subject() -> None:
    with pytest.raises(TypeError, match="takes a Kind, not 'always'"):
        Property("p", "", "always", Subject.NODE, bool)
    with pytest.raises(TypeError, match="takes a Subject, not 'node'"):
        Property("p", "", Kind.ALWAYS, "node", bool)
    with pytest.raises(ValueError, match="the subject of an action property must be"):
        Property("p", "", Kind.STEP, Subject.PAIR, bool)


@pytest.mark.parametrize(
    ("make", "complaint"),
    [
        (lambda: Requests(nodes=(ONE,), commands="write"), "commands= takes a tuple, not a str"),
        (lambda: Requests(nodes=iter((ONE,)), commands=("a",)), "nodes= takes a tuple"),
        (lambda: Requests(nodes=(ONE,), commands=Write(1)), "commands= takes a tuple, not a Write"),
        (lambda: Network(delivery="fifo"), "such as Delivery.FIFO, not fifo"),
        (lambda: Faults(crash_stops=1.5), "crash_stops must be 0 to 1,000,000, not 1.5"),
    ],
)
def test_an_environment_of_the_wrong_type(make: Callable[[], object], complaint: str) -> None:
    with pytest.raises(ModelError, match=complaint):
        make()


def test_requests_to_an_unknown_node() -> None:
    @dataclass(frozen=True, slots=True)
    class Serving(Ticking):
        def request(self, state: Any, command: Hashable) -> Step[Any] | None:
            return None

    with pytest.raises(ModelError, match=r"requests go to unknown nodes: .*n3"):
        Model(
            name="odd",
            protocol=Serving(Step),
            properties=(),
            requests=Requests(nodes=(ONE, NodeId("n3")), commands=("go",)),
        )
