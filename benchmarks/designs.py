"""Time the checks of the example designs and of PBFT on one core: designs.py [PYTHON...].

Each given interpreter needs paxiom. They take turns, so that a busy machine slows all of them
alike. A cell has the CPU time and the peak memory of the fastest of several runs. This script
builds nothing, and leaves out the native baseline unless it is given. It needs Linux.
"""

# Do not import paxiom here: Linux counts the memory of this process in the peak of each child.
import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

from peers import ROOT, Command, absolute, measure
from shared_variables import print_head, row

EXAMPLES = ROOT / "examples" / "consensus"
DESIGNS = "kafka.py", "safekeepers.py --terms 4 --proposers 1", "tendermint.py", "pbft"


def compare(design: str, given: argparse.Namespace) -> str:
    """Run each tool several times, and return the row of the table. The design must hold."""
    model, *options = design.split()
    commands: list[Command] = [
        [python, "-m", "paxiom", "check", model, *options, "--workers=1", "--quiet"]
        for python in given.pythons
    ]
    has_baseline = given.safekeepers and model == "safekeepers.py"
    if has_baseline:
        commands.append([given.safekeepers, *options])
    runs = [[measure(command, EXAMPLES)[0] for command in commands] for _ in range(given.runs)]
    costs = [min(column) for column in zip(*runs, strict=True)]
    cells = [str(cost) for cost in costs]
    if has_baseline:
        return row(f"`{design}`", *cells, f"{costs[-1].seconds / costs[0].seconds:.2f}")
    return row(f"`{design}`", *cells, "", "")


def main(arguments: Sequence[str] | None = None) -> None:
    """Print one row for each design, with a column for each interpreter."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pythons", nargs="*", type=absolute, default=[Path(sys.executable)])
    parser.add_argument(
        "--safekeepers", type=absolute, metavar="EXECUTABLE", help="built from safekeepers.rs"
    )
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only", default="", help="run the rows whose names contain this text")
    given = parser.parse_args(arguments)
    for path in *given.pythons, given.safekeepers:
        if path and not path.is_file():
            parser.error(f"{path} is not a file")
    if given.runs < 1:
        parser.error("--runs must be at least 1")
    chosen = [design for design in DESIGNS if given.only.lower() in design]
    if not chosen:
        parser.error(f"--only takes a part of one of these: {list(DESIGNS)}")
    print_head("design", *map(str, given.pythons), "Rust", "Rust, if the first is 1")
    for design in chosen:
        print(compare(design, given), flush=True)


if __name__ == "__main__":
    main()
