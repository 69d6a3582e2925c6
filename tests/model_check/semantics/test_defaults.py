"""A model may omit what has an obvious default, and the short forms mean what the long ones do."""

import json
from collections.abc import Hashable
from dataclasses import dataclass, fields, replace
from inspect import isfunction
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from hypothesis import assume, given, settings

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Step, broadcast
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.gst import after_gst
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.model.source import INTERFACES
from paxiom.spec.properties.consensus import agreement
from paxiom.spec.property import Subject, always, eventually
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, write
from support.helpers.explorers import Explore, both_explorers
from support.models.random.protocols import TableProtocol, models_with_cycles, random_models

DRAFT = """\
from dataclasses import dataclass
from paxiom import *

@dataclass(frozen=True)
class Draft(Protocol):
    nodes: tuple = ("left", "right")

    def start(self, node):
        return Step(0)

    def timers(self, state):
        if state == 0:
            return ["early", "go"]

    def fire(self, state, timer):
        if timer == "go":
            return Step(1, [Send("left", "ping")])

    def receive(self, state, source, message):
        return Step(self.bump(state))

    def bump(self, state):
        return state + 1

@always(Subject.NODE)
def small(state):
    return state < 3

model = Model(protocol=Draft(), properties=[small], faults=Faults(crash_stops=1))
"""


def test_a_draft_without_ceremony_is_checked(paxiom: Run) -> None:
    """The left node reaches 3 by its own timer and the pings of both nodes."""
    ran = paxiom("check", write("draft.py", DRAFT))

    assert ran.out.startswith("VIOLATED  Draft: small, after 4 steps\n")


@pytest.mark.thorough
def test_a_draft_works_with_the_other_commands(paxiom: Run) -> None:
    draft = write("draft.py", DRAFT)

    assert paxiom("simulate", draft).out.startswith("VIOLATED  Draft: small")
    assert paxiom("check", draft, "--trace", "trace.json").code == 1
    assert "violates small" in paxiom("replay", "trace.json", draft).out


@pytest.mark.parametrize(
    "mistake",
    ["state // 0", "broadcast(state, 'ping')", "Draft(1, 2)", "setattr(self, 'nodes', ())"],
)
def test_an_exception_shows_the_innermost_line_of_the_users_code(paxiom: Run, mistake: str) -> None:
    source = DRAFT.replace("state + 1", mistake)
    line = source.splitlines().index(f"        return {mistake}") + 1

    ran = paxiom("check", write("draft.py", source), "--reference", "--trace", "trace.json")

    assert f"at draft.py:{line}\n" in ran.out
    steps = json.loads(Path("trace.json").read_text())["steps"]
    assert [each["raised_at"] for each in steps] == [None, f"draft.py:{line}"]


def test_an_exception_in_start_shows_its_line(paxiom: Run) -> None:
    ran = paxiom("check", write("draft.py", DRAFT.replace("Step(0)", "Step(1 // 0)")))

    assert ran.code == 2
    assert "draft.py:9" in ran.err


class Greeter(Protocol[int, str]):
    """Two nodes greet each other, and have no receive()."""

    nodes = node_ids(2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0, broadcast(self.others(node), "hello"))


@both_explorers
def test_without_receive_messages_are_ignored_with_a_warning(explore: Explore) -> None:
    result = explore(Model(protocol=Greeter(), properties=()))

    assert (result.verdict, result.states) == (Verdict.HOLDS, 1)
    assert result.warnings == ("hello is sent but never handled; does receive() recognize it?",)


def test_the_state_is_observed_only_if_a_property_reads_it() -> None:
    """An observation that nothing reads would make steps visible, and so prevent reduction."""
    model = Model(protocol=Greeter(), properties=(agreement,), monitor=ConsensusMonitor())
    reading = replace(model, properties=(always(Subject.NODE)(lambda state: state == 0),))

    assert (model.observers[0](7), reading.observers[0](7)) == (None, 7)


class Sleeper(Protocol[str, str]):
    """The first node's election timer is never enabled, and so does not delay the second's."""

    nodes = node_ids(2)

    def start(self, node: NodeId) -> Step[str]:
        return Step("asleep" if node == "n1" else "waiting")

    def timers(self, state: str) -> tuple[str, ...]:
        return ("election",)

    def fire(self, state: str, timer: Hashable) -> Step[str] | None:
        following = {"waiting": "candidate", "candidate": "leader"}.get(state)
        return Step(following) if following else None


def test_a_timer_that_is_not_enabled_takes_no_turn_after_gst() -> None:
    elected = eventually(Subject.NODES)(lambda nodes: "leader" in nodes)
    model = Model(protocol=Sleeper(), properties=())

    assert search(after_gst(model, elected, election_timers=("election",))).verdict is Verdict.HOLDS


class GuardedInFire(TableProtocol):
    """Always offers the timer "tick", and leaves it to fire() to tell whether it is enabled."""

    def timers(self, state: Any) -> Any:
        return {"tick", *super().timers(state)}

    def fire(self, state: Any, timer: Hashable) -> Any:
        return super().fire(state, timer) if timer in super().timers(state) else None


@pytest.mark.thorough
@settings(max_examples=15)
@given(random_models(max_states=100) | models_with_cycles())
def test_a_guard_in_fire_means_the_same_as_one_in_timers(model: Model) -> None:
    old: Any = model.protocol
    assume(type(old) is TableProtocol)
    moved = GuardedInFire(**{each.name: getattr(old, each.name) for each in fields(old)})

    for explore in (reference.explore, engine.explore):
        expected, got = explore(model), explore(replace(model, protocol=moved))
        assert (got.verdict, got.states) == (expected.verdict, expected.states)


def test_a_field_may_not_have_the_name_of_a_method() -> None:
    with pytest.raises(TypeError, match=r"Ring.others collides with the method Protocol.others"):

        @dataclass(frozen=True)
        class Ring(Greeter):
            others: int


def test_the_reference_lists_the_reserved_names() -> None:
    page = (SOURCE / "docs/models/nodes.md").read_text()
    methods = {name for kind in INTERFACES for name, each in vars(kind).items() if isfunction(each)}
    public = sorted(name for name in methods if not name.startswith("_"))

    assert [name for name in public if f"`{name}`" not in page and f"`{name}(" not in page] == []


def test_an_endless_generator_of_timers_is_rejected() -> None:
    class Endless(Protocol[int, None]):
        nodes = node_ids(1)

        def start(self, node: NodeId) -> Step[int]:
            return Step(0)

        def timers(self, state: int) -> count[int]:
            return count()

        def fire(self, state: int, timer: Hashable) -> None:
            return None

    with pytest.raises(ModelError, match="timers: use a finite"):
        reference.explore(Model(protocol=Endless(), properties=()), Options(reduce=False))
