"""Coverage warnings: a vacuous HOLDS is never silent."""

import subprocess
import sys
from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import Enum
from pathlib import Path
from typing import Any

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.impl.raft import Peer, Raft, Server
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Bound, Delivery, Faults, Network, Requests
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.search import search_report
from paxiom.spec.property import Kind, Subject, always
from support.helpers.command import Run, write
from support.helpers.explorers import Explore, both_explorers
from support.models.fault_free import raft
from support.models.from_functions import model_of
from support.models.transition_tables import Automata, temporal, to

ONE, TWO = node_ids(2)


class Kinds(Enum):
    """Messages and timers that are members of an enum."""

    HELLO = 1
    BYE = 2


@dataclass(frozen=True)
class Hello:
    """A message that is a dataclass."""


@dataclass(frozen=True)
class Greeter(Protocol[Any, Any]):
    """The first node sends ``word`` once; the second one handles ``known``."""

    word: Any = "hello"
    known: Any = "hello"
    nodes: tuple[NodeId, ...] = (ONE, TWO)

    def start(self, node: NodeId) -> Step[str]:
        return Step("quiet" if node == ONE else "listening")

    def timers(self, state: str) -> Iterable[Any]:
        return ("speak",) if state == "quiet" else ()

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step("spoke", (Send(TWO, self.word),))

    def receive(self, state: str, source: NodeId, message: object) -> Step[str] | None:
        return Step("greeted") if message == self.known else None

    def request(self, state: str, command: object) -> Step[str] | None:
        return Step("asked") if command == "known" and state == "quiet" else None


@always(Subject.NODES)
def sanity(states: tuple[str, ...]) -> bool:
    """Nobody is mad."""
    return "mad" not in states


def modelled(protocol: Protocol[Any, Any], **parts: Any) -> Model:
    usual: dict[str, Any] = {"properties": (sanity,), "observe": lambda state: state}
    return Model(name="greeting", protocol=protocol, **usual | parts)


def told(explore: Explore, model: Model, **limits: int) -> list[str]:
    return list(search_report(model, explore(model, **limits)).warnings)


@both_explorers
def test_there_is_no_warning_if_everything_has_an_effect(explore: Explore) -> None:
    requests = Requests(nodes=(ONE,), commands=("known",))

    assert told(explore, modelled(Greeter(), requests=requests)) == []


# --- messages, timers, requests ----------------------------------------------------------------


@both_explorers
@pytest.mark.parametrize(
    ("word", "kind"),
    [("hallo", "hallo"), (("hallo", 1), "hallo"), (Kinds.BYE, "bye"), ((Kinds.BYE, 1), "bye"),
     (Hello(), "Hello"), (7, "int")],
)  # fmt: skip
def test_a_message_that_nobody_handles(explore: Explore, word: object, kind: str) -> None:
    (warning,) = told(explore, modelled(Greeter(word)))

    assert f"{kind} is sent but never handled;" in warning


class Polite(Greeter):
    """Ignores a message by returning a step that changes nothing."""

    def receive(self, state: str, source: NodeId, message: object) -> Step[str]:
        return super().receive(state, source, message) or Step(state)


@both_explorers
def test_a_message_that_changes_nothing_in_a_queue(explore: Explore) -> None:
    fifo = Network(delivery=Delivery.FIFO)

    assert "hallo is sent but never" in told(explore, modelled(Polite("hallo"), network=fifo))[0]


class Alone(Greeter):
    """There is nobody to greet."""

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step("spoke")


@always(Subject.PAIR)
def never_asked(*_: str) -> bool:
    """No pair is sane."""
    return False


class Idle(Greeter):
    """Its timer returns a step that changes nothing."""

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step(state)


@both_explorers
def test_a_timer_that_does_nothing(explore: Explore) -> None:
    assert "timer speak never changes anything" in told(explore, modelled(Idle()))[0]


class Mute(Greeter):
    """Enables no timer, so nothing ever happens."""

    def timers(self, state: str) -> Iterable[Any]:
        return ()


@both_explorers
def test_handlers_that_are_never_called(explore: Explore) -> None:
    assert [each.split(":")[0] for each in told(explore, modelled(Mute()))] == [
        "no step was ever taken, so only the initial state was checked",
        "fire() is never called",
        "receive() is never called",
    ]


@both_explorers
def test_a_command_that_is_always_ignored(explore: Explore) -> None:
    requests = Requests(nodes=(ONE, TWO), commands=("known", "other"))
    (warning,) = told(explore, modelled(Greeter(), requests=requests))

    assert "request other never changes anything" in warning


@both_explorers
def test_a_property_that_is_never_evaluated(explore: Explore) -> None:
    (warning,) = told(explore, modelled(Alone(nodes=(ONE,)), properties=(never_asked,)))

    assert warning.startswith("'never asked' was never evaluated")


@pytest.mark.thorough
def test_asserts_that_python_ignores() -> None:
    program = (
        "from paxiom import check\n"
        "from paxiom.protocols import paxos\n"
        "print(check(paxos(nodes=1, ballots=1), reference=True))"
    )
    done = subprocess.run(  # noqa: S603 - our own Python
        [sys.executable, "-O", "-c", program], capture_output=True, text=True, check=True
    )

    assert done.stdout.startswith("VACUOUS")
    assert "without -O" in done.stdout


@both_explorers
def test_bounds_that_prune_every_step(explore: Explore) -> None:
    silence = (Bound("silence", lambda state: state != "spoke"),)
    (warning,) = told(explore, modelled(Alone(nodes=(ONE,)), bounds=silence))

    assert "only the initial state was checked: all were pruned (silence)" in warning


@both_explorers
def test_bounds_that_every_fair_behaviour_leaves(explore: Explore) -> None:
    protocol = Automata((to("busy"),), {"busy": to("done"), "done": to("outside")})
    bounds = (Bound("inside", lambda state: state != "outside"),)
    (warning,) = told(explore, model_of(protocol, temporal(Kind.EVENTUALLY), bounds=bounds))

    assert warning.startswith("every fair behaviour leaves the bounds")


class Wordy(Greeter):
    """Has helpers that take names and fill a list."""

    def add(self, effects: list[Send], *, word: str) -> None:
        effects.append(Send(TWO, word))

    def fire(self, state: str, timer: object) -> Step[str]:
        effects: list[Send] = []
        self.add(effects, word=self.word)
        return Step("spoke", tuple(effects))


class Curt(Wordy):
    """Overrides one."""

    def add(self, effects: list[Send], *, word: str) -> None:
        effects.append(Send(TWO, word[:5]))


@both_explorers
def test_comparing_rules_does_not_change_the_result(explore: Explore) -> None:
    result = explore(modelled(Curt("hello there")))

    assert (result.verdict, result.states) == (Verdict.HOLDS, 3)


# --- rules -------------------------------------------------------------------------------------


class CommitOnAll(Raft):
    """Commits an entry of an old term once all servers have it."""

    def may_commit(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        everywhere = all(peer.match >= index for peer in peers)
        return super().may_commit(server, peers, index) or everywhere


@both_explorers
def test_a_rule_whose_override_never_differs(explore: Explore) -> None:
    """It would with a third term, in which an entry of the second may be on all servers."""
    (warning,) = told(explore, raft(protocol=CommitOnAll, nodes=2, max_log=1))

    assert warning.startswith("CommitOnAll.may_commit never differed from Raft.may_commit: raise")
    assert "terms <= 2" in warning


class Loud(Greeter):
    """An equivalent override, plus a new rule."""

    @property
    def others(self) -> tuple[NodeId, ...]:
        return (TWO,)

    def unheard(self) -> int:
        return 1


class Tuned(Loud):
    """Overrides a property, and a method that nobody calls."""

    def unheard(self) -> int:
        return 2


@both_explorers
def test_a_rule_that_is_never_called(explore: Explore) -> None:
    (warning,) = told(explore, modelled(Tuned()))

    assert warning.startswith("Tuned.unheard was never called")
    assert "bounds" not in warning  # nothing was pruned
    assert "crash_stops" not in warning  # a stopped node looks like a slow one
    assert "crashes=" not in warning  # the protocol cannot recover
    assert "--sweep" not in warning  # the model has no ranges


class Forgetful(Raft):
    """Overrides a rule that only a lost disk reaches."""

    def after_disk_loss(self, node: NodeId) -> Any:
        return super().after_disk_loss(node)


@both_explorers
def test_the_advice_names_the_faults_that_are_off(explore: Explore) -> None:
    model = raft(protocol=Forgetful, nodes=2, terms=1, requests=0, faults=Faults(crashes=1))

    (warning,) = told(explore, model)

    assert "disk_losses=" in warning
    assert "crashes=" not in warning


@both_explorers
def test_a_message_with_a_comma_is_not_an_interrupted_action(explore: Explore) -> None:
    greeter = Greeter("put x, 1", "put x, 1")

    assert told(explore, modelled(greeter, expected_actions=("receive put x, 1",))) == []
    assert told(explore, modelled(greeter, expected_actions=("receive put x",)))


# --- infinite state spaces ---------------------------------------------------------------------


class Insistent(Greeter):
    """Sends forever."""

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step(state, (Send(TWO, self.word),))


@both_explorers
@pytest.mark.parametrize(
    ("delivery", "what"),
    [(Delivery.ONCE, "copies of one message"), (Delivery.FIFO, "messages in one queue")],
)
def test_messages_that_pile_up(explore: Explore, delivery: Delivery, what: str) -> None:
    model = modelled(Insistent(), network=Network(delivery=delivery))
    (warning,) = told(explore, model, max_states=100)

    assert what in warning
    assert "capacity=" in warning


@dataclass(frozen=True)
class Term:
    """A state with a number that grows."""

    term: int = 0
    log: tuple[int, ...] = ()


class Counting(Greeter):
    """Counts without bound."""

    def start(self, node: NodeId) -> Step[Any]:
        return Step(Term())

    def timers(self, state: object) -> Iterable[Any]:
        return ("speak",)

    def fire(self, state: Any, timer: object) -> Step[Any]:
        return Step(replace(state, term=state.term + 1))


class Logging(Counting):
    """Has a log that grows without bound."""

    def fire(self, state: Any, timer: object) -> Step[Any]:
        return Step(replace(state, log=(*state.log, 1)))


@both_explorers
@pytest.mark.parametrize(("protocol", "what"), [(Counting, "term"), (Logging, "log")])
def test_a_part_of_a_state_that_grows(explore: Explore, protocol: type, what: str) -> None:
    (warning,) = told(explore, modelled(protocol()), max_states=100)

    assert warning.startswith(f"{what} keeps growing")


# --- the command -------------------------------------------------------------------------------

MINE = """
from dataclasses import replace
from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, always, reachable

class Idle(Protocol):
    nodes = node_ids(1)
    def start(self, node): return Step("idle")
    def receive(self, state, source, message): return None
    def timers(self, state): return ("go",)
    def fire(self, state, timer): return Step(state)

@always(Subject.NODES)
def sanity(states) -> bool:
    "Nobody is mad."
    return "mad" not in states

@reachable(Subject.NODES)
def something(states) -> bool:
    "Something happens."
    return "done" in states

model = Model(name="idle", protocol=Idle(), properties=(sanity,), observe=lambda state: state)
missing = replace(model, properties=(sanity, something))
"""


def test_strict_makes_a_warning_fail(paxiom: Run) -> None:
    file = write("mine.py", MINE)
    words = ["--reference", "--junit", "report.xml"]

    assert paxiom("check", f"{file}:model", *words).code == 0
    ran = paxiom("check", f"{file}:model", *words, "--strict", "--github")
    assert ran.code == 1
    assert 'failures="1"' in Path("report.xml").read_text()
    assert "::error" in ran.err


def test_an_unreached_property_is_reported_first_and_fails(paxiom: Run) -> None:
    ran = paxiom("check", f"{write('mine.py', MINE)}:missing", "--reference")

    assert ran.code == 1
    assert ran.out.startswith("VACUOUS  idle: something: satisfied by no state within these bounds")


def test_an_interrupted_strict_search_is_incomplete(paxiom: Run) -> None:
    words = ["--reference", "--max-states=5", "--strict"]

    assert paxiom("check", "paxos", *words).code == 3
