"""Prove the theorems about quorums."""

import time
from collections.abc import Callable
from typing import Final

from paxiom.model_check.analyses.chain.records import (
    LooserRule,
    ProofVerdict,
    QuorumProofs,
    Theorem,
    worst,
)
from paxiom.model_check.analyses.chain.specs import SECOND
from paxiom.proofs.quorum import THEOREMS, prove
from paxiom.proofs.quorum.counting import Statement, shown
from paxiom.proofs.solving import in_parallel

QUORUM: Final = "quorum"  # what the theorems are called on the command line


def prove_quorums(
    count: Callable[[int], None], *, second: bool, workers: int | None = None
) -> QuorumProofs:
    """Prove all theorems; after Ctrl-C, return what is known."""
    began, complete = time.perf_counter(), True
    found: list[Theorem] = []
    try:
        for each in in_parallel(
            lambda one: prove_one(one, second=second), THEOREMS.values(), workers
        ):
            found.append(each)
            count(len(found))
    except KeyboardInterrupt:
        complete = False
    rest = ProofVerdict.PROVED if complete else ProofVerdict.INTERRUPTED
    return QuorumProofs(
        name=QUORUM,
        verdict=worst([rest, *(each.verdict for each in found)]),
        expected=len(THEOREMS),
        seconds=round(time.perf_counter() - began, 3),
        second=second,
        complete=complete,
        theorems=found,
    )


def prove_one(statement: Statement, *, second: bool) -> Theorem:
    """Prove a theorem, and refute it with each of its rules loosened by one."""
    proof = prove(statement, second=second)
    looser = [_loosened(statement, place) for place in range(len(statement.hypotheses))]
    outcomes = {each.outcome for each in looser}
    verdict = worst({ProofVerdict(proof.outcome), SECOND[proof.second] or ProofVerdict.PROVED})
    if verdict is not ProofVerdict.REFUTED and ProofVerdict.PROVED in outcomes:
        verdict = ProofVerdict.NOT_TIGHT
    elif ProofVerdict.UNKNOWN in outcomes:
        verdict = worst([verdict, ProofVerdict.UNKNOWN])
    return Theorem(
        name=statement.name,
        description=statement.description,
        statement=str(statement),
        source=statement.source,
        outcome=ProofVerdict(proof.outcome),
        verdict=verdict,
        second=SECOND[proof.second],
        seconds=round(proof.seconds, 3),
        counterexample=str(proof.counterexample or ""),
        looser=looser,
    )


def _loosened(statement: Statement, place: int) -> LooserRule:
    looser = statement.loosened(place)
    proof = prove(looser)
    return LooserRule(
        rule=shown(statement.hypotheses[place]),
        loosened=shown(looser.hypotheses[place]),
        outcome=ProofVerdict(proof.outcome),
        counterexample=str(proof.counterexample or ""),
    )


def theorem_lines() -> list[str]:
    """Write the theorems as mathematics."""
    return [QUORUM, "", *(f"  {name}: {each}" for name, each in THEOREMS.items())]
