"""If the machine runs out of something, the verdict is INCOMPLETE, wherever that happens."""

import asyncio
import errno
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from paxiom import (
    AsyncNode,
    Bound,
    Model,
    Monitor,
    Node,
    NodeId,
    Objects,
    Protocol,
    Report,
    Run,
    Send,
    Step,
    Subject,
    ThreadedNode,
    TransitionSystem,
    Verdict,
    action,
    always,
    check,
    node_ids,
    prove,
    replay,
    simulate,
    suite,
    verify,
)
from paxiom.impl.interruptions import OUT_OF_STACK, Exhausted, exhaustion
from paxiom.impl.service import Failure, attempt
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.main import main
from paxiom.testing import ProtocolMachine

NODES = node_ids(1)
SETTINGS = settings(
    max_examples=2, stateful_step_count=3, deadline=None, database=None, derandomize=True
)
OUT_OF_MEMORY = Verdict.INCOMPLETE, "out of memory", 3
linux_only = pytest.mark.skipif(sys.platform != "linux", reason="it needs the limits of Linux")


def allocate() -> bytes:
    return bytes(2**60)


def fill_disk() -> None:
    Path("/dev/full").write_bytes(b"x")


def ending(report: Report) -> tuple[Verdict, str | None, int]:
    return report.verdict, report.stopped, report.exit_code


# --- which exceptions count --------------------------------------------------------------------


def wrapped() -> None:
    try:
        allocate()
    except MemoryError:
        raise KeyError("no room") from None


def grouped() -> None:
    raise ExceptionGroup("tasks", [KeyError(), caught(allocate)])


def exits() -> None:
    try:
        allocate()
    except MemoryError:
        sys.exit(1)


def throw(error: BaseException) -> None:
    raise error


def read_empty_pipe() -> None:
    reader, writer = os.pipe()
    os.set_blocking(reader, False)
    try:
        os.read(reader, 1)
    finally:
        os.close(reader)
        os.close(writer)


def caught(function: Callable[[], object]) -> Any:
    with pytest.raises(BaseException) as raised:  # noqa: PT011 - any will do
        function()
    return raised.value


@pytest.mark.parametrize(
    ("function", "reason"),
    [
        (allocate, "out of memory"),
        (partial(np.zeros, 2**57), "out of memory"),
        (wrapped, "out of memory"),
        (grouped, "out of memory"),
        (exits, "out of memory"),
        pytest.param(fill_disk, "out of disk space", marks=linux_only),
        (partial(throw, MemoryError()), None),
        (partial(throw, OSError(errno.ENOSPC, "a simulated disk is full")), None),
        (Path("missing").read_text, None),
        (read_empty_pipe, None),
    ],
)
def test_what_counts_as_an_exhaustion(function: Callable[[], object], reason: str | None) -> None:
    assert exhaustion(caught(function)) == reason


# --- each place that calls the user's code -----------------------------------------------------


class Trap:
    """Allocates too much in some calls at one place."""

    def __init__(self, place: str, first: int, last: float, spring: Callable[[], object]) -> None:
        self.place = place
        self.first = first
        self.last = last
        self.spring = spring
        self.calls = 0

    def __call__(self, place: str) -> None:
        if place == self.place:
            self.calls += 1
            if self.first <= self.calls <= self.last:
                self.spring()


Arm = Callable[..., Trap]


@pytest.fixture
def arm(monkeypatch: pytest.MonkeyPatch) -> Arm:
    """Keep the trap in the standard library, where the checks of purity do not look."""

    def install(place: str, first: int = 1, last: float = 1e9, spring: Any = allocate) -> Trap:
        trap = Trap(place, first, last, spring)
        monkeypatch.setattr(sys, "breakpointhook", trap)
        return trap

    return install


visit = breakpoint


@dataclass(frozen=True)
class Count:
    """A state with its own hash and comparison."""

    number: int

    def __hash__(self) -> int:
        visit("hash")
        return self.number

    def __eq__(self, other: object) -> bool:
        visit("comparison")
        return isinstance(other, Count) and other.number == self.number


@dataclass(frozen=True)
class Echo(Protocol[Count, str]):
    """Sends itself two messages."""

    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Any:
        visit("start")
        return Step(Count(0))

    def timers(self, state: Count) -> Any:
        visit("timers")
        return ("send",) if state.number in (0, 2) else ()

    def fire(self, state: Count, timer: Any) -> Any:
        return Step(Count(state.number + 1), [Send(NODES[0], "ping")])

    def receive(self, state: Count, source: NodeId, message: str) -> Any:
        visit("handler")
        return Step(Count(min(state.number + 1, 4)))


class Watcher(Monitor[bool]):
    """Records whether anything has happened."""

    def initial(self) -> bool:
        return False

    def watches(self, event: Any) -> bool:
        return True

    def record(self, history: Any, event: Any) -> bool:
        visit("monitor")
        return True


@dataclass(frozen=True)
class Counter(TransitionSystem[int]):
    """Counts modulo 3."""

    def initial(self) -> Iterator[int]:
        yield 0

    @action
    def add(self, total: int) -> Iterator[int]:
        visit("action")
        yield (total + 1) % 3


class Plain(Node):
    """Receives one message."""

    def __init__(self, name: NodeId, nodes: Any, disk: Any) -> None:
        self.send(name, "ping")

    def receive(self, source: NodeId, message: Any) -> None:
        visit("object")


class Tasks(AsyncNode):
    """Ignores the exceptions of its tasks."""

    async def main(self, disk: Any) -> None:
        self.send(self.name, "ping")

    async def work(self) -> None:
        visit("task")

    async def receive(self, source: NodeId, message: Any) -> None:
        await asyncio.gather(self.work(), self.work(), return_exceptions=True)


class Jobs(Tasks):
    """Lets its tasks wait for a thread pool."""

    async def work(self) -> None:
        await asyncio.to_thread(visit, "job")


class Threads(ThreadedNode):
    """Receives one message in a thread."""

    def main(self, disk: Any) -> None:
        self.send(self.name, "ping")

    def receive(self, source: NodeId, message: Any) -> None:
        visit("thread")


@always(Subject.NODE)
def exists(state: Any) -> bool:
    """A node has a state."""
    visit("property")
    return state is not None


@always(Subject.NODE)
def is_low(number: int) -> bool:
    """No message has arrived."""
    visit("property")
    return number < 2


@always
def is_natural(total: int) -> bool:
    """The total is not negative."""
    visit("system property")
    return total >= 0


def observe(state: Count) -> int:
    visit("observe")
    return state.number


def is_small(state: Count) -> bool:
    visit("bound")
    return state.number < 4


ECHO = Model(
    protocol=Echo(),
    properties=(exists,),
    monitor=Watcher(),
    observe=observe,
    bounds=(Bound("small", is_small),),
)
ADAPTERS: dict[str, Any] = {"object": Plain, "task": Tasks, "job": Jobs, "thread": Threads}
IN_SYSTEM = "action", "system property"
IN_ECHO = "handler", "start", "timers", "property", "monitor", "observe", "bound", "hash"
PLACES = *IN_ECHO, "comparison", "model function", *IN_SYSTEM, *ADAPTERS


def function_for(place: str) -> Callable[[], Model]:
    @suite("", "--row 2")
    def tiny(row: int = 1) -> Model:
        visit("model function")
        if place in IN_SYSTEM:
            return Model(protocol=Counter(), properties=(is_natural,))
        if place in ADAPTERS:
            return Model(protocol=Objects(ADAPTERS[place], NODES), properties=(exists,))
        return replace(ECHO, name=f"row {row}")

    return tiny


METHODS: dict[str, Callable[..., Report]] = {
    "check": partial(check, workers=1),
    "simulate": partial(simulate, walks=2, depth=5, workers=1),
    "suite": partial(check, suite=True, workers=1),
}


def test_a_handler_without_memory_violates_nothing(arm: Arm) -> None:
    arm("handler")
    assert ending(check(ECHO, workers=1)) == OUT_OF_MEMORY


@pytest.mark.thorough
@pytest.mark.parametrize(("place", "method"), [*product(PLACES, METHODS)])
def test_no_call_without_memory_decides_the_verdict(arm: Arm, place: str, method: str) -> None:
    explore = partial(METHODS[method], function_for(place))
    undisturbed = arm(place, last=0)
    success = ending(explore())
    total = undisturbed.calls
    arm(place)
    assert ending(explore()) == OUT_OF_MEMORY
    for number in sorted({1, 2, total // 3, total // 2, total}):
        arm(place, number, number)
        assert ending(explore()) in (OUT_OF_MEMORY, success), number


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
@pytest.mark.parametrize("place", IN_ECHO)
def test_no_call_of_the_engine_decides_the_verdict(arm: Arm, place: str) -> None:
    undisturbed = arm(place, last=0)
    assert check(ECHO, workers=1)
    for number in sorted({1, undisturbed.calls // 2, undisturbed.calls}):
        arm(place, number)
        assert ending(check(ECHO, workers=1)) == OUT_OF_MEMORY, number


@pytest.mark.thorough
@pytest.mark.parametrize("place", ["handler", "property", "action", "object"])
def test_a_machine_presents_no_counterexample(arm: Arm, place: str) -> None:
    members = {"model": function_for(place), "directory": None, "max_steps": 4}
    trap = arm(place)
    with pytest.raises(Exhausted, match="out of memory"):
        run_state_machine_as_test(type("Machine", (ProtocolMachine,), members), settings=SETTINGS)
    assert trap.calls == 1


def test_a_service_answers_with_it_only_outside_a_check() -> None:
    class Hungry:
        initial = 0

        def apply(self, state: int, operation: int) -> tuple[int, bytes]:
            return state, allocate()

    assert attempt(Hungry(), 0, 1) == (0, Failure("MemoryError", ""))
    assert ending(check(computing(partial(attempt, Hungry(), 0), 1))) == OUT_OF_MEMORY


def test_a_run_raises_the_error_itself(arm: Arm) -> None:
    arm("start")
    with pytest.raises(MemoryError):
        Run(ECHO)


def test_a_replay_is_incomplete(arm: Arm) -> None:
    model = replace(ECHO, properties=(is_low,))
    arm("")
    trace = check(model, workers=1).trace
    assert trace
    arm("handler")
    assert ending(replay(model, trace)) == OUT_OF_MEMORY


def test_a_verification_is_incomplete() -> None:
    def model(refinement: bool = False) -> Model:  # noqa: FBT001, FBT002
        return replace(ECHO, name=f"{refinement} {allocate()!r}")

    assert ending(verify(model)) == OUT_OF_MEMORY


@pytest.mark.thorough
def test_a_proof_is_incomplete(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("paxiom.proofs.solving.check_sat", lambda *_: allocate())
    assert ending(prove("paxos", workers=1)) == OUT_OF_MEMORY


def test_the_fixture_does_not_excuse_it(arm: Arm, model_check: Any) -> None:
    arm("handler")
    with pytest.raises(pytest.fail.Exception, match=r"INCOMPLETE .* out of memory"):
        model_check(ECHO, workers=1, allow_incomplete=True)


@pytest.mark.parametrize("command", ["check", "simulate", "graph", "verify", "prove"])
def test_a_command_cannot_import_a_file(
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    command: str,
) -> None:
    (tmp_path / "large.py").write_text("TABLE = bytes(2**60)")
    monkeypatch.setattr(sys, "argv", ["paxiom", command, str(tmp_path / "large.py")])
    with pytest.raises(SystemExit) as exited:
        main()
    assert exited.value.code == 3
    assert "out of memory" in "".join(capsys.readouterr())


# --- violations that remain --------------------------------------------------------------------


@pytest.mark.parametrize("place", ["handler", "property", "object"])
@pytest.mark.parametrize("error", [MemoryError(), OSError(errno.ENOSPC, "the disk is full")])
def test_a_fault_that_the_model_raises_is_its_own(arm: Arm, place: str, error: Exception) -> None:
    arm(place, spring=partial(throw, error))
    assert check(function_for(place), workers=1).verdict is Verdict.VIOLATED


def test_an_exhaustion_that_the_caller_is_handling_excuses_nothing(arm: Arm) -> None:
    arm("handler", spring=lambda: 1 // 0)
    try:
        allocate()
    except MemoryError:
        assert check(ECHO, workers=1).verdict is Verdict.VIOLATED


@pytest.mark.thorough
@pytest.mark.parametrize("method", [*METHODS, "engine"])
@pytest.mark.parametrize("place", ["handler", "property", "observe"])
def test_a_counterexample_is_not_lost(
    request: pytest.FixtureRequest, arm: Arm, place: str, method: str
) -> None:
    if method == "engine":
        request.getfixturevalue("compiled")
        method = "check"

    @suite("")
    def flawed() -> Model:
        return replace(ECHO, properties=(is_low,))

    undisturbed = arm(place, last=0)
    assert METHODS[method](flawed).violated
    verdicts = []
    for number in range(1, undisturbed.calls + 2):
        arm(place, number)
        verdicts.append(METHODS[method](flawed).verdict)
    found = verdicts.index(Verdict.VIOLATED)
    assert set(verdicts[:found]) == {Verdict.INCOMPLETE}
    assert set(verdicts[found:]) == {Verdict.VIOLATED}
    assert found < undisturbed.calls
    arm(place, found + 1)
    assert METHODS[method](flawed).violated == "is low"


def test_a_violation_outlasts_the_rest_of_its_level(arm: Arm) -> None:
    class Forking(Protocol[int, str]):
        nodes = NODES

        def start(self, node: NodeId) -> Any:
            return [Step(0), Step(1)]

        def timers(self, state: int) -> Any:
            return ("go",) if state < 2 else ()

        def fire(self, state: int, timer: Any) -> Any:
            return Step(len(allocate()) if state else 2)

    arm("")
    assert check(Model(protocol=Forking(), properties=(is_low,)), workers=1).violated == "is low"


# --- the stack ---------------------------------------------------------------------------------


def depth_of(levels: int) -> int:
    return depth_of(levels - 1) + 1 if levels else 0


@dataclass(frozen=True)
class Link:
    """A chain, whose hash is recursive."""

    rest: Link | None


def chain(links: int) -> Link | None:
    last = None
    for _ in range(links):
        last = Link(last)
    return last


def computing(function: Callable[[int], object], argument: int) -> Model:
    class Computer(Protocol[Any, str]):
        nodes = NODES

        def start(self, node: NodeId) -> Any:
            return Step("idle")

        def timers(self, state: Any) -> Any:
            return ("go",) if state == "idle" else ()

        def fire(self, state: Any, timer: Any) -> Any:
            return Step(function(argument))

    return Model(protocol=Computer(), properties=())


def recursing(levels: int) -> Model:
    class Recurser(Plain):
        def receive(self, source: NodeId, message: Any) -> None:
            depth_of(levels)

    return Model(protocol=Objects(Recurser, NODES), properties=())


@pytest.mark.parametrize("build", [partial(computing, depth_of), recursing])
def test_a_handler_has_the_whole_stack_and_no_more(build: Callable[[int], Model]) -> None:
    limit = sys.getrecursionlimit()
    assert check(build(limit - 30), workers=1).verdict is not Verdict.VIOLATED
    assert check(build(limit - 30), workers=1).stopped is None
    for levels in limit + 30, -1:
        report = check(build(levels), workers=1)
        assert report.verdict is Verdict.VIOLATED
        assert "RecursionError" in str(report)
    assert sys.getrecursionlimit() == limit


@pytest.mark.parametrize("links", [400, 5_000])
def test_a_deep_value_is_no_error_of_the_model(links: int) -> None:
    report = check(computing(chain, links), workers=1)
    assert report.stopped == OUT_OF_STACK or (links == 400 and not report.stopped)


def test_a_malformed_trace_remains_the_users_error(tmp_path: Path) -> None:
    (tmp_path / "trace.json").write_text("[" * 100_000)
    with pytest.raises(UserError, match="nested too deeply"):
        replay(ECHO, tmp_path / "trace.json")


# --- real limits -------------------------------------------------------------------------------

PROGRAM = """
import os, resource, sys, threading
from paxiom import *
from paxiom.model_check.cli.main import main

def lower(kind, limit):
    resource.setrlimit(kind, (limit, resource.getrlimit(kind)[1]))

def leave_memory(size):
    used = int(open("/proc/self/statm").read().split()[0]) * resource.getpagesize()
    lower(resource.RLIMIT_AS, used + size)

class Worker(Node):
    def __init__(self, name, nodes, disk):
        self.has_failed = False
        self.send(name, "work")

    def receive(self, source, message):
        try:
            {work}
        except {excepted}:
            self.has_failed = True

@always(Subject.NODE)
def works(node):
    return not node.has_failed

model = Model(protocol={protocol}, properties=(works,))

if __name__ == "__main__":
    import paxiom.model_check.api, paxiom.model_check.cli.app
    {limit}
    sys.argv[1:] = ["check", "limited.py", "--reference"]
    main()
"""
WORKER = "Objects(Worker, node_ids(1), files='synced')"
LIMITS = {
    "one allocation": ("leave_memory(3 * 10**8)", "bytes(2 * 10**9)", "()", "memory"),
    "many objects": ("leave_memory(10**8)", "[(n, n) for n in range(10**9)]", "()", "memory"),
    "descriptors": (
        "lower(resource.RLIMIT_NOFILE, 40)",
        "[open('log', 'w') for _ in range(50)]",
        "OSError",
        "file descriptors",
    ),
    "disk": (
        "lower(resource.RLIMIT_FSIZE, 10**6)",
        "open('log', 'w').write('x' * 10**7)",
        "BaseException",
        "disk space",
    ),
}


@linux_only
@pytest.mark.thorough
@pytest.mark.parametrize("name", LIMITS)
def test_a_real_limit_is_incomplete_even_if_the_node_catches_it(tmp_path: Path, name: str) -> None:
    limit, work, excepted, resource = LIMITS[name]
    source = PROGRAM.format(limit=limit, work=work, excepted=excepted, protocol=WORKER)
    (tmp_path / "limited.py").write_text(source)
    ran = subprocess.run(
        [sys.executable, "limited.py"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert ran.returncode == 3, ran.stderr
    assert ran.stdout.startswith("INCOMPLETE")
    assert f"out of {resource}" in ran.stdout
