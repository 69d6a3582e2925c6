"""Endless models that are hard to stop: they have slow calls, wide states or large states.

Each costly call logs a record, so that a test can charge it to a scripted clock. For a test with a
real clock, ``Demand.seconds`` and ``Demand.ballast`` make the cost real.
"""

import json
import logging
import time
from dataclasses import dataclass, make_dataclass, replace
from typing import Annotated

from paxiom import (
    Delivery,
    Model,
    Network,
    Node,
    Objects,
    Protocol,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Vary,
    action,
    after_gst,
    always,
    always_eventually,
    suite,
)
from support.models.spec_with_variable import Climbing, Mapping, mapped

LOGGER = "demanding"
MAX_COUNT = 1_000_000
FIELDS = [("count", int, 0), ("ballast", bytes, b"")]
Narrow = make_dataclass("Narrow", FIELDS, frozen=True, module=__name__)
Wide = make_dataclass(
    "Wide", FIELDS + [(f"f{number}", int, 0) for number in range(200)], frozen=True, module=__name__
)


@dataclass(frozen=True)
class Demand:
    """What a model costs. A state has ``width`` steps; if they are many, so are its fields."""

    width: int = 2
    seconds: float = 0.0
    ballast: int = 0

    def spend(self, subject):
        logging.getLogger(LOGGER).warning("%s", subject)
        if self.seconds:
            time.sleep(self.seconds)
        return True

    def state(self, count):
        kind = Wide if self.width > 2 else Narrow
        return kind(count, b"x" * (self.ballast + count % 7) if self.ballast else b"")

    def after(self, state, choice):
        self.spend(state)
        return self.state((state.count * self.width + choice + 1) % MAX_COUNT)


@dataclass(frozen=True)
class Nodes(Protocol):
    """Two nodes, of which the first has a timer for each step, and tells the second."""

    demand: Demand
    nodes: tuple[str, ...] = ("a", "b")

    def start(self, node):
        return Step(self.demand.state(0) if node == "a" else "idle")

    def timers(self, state):
        return () if state == "idle" else range(self.demand.width)

    def fire(self, state, timer):
        return Step(self.demand.after(state, timer))

    def receive(self, state, source, message):
        return None


@dataclass(frozen=True)
class Telling(Nodes):
    """The covering search needs messages."""

    def fire(self, state, timer):
        return Step(self.demand.after(state, timer), [Send("b", state.count)])


def system(demand, *, starts=1):
    class Shared(TransitionSystem):
        def initial(self):
            yield demand.state(0)
            for count in range(1, starts):
                demand.spend(count)
                yield demand.state(count)

        @action(choice=range(demand.width))
        def pick(self, state, choice):
            yield demand.after(state, choice)

    return Shared()


def nodes(demand, protocol=Nodes, **others):
    exists = always(Subject.NODE)(lambda state: state is not None)
    return Model(protocol=protocol(demand), properties=(exists,), **others)


def shared(demand, *, starts=1):
    counts = always(lambda state: state.count >= 0)
    return Model(protocol=system(demand, starts=starts), properties=(counts,))


def duplicating(demand):
    return nodes(demand, Telling, network=Network(delivery=Delivery.DUPLICATING))


def with_gst(demand):
    """The search before GST has one state."""
    before = nodes(demand, timer_budgets={"int": 0})
    return after_gst(before, always_eventually(Subject.NODE)(bool))


def temporal(demand):
    return replace(nodes(demand), properties=(always_eventually(Subject.NODE)(bool),))


@dataclass(frozen=True)
class Ring(Protocol):
    """Counts to 300, and begins again. That costs nothing."""

    nodes: tuple[str, ...] = ("a",)

    def start(self, node):
        return Step(0)

    def timers(self, state):
        return ("tick",)

    def fire(self, state, timer):
        return Step((state + 1) % 300)

    def receive(self, state, source, message):
        return None


class SharedRing(TransitionSystem):
    """The same with a shared variable."""

    def initial(self):
        yield 0

    @action
    def tick(self, state):
        yield (state + 1) % 300


def costly_property(demand, *, is_shared=False):
    """The search is cheap, and the check of its graph is not."""

    def spends(state):
        return demand.spend(state)

    if is_shared:
        return Model(protocol=SharedRing(), properties=(always_eventually(spends),))
    return Model(protocol=Ring(), properties=(always_eventually(Subject.NODE)(spends),))


def existing_code(demand):
    class Counter(Node):
        def __init__(self, name, nodes, disk):
            self.state = demand.state(0)

        def timers(self):
            return range(demand.width)

        def fire(self, timer):
            self.state = demand.after(self.state, timer)

        def receive(self, source, message):
            pass

    counts = always(Subject.NODE)(lambda node: node.state.count >= 0)
    return Model(protocol=Objects(Counter, ("a",)), properties=(counts,))


def refining(demand):
    """Code that refines a spec, with many costly timers that change nothing."""

    @dataclass(frozen=True)
    class Dawdling(Climbing):
        def timers(self, state):
            return *super().timers(state), *range(1_000)

        def fire(self, state, timer):
            return super().fire(state, timer) if timer == "climb" else demand.spend(timer) and None

    return mapped(Mapping(), nodes=1, protocol=Dawdling)


def with_suite(demand):
    @suite("--row 2", "--row 3")
    def model(row: Annotated[int, Vary(1, 2, 3)] = 1):
        return replace(shared(demand), name=f"row {row}")

    return model


def with_costly_rows(demand):
    """The model function is slow, and the suite has many rows."""

    @suite(*(f"--row {row}" for row in range(2, 400)))
    def model(row: Annotated[int, Vary(1, 2, 3)] = 1):
        demand.spend(row)
        return replace(shared(demand), name=f"row {row}")

    return model


def unexplained_log(directory, lines=1):
    """Write a log that no run explains, however many silent steps it takes."""
    path = directory / "log.jsonl"
    path.write_text((json.dumps({"event": "never"}) + "\n") * lines)
    return path
