"""The steps of existing code lead to the lines of its library, and to the debugger."""

import io
import logging
import re
import signal
import sys
from typing import Any

import pytest

from paxiom import AsyncNode, Model, Node, Objects, Run, ThreadedNode, node_ids, replay
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import behaviour_document
from support.models import marked_library
from support.models.marked_library import marked


class Plain(Node):
    """Chooses what to add."""

    def __init__(self, *_: Any) -> None:
        self.tally = marked_library.Tally()

    def timers(self) -> list[str]:
        return ["add", "divide"]

    def fire(self, timer: str) -> None:
        library = self.tally  # more lines run here than in the library
        amount = self.choose([1, 2])
        if timer == "divide":
            library.divide()
        library.add(amount)


class Awaiting(AsyncNode):
    """Counts in a coroutine."""

    async def main(self, disk: Any) -> None:
        self.tally = marked_library.Tally()
        await self.tally.count()


class Blocking(ThreadedNode):
    """Counts in a thread."""

    def main(self, disk: Any) -> None:
        self.tally = marked_library.Tally()
        self.tally.tick()


def fired(kind: type[Node], timer: str, **options: Any) -> tuple[Model, TraceDocument]:
    run = Run(model := Model(protocol=Objects(kind, node_ids(1)), properties=()))
    run.fire("n1", timer, **options)
    return model, behaviour_document(model, run._cursor.trace)


def test_the_line_is_in_the_library_and_follows_the_choice() -> None:
    shown = {}
    for alternative in (1, 2):
        [step] = fired(Plain, "add", alternative=alternative)[1].steps
        assert step.lines
        shown[step.changes[0]["after"]] = step.lines.function, step.lines.line

    assert shown == {1: ("Tally.add", marked("one")), 2: ("Tally.add", marked("two"))}


def test_the_line_is_not_one_that_a_log_message_calls() -> None:
    class Counting(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            marked_library.Tally().add(1)

    class Logging(Plain):
        def fire(self, timer: str) -> None:
            Counting().handle(logging.makeLogRecord({}))

    [step] = fired(Logging, "add")[1].steps

    assert step.lines
    assert step.lines.function.endswith("Logging.fire")


def test_the_line_of_an_exception_is_where_it_is_raised() -> None:
    run = Run(Model(protocol=Objects(Plain, node_ids(1)), properties=()))
    with pytest.raises(AssertionError, match=rf"marked_library\.py:{marked('raises')}"):
        run.fire("n1", "divide")

    [step] = behaviour_document(run.model, run._cursor.trace).steps
    assert step.lines
    assert step.lines.line == marked("raises")


@pytest.mark.parametrize(
    ("kind", "timer", "works", "waits"),
    [(Awaiting, "count", "coroutine", "awaits"), (Blocking, "tick", "thread", "blocks")],
)
def test_resumed_code_is_traced_until_it_waits(
    kind: type[Node], timer: str, works: str, waits: str
) -> None:
    _, document = fired(kind, timer)

    lines = document.steps[0].lines
    assert lines
    assert (lines.function, lines.line) == (f"Tally.{timer}", marked(waits))
    executed = {(document.sources[at].function, line) for at, line in lines.executed}
    assert (f"Tally.{timer}", marked(works)) in executed
    assert "Tally.__init__" not in {name for name, _ in executed}  # that is only replayed


@pytest.mark.parametrize("answer", ["continue", "quit"])
@pytest.mark.parametrize(
    ("kind", "timer", "function"),
    [(Plain, "add", "fire"), (Awaiting, "count", "main"), (Blocking, "tick", "tick")],
)
def test_the_debugger_stops_in_the_node_without_a_time_limit(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    kind: type[Node],
    timer: str,
    function: str,
    answer: str,
) -> None:
    model, document = fired(kind, timer, **{"alternative": 1} if kind is Plain else {})
    alarm = "p __import__('signal').getsignal(14)"
    monkeypatch.setattr(sys, "stdin", io.StringIO(f"{alarm}\n{answer}\n"))

    assert replay(model, document, pdb=1)

    out = capsys.readouterr().out
    assert re.findall(r"\.py\(\d+\)(\w+)", out) == [function]
    assert repr(signal.getsignal(signal.SIGALRM)) in out
