"""Progress on standard error: a live line on a terminal, otherwise periodic plain lines."""

import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING

from rich.console import Console
from rich.live import Live
from rich.spinner import Spinner
from rich.text import Text

from paxiom.model_check.explore.progress import CounterFactory, ProgressCallback, SearchProgress
from paxiom.model_check.report.layout import count, duration, rate, size

if TYPE_CHECKING:
    from paxiom.proofs.inference.result import InferenceProgress

PLAIN_SECONDS = 10.0  # the interval between progress lines if standard error is not a terminal
RATE_SNAPSHOTS = 20  # the rate is averaged over this many snapshots, about three seconds

PHASES = {
    "starting": "starting the engine",
    "reference": "exploring with the reference explorer, which reports its counts at the end",
    "compiling": "compiling the parts of the search kernel that are needed and not yet cached",
    "liveness": "all states visited; checking temporal properties",
    "shortening": "found a violation; searching for a shortest counterexample",
    "shrinking": "found a violation; shrinking its configuration",
    "tracing": "replaying the trace through the handlers",
}


class ProgressLine:
    """The latest snapshot as a line of text."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self.clock = clock
        self.started_at = clock()
        self.last = SearchProgress("starting")
        self.recent = deque([(self.started_at, 0)], RATE_SNAPSHOTS)  # (time, state or step count)

    def update(self, progress: SearchProgress) -> None:
        """Record a snapshot."""
        now, self.last = self.clock(), progress
        total = progress.steps or progress.states
        if total < self.recent[-1][1]:
            self.recent.clear()  # the next search has begun
        self.recent.append((now, total))

    def text(self) -> str:
        """Return the progress line for the latest snapshot."""
        last, elapsed = self.last, duration(self.clock() - self.started_at)
        if last.phase in PHASES:
            return f"{PHASES[last.phase]}  {elapsed}"
        if last.phase == "sweeping":
            counts = [f"{last.exhausted:,} exhausted", f"{last.sampled:,} sampled"]
            parts = [elapsed, f"configurations: {', '.join(counts)}", count(last.states, "state")]
        elif last.phase == "walking":
            counts = [count(last.walks, "walk"), count(last.steps, "step"), self._rate("steps")]
            parts = [elapsed, *counts, f"longest {last.depth}", size(last.memory)]
        else:
            counts = [count(last.states, "state"), self._rate("states"), f"depth {last.depth}"]
            parts = [elapsed, *counts, f"frontier {last.frontier:,}", size(last.memory)]
        return "  ".join(part for part in parts if part)

    def _rate(self, noun: str) -> str:
        (start, before), (end, after) = self.recent[0], self.recent[-1]
        return rate((after - before) / (end - start), noun) if end > start else ""


@contextmanager
def progress(
    *, quiet: bool, clock: Callable[[], float] = time.monotonic
) -> Iterator[ProgressCallback]:
    """Yield a callback for progress snapshots, and display them while the block runs."""
    console = Console(stderr=True, highlight=False)
    line = ProgressLine(clock)
    if quiet:
        yield line.update
    elif not console.is_terminal:
        yield _plain(console, line)
    else:
        with _live(console, line.text):
            yield line.update


def _live(console: Console, text: Callable[[], str]) -> Live:
    """Return a display of a spinner and the current ``text``, which is erased at the end."""
    spinner = Spinner("dots")

    def render() -> Spinner:
        spinner.text = Text(text(), no_wrap=True, overflow="ellipsis")
        return spinner

    return Live(
        get_renderable=render,
        console=console,
        transient=True,
        refresh_per_second=8,
        redirect_stdout=False,
    )


def _plain(console: Console, line: ProgressLine) -> ProgressCallback:
    """Print a line every ten seconds, and also when the slow kernel compilation starts."""
    printed_at = line.started_at
    announced = False

    def report(snapshot: SearchProgress) -> None:
        nonlocal printed_at, announced
        line.update(snapshot)
        now = line.clock()
        compiling = snapshot.phase == "compiling" and not announced
        if compiling or now - printed_at >= PLAIN_SECONDS:
            printed_at, announced = now, announced or compiling
            console.print(Text(line.text()), soft_wrap=True)

    return report


@contextmanager
def inferring(
    *, quiet: bool, clock: Callable[[], float] = time.monotonic
) -> "Iterator[Callable[[InferenceProgress], None]]":
    """Yield a callback for the progress of inference, and display it while the block runs."""
    console = Console(stderr=True, highlight=False)
    started_at = printed_at = clock()
    parts = ["starting"]

    def text() -> str:
        return "  ".join([duration(clock() - started_at), *parts])

    def report(last: "InferenceProgress") -> None:
        nonlocal printed_at
        counts = {"state": last.states, "CTI": last.ctis, "candidate lemma": last.lemmas}
        parts[:] = [*(count(number, noun) for noun, number in counts.items()), last.activity]
        if not (quiet or console.is_terminal) and clock() - printed_at >= PLAIN_SECONDS:
            printed_at = clock()
            console.print(Text(text()), soft_wrap=True)

    with _live(console, text) if console.is_terminal and not quiet else nullcontext():
        yield report


@contextmanager
def counting(*, quiet: bool) -> Iterator[CounterFactory]:
    """While the block runs, show the number of finished proofs if standard error is a terminal."""
    terminal = Console(stderr=True)
    with terminal.status("", spinner="line") as status:
        if quiet or not terminal.is_terminal:
            status.stop()

        def report(name: str, noun: str) -> Callable[[int], None]:
            return lambda number: status.update(f"{name}: {number} {noun}")

        yield report
