"""What a node with an event loop may not do is a usage error, and never a violation."""

import pytest

from paxiom.model_check.adapters import running
from paxiom.model_check.adapters.concurrency import loop
from paxiom.model_check.adapters.isolation import supervision
from support.helpers.command import Run, refused, write

LIBRARY = """\
import asyncio, concurrent.futures, multiprocessing, os, random, socket, subprocess
import select, threading, time
from paxiom import AsyncNode, Model, Objects, ThreadedNode, node_ids
POOL, RUNS = concurrent.futures.ThreadPoolExecutor(), []
{prefix}def library(node):
    {sleep}(1)
    try:
        {statement}
    except Exception:
        assert False
class Case({base}):
    {prefix}def main(self, disk):
        {call}library(self)
model = Model(protocol=Objects(Case, node_ids(1), caches=[RUNS]), properties=())
"""
ASYNC = {"base": "AsyncNode", "prefix": "async ", "call": "await ", "sleep": "await asyncio.sleep"}
THREADED = {"base": "ThreadedNode", "prefix": "", "call": "", "sleep": "time.sleep"}
SOCKET, PROCESS = "real socket: replace the transport", "starts a process: replace"
LOOP, BUSY = "event loop, but the node's own is always running: await", "after 50 callbacks"
BOTH = {
    "socket.socket()": SOCKET,
    "socket.create_connection(('localhost', 1))": SOCKET,
    "socket.socketpair()": SOCKET,
    "socket.gethostbyname('localhost')": SOCKET,
    "select.select([], [], [], 0)": SOCKET,
    "subprocess.run(['true'])": PROCESS,
    "os.system('true')": PROCESS,
    "multiprocessing.Process(target=int).start()": PROCESS,
    "multiprocessing.Pool(1)": PROCESS,
    "concurrent.futures.ProcessPoolExecutor(1)": PROCESS,
    "asyncio.run(node)": LOOP,
    "asyncio.new_event_loop()": LOOP,
    "open('file', 'w')": 'opens a file: give Objects files="written"',
    "random.random()": "draws a random number",
    "POOL.submit(int)": "create one for each node",
}
CASES = [
    *((kind, *each) for each in BOTH.items() for kind in (ASYNC, THREADED)),
    (ASYNC, "asyncio.get_event_loop().run_forever()", LOOP),
    (ASYNC, "await asyncio.open_connection('localhost', 1)", SOCKET),
    (ASYNC, "await asyncio.start_server(print, port=1)", SOCKET),
    (ASYNC, "await asyncio.create_subprocess_exec('true')", PROCESS),
    (ASYNC, "asyncio.get_running_loop().set_task_factory(print)", "sets a task factory"),
    (ASYNC, "threading.Event().wait()", "would block, but only a simulated thread"),
    (ASYNC, "while True: asyncio.get_running_loop().call_soon(int)", BUSY),
    (THREADED, "while True: (t := threading.Thread()).start(); t.join()", BUSY),
]


def error_of(paxiom: Run, kind: dict[str, str], statement: str) -> str:
    path = write("library.py", LIBRARY.format(statement=statement, **kind))
    return refused(paxiom("check", path, "--reference"))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("kind", "statement", "remedy"), CASES, ids=[f"{x['base']}: {text}" for x, text, _ in CASES]
)
def test_the_error_has_the_line_and_a_remedy(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, kind: dict[str, str], statement: str, remedy: str
) -> None:
    monkeypatch.setattr(loop, "MAX_SCHEDULED", 50)

    error = error_of(paxiom, kind, statement)

    assert "library (library.py, line 8)" in error
    assert remedy in error


@pytest.mark.parametrize("kind", [ASYNC, THREADED])
def test_code_that_never_yields_is_stopped(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, kind: dict[str, str]
) -> None:
    monkeypatch.setattr(supervision, "MAX_SECONDS", 0.05)

    error = error_of(paxiom, kind, "while node: pass")

    assert "(library.py, line " in error
    assert "has not yielded for 0.05 s: let it await or sleep" in error


def test_foreign_code_that_a_tick_runs_is_not_blamed(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    loops = [500_000]  # longer than a tick

    def slow_audit_hook() -> bool:
        if loops and running.now.ticks == supervision.TICKS - 1:
            sum(range(loops.pop()))
        return False

    monkeypatch.setattr(supervision, "MAX_SECONDS", 0.05)
    monkeypatch.setattr(supervision, "is_exempt", slow_audit_hook)

    assert "(library.py, line " in error_of(paxiom, ASYNC, "while node: pass")


def test_a_cleanup_that_never_yields_is_stopped(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(supervision, "MAX_SECONDS", 0.05)
    lines = "try: await asyncio.sleep(1); node = None", "finally:", "    while node: pass"

    assert "has not yielded" in error_of(paxiom, ASYNC, "\n        ".join(lines))


@pytest.mark.parametrize("kind", [ASYNC, THREADED])
def test_a_replay_that_diverges(paxiom: Run, kind: dict[str, str]) -> None:
    error = error_of(paxiom, kind, "RUNS.append(0); node.runs = len(RUNS)")

    assert "state outside the node" in error
