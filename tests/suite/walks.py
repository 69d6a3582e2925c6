"""make check-walks: the sampled rows of the built-in models, with more walks and another seed."""

import sys
from argparse import ArgumentParser
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from paxiom import simulate
from paxiom.model_check.explore.result import MissedGoal
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.suites.instances import draws_of
from paxiom.model_check.targets.lookup import find
from suite.rows import Row, sampled_rows_of


def drawn(models: list[str], seed: int) -> list[Row]:
    """Return the sampled rows of these models, with each row that has --draws replaced by them."""
    return [
        Row(check=f"{row.model_name} {draw.text}")
        for row in sampled_rows_of(*models)
        for draw in draws_of(row.declared, find(row.model_name), seed)
    ]


def walk(row: Row, factor: int, seed: int) -> tuple[bool, str]:
    """Return whether a row has passed, and a line with its command or else its whole report."""
    walks = factor * row.declared.walks
    without = row.declared.without
    report = simulate(row.target, without=without, walks=walks, seed=seed, workers=1)
    command = f"paxiom simulate {row.check} --walks {walks} --seed {seed}"
    line = f"{report.verdict.value:<10} {report.seconds:6.1f} s  {command}"
    if report or isinstance(report.stopped, MissedGoal):  # make check-all checks the goals
        return True, line
    return False, f"{line}\n{report}"


def main() -> int:
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="*", help="take only the rows of these models")
    parser.add_argument("--seed", type=int, required=True, help="of the draws and of the walks")
    parser.add_argument("--factor", type=int, default=10, help="multiplies each number of walks")
    parser.add_argument("--jobs", type=int, default=2)
    arguments = parser.parse_args()
    if unknown := sorted(set(arguments.models) - set(MODELS)):
        parser.error(f"there is no model {unknown[0]}; choose from {', '.join(MODELS)}")
    rows = drawn(arguments.models or [*MODELS], arguments.seed)
    failures = 0
    with ProcessPoolExecutor(arguments.jobs) as pool:
        run = partial(walk, factor=arguments.factor, seed=arguments.seed)
        for has_passed, text in pool.map(run, rows):
            print(text, flush=True)
            if not has_passed:
                failures += 1
    print(f"{failures} of {len(rows)} configurations failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
