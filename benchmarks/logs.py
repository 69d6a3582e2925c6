"""Time ``paxiom replay --logged`` on long logs. The figures of each whole command need Linux."""

import json
import os
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from random import Random

from peers import ROOT
from shared_variables import PAXIOM, print_head, row

LOCK = f"{ROOT}/examples/lock_service/lock.py", "--nodes=8", "--logged=logged"
ELECTION = f"{ROOT}/examples/etcd_logs/election.py", "--logged=logged"
TIMES = "--time-key=time", "--max-skew=1"
Line = tuple[str, dict[str, object]]  # the name of its log, and its content


def turns(lines: int, *, is_shared: bool) -> Iterator[Line]:
    """Let eight clients acquire and release a lock, in a random order."""
    rng = Random(0)  # noqa: S311 - no secret
    for time in range(0, lines, 2):
        client = f"n{rng.randint(1, 8)}"
        log = "all" if is_shared else client
        yield log, {"client": client, "event": "acquire", "time": time}
        yield log, {"client": client, "event": "release", "time": time + 1}


def elections(lines: int, *, is_wrong: bool = False) -> Iterator[Line]:
    """Elect a leader in each term, with eight lines. Its voter may claim the last term too."""
    rng = Random(0)  # noqa: S311 - no secret
    last = lines // 8 + 1
    for term in range(2, last + 1):
        leader, voter, other = rng.sample(["n1", "n2", "n3"], 3)
        yield leader, {"event": "campaign", "term": term}
        yield leader, {"event": "lead", "term": term}
        for node in voter, other:
            for event in "adopt", "vote", "follow":
                yield node, {"event": event, "term": term, "peer": leader}
        if is_wrong and term == last:
            yield voter, {"event": "lead", "term": term}


def measure(name: str, lines: Iterator[Line], *options: str) -> None:
    """Check some logs, and print a row of the table."""
    texts: dict[str, list[str]] = defaultdict(list)
    for log, content in lines:
        texts[log].append(f"{json.dumps(content)}\n")
    with tempfile.TemporaryDirectory() as directory:
        for log, text in texts.items():
            Path(directory, log).write_text("".join(text))
        command = [*PAXIOM, "replay", *sorted(texts), *options, "--quiet"]
        with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603
            assert process.stdout
            verdict, *_ = process.stdout.read().split()
            _, _, usage = os.wait4(process.pid, 0)
    size = f"{sum(map(len, texts.values())):,}"
    seconds = usage.ru_utime + usage.ru_stime
    print(row(name, size, verdict, f"{seconds:.1f}", f"{usage.ru_maxrss / 1_000:.0f}"), flush=True)


if __name__ == "__main__":
    print_head("logs", "lines", "verdict", "CPU seconds", "MB")
    for size in 10_000, 100_000:
        measure("the lock, one log", turns(size, is_shared=True), *LOCK)
        measure("the lock, eight logs", turns(size, is_shared=False), *LOCK)
        measure("the same with times", turns(size, is_shared=False), *LOCK, *TIMES)
    for size in 120, 1_200, 12_000:
        measure("elections, three logs", elections(size), *ELECTION)
    for size in 120, 1_200:
        measure("the same with a wrong last line", elections(size, is_wrong=True), *ELECTION)
