"""make check-all: search every row of suite.toml, and print a line for each as it finishes."""

import sys
from argparse import ArgumentParser
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor, as_completed
from time import monotonic
from typing import Any

from paxiom import UserError
from paxiom.model_check.protocols import MODELS
from suite.rows import ROWS, Row, rows_of


def outcome(row: Row, **limits: Any) -> tuple[str, str]:
    """Search a row; return its line, and what is wrong with the result, or ""."""
    start = monotonic()
    try:
        report = row.search(**limits)
    except UserError as error:
        return f"ERROR       paxiom check {row.check}", str(error)
    counts = (report.counts.states, report.counts.transitions) if report.counts else (0, 0)
    cost = f"{counts[0]:>10,} states {monotonic() - start:3.0f} s"
    line = f"{report.verdict.value:<10} {cost}  paxiom check {row.check}"
    if report.verdict is not row.verdict:
        return line, f"expected {row.verdict.value}, but:\n{report}"
    if report.warnings and row.check == row.model_name:
        return line, f"a default must pass --strict, but: {'; '.join(report.warnings)}"
    if counts != row.counts:
        new = f"counts = [{counts[0]:_}, {counts[1]:_}]"
        return line, f"the counts have changed. If you know why, write in suite.toml: {new}"
    return line, ""


def failures(rows: Sequence[Row], jobs: int) -> list[Row]:
    """Search the rows in ``jobs`` processes, the longest first; return the rows that fail."""
    failed = []
    with ProcessPoolExecutor(jobs) as pool:
        futures = {pool.submit(outcome, row): row for row in sorted(rows, key=lambda x: -x.seconds)}
        try:
            for future in as_completed(futures):
                line, problem = future.result()
                print(line, flush=True)
                if problem:
                    print(f"FAILED: {problem}\n", flush=True)
                    failed.append(futures[future])
        finally:
            pool.shutdown(cancel_futures=True)  # after Ctrl-C
    return failed


def main() -> int:
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="*", help="search only the rows of these models")
    parser.add_argument("--jobs", type=int, default=2)
    arguments = parser.parse_args()
    if unknown := sorted(set(arguments.models) - set(MODELS)):
        parser.error(f"there is no model {unknown[0]}; choose from {', '.join(MODELS)}")
    rows = rows_of(*arguments.models) or ROWS
    failed = failures(rows, arguments.jobs)
    print(f"{len(rows) - len(failed)} of {len(rows)} rows have the expected result")
    for row in failed:
        print(f"FAILED: paxiom check {row.check}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
