"""Time the checks of users' designs on one core, in the least wall time of three runs."""

import subprocess
import sys
import time
from pathlib import Path

EXAMPLES = Path(__file__).parents[1] / "examples" / "consensus"
DESIGNS = "kafka.py", "safekeepers.py --terms 4 --proposers 1", "tendermint.py"


def measure(design: str) -> float:
    """Return the seconds that the whole command takes. The design must hold."""
    command = [sys.executable, "-m", "paxiom", "check", *design.split(), "--workers", "1"]
    start = time.perf_counter()
    subprocess.run(command, cwd=EXAMPLES, stdout=subprocess.DEVNULL, check=True)  # noqa: S603
    return time.perf_counter() - start


def main() -> None:
    """Print one row for each design."""
    print("| design | seconds |")
    print("| --- | ---: |")
    for design in DESIGNS:
        seconds = min(measure(design) for _ in range(3))
        print(f"| `{design}` | {seconds:.1f} |")


if __name__ == "__main__":
    main()
