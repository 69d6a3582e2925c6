"""Which seeded bugs the test of progress of etcd's raft library finds; it needs Go.

The results are in the example's README. Each bug is model-written, and follows a description.
"""

import argparse
import sys
from dataclasses import replace
from pathlib import Path

import hypothesis
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from paxiom.model_check.run import UnsettledError
from paxiom.model_check.targets.load import import_file

EXAMPLE = Path(__file__).parents[1] / "examples/existing_code/etcd_raft"
SEEDS = 1, 2

# For each bug: a file of the library, a pattern in it, and the replacement.
PROGRESS_BUGS: dict[str, tuple[str, str, str]] = {
    # A vote survives a new term.
    "vote-kept": ("raft.go", r"r\.Vote = None", ""),
    # A new leader leaves out its no-op.
    "no-op-omitted": ("raft.go", r"!\S+\(emptyEnt\)", r"false && \g<0>"),
    # A rejected probe backs off too little.
    "short-back-off": ("tracker/progress.go", r"min\(rejected", r"\g<0>+1"),
    # An answer to a heartbeat does not count as activity.
    "answer-not-activity": ("raft.go", r"(MsgHeartbeatResp:\s+)pr\.RecentActive.*", r"\1"),
    # A full window of appends is never freed.
    "window-stays-full": ("raft.go", r"\S+FreeFirstOne\(\)", ""),
    # A stale append is acknowledged with its own index.
    "stale-index-acked": ("raft.go", r"(m\.Index < .*\n.*Index: )\S+committed", r"\1m.Index"),
}


def examples_until_found(bug: str, seed: int) -> int | None:
    """Return the number of the first example that makes no progress. Raise any other failure."""
    test = import_file(EXAMPLE / "progress.py")
    example = import_file(EXAMPLE / "model.py")
    example.BUGS.update(PROGRESS_BUGS)
    program = example.build(bug, is_patched=False)
    _, *options = test.FAULTY.protocol.command
    protocol = test.Etcd([str(program), *options], test.FAULTY.nodes)
    passed = 0

    @hypothesis.seed(seed)
    class Seeded(test.Progress):  # type: ignore[name-defined, misc]
        model = replace(test.Progress.model, protocol=protocol)
        directory = None

        def teardown(self) -> None:
            nonlocal passed
            super().teardown()
            if sys.exception() is None:  # an example that Hypothesis discards does not count
                passed += 1

    unshrunk = settings(test.TestProgress.settings, phases=[Phase.generate], database=None)
    try:
        run_state_machine_as_test(Seeded, settings=unshrunk)
    except UnsettledError:
        return passed + 1
    return None


def main() -> None:
    """Print the rows of the table, with a column for each seed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bugs", nargs="*", default=[*PROGRESS_BUGS], help="only these")
    for bug in parser.parse_args().bugs:
        cells = [str(examples_until_found(bug, seed) or "not found") for seed in SEEDS]
        print(f"| `{bug}` | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
