"""make mutants: change one operator or constant in impl/ at a time, and search the model's rows.

A row *kills* a mutant if its verdict changes, its model is rejected, or it has the model's defaults
and gets a warning. A changed count is no kill, and neither is a search that does not finish. The
changes are those of Cosmic Ray.
"""

import os
import shutil
import subprocess
import sys
from argparse import ArgumentParser
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import NamedTuple

from cosmic_ray.ast import ast_nodes, get_ast
from cosmic_ray.mutating import mutate_code
from cosmic_ray.plugins import get_operator

from paxiom import UserError, Verdict
from suite.rows import Row, rows_of
from support.helpers.checkout import SOURCE

# Slips that a programmer could make. Most of the other operators only raise a TypeError.
COMPARISONS = "Eq_NotEq Eq_LtE Eq_GtE NotEq_Eq Lt_LtE LtE_Lt Gt_GtE GtE_Gt Is_IsNot IsNot_Is"
OPERATORS = (
    *(f"ReplaceComparisonOperator_{each}" for each in COMPARISONS.split()),
    *("ReplaceBinaryOperator_Add_Sub", "ReplaceBinaryOperator_Sub_Add", "NumberReplacer"),
    *("ReplaceAndWithOr", "ReplaceOrWithAnd", "AddNot", "ReplaceUnaryOperator_Delete_Not"),
    *("ReplaceTrueWithFalse", "ReplaceFalseWithTrue"),
)
KILLED = "killed"


class Mutation(NamedTuple):
    """One occurrence of an operator in a file, and the model whose rows should kill it."""

    model: str
    path: str
    line: int
    operator: str
    occurrence: int

    @property
    def source(self) -> str:
        """The mutated file."""
        operator = get_operator(f"core/{self.operator}")()
        return str(mutate_code((SOURCE / self.path).read_text(), operator, self.occurrence))


def mutations(model: str, path: str) -> Iterator[Mutation]:
    """Yield the mutations within the functions of a file."""
    nodes = [*ast_nodes(get_ast((SOURCE / path).read_text()))]
    for name in OPERATORS:
        operator = get_operator(f"core/{name}")()
        sites = ((node, start) for node in nodes for start, _ in operator.mutation_positions(node))
        for occurrence, (node, (line, _)) in enumerate(sites):
            if node.search_ancestor("funcdef"):
                yield Mutation(model, path, line, name, occurrence)


def time_limit(row: Row) -> int:
    """Return the seconds after which a search is given up: a mutant may have endless states."""
    return 15 + 4 * row.seconds


def fate(model: str) -> str:
    """Search the rows of a model, the shortest first, until one kills the code that is imported."""
    unfinished = 0
    for row in sorted(rows_of(model), key=lambda each: each.seconds):
        try:
            report = row.search(max_seconds=time_limit(row))
        except UserError:
            return f"{KILLED} by {row.check}: the model is rejected"
        if report.verdict is Verdict.INCOMPLETE:
            unfinished += 1
        elif report.verdict is not row.verdict:
            return f"{KILLED} by {row.check}: {report.violated or report.verdict.value}"
        elif report.warnings and row.check == model:
            return f"{KILLED} by {row.check}: {report.warnings[0]}"
    return f"survived, with {unfinished} rows incomplete" if unfinished else "survived"


def fate_of(mutation: Mutation) -> str:
    """Call :func:`fate` in a process that imports a mutated copy of paxiom."""
    code = f"from suite.mechanical import fate; print(fate({mutation.model!r}))"
    with TemporaryDirectory() as directory:
        copy = shutil.copytree(SOURCE / "src/paxiom", Path(directory, "paxiom"))
        (copy / mutation.path).write_text(mutation.source)
        try:
            ran = subprocess.run(  # noqa: S603 - our own code
                [sys.executable, "-c", code],
                env=os.environ | {"PYTHONPATH": os.pathsep.join([directory, *sys.path])},
                capture_output=True,
                text=True,
                timeout=sum(map(time_limit, rows_of(mutation.model))),  # a handler may not end
                check=False,
            )
        except subprocess.TimeoutExpired:
            return "timed out"
    return ran.stdout.strip() or f"crashed: {ran.stderr.strip().splitlines()[-1:]}"


def main() -> None:
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+", metavar="MODEL:FILE", help="as zab:impl/zab/core.py")
    parser.add_argument("--sample", type=int, default=30, help="of all files together")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--jobs", type=int, default=2)
    arguments, found = parser.parse_args(), list[Mutation]()
    for each in arguments.files:
        model, _, path = each.partition(":")
        if not (rows_of(model) and path.startswith("impl/") and (SOURCE / path).is_file()):
            parser.error(f"write a model and a file, as in zab:impl/zab/core.py, not {each}")
        found += mutations(model, path)
    sample = Random(arguments.seed).sample(found, min(arguments.sample, len(found)))  # noqa: S311
    kills = 0
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for mutation, result in zip(sample, pool.map(fate_of, sample), strict=True):
            changed = mutation.source.splitlines()[mutation.line - 1].strip()
            print(f"{mutation.path}:{mutation.line}: {changed}\n    {result}", flush=True)
            kills += result.startswith(KILLED)
    print(f"{kills} of {len(sample)} mutants were killed; the files have {len(found)}")


if __name__ == "__main__":
    main()
