"""The mutants that each row of the suite exposes."""

from collections.abc import Iterator
from dataclasses import replace

from paxiom import Model
from paxiom.model_check.protocols.mutant import Mutant
from suite.rows import ROWS, Row
from support.models.mutants import MISCONFIGURED, KnownMutant, mutant_named, recordings


def exposures() -> Iterator[tuple[Row, str, KnownMutant]]:
    """Yield each row with a property, and a mutant that violates the property there."""
    for row in ROWS:
        for violated, names in row.exposes.items():
            for name in names:
                yield row, violated, mutant_named(f"{row.model_name}.{name}")


def mutated(row: Row, mutant: KnownMutant) -> Model:
    """Return the model of a row with the mutant's class or faulty argument, but not its bounds."""
    faulty = {k: v for k, v in mutant.arguments.items() if k == MISCONFIGURED.get(mutant.name)}
    return replace(row.target, mutant=Mutant(mutant.protocol, mutant.model, None, faulty)).model()


def recording_name(row: Row, violated: str, mutant: KnownMutant) -> str:
    """Name the recording that a row needs if the mutant's own counterexample does not fit it."""
    return f"{mutant.name} violates {violated} in {row.check}"


def is_exposed(row: Row, violated: str, mutant: KnownMutant) -> bool:
    """Whether a recorded counterexample violates a property within the bounds of a row."""
    known = recordings().get(recording_name(row, violated, mutant)) or recordings().get(mutant.name)
    return bool(known and known._replace(property_name=violated).reproduced(mutated(row, mutant)))
