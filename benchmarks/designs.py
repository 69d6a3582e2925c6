"""Time the checks of the example designs on one core: designs.py [PYTHON...].

Each given interpreter needs paxiom. They take turns, so that a busy machine slows all of them
alike. A figure is the least CPU time of several runs.
"""

import argparse
import os
import subprocess
import sys
from pathlib import Path

EXAMPLES = Path(__file__).parents[1] / "examples" / "consensus"
DESIGNS = "kafka.py", "safekeepers.py --terms 4 --proposers 1", "tendermint.py"


def measure(python: str, design: str) -> float:
    """Return the CPU seconds that the whole command takes. The design must hold."""
    command = [python, "-m", "paxiom", "check", *design.split(), "--workers", "1"]
    before = os.times()
    subprocess.run(command, cwd=EXAMPLES, stdout=subprocess.DEVNULL, check=True)  # noqa: S603
    after = os.times()
    user = after.children_user - before.children_user
    return user + after.children_system - before.children_system


def main() -> None:
    """Print one row for each design, with a column for each interpreter."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pythons", nargs="*", type=Path, default=[Path(sys.executable)])
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    pythons = [str(each.absolute()) for each in args.pythons]
    print(f"| design | {' | '.join(pythons)} |")
    print("| --- |" + " ---: |" * len(pythons))
    for design in DESIGNS:
        runs = [[measure(python, design) for python in pythons] for _ in range(args.runs)]
        seconds = (f"{min(column):.1f}" for column in zip(*runs, strict=True))
        print(f"| `{design}` | {' | '.join(seconds)} |", flush=True)


if __name__ == "__main__":
    main()
