"""Nodes that run as subprocesses: their verdicts, their failures and their lifetime."""

import gc
import os
import pickle
import re
import resource
import select
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from textwrap import dedent, indent
from typing import Any

import psutil
import pytest
from frozendict import frozendict

from paxiom import (
    ConsensusMonitor,
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Persist,
    Processes,
    Protocol,
    Requests,
    Roles,
    Send,
    Step,
    Subject,
    Verdict,
    always,
    check,
    node_ids,
    simulate,
    values,
)
from paxiom.model_check.adapters.processes import child
from paxiom.model_check.adapters.processes.processes import MAX_RUNNING
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.spec.properties import consensus
from support.helpers.checkout import SOURCE
from support.helpers.command import COMMAND, Run, refused
from support.helpers.explorers import Explore, both_explorers

N1, N2 = node_ids(2)
SEND = """{"type": "send", "dest": event["src"], "body": {"type": "Vote"}}  # too early"""
PERSIST = """{"type": "persist", "record": node["voted"]}"""

PRELUDE = "import json, os, sys, time\n"
HELLO = "print('{\"protocol\": 1}', flush=True)\n"
# The body handles ``event``, and may change ``node``, ``effects`` and ``reply``.
LOOP = """
for line in sys.stdin:
    event, effects = json.loads(line), []
    kind = event["type"]
    if kind == "init":
        name, node = event["node_id"], {{"count": 0}}
    reply = {{"effects": effects, "show": node, "dump": node}}
{body}
    print(reply if isinstance(reply, str) else json.dumps(reply), flush=True)
"""


def script(folder: Path, source: str) -> list[str]:
    """Save a Python program, and return its command."""
    (file := folder / "program.py").write_text(PRELUDE + source)
    return [sys.executable, "-I", "-S", str(file)]


def looping(body: str, before: str = "") -> str:
    """Return the source of a node that runs ``body`` for each event."""
    return dedent(before) + "\n" + HELLO + LOOP.format(body=indent(dedent(body), "    "))


def processes(folder: Path, body: str, nodes: int = 1, before: str = "") -> Processes:
    """Return an adapter for a node that runs ``body`` for each event."""
    return Processes(script(folder, looping(body, before)), node_ids(nodes))


def documented_node() -> str:
    """Return the source of the example in the documentation."""
    page = (SOURCE / "docs" / "existing-code" / "node-protocol.md").read_text()
    return str(re.findall(r"```python\n(# node.py\n.*?)```", page, re.DOTALL)[0])


def model_of(protocol: Protocol[Any, Any], **options: Any) -> Model:
    return Model(
        name="test", protocol=protocol, accept=("no property",), **{"properties": (), **options}
    )


def model_file(folder: Path, command: list[str]) -> str:
    (folder / "wrapped.py").write_text(
        "from paxiom import *\n"
        "def model():\n"
        f"    protocol = Processes({command!r}, node_ids(2), timeout=600)\n"
        "    return Model(protocol=protocol, properties=())\n"
    )
    return "wrapped.py"


@pytest.mark.thorough
def test_the_lines_of_a_node_may_begin_with_a_byte_order_mark(tmp_path: Path) -> None:
    before = """
        sys.stdout.reconfigure(encoding="utf-8")
        write = print
        print = lambda line, flush: write("\\ufeff" + line, flush=flush)
    """
    model = model_of(processes(tmp_path, "pass", before=before))

    assert check(model, reference=True).counts


# --- verdicts ----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Election(Protocol[tuple[str, str | None, frozenset[str]], str]):
    """The documented node with its bug fixed, as an ordinary protocol."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Any]:
        return self.recover(node, None)

    def recover(self, node: NodeId, record: Any) -> Step[Any]:
        return Step((node, record, frozenset()))

    def timers(self, state: Any) -> tuple[str, ...]:
        return () if state[1] else ("stand",)

    def fire(self, state: Any, timer: object) -> Step[Any]:
        name = state[0]
        asks = [Send(peer, "Ask") for peer in self.others(name)]
        return Step((name, name, frozenset({name})), [Persist(name), *asks])

    def receive(self, state: Any, source: NodeId, message: str) -> Step[Any] | None:
        name, voted, votes = state
        if message == "Vote":
            return None if source in votes else Step((name, voted, votes | {source}))
        vote = [Persist(source), Send(source, "Vote")]
        return None if voted else Step((name, source, votes), vote)


@always(Subject.PAIR)
def one_leader(one: Any, other: Any) -> bool:
    return not (one.leads and other.leads)


def election(folder: Path, *, fixed: bool) -> Model:
    source = documented_node()
    early, late = (f"{a}\n        yield {b}" for a, b in ((SEND, PERSIST), (PERSIST, SEND)))
    assert early in source
    source = source.replace(early, late) if fixed else source
    protocol = Processes(script(folder, source), node_ids(3))
    return model_of(protocol, properties=(one_leader,), faults=Faults(crashes=1))


@pytest.mark.thorough
@both_explorers
def test_a_process_has_the_states_of_an_equivalent_protocol(
    explore: Explore, tmp_path: Path
) -> None:
    model = election(tmp_path, fixed=True)

    result = explore(model)
    expected = explore(replace(model, protocol=Election(node_ids(3)), properties=()))

    assert result.verdict is Verdict.PASSED
    assert (result.states, result.transitions) == (expected.states, expected.transitions)


@pytest.mark.thorough
def test_random_walks_find_the_documented_bug(tmp_path: Path) -> None:
    assert simulate(election(tmp_path, fixed=False), walks=10**6, workers=1).violated


def test_requests_and_decisions_reach_the_consensus_properties(tmp_path: Path) -> None:
    body = """
        if kind == "request" and not node["count"]:
            node["count"] = 1
            effects.append({"type": "decide", "value": event["command"]})
    """
    model = model_of(
        processes(tmp_path, body, nodes=2),
        requests=Requests(nodes=node_ids(2), commands=values(2)),
        monitor=ConsensusMonitor(),
        properties=(consensus.validity, consensus.agreement),
    )

    violation = search(model, Options(reference=True)).violation

    assert violation
    assert (violation.name, len(violation.trace)) == ("agreement", 2)


def test_a_reported_error_is_a_violation(tmp_path: Path) -> None:
    body = """reply = {"error": "boom"} if kind == "fire" else reply | {"timers": ["t"]}"""

    violation = search(model_of(processes(tmp_path, body)), Options(reference=True)).violation

    assert violation
    assert violation.trace.steps[-1].outcome.error == "NodeError: boom"


def test_a_reset_is_an_event(tmp_path: Path) -> None:
    body = """reply = {"error": "lost " + event["peer"]} if kind == "disconnected" else reply"""
    network = Network(delivery=Delivery.FIFO, resets=1)

    result = search(
        model_of(processes(tmp_path, body, nodes=2), network=network), Options(reference=True)
    )

    assert result.violation
    last = result.violation.trace.steps[-1]
    assert last.outcome.error == f"NodeError: lost {N2 if last.node == N1 else N1}"


# The number of alternatives of the second choice depends on the first.
CHOOSING = """
    chosen = event.get("choices", [])
    if kind == "init":
        reply["timers"] = ["toss"]
    elif len(chosen) < 2:
        reply = {"choose": chosen[0] + 1 if chosen else 3}
    else:
        node["count"] = 10 * (chosen[0] + 1) + chosen[1]
"""


@pytest.mark.thorough
def test_every_combination_of_choices_is_offered(tmp_path: Path) -> None:
    protocol = processes(tmp_path, CHOOSING)

    steps = protocol.fire(protocol.start(N1)[0].state, "toss")

    assert [protocol.view(each.state).count for each in steps] == [10, 20, 21, 30, 31, 32]


def test_a_counterexample_with_choices_is_confirmed(tmp_path: Path) -> None:
    @always(Subject.NODE)
    def not_31(node: Any) -> bool:
        return bool(node.count != 31)

    model = model_of(processes(tmp_path, CHOOSING), properties=(not_31,))

    assert check(model, reference=True).verdict is Verdict.VIOLATED


@pytest.mark.thorough
@pytest.mark.parametrize("fatal", ['{"a": 1.0, "b": 2}', '{"b": 2, "a": 1}'])
def test_a_saved_trace_replays_the_very_message(paxiom: Run, tmp_path: Path, fatal: str) -> None:
    body = f"""
        if kind == "init" and name == "n1":
            bodies = [{{"a": a, "b": 2}} for a in (1, True, 1.0)] + [{{"b": 2, "a": 1}}]
            effects += [{{"type": "send", "dest": "n2", "body": each}} for each in bodies]
        elif kind == "receive" and json.dumps(event["body"]) == {fatal!r}:
            reply = {{"error": "fatal"}}
    """
    file = model_file(tmp_path, script(tmp_path, looping(body)))

    found = paxiom("check", file, "--reference", "--trace", "saved.json")
    replayed = paxiom("replay", "saved.json", file)  # with a new adapter and program

    assert (found.code, replayed.code) == (1, 1)
    assert "NodeError: fatal" in replayed.out


def test_symmetry_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ModelError, match="remove symmetry="):
        check(model_of(processes(tmp_path, "", nodes=2), symmetry=(node_ids(2),)))


def test_a_show_of_false_is_false(tmp_path: Path) -> None:
    @always(Subject.NODE)
    def shows_true(node: bool) -> bool:  # noqa: FBT001 - an observation
        return bool(node)

    model = model_of(processes(tmp_path, 'reply["show"] = False'), properties=(shows_true,))

    assert check(model, reference=True).verdict is Verdict.VIOLATED


@dataclass(frozen=True)
class Client(Protocol[int, Any]):
    """Sends one number, and reports the answer by raising it."""

    nodes: tuple[NodeId, ...] = (NodeId("client"),)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0, [Send(N1, frozendict(number=20))])

    def receive(self, state: int, source: NodeId, message: Any) -> Step[int]:
        raise ValueError(message.number)


def test_a_process_exchanges_messages_with_another_role(tmp_path: Path) -> None:
    body = """
        if kind == "receive":
            doubled = {"number": 2 * event["body"]["number"]}
            effects.append({"type": "send", "dest": event["src"], "body": doubled})
    """
    roles = Roles(client=Client(), server=processes(tmp_path, body))

    violation = search(model_of(roles), Options(reference=True)).violation

    assert violation
    assert violation.trace.steps[-1].outcome.error == "ValueError: 40"


# --- audits ------------------------------------------------------------------------------------

# The timers "a" and "b" lead to the same dump, but the timer "reveal" tells them apart.
HIDING = """
    if kind == "fire":
        node["count"] += 1
        if event["timer"] == "reveal":
            effects.append({"type": "persist", "record": hidden})
        hidden = event["timer"]
    reply["timers"] = [["a", "b"], ["reveal"], []][node["count"]]
"""


def test_state_outside_the_dump_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(AdapterError, match="state that its dump leaves out") as raised:
        check(model_of(processes(tmp_path, HIDING)), reference=True)

    for part in ('"record":"a"', '"record":"b"', 'last event: {"type":"fire","timer":"reveal"}'):
        assert part in str(raised.value)


def test_an_audit_repeats_every_event_after_every_step_within_its_budget(tmp_path: Path) -> None:
    protocol = processes(tmp_path, HIDING.replace('hidden = event["timer"]', "hidden = 0"))

    assert check(model_of(protocol), reference=True)
    assert protocol.audit(100) == len(["init a", "init b", "a reveal", "b reveal"])
    assert protocol.audit(3) == 3


def test_a_live_node_says_how_it_differs_from_a_stored_state(tmp_path: Path) -> None:
    protocol = processes(tmp_path, HIDING + '    node["hidden"] = kind == "fire" and hidden')
    (start,) = protocol.start(N1)
    live = protocol.launch(N1)

    live.handle("start", (N1,))
    live.handle("fire", ("b",))

    assert live.difference(protocol.fire(start.state, "b")[0].state) is None
    assert live.difference(protocol.fire(start.state, "a")[0].state) == (
        'show is {"count":1,"hidden":"b"}, but the search has {"count":1,"hidden":"a"}'
    )


def test_nondeterminism_ends_a_search_that_would_be_endless(tmp_path: Path) -> None:
    body = 'seen += 1; reply |= {"dump": seen, "timers": ["t"]}'

    with pytest.raises(AdapterError, match=r"(?s)not deterministic.*differ in dump:\s+1\s+2\n"):
        check(model_of(processes(tmp_path, body, before="seen = 0")), reference=True)


# --- failures ----------------------------------------------------------------------------------


def failing(statement: str) -> str:
    return f"""
        reply["timers"] = ["t"]
        if kind == "fire":
            print("last words", file=sys.stderr, flush=True)
            {statement}
    """


FAILURES = {
    "sys.exit(3)": "exited with status 3",
    "os.kill(os.getpid(), 15)": "died of signal 15",
    "reply = 'hello'": "malformed reply: Expecting value",
    "reply = '[' * 10**6": "malformed reply",
    "sys.stdout.buffer.write(b'\\xff')": "malformed reply: 'utf-8' codec",
    "reply = []": 'expected an object with "dump"',
    "reply = {}": 'expected an object with "dump"',
    "reply['efects'] = []": 'expected an object with "dump"',
    "reply['error'] = 'and a dump'": 'expected an object with "dump"',
    "reply = {'choose': 0}": 'positive integer "choose"',
    "reply['timers'] = 't'": "timers must be an array of strings",
    "reply['show'] = float('nan')": "NaN is not a JSON number",
    "effects.append({'type': 'send', 'to': 'n1'})": '"to":"n1"} is not an effect',
    "os.write(1, b'{}\\n' * 99)": "more than one line",
    "while True: os.write(1, b'x' * 9999)": "wrote more than 1 MiB",
    "reply = {'choose': 10**9}": "10,000 alternatives",
    "reply = {'choose': 1}": "more than 100 choices",
}


@pytest.mark.thorough
@pytest.mark.parametrize(("statement", "problem"), FAILURES.items())
def test_a_failure_is_an_error_with_the_last_event_and_stderr(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, statement: str, problem: str
) -> None:
    monkeypatch.setattr(child, "MAX_OUTPUT", 2**20)

    with pytest.raises(AdapterError) as raised:
        check(model_of(processes(tmp_path, failing(statement))), reference=True)

    assert problem in str(raised.value)
    assert 'last event: {"type":"fire","timer":"t"' in str(raised.value)
    assert "last words" in str(raised.value).partition("stderr:")[2]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "statement",
    [
        "os.kill(os.getpid(), 9)",
        "sys.exit(137)",  # as a shell does whose command was killed
        "bytes(2**60)",
        "os.write(2, b'memory allocation of 64 bytes failed'); os.abort()",
        "reply = {'error': 'std::bad_alloc'}",
    ],
)
def test_a_program_without_memory_decides_nothing(tmp_path: Path, statement: str) -> None:
    report = check(model_of(processes(tmp_path, failing(statement))), reference=True)

    assert report.exit_code == 3
    assert "out of memory" in report.summary


@pytest.mark.thorough
def test_a_program_that_has_no_descriptors_to_start_decides_nothing(tmp_path: Path) -> None:
    model = model_of(processes(tmp_path, failing("pass")))
    assert check(model, reference=True)  # everything is imported
    model = model_of(processes(tmp_path, failing("pass")))
    gc.collect()
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with Path(os.devnull).open() as lowest_free:
        resource.setrlimit(resource.RLIMIT_NOFILE, (lowest_free.fileno() + 2, limits[1]))
    try:
        report = check(model, reference=True)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)

    assert report.stopped == "out of file descriptors"


CRASHES = {
    "os.abort()": "SIGABRT; stderr: last words",
    "os.kill(os.getpid(), 11)": "SIGSEGV; stderr: last words",
    "print(time.time(), file=sys.stderr, flush=True); os.abort()": "SIGABRT; stderr: last words 1",
}


@pytest.mark.thorough
@pytest.mark.parametrize(("statement", "problem"), CRASHES.items())
def test_a_crash_in_an_event_is_a_violation(tmp_path: Path, statement: str, problem: str) -> None:
    """The text may differ from one run to the next."""
    report = check(model_of(processes(tmp_path, failing(statement))), reference=True)

    assert report.violated == "no handler raises"
    assert f"NodeError: the program died of {problem}" in report.description


@pytest.mark.thorough
@pytest.mark.parametrize("cause", ["panic: bad", "thread panicked at a.rs", "Assertion x failed"])
def test_a_backtrace_does_not_displace_the_cause_of_a_crash(tmp_path: Path, cause: str) -> None:
    output = "checking assertions\n" * 20 + cause + "\nframe" * 1_000
    statement = f"print({output!r}, file=sys.stderr, flush=True); os.abort()"

    report = check(model_of(processes(tmp_path, failing(statement))), reference=True)

    assert f"stderr: {cause} frame" in report.description


@pytest.mark.thorough
def test_a_crash_that_a_new_process_does_not_repeat_is_an_error(tmp_path: Path) -> None:
    once = f"os.path.exists(f := {str(tmp_path / 'crashed')!r}) or (open(f, 'w'), os.abort())"

    with pytest.raises(AdapterError, match="survives the same events") as raised:
        check(model_of(processes(tmp_path, failing(once))), reference=True)

    assert "died of SIGABRT; stderr: last words" in str(raised.value)


@pytest.mark.thorough
def test_a_crash_before_the_first_event_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(AdapterError, match="died of signal 6"):
        check(model_of(Processes(script(tmp_path, "os.abort()"), (N1, N2))), reference=True)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("source", "line", "problem"),
    [
        ("input(); time.sleep(600)", b"event", "did not reply within 0.1 s"),
        ("time.sleep(600)", b"event" * 10**6, "did not reply within 0.1 s"),  # a full pipe
        ("while True: os.write(2, b'x' * 9999)", b"event", "did not reply within 0.1 s"),
        ("os.close(1); time.sleep(600)", b"event", "closed its standard input or output"),
        ("os.fork() or time.sleep(600)", b"event", "exited with status 0"),
    ],
    ids=["silent", "not reading", "flooding stderr", "closing stdout", "leaving a child"],
)
def test_a_program_cannot_make_the_checker_wait(
    tmp_path: Path, source: str, line: bytes, problem: str
) -> None:
    running = child.Child(script(tmp_path, HELLO + source), timeout=600)
    running.exchange([])
    running.timeout = 0.1 if "within" in problem else 600

    with pytest.raises(AdapterError, match=problem) as raised:
        running.exchange([line])

    assert "last event: event" in str(raised.value)
    assert len(str(raised.value)) < 3 * child.MAX_QUOTED


def test_an_adapter_survives_an_exit_but_not_a_hang(tmp_path: Path) -> None:
    body = 'kind != "fire" or (sys.exit() if event["timer"] == "exit" else time.sleep(600))'
    protocol = processes(tmp_path, body)
    (start,) = protocol.start(N1)

    with pytest.raises(AdapterError, match="exited"):
        protocol.fire(start.state, "exit")
    assert protocol.recover(N1, "one record") == [start]
    protocol._program.child.timeout = 0.01  # noqa: SLF001 - so that no step has to be fast
    with pytest.raises(AdapterError, match="did not reply"):
        protocol.fire(start.state, "hang")
    with pytest.raises(AdapterError, match="did not reply"):
        protocol.recover(N1, "another record")


def test_much_output_in_both_directions_does_not_block(tmp_path: Path) -> None:
    source = "for line in sys.stdin: sys.stderr.write(line); print(line, end='', flush=True)"
    lines = [b"%d" % number * 10**5 for number in range(10)]

    assert child.Child(script(tmp_path, source), timeout=600).exchange(lines) == lines


@pytest.mark.parametrize(
    ("source", "problem"),
    [
        ("print('{\"protocol\": 0}')", 'the line {"protocol": 1}'),
        ('print(\'{"protocol": "2"}\')', 'the line {"protocol": 1}'),
        ("print('starting')", 'the line {"protocol": 1}'),
        ("sys.exit('no library')", "stderr: no library"),
    ],
)
def test_a_program_must_state_its_version(
    paxiom: Run, tmp_path: Path, source: str, problem: str
) -> None:
    file = model_file(tmp_path, script(tmp_path, source))

    assert problem in refused(paxiom("check", file, "--reference"))


@pytest.mark.parametrize(
    ("name", "reason"), [("./missing", "No such file"), ("./wrapped.py", "Permission denied")]
)
def test_a_program_must_be_executable(paxiom: Run, tmp_path: Path, name: str, reason: str) -> None:
    error = refused(paxiom("check", model_file(tmp_path, [name]), "--reference"))

    assert f"cannot run {name}: {reason}" in error


@pytest.mark.parametrize(
    "changed", [{"command": "./node"}, {"command": []}, {"nodes": 3}, {"timeout": 0}]
)
def test_invalid_arguments_are_rejected(changed: dict[str, Any]) -> None:
    with pytest.raises(ModelError, match=f"{next(iter(changed))} must be"):
        Processes(**{"command": ["./node"], "nodes": node_ids(1), **changed})


# --- lifetime ----------------------------------------------------------------------------------


def children() -> set[psutil.Process]:
    return {*psutil.Process().children()}


def test_building_or_unpickling_a_model_starts_nothing(tmp_path: Path) -> None:
    used = processes(tmp_path, "")
    steps, before = used.start(N1), children()

    model_of(processes(tmp_path, ""))
    copied = pickle.loads(pickle.dumps(used))  # noqa: S301 - our own

    assert children() <= before
    assert copied.start(N1) == steps


@pytest.mark.thorough
def test_many_adapters_share_few_processes(tmp_path: Path) -> None:
    before = children()
    adapters = [processes(tmp_path, "") for _ in range(MAX_RUNNING + 2)]

    steps = [each.start(N1) for each in adapters]

    assert len(children() - before) == 2 * MAX_RUNNING  # each has a watchdog
    assert adapters[0].recover(N1, "a record") == steps[0]


@pytest.fixture
def witness(tmp_path: Path) -> Iterator[int]:
    """A named pipe, which reaches its end when every process that writes to it has ended."""
    os.mkfifo(tmp_path / "witness")
    descriptor = os.open(tmp_path / "witness", os.O_RDONLY | os.O_NONBLOCK)
    yield descriptor
    os.close(descriptor)


def next_byte(descriptor: int) -> bytes:
    assert select.select([descriptor], [], [], 120)[0], "a process is still running"
    return os.read(descriptor, 1)


# Neither this node nor its child ends by itself, or by a signal that it can ignore.
STUBBORN = """
    import signal
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    witness = os.open("witness", os.O_WRONLY)
    os.fork() or time.sleep(600)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_no_descendant_outlives_the_command(
    tmp_path: Path, witness: int, number: signal.Signals
) -> None:
    hang = "os.write(witness, b'x'); time.sleep(600)"
    file = model_file(tmp_path, script(tmp_path, looping(hang, STUBBORN)))

    with subprocess.Popen([*COMMAND, "check", file, "--reference"], cwd=tmp_path) as command:  # noqa: S603 - ours
        assert next_byte(witness) == b"x"
        command.send_signal(number)

    assert next_byte(witness) == b""
