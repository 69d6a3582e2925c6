"""What the suites say about the variants in variants/, and which mutants verify exposes."""

import argparse
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from paxiom import Report, UserError, check, suite
from paxiom.model_check.model.source import overrides
from paxiom.model_check.parameters.ranges import ModelFunction
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols.mutant import Mutant, all_mutants
from paxiom.model_check.targets.load import built_in, import_file

VARIANTS = Path(__file__).with_name("variants")
WITH_VARIANTS = "multi-paxos", "raft", "vr", "zab"
VERIFIED = "paxos", "multi-paxos", "raft", "vr", "zab", "pbft"


def variants(group: str) -> Iterator[tuple[str, ModelFunction]]:
    """Yield the model of each class in FLAWED or CORRECT, with its name."""
    for model in WITH_VARIANTS:
        path = VARIANTS / f"{model.replace('-', '_')}_variants.py"
        for kind in getattr(import_file(path), group.upper()):
            yield f"{model}.{kind.__name__}", partial(built_in()[model], protocol=kind)


def late_and_other() -> Iterator[tuple[str, ModelFunction]]:
    """Yield the model of each variant in late_and_other_variants.py, with its name."""
    module = import_file(VARIANTS / "late_and_other_variants.py")
    for model, kind in (*module.LATE, *module.OTHER):
        yield f"{model}.{kind.__name__}", partial(built_in()[model], protocol=kind)


def as_in_verify(mutant: Mutant) -> ModelFunction:
    """Return a model whose suite has the searches of verify, without the mutant's own bounds."""
    cheap = (row.text for row in suite_of(mutant.model) if row.is_cheap)
    rows = dict.fromkeys([*(row for row in cheap if "--liveness" not in row), "", "--refinement"])
    faulty = {} if any(overrides(mutant.protocol)) else mutant.arguments
    return partial(suite(*rows)(partial(mutant.model)), protocol=mutant.protocol, **faulty)


def mutants() -> Iterator[tuple[str, ModelFunction]]:
    """Yield the model of each safety mutant of a core protocol, with its name."""
    for each in all_mutants():
        if each.model_name in VERIFIED and each.violates and not each.arguments.get("liveness"):
            yield f"{each.model_name}.{each.protocol.__name__}", as_in_verify(each)


def line_of(report: Report) -> str:
    """Describe a verdict, the row that decided it, and the options that the suite had to add."""
    assert report.suite
    words = [report.verdict.name, f"{report.seconds:.0f} s", report.violated, report.suite.failed]
    if "may be safe" in dict(report.overview):
        words.append(f"may be safe with {report.snippet.splitlines()[-1].strip()}")
    return "; ".join(filter(None, words))


def main() -> None:
    """Print a line for each class of a group."""
    groups = {
        "flawed": variants("flawed"),
        "correct": variants("correct"),
        "late": late_and_other(),
        "verify": mutants(),
    }
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("group", choices=groups)
    parser.add_argument("names", nargs="*", help="check only these, such as raft.ForgetsVote")
    parser.add_argument("--workers", type=int)
    arguments = parser.parse_args()
    for name, model in groups[arguments.group]:
        if arguments.names and name not in arguments.names:
            continue
        try:
            line = line_of(check(model, suite=True, workers=arguments.workers))
        except UserError as error:
            line = f"ERROR; {error}"
        print(f"{name}: {line}", flush=True)


if __name__ == "__main__":
    main()
